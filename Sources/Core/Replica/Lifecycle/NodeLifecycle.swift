package import TandemRaft
package import TandemStorage

/// Takes a node from an empty data directory to a running member, through `ClusterBootstrap` or `ClusterJoin`.
///
/// Each step derives the state from the data directory, so a restart is only another retry.
/// `docs/develop/replication.md` has the state diagram. Raft does not run in the states Polling, Replacing, Applying
/// and Removed. At a restart, a node repairs a corrupt log from its peers before it runs Raft.
package final class NodeLifecycle {
    let settings: ReplicaSettings
    let directory: DataDirectory
    let own: MemberIdentity
    unowned let shell: any LifecycleShell
    private let listed: [ListedMember]
    private let joining: JoinRequest?
    private lazy var bootstrap = ClusterBootstrap(self, listed: listed)
    private lazy var join = joining.map { ClusterJoin(self, $0) }
    private var hasStarted = false

    package init(
        settings: ReplicaSettings,
        listed: [ListedMember],
        joining: JoinRequest?,
        directory: DataDirectory,
        shell: any LifecycleShell
    ) {
        self.settings = settings
        self.listed = listed
        self.joining = joining
        self.directory = directory
        own = directory.owner
        self.shell = shell
    }

    var cluster: ClusterID? { directory.identity.cluster }

    /// Performs the next step. The shell calls this once, and each step then schedules the next.
    package func step() throws {
        if !hasStarted, let record = try BootstrapRecord.read(from: directory), try !start(with: record) {
            return shell.after(settings.tuning.bootstrapRetry, step)
        }
        if let join { try join.step() } else { try bootstrap.step() }
    }

    func retry(after delay: Duration, because blocker: BootstrapBlocker? = nil) {
        if let blocker, cluster == nil { shell.publish(blocker) }
        shell.after(delay, step)
    }

    /// Returns false if the write must be retried, because the disk is full.
    func attempt(_ write: () throws -> Void) throws -> Bool {
        do {
            try write()
            return true
        } catch let error as StorageError where error.isShortage {
            if !hasStarted { shell.publish(.diskFull(error.description)) }
            return false
        }
    }

    /// Persists the record and starts the replica. Returns false if the disk is full.
    func start(with record: BootstrapRecord) throws -> Bool {
        guard try attempt({ try record.persist(in: directory) }) else { return false }
        hasStarted = true
        try bootstrap.warnIfListDiffers(from: record)
        let isNew = record.hasMembers && directory.recovered.identity.cluster == nil
        let formed = FormedCluster(cluster: record.cluster, campaignsAtOnce: isNew && bootstrap.isFounder, isNew: isNew)
        let url = isNew ? nil : try directory.everyKnownMember().last { $0.identity == own }?.url
        // After an address change, wait for the probe: this process may be a copy of a node that still runs at the old
        // address. Otherwise start the replica immediately, because the probe usually reaches this process.
        let hasMoved = url != nil && url != settings.url
        if !hasMoved { shell.startReplica(in: formed) }
        guard let url else { return true }
        probe(url) { [self] result in
            if result == .anotherProcess {
                shell.report(.failed(AddressProbeResult.runsElsewhere(own.id.rawValue, at: url)))
            } else if hasMoved {
                shell.startReplica(in: formed)
            }
        }
        return true
    }

    /// Implements `ReplicaShell.ask(whoIsAt:)`.
    package func ask(whoIsAt url: String) { probe(url) { [self] in shell.report(.ownAddress($0, at: url)) } }

    private func probe(_ url: String, then handle: @escaping (AddressProbeResult) -> Void) {
        shell.send(.probe(from: own.id), to: url, timeout: .seconds(1)) { [self] result in
            guard case .success(let reply) = result, reply.sender == own else { return handle(.nobody) }
            handle(reply.start == directory.recovered.boots.latest.id.hexadecimal ? .thisNode : .anotherProcess)
        }
    }

    /// Handles `POST /form`. An error is fatal.
    package func reply(to request: BootstrapRequest) throws -> Result<BootstrapReply, NoReply> {
        try bootstrap.reply(to: request)
    }

    /// Records an RPC that was rejected because this node has no cluster yet.
    package func recordRPC(of cluster: ClusterID, from sender: NodeID, to receiver: MemberIdentity) {
        bootstrap.claim = Claim(cluster: cluster, by: sender, to: receiver, own: own, at: shell.now) ?? bootstrap.claim
        guard receiver == own else { return }
        join?.addressedBy = cluster
    }
}
