import TandemBroker
import TandemCoding
import TandemCollections

/// The messages that have most recently left a consumer without an ack. Acks are not listed, so they cost nothing.
///
/// Invariant: a message after `unknownThrough` that matches the filter, is not listed and is neither unread nor open
/// was acknowledged, unless it has expired or is gone.
struct ExitList: Sendable {
    struct Exit: Sendable {
        var ids: ClosedRange<UInt64>
        let outcome: JobOutcome
    }

    static let countMax = 1000
    /// A list may reach this length even if other consumers have used up the table's space.
    static let countMin = 16

    private(set) var unknownThrough: UInt64
    /// Oldest first.
    private(set) var exits: [Exit] = []

    /// The first entry decides, because the range of a later seek can include a message that had already left.
    subscript(id: UInt64) -> JobOutcome? { exits.first { $0.ids.contains(id) }?.outcome }

    mutating func add(_ ids: ClosedRange<UInt64>, as outcome: JobOutcome) {
        guard let last = exits.last, last.outcome == outcome, last.ids.upperBound == ids.lowerBound &- 1 else {
            return exits.append(Exit(ids: ids, outcome: outcome))
        }
        exits[exits.count - 1].ids = last.ids.lowerBound...ids.upperBound
    }

    mutating func doubt(through id: UInt64) { unknownThrough = max(unknownThrough, id) }

    /// Forgets the messages after `id`, because a seek makes them unread.
    mutating func rewind(to id: UInt64) {
        unknownThrough = min(unknownThrough, id)
        exits = exits.compactMap { exit in
            guard !exit.outcome.endsMessage else { return exit }
            return exit.ids.lowerBound > id ? nil : Exit(ids: exit.ids.clamped(to: 0...id), outcome: exit.outcome)
        }
    }

    fileprivate mutating func shorten(to count: Int) {
        let excess = max(exits.count - count, 0)
        for exit in exits.prefix(excess) where !exit.outcome.endsMessage { doubt(through: exit.ids.upperBound) }
        exits.removeFirst(excess)
    }
}

/// The `ExitList` of each consumer that has one.
struct ExitTable: Sendable {
    private static let bytesMax = 4 << 20

    private(set) var lists = SortedMap<ExactText, ExitList>()
    private(set) var encodedSize = 0

    /// Whether a consumer without `keep` or `push` may get a list. There can be millions of them.
    var acceptsAnyConsumer: Bool { lists.count < ConsumerLimits.keepingMax }

    mutating func set(_ list: ExitList?, of name: ExactText) {
        func size(_ list: ExitList?) -> Int { list.map { 14 + name.text.utf8.count + 17 * $0.exits.count } ?? 0 }
        let previous = if let list { lists.set(name, list) } else { lists.remove(name) }
        encodedSize += size(list) - size(previous)
    }

    /// Does nothing if the consumer has no list.
    mutating func update(_ name: ExactText, mayGrow: Bool, _ body: (inout ExitList) -> Void) {
        guard var list = lists[name] else { return }
        let allowed = encodedSize >= Self.bytesMax ? ExitList.countMin : ExitList.countMax
        let limit = max(list.exits.count, mayGrow ? allowed : 0)
        body(&list)
        list.shorten(to: limit)
        set(list, of: name)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(byName: lists) { bytes, list in
            bytes.append(littleEndian: list.unknownThrough)
            bytes.append(list: list.exits) {
                $0.append(littleEndian: $1.ids.lowerBound)
                $0.append(littleEndian: $1.ids.upperBound)
                $0.append($1.outcome.rawValue)
            }
        }
    }

    mutating func decode(from reader: inout ByteReader) throws(ByteCodingError) {
        for _ in try reader.items() {
            let (name, unknownThrough) = try (reader.name(), reader.id())
            var exits: [ExitList.Exit] = []
            for _ in try reader.items() {
                let (first, last) = try (reader.id(), reader.id())
                guard first <= last else { throw ByteCodingError("ids \(first) to \(last) are not a range") }
                exits.append(ExitList.Exit(ids: first...last, outcome: try reader.tag(JobOutcome.self)))
            }
            set(ExitList(unknownThrough: unknownThrough, exits: exits), of: name)
        }
    }
}
