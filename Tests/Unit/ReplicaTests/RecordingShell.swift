import Synchronization
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStorage

@testable import TandemReplica
@testable import TandemRetention

/// Records a replica's requests to its shell, without performing them.
final class RecordingShell: ReplicaShell {
    var sent: [OutboundRPC] = []
    var written: [Persist] = []
    var work: [DiskWork] = []
    private var revocations = RevocationList()
    /// The revocations in effect at the last call to `advance`.
    var revokedAtAdvance = RevocationList()
    var reads: [(read: CandidateRead, token: UInt64)] = []
    var consumers = ConsumerSnapshot()
    var warnings: [String] = []
    var isClockSynchronized = true
    var isIndexBehind = false

    func send(_ message: OutboundRPC) { sent.append(message) }
    func write(_ persist: Persist) { written.append(persist) }
    func begin(_ work: DiskWork) { self.work.append(work) }
    func delaysCompaction() -> Bool { isIndexBehind }
    func readCandidates(_ read: CandidateRead, token: UInt64) { reads.append((read, token)) }
    func publish(_ consumers: ConsumerSnapshot) { self.consumers = consumers }
    func reportWithdrawn(_ leases: [WithdrawnLeases], to primary: Primary) {}
    func reportCorruption() {}
    func ask(whoIsAt url: String) {}
    var wantsMessages: Bool { false }
    func offer(_ applied: [Entry]) {}
    func advance(to index: UInt64, _ messages: [Message]?) { revokedAtAdvance = revocations }
    func hide(_ deleted: IDSet) {}
    func hide(beyond limits: RuleLimits?) {}
    func publish(gaps: RecipientGaps?) {}
    func enforce(_ revocations: RevocationList) { self.revocations = revocations }
    func publish(_ contents: LogContents, releasing entry: LogIndex) {}
    func setTime(_ microseconds: Int64, at now: Instant) {}
    func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {
        if level == .warning { warnings.append(text) }
    }
}

/// A replica whose clock, disk and network are driven by the test.
struct TestReplica {
    static let cluster = ClusterID(high: 1, low: 2)

    private static let start = Instant(nanoseconds: 1_000_000_000)

    let disk: FaultyDisk
    let directory: DataDirectory
    let shell = RecordingShell()
    let core: ReplicaCore
    private(set) var now: Instant
    /// How far the wall clock has been set ahead, in microseconds.
    var wallOffset: Int64 = 0

    /// - Parameters:
    ///   - members: the first one is this node. `w` is a witness, `learner` is a learner, and all others are voters.
    ///   - hasMessage: whether the log initially contains a message.
    ///   - segmentBytes: the size of the log's segments; nil for the default.
    init(
        _ members: [NodeID],
        format: Format = .latest,
        tuning: ReplicaSettings.Tuning = ReplicaSettings.Tuning(),
        raft: RaftSettings = RaftSettings(),
        retention: RetentionPolicy? = nil,
        isNewCluster: Bool = true,
        hasMessage: Bool = false,
        segmentBytes: Int? = nil,
        copiesMin: Int = 1
    ) throws {
        let voters = members.enumerated().map { number, id in
            let incarnation = Incarnation(UInt64(number) + 1)
            let kind: Membership.Member.Kind = ["w": .witness, "learner": .learner][id.rawValue] ?? .voter
            return Membership.Member(id: id, kind: kind, incarnation: incarnation, url: "http://\(id)")
        }
        let disk = FaultyDisk(seed: 1)
        let directory = try Self.open(disk, as: members[0], segmentBytes: segmentBytes)
        let bootstrapRecord = MembershipCoding.encode(Membership(voters, format: format), cluster: Self.cluster)
        try directory.adopt(cluster: Self.cluster, bootstrap: bootstrapRecord)
        let first = Entry(id: EntryID(term: 1, index: 1), kind: .membership, payload: bootstrapRecord, after: .empty)
        var entries = [first]
        if hasMessage {
            var payload = Command.unstampedPayload(of: Draft(sender: "alice", recipient: "bob", content: "hello"))
            Command.stamp(&payload, with: HybridTimestamp(millisecondsSinceEpoch: 1_800_000_000_000))
            entries.append(Entry(id: EntryID(term: 1, index: 2), kind: .command, payload: payload, after: first.chain))
        }
        try directory.begin(HardState(term: 1, vote: nil), entries)
        var settings = ReplicaSettings(url: "http://\(members[0])", flagged: [:], raft: raft, seed: 1)
        settings.tuning = tuning
        settings.copiesMin = copiesMin
        (settings.retention, settings.isNewCluster) = (retention, isNewCluster)
        try self.init(directory, on: disk, settings: settings, now: Self.start)
    }

    /// Starts the node that a directory belongs to.
    init(_ directory: DataDirectory, on disk: FaultyDisk, settings: ReplicaSettings, now: Instant) throws {
        self.disk = disk
        self.directory = directory
        self.now = now
        core = try ReplicaCore(
            settings: settings,
            cluster: directory.identity.cluster ?? Self.cluster,
            identity: MemberIdentity(id: directory.identity.node, incarnation: Incarnation(1)),
            directory: directory,
            lastIndexed: nil,
            health: LogHealth(),
            shell: shell,
            now: now,
            wall: 1_800_000_000_000_000 + Int64(now.since(Self.start) / .microseconds(1))
        )
    }

    /// The same node after its process was killed.
    func restarted(with settings: ReplicaSettings, segmentBytes: Int? = nil) throws -> TestReplica {
        let disk = self.disk.restartProcess()
        let directory = try Self.open(disk, as: self.directory.identity.node, segmentBytes: segmentBytes)
        return try TestReplica(directory, on: disk, settings: settings, now: now)
    }

    private static func open(_ disk: FaultyDisk, as node: NodeID, segmentBytes: Int?) throws -> DataDirectory {
        var storage = StorageSettings(preparesInBackground: false)
        if let segmentBytes { (storage.firstSegmentBytes, storage.segmentBytes) = (segmentBytes, segmentBytes) }
        return try DataDirectory.open(on: disk, node: node, incarnation: Incarnation(1), settings: storage)
    }

    /// Advances the time and handles the inputs in one turn.
    mutating func turn(after time: Duration = .milliseconds(1), _ inputs: ReplicaInput...) {
        now = now + time
        core.beginTurn(now: now, wall: 1_800_000_000_000_000 + wallOffset + Int64(now.nanoseconds / 1000))
        for input in inputs { core.handle(input) }
        core.endTurn()
    }

    /// Completes all pending writes, including those that result from them.
    mutating func writeAll() throws {
        while !shell.written.isEmpty { try write(shell.written.count) }
    }

    /// Completes the first `count` pending writes.
    mutating func write(_ count: Int) throws {
        let batch = Array(shell.written.prefix(count))
        shell.written.removeFirst(count)
        try directory.persist(batch, breaks: LogWriter.erasureBreaks)
        turn(.persisted(batch[count - 1].token))
    }
}

// Inputs from peers.
extension TestReplica {
    /// The second member.
    static let peer = MemberIdentity(id: "b", incarnation: 2)

    /// A request from the second member.
    static func asked(
        _ request: RPCRequest,
        url: String? = nil,
        addresses: [String: String]? = nil,
        _ told: Told<RPCDisposition>
    ) -> ReplicaInput {
        .inboundRPC(
            InboundRPC(
                request: request,
                from: peer,
                boots: BootHistory(count: 0),
                recordedBoot: nil,
                epoch: .initial,
                hlc: .zero,
                clock: nil,
                url: url,
                addresses: addresses,
                respond: told.record
            )
        )
    }

    /// The reply of a peer that grants every vote and stores every entry.
    static func agreement(with request: RPCRequest) -> RPCReply? {
        switch request {
        case .requestVote(let vote):
            return .requestVote(.init(term: vote.term, isPreVote: vote.isPreVote, granted: true))
        case .appendEntries(let append):
            let match = append.previous.index.advanced(by: append.entries.count)
            return .appendEntries(.init(term: append.term, outcome: .accepted(match: match)))
        case .heartbeat(let heartbeat): return .heartbeat(.init(term: heartbeat.term, round: heartbeat.round))
        default: return nil
        }
    }

    /// A member's reply to this RPC.
    static func answered(
        _ message: OutboundRPC,
        _ reply: RPCReply,
        from peer: MemberIdentity = Self.peer,
        reads: Format = .latest,
        boots: BootHistory = BootHistory(count: 0),
        roomBytes: Int = 1 << 20
    ) -> ReplicaInput {
        let answer = InboundReply(
            reply: reply,
            from: peer,
            epoch: .initial,
            boots: boots,
            hlc: .zero,
            diskFull: roomBytes == 0,
            roomBytes: roomBytes,
            addresses: [:],
            reads: reads,
            exchange: nil
        )
        return .rpcCompletion(RPCCompletion(of: message, .answered(answer)))
    }
}

/// Collects the outcomes passed to a completion handler.
final class Told<Outcome: Sendable>: Sendable {
    private let outcomes = Mutex<[Outcome]>([])

    func record(_ outcome: Outcome) { outcomes.withLock { $0.append(outcome) } }

    var all: [Outcome] { outcomes.withLock { $0 } }
}
