import Synchronization
import TandemAPI
import TandemCoding
import TandemRaft
import TandemReplica
import TandemThreads

/// Runs the replica's turns: gives it its inputs and the time, and publishes its status.
///
/// While the replica's thread sleeps, the log writer and the peers' HTTP threads run the turn for their own inputs.
/// That saves two context switches per RPC or sync. A lock serializes turns.
final class ReplicaLoop {
    private let core: ReplicaCore
    private let shell: ServerShell
    private let published: PublishedStatus
    private let inbox: Inbox<ThreadInput>
    private let answers: DeferredCompletions
    /// When this node last heard from a leader, in turn time and by `Clocks.sinceBoot`.
    private var leaderContact: (turn: Instant, sinceBoot: Instant)?
    private var turns = LatencyHistogram()
    private var monitor: TurnMonitor
    private var stalls = StallDetector()
    private var catchUps = CatchUpDetector()
    private let wakes = WakeBatch()
    /// When the full status was last published, and its `StatusOutline` at that time.
    private var publication: (at: Instant, outline: StatusOutline)?
    /// The most recently published epoch.
    private var epoch: UInt64 = 0
    /// Whether any turn has run since the full status was last published.
    private var isStatusOld = false
    private var inputs: [ThreadInput] = []
    private var gatherer = RequestGatherer()
    private var readGatherer = RequestGatherer()
    private var isOver = false
    /// When the replica's thread will wake if no input arrives.
    private var sleepsUntil = Instant.zero

    /// The minimum interval between full statuses on a busy node. Building one doubles the time of a short turn.
    private let publicationInterval: Duration

    init(core: ReplicaCore, shell: ServerShell, node: NodeRuntime) {
        self.core = core
        self.shell = shell
        published = node.published
        inbox = node.inbox
        answers = node.answers
        publicationInterval = core.context.settings.raft.heartbeatInterval / 5
        monitor = TurnMonitor(electionTimeout: core.context.settings.raft.electionTimeout)
    }

    /// The body of the replica's thread. Returns when the replica is told to stop, or fails.
    ///
    /// - Parameter early: inputs that arrived before the replica started.
    /// - Returns: the reason for a failure; nil if it was told to stop.
    static func run(_ loop: consuming sending ReplicaLoop, early: [ThreadInput]) -> String? {
        let inbox = loop.inbox
        loop.shell.start()
        let shared = Shared(loop)
        shared.loop.withLock {
            $0.inputs = early
            $0.turn()
        }
        inbox.setSubstitute(shared)
        defer { inbox.setSubstitute(nil) }
        while let deadline = shared.loop.withLock({ $0.turnBeforeSleep() }) { inbox.wait(until: deadline) }
        let (failure, stop) = shared.loop.withLock { loop in
            loop.core.shutDown()
            return (loop.core.context.failure, loop.shell.finish)
        }
        // Stop outside the lock, because the log writer may be waiting for it.
        if failure == nil { stop() }
        return failure
    }

    private final class Shared: InboxSubstitute {
        let loop: Mutex<ReplicaLoop>

        init(_ loop: consuming sending ReplicaLoop) { self.loop = Mutex(loop) }

        func handleElements() -> Bool { loop.withLock { $0.substitute() } }
    }

    /// Returns when to wake, or nil once the replica has stopped or failed.
    private func turnBeforeSleep() -> Instant? {
        guard !isOver else { return nil }
        inbox.take(into: &inputs)
        let now = Clocks.monotonic()
        // Skip the turn if this thread woke only because another thread moved the deadline.
        if !inputs.isEmpty || now >= nextDeadline { turn() }
        guard !isOver else { return nil }
        // Never postpone the wake-up time. Under load, each write sets and clears a deadline, and following those
        // changes would wake this thread for every write.
        sleepsUntil = sleepsUntil > now ? min(sleepsUntil, nextDeadline) : nextDeadline
        return sleepsUntil
    }

    /// Runs a turn on the calling thread, unless there is a backlog to apply, which is left to the replica's thread.
    private func substitute() -> Bool {
        guard !core.applier.hasBacklog, !isOver else { return false }
        inbox.take(into: &inputs)
        turn()
        return !isOver && nextDeadline >= sleepsUntil
    }

    private func turn() {
        answers.beginTurn()
        let (now, wall) = Clocks.now()
        monitor.beginTurn(at: now)
        published.beginTurn(at: now)
        defer { published.endTurn() }
        core.beginTurn(now: now, wall: wall)
        shell.compactionPace.beginTurn()
        let hasOnlyReads = !inputs.isEmpty && inputs.allSatisfy(\.isRead)
        for input in inputs {
            switch input {
            case .replica(.write(let write)): gatherer.add(write, now: now)
            case .replica(.consumers(.call(let call))): gatherer.add(call, now: now)
            case .replica(.read(let read)): readGatherer.add(read, now: now)
            case .replica(let input):
                if !input.mayOvertakeWrites { releaseWrites(isForced: true) }
                handle(input)
            case .stop: isOver = true
            case .formed, .bootstrapProblems: break
            }
        }
        inputs.removeAll(keepingCapacity: true)
        releaseWrites(isForced: isOver || core.context.node.role != .leader)
        releaseReads()
        wakes.collect { core.endTurn { monitor.begin($0) } }
        published.revocations.update(from: core)
        shell.throttle.setCleanerBehind(core.isCleanerBehind)
        shell.reader.classifyRemovals(in: core.applier.broker)
        turns.add(Clocks.monotonic().since(now))
        recordLeaderContact()
        if core.context.failure != nil { isOver = true }
        isStatusOld = !isOver && publishProgress(hasOnlyReads: hasOnlyReads)
        if !isStatusOld { publish() }
        wakes.collect { answers.endTurn() }
        if let slow = monitor.endTurn(at: Clocks.monotonic()) { report(slow) }
    }

    private func handle(_ input: ReplicaInput) {
        monitor.begin(input.activity)
        core.handle(input)
    }

    private func report(_ slow: TurnMonitor.SlowTurn) {
        func text(_ duration: Duration) -> String { "\(duration.wholeNanoseconds / 1_000_000)ms" }
        let details = [
            "duration": text(slow.duration), "cause": slow.cause.rawValue, "causeDuration": text(slow.causeDuration),
            "electionTimeout": text(core.context.settings.raft.electionTimeout),
        ]
        shell.log(.warning, "a slow turn of the replica delayed heartbeats, and may cause an election", details)
        // The published status does not include this turn yet.
        isStatusOld = true
    }

    private func releaseWrites(isForced: Bool) {
        guard gatherer.deadline != nil else { return }
        let proposed = isForced ? nil : (core.requests.waiting.submittedWriteCount, core.consumers.proposedCallCount)
        gatherer.release(proposed: proposed, now: core.context.now) { handle($0) }
    }

    private func releaseReads() {
        guard readGatherer.deadline != nil else { return }
        let submitted = core.requests.waiting.submittedCount - core.requests.waiting.submittedWriteCount
        let reading = isOver ? nil : submitted + shell.reader.load
        readGatherer.release(reading: reading, now: core.context.now) { handle($0) }
    }

    private func recordLeaderContact() {
        guard let heard = core.receiver.leaderHeardAt, heard != leaderContact?.turn else { return }
        leaderContact = (heard, Clocks.sinceBoot())
    }

    /// Publishes progress, so that a status request right after a response reflects that response.
    ///
    /// - Returns: false if the whole status must be published instead.
    private func publishProgress(hasOnlyReads: Bool) -> Bool {
        // Reads add nothing to the status, so it may get almost as old as `nextDeadline` allows.
        let interval = hasOnlyReads ? core.context.settings.raft.heartbeatInterval : publicationInterval
        guard let publication, publication.outline.leader == core.context.node.leader,
            core.context.now < publication.at + interval
        else { return false }
        switch answers.need {
        case .nothing: return true
        case .everything: return false
        case .progress:
            let raft = core.context.node.status
            guard core.outline(raft) == publication.outline else { return false }
            published.update { core.updateProgress(in: &$0, raft) }
            return true
        }
    }

    /// The next wake-up time. A stale status is republished after a delay, even if no other turn is due. Heartbeats are
    /// due sooner, so this adds no wake-ups on an idle node.
    private var nextDeadline: Instant {
        let never = Instant(nanoseconds: .max)
        let gathering = min(gatherer.deadline ?? never, readGatherer.deadline ?? never)
        let deadline = min(core.nextDeadline, gathering, shell.compactionPace.nextCheck ?? never)
        guard isStatusOld, let publication else { return deadline }
        let timeout = core.context.settings.raft.heartbeatInterval + publicationInterval
        return min(deadline, publication.at + timeout)
    }

    private func reportProgress(in status: inout ReplicaStatus) {
        let now = core.context.now
        let primaryCommit = status.leader.map { core.receiver.primaryProgress.commit(of: $0.id) } ?? .zero
        stalls.update(&status, primaryCommit: primaryCommit.rawValue, disk: published.disk, now: now)
        core.requests.isStalled = status.stall != nil
        core.receiver.isDiskHung = status.problems.contains { $0.name == .diskStalled }
    }

    private func reportCatchUp(in status: inout ReplicaStatus) {
        // A joining node follows the primary before it knows the members, so `status.leader` can still be nil.
        let primaryCommit = core.context.node.leader.map { core.receiver.primaryProgress.commit(of: $0) } ?? .zero
        let contact: Instant? = status.role == .leader ? core.context.now : leaderContact?.turn
        catchUps.update(&status, primaryCommit: primaryCommit.rawValue, contact: contact)
    }

    private func publish() {
        let contact = leaderContact?.sinceBoot
        var status = core.report(leaderContact: contact, refusals: shell.appendRefusals)
        status.turns = turns
        status.longestTurn = monitor.longest
        status.slowTurnCount = monitor.slowCount
        reportProgress(in: &status)
        reportCatchUp(in: &status)
        published.publish(status, leaderContact: contact)
        publication = (core.context.now, core.outline(core.context.node.status))
        if status.epoch != epoch { shell.restartStreams() }
        epoch = status.epoch
    }
}

extension ThreadInput {
    fileprivate var isRead: Bool { if case .replica(.read) = self { true } else { false } }
}

extension ReplicaInput {
    /// Whether this input is frequent, and its order relative to new writes does not matter.
    fileprivate var mayOvertakeWrites: Bool {
        switch self {
        case .rpcCompletion, .persisted, .inboundRPC, .consumers(.candidates), .consumers(.inspect): true
        default: false
        }
    }
}
