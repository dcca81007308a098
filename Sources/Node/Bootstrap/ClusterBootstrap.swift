import Glibc
import HTTPClient
import Logging
import Raft
import Replica
import Storage
import Synchronization
import Threads

/// Creates a cluster from nodes that have never belonged to one.
///
/// The first listed voter asks all members. Once each has confirmed that it has no cluster and the same member list,
/// that voter generates the cluster id, persists the bootstrap record, and only then announces it. Every member repeats
/// the announcement, also after a restart, until all have persisted it, so it survives any crash. A node that has lost
/// its disk is not bootstrapped again, because its incarnation is not in the record.
final class ClusterBootstrap: Sendable {
    let configuration: NodeConfiguration
    /// This node's name and incarnation.
    let own: MemberIdentity
    /// A thread for answers that may wait for the disk, so that the loop for peers need not.
    let answers = WorkerQueue(name: "form-answers")

    let directory: DataDirectory
    let peers: BootstrapClient
    let joining: JoinClient?
    let logger: Logger
    let inbox: Inbox<ThreadInput>
    /// The id of the cluster that this node may found. It is the same in every attempt.
    private let clusterToFound = ClusterID(high: .random(in: .min ... .max), low: .random(in: .min ... .max))
    /// The founding that the data directory had at the start.
    private let recorded: Result<BootstrapRecord?, any Error>
    private let found: Mutex<BootstrapRecord?>
    /// A cluster that addresses this node as a member, although it was not admitted.
    let speaking = Mutex<ClusterID?>(nil)
    /// A cluster that takes this node for a member, although it is new.
    let claim = Mutex<Claim?>(nil)
    /// The members that did not answer this node when it last asked, and why.
    let silent = Mutex<[NodeID: String]>([:])
    /// The members that this node has asked at least once.
    let asked = Mutex<Set<NodeID>>([])
    private let hasJoined = Atomic(false)
    let isStopping = Atomic(false)
    private let thread = WorkerThread(name: "formation")

    private static let retryDelay = Duration.milliseconds(100)
    private static let retryDelayMax = Duration.seconds(2)

    init(
        configuration: NodeConfiguration,
        directory: DataDirectory,
        client: HTTPClient,
        logger: Logger,
        inbox: Inbox<ThreadInput>
    ) {
        self.configuration = configuration
        self.directory = directory
        self.logger = logger
        self.inbox = inbox
        peers = BootstrapClient(configuration: configuration, client: client)
        let own = MemberIdentity(id: configuration.id, incarnation: directory.identity.incarnation)
        self.own = own
        joining = configuration.joining.map { joinRequest in
            JoinClient(joinRequest: joinRequest, own: own, url: configuration.url, client: client)
        }
        // Read before the first request is served, so that a member never answers as if it were none.
        recorded = Result { try BootstrapRecord(recordedIn: directory) }
        found = Mutex((try? recorded.get()) ?? nil)
    }

    /// How peers address this node; nil while it belongs to no cluster.
    var identity: InboundRPC.Receiver? {
        found.withLock { $0.map { InboundRPC.Receiver(cluster: $0.cluster, member: own) } }
    }

    func start() {
        answers.start()
        thread.start { [self] in run() }
    }

    func stop() {
        isStopping.store(true, ordering: .sequentiallyConsistent)
        thread.join()
        answers.stop()
    }

    /// Whether this node founds the cluster.
    var isInitialMember: Bool { founder == configuration.id }

    /// The first voter listed.
    var founder: NodeID? { configuration.members.first { $0.kind == .voter }?.id }

    var mustStop: Bool { isStopping.load(ordering: .sequentiallyConsistent) }

    private func run() {
        do {
            if let bootstrapRecord = try recorded.get() { try join(bootstrapRecord, isNew: false) }
            while identity == nil, !mustStop {
                do {
                    if joining != nil {
                        try requestAdmission()
                    } else if isInitialMember {
                        try tryBootstrap()
                    } else {
                        discoverCluster()
                    }
                } catch let error as StorageError where error.isShortage {
                    report(.diskFull(error.description))
                }
                if identity == nil { pause(Self.retryDelay) }
            }
            if let joining {
                try requireTheClusterOf(joining.joinRequest.url)
                try reachRequestedRole()
            } else {
                spread()
            }
        } catch {
            fail(error)
        }
    }

    /// Ends the node: its disk can no longer be trusted, or can't be read.
    func fail(_ error: any Error) {
        inbox.send(.replica(.failed("cluster bootstrap failed: \(error)")))
    }

    /// Whether another cluster takes this node for a member. A node that lost its directory, and is started without the
    /// flags of its first start, must not form a cluster of its own beside its old one. The members of that one address
    /// it many times a second.
    private func isClaimed() -> Bool {
        pause(configuration.settings.heartbeatInterval * 2)
        guard let claim = claim.withLock({ $0 }), claim.counts(now: Clocks.monotonic()) else { return false }
        report(.claimed(claim, id: own.id, url: configuration.url))
        return true
    }

    private func tryBootstrap() throws {
        if peers.others.isEmpty, isClaimed() || mustStop { return }
        var members = [Membership.Member(own: configuration, incarnation: own.incarnation)]
        var missing: [String] = []
        var missingThisNode: [String] = []
        var format = configuration.settings.reads
        for peer in peers.others {
            switch peers.ask(peer, founded: nil) {
            case .success(let reply):
                if let cluster = reply.cluster {
                    return report(.clusterExists(peer: peer, cluster: cluster))
                }
                guard reply.sameList else { return report(.differentLists(peer: peer.id)) }
                guard reply.id == peer.id.rawValue, let incarnation = UInt64(reply.incarnation, radix: 16),
                    !members.contains(where: { $0.incarnation.rawValue == incarnation })
                else { return report(.anotherNode(url: peer.url, listed: peer.id, found: reply.id)) }
                if let reason = reply.senderUnreachable { missingThisNode.append("\(peer.id) (\(reason))") }
                format = min(format, reply.reads.map { Format(rawValue: $0) ?? .latest } ?? .first)
                members.append(
                    Membership.Member(
                        id: peer.id,
                        kind: peer.kind,
                        incarnation: Incarnation(incarnation),
                        url: peer.url
                    )
                )
            case .failure(let reason):
                missing.append("\(peer.id) (\(reason.message))")
            }
        }
        guard missing.isEmpty else { return report(.waitingFor(missing)) }
        // A cluster with a wrong URL of its first primary would serve nobody but that node's own clients.
        guard missingThisNode.isEmpty else {
            return report(.unreachable(at: configuration.url, from: missingThisNode))
        }
        let bootstrapRecord = BootstrapRecord(cluster: clusterToFound, membership: Membership(members, format: format))
        try bootstrapRecord.record(in: directory)
        logger.notice("bootstrapped a new cluster", metadata: ["cluster": "\(bootstrapRecord.cluster)"])
        for peer in peers.others where !mustStop { _ = peers.ask(peer, founded: bootstrapRecord) }
        try join(bootstrapRecord, isNew: true, campaignsAtOnce: true)
    }

    /// Asks the other members for a cluster that was already formed. A node that lost its disk learns here that it
    /// can't be founded again.
    private func discoverCluster() {
        for peer in peers.others where !mustStop {
            defer { asked.withLock { _ = $0.insert(peer.id) } }
            switch peers.ask(peer, founded: nil) {
            case .success(let reply):
                // A node of another cluster is not who is listed there.
                let isMeant = reply.id == peer.id.rawValue && reply.cluster == nil
                silent.withLock { $0[peer.id] = isMeant ? nil : "a different node has this address" }
                if let cluster = reply.cluster { return report(.clusterExists(peer: peer, cluster: cluster)) }
            case .failure(let reason): silent.withLock { $0[peer.id] = reason.message }
            }
        }
        report(.waitingToBeTold)
    }

    /// Tells every member about the founding until each has written it down.
    private func spread() {
        guard let bootstrapRecord = found.withLock({ $0 }) else { return }
        var untold = peers.others
        var delay = Self.retryDelay
        while !untold.isEmpty, !mustStop {
            untold.removeAll { peer in !mustStop && hasBeenTold(peer, bootstrapRecord) }
            if !untold.isEmpty { pause(delay) }
            delay = min(delay * 2, Self.retryDelayMax)
        }
    }

    private func hasBeenTold(_ peer: ListedMember, _ bootstrapRecord: BootstrapRecord) -> Bool {
        guard case .success(let reply) = peers.ask(peer, founded: bootstrapRecord) else { return false }
        if reply.cluster == bootstrapRecord.cluster.description { return true }
        let founded = bootstrapRecord.membership[peer.id].map { $0.incarnation.rawValue.hexadecimal }
        // The same incarnation may still be unable to write; any other one never takes its place.
        if reply.cluster == nil, reply.incarnation == founded { return false }
        logger.warning(
            "the node at this address is not the initial member of the cluster",
            metadata: ["peer": "\(peer.id)", "url": "\(peer.url)", "itsCluster": "\(reply.cluster ?? "none")"]
        )
        return true
    }

    /// Writes the founding down, and lets the replica begin.
    func accept(_ bootstrapRecord: BootstrapRecord) throws {
        try bootstrapRecord.record(in: directory)
        try join(bootstrapRecord, isNew: bootstrapRecord.hasMembers)
    }

    private func join(_ bootstrapRecord: BootstrapRecord, isNew: Bool, campaignsAtOnce: Bool = false) throws {
        try bootstrapRecord.startLog(in: directory)
        found.withLock { $0 = bootstrapRecord }
        guard !hasJoined.exchange(true, ordering: .sequentiallyConsistent) else { return }
        bootstrapRecord.warnOfDifferences(from: configuration.members, logger: logger)
        let formed = FormedCluster(cluster: bootstrapRecord.cluster, campaignsAtOnce: campaignsAtOnce, isNew: isNew)
        inbox.send(.formed(formed))
    }

    func report(_ obstacle: BootstrapBlocker) {
        if identity == nil { inbox.send(.bootstrapProblems([obstacle.problem])) }
    }

    /// Waits in small steps, so that stopping the node takes no longer than one of them.
    func pause(_ duration: Duration) {
        let end = Clocks.monotonic() + duration
        while Clocks.monotonic() < end, !mustStop { usleep(20_000) }
    }
}
