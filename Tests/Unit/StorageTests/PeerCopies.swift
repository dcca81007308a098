import TandemRaft
import TandemStorage

struct PeerCopies: CopySource {
    let id: NodeID
    let entries: [Entry]
    var base: StoredSnapshot?

    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable> {
        if let base, range.lowerBound <= base.entry.index {
            return .failure(CopyUnavailable(reason: "\(id) has removed them", base: base))
        }
        let copies = entries.filter { range.contains($0.index) }
        return copies.isEmpty ? .failure(CopyUnavailable(reason: "\(id) has none")) : .success(copies)
    }
}
