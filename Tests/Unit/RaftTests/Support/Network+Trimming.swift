import TandemRaft

extension Network {
    /// Compacts the applied log through `index`, rounded up to the end of its batch.
    mutating func trim(_ id: NodeID, through index: LogIndex) {
        let place = place(id)
        guard machines[place].node?.raft.mayTrim == true, machines[place].unsynced.isEmpty else { return }
        let kept = machines[place].disk.entries(index...max(index, machines[place].applied))
        guard let last = kept.first(where: { !$0.continues }), last.index <= machines[place].applied else { return }
        machines[place].disk.trim(through: last)
        step(id, .trimmed(through: last.id, chain: last.chain))
    }
}
