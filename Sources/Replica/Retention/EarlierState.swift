import Coding
package import Messaging
package import Raft
package import Storage

extension StoredSnapshot {
    /// The state after an entry before the last applied one, for a log that is to begin there. Reads the log.
    ///
    /// - Parameters:
    ///   - index: the entry, in the log of this directory.
    ///   - membership: the membership after that entry.
    ///   - broker: the state after all that is applied.
    /// - Throws: `StorageError` if the log can't be read, or no longer has the entry.
    package init(
        at index: LogIndex,
        in directory: DataDirectory,
        of cluster: ClusterID,
        membership: Membership,
        broker: Broker
    ) throws(StorageError) {
        let log = directory.log
        let (entry, chain) = try log.identity(at: index)
        let before = try Self.broker(at: directory.base)
        var (lastID, stamp) = (before.lastID, before.latestStamp)
        var place = index
        while place > log.summary.base.index {
            let entry = try log.entry(at: place)
            if entry.kind == .command {
                lastID = place.rawValue
                // A witness has no payloads, and so no clock readings.
                stamp = Command.stamp(of: entry.payload) ?? stamp
                break
            }
            place = place.previous
        }
        self.init(
            entry: entry,
            chain: chain,
            membership: MembershipCoding.encode(membership, cluster: cluster),
            state: broker.state(at: index.rawValue, lastID: lastID, stamp: stamp).encodedAsBase
        )
    }

    private static func broker(at base: StoredSnapshot?) throws(StorageError) -> Broker {
        do throws(ByteCodingError) {
            return try base.map { base throws(ByteCodingError) in try Broker(base: base.state) } ?? Broker()
        } catch {
            throw StorageError(.unsupported, "Can't read the snapshot's state: \(error).")
        }
    }
}
