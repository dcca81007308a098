package import TandemBroker
import TandemCoding
import TandemRaft
package import TandemStorage

/// Reads entries by id, wherever compaction has moved them. The methods throw `.outOfRange` if the log was trimmed
/// after this value was created; the caller then retries with a newer value.
extension LogContents {
    /// The current items and stubs of a block.
    package func read(_ block: Block, in log: SegmentedLog) throws -> Carry {
        let carry = try Carry(payload: log.entry(at: LogIndex(block.index)).payload)
        return carry.part(after: block.ids.lowerBound - 1)
    }

    /// The payload of a message or record; nil if it was removed, or if the entry is of another kind.
    package func payload(of id: UInt64, in log: SegmentedLog) throws -> [UInt8]? {
        var payloads = PayloadReader(self, in: log)
        return try payloads.payload(of: id)
    }

    /// The stub of the write that starts at this id.
    package func stub(at id: UInt64, in log: SegmentedLog) throws -> KeyStub? {
        var reader = PayloadReader(self, in: log)
        return try reader.stub(at: id)
    }

    /// The last id before the first stored message at or after `moment`.
    package func place(before moment: Timestamp, through last: UInt64, in log: SegmentedLog) throws -> UInt64 {
        let blocks = directory.blocks
        let start = partitionPoint(blocks.count) { blocks[$0].summary.lastStamp.timestamp >= moment }
        guard let block = blocks[start...].first else {
            let first = max(LogIndex(floor), log.summary.base.index)
            return try log.place(before: moment, in: first...max(first, LogIndex(last))).rawValue
        }
        let later = try read(block, in: log).items.first { $0.stamp.timestamp >= moment }
        return later.map { $0.id - 1 } ?? block.ids.upperBound
    }
}

/// Reads payloads and stubs by id. Consecutive ids in the same block need only one read.
package struct PayloadReader {
    private let contents: LogContents
    private let log: SegmentedLog
    private var cached: (index: UInt64, carry: Carry)?

    package init(_ contents: LogContents, in log: SegmentedLog) {
        self.contents = contents
        self.log = log
    }

    /// See `LogContents.payload(of:in:)`.
    package mutating func payload(of id: UInt64) throws -> [UInt8]? {
        guard id <= contents.floor else {
            let entry = try log.entry(at: LogIndex(id))
            let isItem = entry.kind.holdsClientData && !entry.payloadElsewhere && !Carry.isCarry(entry.payload)
            return isItem ? entry.payload : nil
        }
        guard let block = contents.directory.block(containing: id) else { return nil }
        return try read(block).items.payload(of: id)
    }

    /// See `LogContents.stub(at:in:)`.
    package mutating func stub(at id: UInt64) throws -> KeyStub? {
        guard let block = contents.directory.block(containing: id), block.summary.stubCount > 0 else { return nil }
        let stubs = try read(block).stubs
        let position = partitionPoint(stubs.count) { stubs[$0].ids.lowerBound >= id }
        return stubs[position...].first.flatMap { $0.ids.lowerBound == id ? $0 : nil }
    }

    private mutating func read(_ block: Block) throws -> Carry {
        if let cached, cached.index == block.index { return cached.carry }
        let carry = try contents.read(block, in: log)
        cached = (block.index, carry)
        return carry
    }
}
