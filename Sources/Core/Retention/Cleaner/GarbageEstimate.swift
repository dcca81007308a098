import Messaging
import TandemCoding
import TandemRaft
import TandemStateMachine
import TandemStorage

/// An estimate of how much of the log is still needed. It splits the log into a few hundred parts of equal size and
/// samples one random entry in each.
struct GarbageEstimate: Sendable {
    /// The size of the entries that are not cut yet.
    let storedBytes: Int
    private(set) var liveBytes: Int = 0
    /// The live bytes that the policy can't remove: messages with a rule or `removeHandled`, schedules and key stubs.
    private(set) var exemptBytes: Int = 0
    /// The live bytes of unhandled messages without a rule.
    private(set) var protectedBytes: Int = 0
    /// Whether the garbage includes messages or key stubs, and not only bookkeeping.
    private(set) var hasRemovableContent: Bool = false
    /// For each part, its last entry and how many of its bytes are garbage.
    private var parts: [(end: UInt64, garbage: Int)] = []

    /// From this size on, three small reads are cheaper than reading a whole message.
    private static let largeBytes = 16 << 10

    /// The byte counts of one sampled entry.
    private struct Sample {
        var total: Int = 0
        var live: Int = 0
        var exempt: Int = 0
        var protected: Int = 0
        var hasRemovableContent: Bool = false

        /// Returns whether the item is kept.
        mutating func add(_ item: Carry.Item, bytes: Int, _ judge: RetentionJudge) throws -> Bool {
            let verdict = try judge.verdict(on: item.id, item.payload)
            total += bytes
            guard verdict.fate == .kept else {
                hasRemovableContent = hasRemovableContent || item.isMessage
                return false
            }
            live += bytes
            guard let message = verdict.message else {
                if !item.isMessage { exempt += bytes }
                return true
            }
            if !message.terms.followsPolicy {
                exempt += bytes
            } else if message.isUnhandled, !judge.state.broker.keepHoldsLog {
                protected += bytes
            }
            return true
        }

        mutating func addStub() {
            live += KeyStub.byteCount
            exempt += KeyStub.byteCount
        }
    }

    var garbageBytes: Int { storedBytes - liveBytes }
    private var partBytes: Int { storedBytes / max(parts.count, 1) }

    /// - Parameter end: the last entry to consider.
    init(_ log: SegmentedLog, judge: RetentionJudge, sampleCount: Int, through end: UInt64 = .max) throws {
        let contents = LogContents(judge.state.broker)
        let first = max(contents.cutThrough, log.summary.base.index.rawValue)
        let last = min(end, judge.state.broker.appliedIndex)
        storedBytes = log.bytes(after: first, through: last)
        guard storedBytes >= sampleCount else {
            liveBytes = storedBytes
            return
        }
        let size = storedBytes / sampleCount
        var previous: (index: UInt64, sample: Sample)?
        for part in 0..<sampleCount {
            // Vary the offset, because a fixed one could coincide with a pattern in the log.
            let offset = Int(((last &+ UInt64(part)) &* 0x9E37_79B9_7F4A_7C15) >> 24) % size
            let index = try Self.entry(atByte: part * size + offset, after: first, through: last, in: log)
            if previous?.index != index { previous = (index, try Self.sample(index, contents, log, judge)) }
            let sample = previous?.sample ?? Sample()
            func scaled(_ bytes: Int) -> Int { size * min(bytes, sample.total) / max(sample.total, 1) }
            liveBytes += scaled(sample.live)
            exemptBytes += scaled(sample.exempt)
            protectedBytes += scaled(sample.protected)
            hasRemovableContent = hasRemovableContent || sample.hasRemovableContent
            let isLast = part == sampleCount - 1
            let end = isLast ? last : log.index(beyond: (part + 1) * size - 1, after: first, through: last)
            parts.append((end, size - scaled(sample.live)))
        }
    }

    /// The entry that holds a byte of the log. The chance of a sample must follow its size, or the small records
    /// between live blocks would make a freshly compacted log look like garbage.
    private static func entry(atByte offset: Int, after first: UInt64, through last: UInt64, in log: SegmentedLog)
        throws
        -> UInt64
    {
        let index = log.index(beyond: offset, after: first, through: last)
        let run = log.run(containing: LogIndex(index)).clamped(to: LogIndex(first + 1)...LogIndex(last))
        guard run.lowerBound < run.upperBound else { return index }
        let entries = try log.entries(from: run.lowerBound, through: run.upperBound, bytesMax: .max)
        let sizes = entries.map { $0.payload.count + Entry.overhead }
        let start = log.bytes(after: first, through: run.lowerBound.previous.rawValue)
        var remaining = (offset - start) * sizes.reduce(0, +) / max(log.bytes(of: run), 1)
        for (entry, size) in zip(entries, sizes) {
            remaining -= size
            if remaining < 0 { return entry.index.rawValue }
        }
        return index
    }

    /// The message without its content, and its real size, if the entry holds a single large one.
    private static func largeMessage(at index: UInt64, _ contents: LogContents, _ log: SegmentedLog) -> (
        Carry.Item, Int
    )? {
        guard log.bytes(after: index - 1, through: index) >= largeBytes,
            let (count, read) = log.unverifiedPayload(at: LogIndex(index))
        else { return nil }
        var id = index
        var start = 0
        if let block = contents.directory.blocks(storedIn: index...index).first?.summary {
            // The item ends its carry, unless that has totals. It begins with its id.
            id = block.firstMessage
            start = count - Int(block.byteCount) + Int(block.stubCount) * KeyStub.byteCount
            guard block.ids.count == 1, (0..<largeBytes).contains(start), let head = read(start..<start + 8),
                head.count == 8, head.littleEndian(at: 0, as: UInt64.self) == id
            else { return nil }
            start += Carry.Item.overhead
        } else if index <= contents.floor {
            return nil
        }
        return Command.payloadWithoutContent(in: start..<count, read: read).map {
            (Carry.Item(id: id, payload: $0), count)
        }
    }

    /// Judges everything in one entry: a block with its key stubs, or an original item.
    private static func sample(
        _ index: UInt64,
        _ contents: LogContents,
        _ log: SegmentedLog,
        _ judge: RetentionJudge
    ) throws -> Sample {
        var sample = Sample()
        // A large message that can't be parsed is read again in full, which verifies it.
        if let (item, bytes) = largeMessage(at: index, contents, log),
            (try? sample.add(item, bytes: bytes, judge)) != nil
        {
            return sample
        }
        if let block = contents.directory.blocks(storedIn: index...index).first {
            let carry = try Carry(payload: log.entry(at: LogIndex(index)).payload)
            var survivors: Set<UInt64> = []
            for item in carry.items {
                guard block.ids.contains(item.id) else {
                    sample.total += item.byteCount
                    continue
                }
                if try sample.add(item, bytes: item.byteCount, judge) { survivors.insert(item.id) }
            }
            for stub in carry.stubs {
                let id = stub.ids.lowerBound
                let hasSurvivor =
                    stub.ids.upperBound > block.ids.upperBound || stub.ids.contains(where: survivors.contains)
                sample.total += KeyStub.byteCount
                guard block.ids.contains(id) else { continue }
                if judge.keeps(stub, hasSurvivor: hasSurvivor) {
                    sample.addStub()
                } else {
                    sample.hasRemovableContent = true
                }
            }
        } else if index > contents.floor, let payload = try contents.payload(of: index, in: log) {
            let item = Carry.Item(id: index, payload: payload)
            let isKept = try sample.add(item, bytes: payload.count + Entry.overhead, judge)
            guard !isKept, let key = try Command.key(of: payload) else { return sample }
            if judge.keepsKey(at: index, stamp: item.stamp, isLasting: judge.isLasting(key), hasSurvivor: false) {
                sample.addStub()
            }
        }
        return sample
    }

    /// The last index of the longest log prefix that is at least `share` garbage and ends with garbage.
    func longestPrefix(withGarbageShare share: Double, atLeast bytes: Int = 0) -> UInt64? {
        prefixes(withGarbageShare: share).last { $0.garbage >= bytes }?.end
    }

    /// The last index of the shortest log prefix that is at least `share` garbage and frees `bytes`. If none frees that
    /// much, the prefix that frees the most is used.
    func shortestPrefix(withGarbageShare share: Double, freeing bytes: Int) -> UInt64? {
        let prefixes = prefixes(withGarbageShare: share)
        return (prefixes.first { $0.garbage >= bytes } ?? prefixes.last)?.end
    }

    private func prefixes(withGarbageShare share: Double) -> [(end: UInt64, garbage: Int)] {
        var garbage = 0
        return parts.enumerated().compactMap { position, part in
            garbage += part.garbage
            let isWorthwhile = Double(garbage) >= share * Double((position + 1) * partBytes)
            return isWorthwhile && part.garbage > 0 ? (part.end, garbage) : nil
        }
    }
}
