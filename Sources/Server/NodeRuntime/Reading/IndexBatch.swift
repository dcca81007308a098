import TandemBroker
import TandemMessageIndex
import TandemRaft

/// What the message index needs from consecutive entries. Only the first entry of a batch may begin an erasure.
struct IndexBatch {
    private(set) var messages: [IndexedMessage] = []
    private(set) var blocks: [IndexedBlock] = []
    private(set) var attributes: AttributeBatch
    /// The last entry of the batch.
    private(set) var end = IndexPosition.start
    private(set) var beginsErasure = false
    /// Whether an erasure follows, so that the remaining entries belong to the next batch.
    private var isClosed = false

    /// - Parameter range: starts with the first entry that will be added.
    init(for range: ClosedRange<LogIndex>) {
        attributes = AttributeBatch(first: range.lowerBound.rawValue)
        messages.reserveCapacity(range.count)
    }

    @inline(__always) mutating func add(_ entry: Entry) throws {
        guard !isClosed else { return }
        let index = entry.id.index
        switch entry.kind {
        case .command:
            let message = try IndexedMessage(payload: entry.payload, id: index.rawValue) { stored in
                attributes.add(stored: stored, at: index.rawValue)
            }
            guard let message else { break }
            messages.append(message)
            let predecessors = try Command.predecessors(of: entry.payload)
            for name in SuccessorList.names(of: predecessors) {
                messages.append(IndexedMessage(id: message.id, sender: "", recipient: name.text))
            }
        case .record where Carry.isCarry(entry.payload):
            let block = try IndexedBlock(payload: entry.payload, at: index.rawValue)
            blocks.append(block)
            attributes.add(block)
        case .directive where Directive.beginsErasure(entry.payload):
            isClosed = end != .start
            guard !isClosed else { return }
            beginsErasure = true
        case .record, .directive, .membership, .noop: break
        }
        end = IndexPosition(index: index, chain: entry.chain)
    }
}
