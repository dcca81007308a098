package import TandemRaft
package import TandemStorage

/// What all components of a replica share: its configuration, the current time and the Raft node.
package final class ReplicaContext {
    /// The ticket of requests that the replica makes itself. No client waits for them.
    static let ownTicket = Ticket(0)

    package let settings: ReplicaSettings
    package let cluster: ClusterID
    package let identity: MemberIdentity
    package let directory: DataDirectory
    /// This node's boots, including the current one.
    let boots: BootHistory
    let shell: any ReplicaShell
    package unowned var observer: (any ReplicaObserver)?

    /// The monotonic clock at the beginning of this turn, and the wall clock in microseconds since 1970.
    package private(set) var now = Instant.zero
    private(set) var wall: Int64 = 0
    package let node: RaftNode
    /// The first fatal error. The process exits after the turn that sets it.
    package private(set) var failure: String?
    /// The index of the latest erasure, if a shortage that has ended kept this node from starting a segment for it. The
    /// erased entries then share a segment with live ones, so the primary must repeat the erasure.
    var missedErasure: UInt64?

    init(node: RaftNode, settings: ReplicaSettings, directory: DataDirectory, shell: any ReplicaShell) {
        self.settings = settings
        self.directory = directory
        self.shell = shell
        cluster = node.cluster
        identity = node.identity
        boots = directory.recovered.boots
        self.node = node
    }

    func setTime(now: Instant, wall: Int64) { (self.now, self.wall) = (now, wall) }

    func step(_ event: RaftEvent) {
        let role = node.role
        node.step(event, now: now)
        observer?.stepped(with: event, from: role)
    }

    func fail(_ reason: String) { failure = failure ?? reason }

    package var isWitness: Bool { node.membership[identity.id]?.kind == .witness }

    /// Whether this node was removed, according to a member or its own log. The removal of an earlier incarnation,
    /// which a joining node replays, does not count.
    package var isRemoved: Bool { node.removedBy != nil || node.hasRemoved(identity) }

    /// Whether this node was removed and no longer leads.
    var hasLeft: Bool { node.role != .leader && isRemoved }

    /// Fails the replica if this data directory lacks a boot that a peer has recorded for this node.
    func isOutdated(_ start: KnownBoot?, asNotedBy peer: NodeID) -> Bool {
        guard let start, boots.lacks(start) else { return false }
        guard failure == nil else { return true }
        failure =
            "this data directory is a stale copy, or the node is also running elsewhere: \(peer) recorded boot "
            + "\(start.count) from a different directory, and this is boot \(boots.count). Votes and acknowledged "
            + "writes may be missing, so the node can't use it safely. Restore the newest directory. If that is lost, "
            + "run tandem doctor."
        observer?.foundOutdated()
        do throws(StorageError) {
            // Persist this for all later boots. Blocking on the disk is fine, because the node is about to exit.
            try directory.persistOutdated()
        } catch {
            shell.log(.error, "can't mark the data directory as stale", ["error": "\(error)"])
        }
        return true
    }
}

/// A component of a replica. It owns its state, and refers only to components that were created before it.
protocol ReplicaComponent: AnyObject {
    var context: ReplicaContext { get }
}

extension ReplicaComponent {
    var node: RaftNode { context.node }
    // `_read` avoids copying this large value.
    var settings: ReplicaSettings { @inline(__always) _read { yield context.settings } }
    var log: SegmentedLog { context.directory.log }
    var now: Instant { context.now }
    var shell: any ReplicaShell { context.shell }
}
