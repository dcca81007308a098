import Coding
package import Raft
package import Storage

extension Snapshot {
    /// The state that a data directory's log goes on from; nil if the log begins with entry 1.
    package init?(directory: DataDirectory) throws(StorageError) {
        guard let base = directory.base else { return nil }
        do throws(ByteCodingError) {
            self.init(
                last: base.entry,
                chain: base.chain,
                membership: try MembershipCoding.decode(base.membership).membership,
                state: base.state
            )
        } catch {
            throw StorageError(.unsupported, "Can't read the snapshot's membership: \(error).")
        }
    }
}
