import TandemRaft

/// A simulated cluster: nodes, their disks, and the packets between them. The test drives every step, and `checker`
/// verifies each one.
struct Network {
    struct Packet {
        enum Body {
            case request(RPCRequest)
            case reply(RPCReply, RPCRequest.Lane)
        }

        var from: NodeID
        /// The sender's incarnation at the time of sending.
        var incarnation: Incarnation
        var epoch: Epoch
        var to: NodeID
        /// The incarnation that a request is addressed to.
        var receiver: Incarnation?
        var body: Body
    }

    /// A reference to the node of a running machine.
    final class Running {
        var raft: RaftNode

        init(_ raft: RaftNode) { self.raft = raft }
    }

    struct Machine {
        var identity: MemberIdentity
        /// Nil while the process is down.
        var node: Running?
        var disk: Disk
        var unsynced: [Persist] = []
        var promises: [(after: PersistToken, outbound: Outbound, epoch: Epoch)] = []
        var lastToken = PersistToken(0)
        var deadline: Instant = .zero
        /// The last applied index.
        var applied: LogIndex = .zero
        var settled: [RequestResult] = []
        var dropped: [ReplyToken] = []
        /// Whether writes become durable immediately.
        var syncsAtOnce = true
        var role = RaftElection.Role.follower
        var openTokens: Set<UInt64> = []
        /// The node's current peers, as reported in `Ready.peers`.
        var peers: [Membership.Member] = []
        var record: [Ready] = []
    }

    let founders: Membership
    let settings: RaftSettings
    let seed: UInt64
    var now: Instant = .zero
    var machines: [Machine] = []
    var packets: [Packet] = []
    var checker = Checker()
    /// Every membership that any node ever had in its log.
    var memberships: [EntryID: Membership] = [:]
    /// Directed links that drop all packets, as (from, to).
    var cuts: [(NodeID, NodeID)] = []
    /// Whether the sender learns of a lost packet.
    var reportsLosses = true
    /// Selects the appends that get lost.
    var dropsAppend: (_ from: NodeID, AppendEntries) -> Bool = { _, _ in false }
    var keepsRecord = false
    /// Whether a disk was tampered with.
    private(set) var historiesMayDiffer = false
    /// The maximum number of entries that the shell reads from disk for one append.
    var logReadMax = 64
    private var starts: UInt64 = 0
    var nextToken: UInt64 = 0
    var nextTicket: UInt64 = 0

    init(
        voters: [NodeID] = ["a", "b", "c"],
        learners: [NodeID] = [],
        witnesses: [NodeID] = [],
        spares: [NodeID] = [],
        logs: [NodeID: [UInt64]] = [:],
        settings: RaftSettings = RaftSettings(),
        seed: UInt64 = 1
    ) {
        founders = Fixture.membership(voters: voters, learners: learners, witnesses: witnesses)
        self.settings = settings
        self.seed = seed
        for member in founders.members {
            let log = logs[member.id].map { Fixture.entries(terms: $0) } ?? [Fixture.firstEntry(founders)]
            let disk = Disk(
                hardState: HardState(term: log.last?.term ?? 1, vote: nil),
                log: log,
                membership: logs[member.id] == nil ? .empty : founders
            )
            machines.append(Machine(identity: Fixture.identity(member.id), disk: disk))
            noteMemberships(log)
        }
        for id in spares { machines.append(Machine(identity: Fixture.identity(id), disk: .empty)) }
        for machine in machines { start(machine.identity.id) }
    }

    // MARK: Queries

    subscript(id: NodeID) -> Machine {
        get { machines[place(id)] }
        set { machines[place(id)] = newValue }
    }

    func place(_ id: NodeID) -> Int {
        guard let place = machines.firstIndex(where: { $0.identity.id == id }) else {
            preconditionFailure("no machine \(id)")
        }
        return place
    }

    func status(_ id: NodeID) -> RaftStatus {
        guard let node = self[id].node else { preconditionFailure("\(id) is down") }
        return node.raft.status
    }

    /// The latest committed membership.
    var membership: Membership {
        checker.committed.last { $0.kind == .membership }.flatMap { Fixture.version($0)?.membership } ?? founders
    }

    /// A machine as a member of this kind.
    func member(_ id: NodeID, _ kind: Membership.Member.Kind) -> Membership.Member {
        Membership.Member(id: id, kind: kind, incarnation: self[id].identity.incarnation, url: "http://\(id)")
    }

    var upNodes: [NodeID] { machines.filter { $0.node != nil }.map(\.identity.id) }

    /// The leader of the highest term.
    var leader: NodeID? {
        upNodes.filter { status($0).role == .leader }.max { status($0).term < status($1).term }
    }

    // MARK: Machines

    mutating func start(_ id: NodeID, checkpoint: LogIndex = .zero) {
        starts += 1
        let disk = self[id].disk
        precondition(checkpoint <= disk.lastIndex, "a checkpoint above the log")
        let restored = disk.restored(applied: checkpoint)
        self[id].applied = restored.applied
        self[id].role = .follower
        self[id].lastToken = PersistToken(0)
        let node = RaftNode(
            identity: self[id].identity,
            settings: settings,
            seed: seed &* 1_000_003 &+ starts,
            restored: restored,
            now: now
        )
        self[id].node = Running(node)
        self[id].peers = self[id].node?.raft.peers ?? []
        drain(id)
    }

    /// Crashes the process. The first `kept` unsynced writes survive, as do `entries` entries of the next one.
    mutating func crash(_ id: NodeID, keepingWrites kept: Int = 0, entries: Int? = nil) {
        var machine = self[id]
        for persist in machine.unsynced.prefix(kept) { machine.disk.write(persist) }
        if let entries, kept < machine.unsynced.count {
            machine.disk.write(machine.unsynced[kept], parts: entries == 0 ? 1 : 2, entries: entries)
        }
        machine.unsynced = []
        machine.promises = []
        machine.openTokens = []
        machine.node = nil
        self[id] = machine
        if !historiesMayDiffer { checker.stored(machine.disk.log) }
    }

    /// Alters a stopped machine's entries from `index` onwards. They keep their IDs and get valid chain values, so the
    /// change cannot be detected locally.
    mutating func rewrite(_ id: NodeID, from index: LogIndex) {
        precondition(self[id].node == nil, "\(id) is up")
        historiesMayDiffer = true
        self[id].disk.rewrite(from: index)
    }

    /// Gives a stopped machine an empty disk and a new incarnation.
    mutating func wipe(_ id: NodeID) {
        precondition(self[id].node == nil, "\(id) is up")
        self[id].identity.incarnation = Incarnation(self[id].identity.incarnation.rawValue + 1000)
        self[id].disk = .empty
        self[id].applied = .zero
        packets.removeAll { packet in
            if case .reply = packet.body { packet.to == id } else { false }
        }
    }

    mutating func step(_ id: NodeID, _ event: RaftEvent) {
        let place = place(id)
        guard machines[place].node != nil else { return }
        machines[place].node?.raft.step(event, now: now)
        drain(id)
    }

    /// Makes all pending writes durable.
    mutating func sync(_ id: NodeID) {
        let place = place(id)
        guard machines[place].node != nil, let last = machines[place].unsynced.last?.token else { return }
        for persist in machines[place].unsynced {
            machines[place].disk.write(persist)
            checker.stored(persist.entries)
        }
        machines[place].unsynced = []
        let due = machines[place].promises.filter { $0.after <= last }
        machines[place].promises.removeAll { $0.after <= last }
        // Like the shell, drop requests to peers that have been removed meanwhile.
        for promise in due where mayStillSend(promise.outbound, from: id) {
            send(promise.outbound, from: id, in: promise.epoch)
        }
        step(id, .persisted(last))
    }
}
