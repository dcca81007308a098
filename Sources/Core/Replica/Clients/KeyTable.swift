import DequeModule
package import TandemBroker
import TandemCoding
package import TandemRaft
import TandemStateMachine
package import TandemStorage

/// Maps the idempotency keys of stored messages to their ids. Keeps at least the latest `capacity` keys.
package struct KeyTable: Sendable {
    private struct Place {
        let id: UInt64
        let count: UInt32
    }

    /// How many keys are kept by default.
    package static let usualCapacity: Int = IdempotencyKey.rememberedCount

    private let capacity: Int
    /// Messages up to this id have been deleted, and their keys are forgotten.
    private var forgottenThrough: UInt64 = 0
    /// Keys up to this id may have been dropped to stay within the capacity.
    private(set) var evictedThrough: UInt64 = 0
    /// The keys in generations, newest last. The oldest generation is dropped once the others reach `capacity`.
    private var generations: Deque<[Fingerprint: Place]> = [[:]]

    package init(capacity: Int = Self.usualCapacity) {
        precondition(capacity > 0, "invalid key table capacity \(capacity)")
        self.capacity = capacity
    }

    /// The number of full generations that hold `capacity` keys.
    private static let fullGenerations = 16
    /// Two more are partial: the newest one, and the last one that was read at startup. This limit takes effect only if
    /// `forget` has thinned out the generations, which frees none of their memory.
    private static let generationsMax = fullGenerations + 2

    private var generationSize: Int { (capacity + Self.fullGenerations - 1) / Self.fullGenerations }

    package var count: Int { generations.reduce(0) { $0 + $1.count } }

    /// The ids of the messages stored under a key; nil if the key is unknown or has been forgotten.
    package subscript(key: IdempotencyKey) -> ClosedRange<UInt64>? {
        // Ignore a key whose first message has been deleted.
        guard let place = place(of: key.fingerprint), place.id > forgottenThrough else { return nil }
        return place.id...place.id + UInt64(place.count) - 1
    }

    private func place(of key: Fingerprint) -> Place? {
        for generation in generations.reversed() {
            if let place = generation[key] { return place }
        }
        return nil
    }

    /// Forgets a key whose stub was removed, unless a later write has reused the key.
    mutating func forget(_ key: IdempotencyKey, at id: UInt64) {
        let fingerprint = key.fingerprint
        for position in generations.indices where (generations[position][fingerprint]?.id ?? .max) <= id {
            generations[position][fingerprint] = nil
        }
    }

    /// Forgets the keys of deleted messages up to this id. A later write with such a key is treated as new.
    package mutating func forget(through id: UInt64) {
        forgottenThrough = id
        while generations.count > 1, generations[0].values.allSatisfy({ $0.id <= forgottenThrough }) {
            generations.removeFirst()
        }
    }

    /// Records the key of an applied message. Calls must be in log order.
    package mutating func record(_ stored: StoredKey, at id: UInt64) {
        insert(stored.key.fingerprint, at: Place(id: id, count: stored.count))
    }

    /// Adds the key of a stub, unless the table has it already or has evicted it.
    mutating func record(_ stub: KeyStub) {
        let id = stub.ids.lowerBound
        guard id > evictedThrough, id > (place(of: stub.key)?.id ?? 0) else { return }
        insert(stub.key, at: Place(id: id, count: UInt32(stub.ids.count)))
    }

    private mutating func insert(_ key: Fingerprint, at place: Place) {
        if generations[generations.count - 1].count >= generationSize {
            generations.append([:])
            while count - generations[0].count >= capacity || generations.count > Self.generationsMax {
                evictedThrough = generations.removeFirst().values.reduce(evictedThrough) { max($0, $1.id) }
            }
        }
        generations[generations.count - 1][key] = place
    }

    /// Adds keys that are older than all keys in this table.
    package mutating func add(earlier: KeyTable) {
        for generation in earlier.generations.reversed() where count < capacity && !generation.isEmpty {
            generations.prepend(generation)
        }
    }
}

extension KeyTable {
    /// The default limit on the log bytes that are read for keys at startup.
    package static let usualReadingBytes = 1 << 30

    /// Reads keys from the log backwards from `last`, until it has `usualCapacity` keys or has read `bytesMax` bytes.
    /// Entries that are trimmed meanwhile are skipped: their keys are recorded when their carries are applied.
    ///
    /// - Throws: `StorageError` if an entry can't be read, `ByteCodingError` if its bytes are not a command.
    package static func read(
        from log: SegmentedLog,
        _ contents: LogContents = LogContents(),
        through last: LogIndex,
        bytesMax: Int = Self.usualReadingBytes
    ) throws -> KeyTable {
        var found: [(key: Fingerprint, place: Place)] = []
        var end = last
        var bytes = 0
        var first: LogIndex { max(log.summary.base.index, LogIndex(contents.floor)) }
        while end > first, found.count < usualCapacity, bytes < bytesMax {
            let start = LogIndex(max(first.rawValue, end.rawValue - min(end.rawValue, 1024))).next
            var piece: [(key: Fingerprint, place: Place)] = []
            var next = start
            while next <= end {
                // Skip the blocks, which can be most of the log. Those with stubs are read below.
                let block = contents.directory.blocks(storedIn: next.rawValue...end.rawValue).first
                let stop = block.map { LogIndex($0.index) } ?? end.next
                guard next < stop else {
                    next = next.next
                    continue
                }
                next = try log.scanUntrimmed(next...stop.previous) { entry in
                    guard !Carry.isCarry(entry.payload) else { return }
                    bytes += entry.payload.count
                    guard entry.kind.holdsClientData, !entry.payloadElsewhere,
                        let key = try Command.key(of: entry.payload)
                    else { return }
                    piece.append((key.key.fingerprint, Place(id: entry.index.rawValue, count: key.count)))
                }
            }
            found += piece.reversed()
            end = start.previous
        }
        for block in contents.directory.blocks.reversed() where block.summary.stubCount > 0 {
            guard found.count < usualCapacity, bytes < bytesMax else { break }
            bytes += Int(block.summary.byteCount)
            do {
                for stub in try contents.read(block, in: log).stubs.reversed() {
                    found.append((stub.key, Place(id: stub.ids.lowerBound, count: UInt32(stub.ids.count))))
                }
            } catch let error as StorageError where error.code == .outOfRange {}
        }
        var keys = KeyTable()
        for (key, place) in found.reversed() { keys.insert(key, at: place) }
        return keys
    }
}

extension SegmentedLog {
    /// Visits a prefix of the range. Returns the index at which to continue, which is past any trimmed entries.
    fileprivate func scanUntrimmed(_ range: ClosedRange<LogIndex>, visit: (Entry) throws -> Void) throws -> LogIndex {
        var next = range.lowerBound
        do {
            try scan(range) { entry in
                try visit(entry)
                next = next.next
            }
            return next
        } catch let error as StorageError where error.code == .outOfRange && next <= summary.base.index {
            return summary.base.index.next
        }
    }
}
