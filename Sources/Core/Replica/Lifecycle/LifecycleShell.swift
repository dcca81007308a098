package import TandemRaft

/// The environment of a `NodeLifecycle`.
///
/// No call blocks. The shell runs each handler once, later, on the lifecycle's thread. An error from it is fatal.
package protocol LifecycleShell: BackgroundShell {
    typealias Handler<Reply> = (Result<Reply, NoReply>) throws -> Void

    /// A random id for a cluster that this process may create.
    var newClusterID: ClusterID { get }

    func after(_ delay: Duration, _ work: @escaping () throws -> Void)

    /// Sends `POST /form`.
    func send(_ request: BootstrapRequest, to url: String, timeout: Duration, then: @escaping Handler<BootstrapReply>)

    /// Sends `POST` or `DELETE /members`.
    func send(_ update: MemberUpdate, to url: String, then: @escaping (MemberReply) throws -> Void)

    /// Sends `GET /members`.
    func listMembers(at url: String, then: @escaping Handler<(cluster: ClusterID?, members: [Membership.Member])>)

    /// Tells operators why the replica has not started.
    func publish(_ blocker: BootstrapBlocker)

    func startReplica(in cluster: FormedCluster)
}

/// The reason why a peer gave no usable reply.
package struct NoReply: Error {
    package var message: String

    package init(message: String) { self.message = message }
}

/// The cluster this node belongs to, with what the replica needs to start.
package struct FormedCluster: Sendable {
    package var cluster: ClusterID
    /// Whether this node has just bootstrapped the cluster, and should therefore campaign immediately.
    package var campaignsAtOnce: Bool
    /// Whether the cluster was bootstrapped during this boot.
    package var isNew: Bool
}

/// The reason why the cluster is not bootstrapped yet.
package enum BootstrapBlocker: Sendable {
    case waitingFor([String])
    case waitingToBeTold
    /// Other members can't reach this node at its listed URL.
    case unreachable(at: String, from: [String])
    case differentLists(peer: NodeID)
    case clusterExists(peer: ListedMember, cluster: String)
    case anotherNode(url: String, listed: NodeID, found: String)
    case diskFull(String)
    case claimed(Claim, id: NodeID, url: String)
    /// The cluster responded to the join request, but did not admit this node.
    case joining(url: String, reason: String)
    case joinTargetUnreachable(url: String, reason: String)
    /// One of the two cases above for each address that was tried.
    case joinFailures([BootstrapBlocker])
}
