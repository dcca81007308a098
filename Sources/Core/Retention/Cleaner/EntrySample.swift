import Messaging
import TandemCoding
import TandemRaft
import TandemStateMachine
import TandemStorage

/// How many bytes of one log entry are still needed. `GarbageEstimate` scales these counts up, and explains them.
struct EntrySample {
    private(set) var total: Int = 0
    private(set) var live: Int = 0
    private(set) var exempt: Int = 0
    private(set) var protected: Int = 0
    private(set) var hasRemovableContent: Bool = false

    /// From this size on, three small reads are cheaper than reading a whole message.
    private static let largeBytes = 16 << 10

    init() {}

    /// Judges everything in one entry: a block with its key stubs, or an original item. Any other entry is garbage.
    init(at index: UInt64, _ contents: LogContents, _ log: SegmentedLog, _ judge: RetentionJudge) throws {
        // A large message that can't be parsed is read again in full, which verifies it.
        if let (item, bytes) = Self.largeMessage(at: index, contents, log) {
            let isParsed = (try? add(item, bytes: bytes, judge)) != nil
            if isParsed { return }
        }
        if let block = contents.directory.blocks(storedIn: index...index).first {
            try add(block, of: Carry(payload: log.entry(at: LogIndex(index)).payload), judge)
        } else if index > contents.floor, let payload = try contents.payload(of: index, in: log) {
            try addOriginal(Carry.Item(id: index, payload: payload), judge)
        }
    }

    /// Counts a carry. Whatever lies outside the ids of its block was replaced by a later carry, and is garbage.
    private mutating func add(_ block: Block, of carry: Carry, _ judge: RetentionJudge) throws {
        var survivors: Set<UInt64> = []
        for item in carry.items {
            guard block.ids.contains(item.id) else {
                total += item.byteCount
                continue
            }
            let isKept = try add(item, bytes: item.byteCount, judge)
            if isKept { survivors.insert(item.id) }
        }
        for stub in carry.stubs {
            total += KeyStub.byteCount
            guard block.ids.contains(stub.ids.lowerBound) else { continue }
            let continuesAfterBlock = stub.ids.upperBound > block.ids.upperBound
            let hasSurvivor = continuesAfterBlock || stub.ids.contains(where: survivors.contains)
            if judge.keeps(stub, hasSurvivor: hasSurvivor) {
                addLiveStub()
            } else {
                hasRemovableContent = true
            }
        }
    }

    /// Counts an item in its original entry. A removed message may leave the stub of its key.
    private mutating func addOriginal(_ item: Carry.Item, _ judge: RetentionJudge) throws {
        let isKept = try add(item, bytes: item.payload.count + Entry.overhead, judge)
        guard !isKept, let key = try Command.key(of: item.payload) else { return }
        if judge.keepsKey(at: item.id, stamp: item.stamp, isLasting: judge.isLasting(key), hasSurvivor: false) {
            addLiveStub()
        }
    }

    /// Returns whether the item is kept.
    private mutating func add(_ item: Carry.Item, bytes: Int, _ judge: RetentionJudge) throws -> Bool {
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

    private mutating func addLiveStub() {
        live += KeyStub.byteCount
        exempt += KeyStub.byteCount
    }

    /// The message without its content, and its real size, if the entry holds a single large one.
    private static func largeMessage(at index: UInt64, _ contents: LogContents, _ log: SegmentedLog)
        -> (item: Carry.Item, bytes: Int)?
    {
        let isLarge = log.bytes(after: index - 1, through: index) >= largeBytes
        guard isLarge, let (count, read) = log.unverifiedPayload(at: LogIndex(index)) else { return nil }
        var id = index
        var start = 0
        if let block = contents.directory.blocks(storedIn: index...index).first?.summary {
            // The item ends its carry, unless that has totals. It begins with its id, which confirms the position.
            id = block.firstMessage
            start = count - Int(block.byteCount) + Int(block.stubCount) * KeyStub.byteCount
            guard block.ids.count == 1, (0..<largeBytes).contains(start) else { return nil }
            let idBytes = MemoryLayout<UInt64>.size
            guard let head = read(start..<start + idBytes), head.count == idBytes else { return nil }
            guard head.littleEndian(at: 0, as: UInt64.self) == id else { return nil }
            start += Carry.Item.overhead
        } else if index <= contents.floor {
            return nil
        }
        guard let payload = Command.payloadWithoutContent(in: start..<count, read: read) else { return nil }
        return (Carry.Item(id: id, payload: payload), count)
    }
}
