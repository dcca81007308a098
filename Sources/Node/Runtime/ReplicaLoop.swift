import Logging
import Raft
import Replica
import Storage
import Threads

/// The loop of the replica's thread: hands the replica its inputs and the time, and publishes its status.
struct ReplicaLoop {
    private let core: ReplicaCore
    private let shell: ServerShell
    private let published: PublishedStatus
    private let inbox: Inbox<ThreadInput>
    private let answers: DeferredCompletions
    /// When this node last heard a leader, by the clock of its turns and by `Clocks.sinceBoot`.
    private var leaderContact: (turn: Instant, sinceBoot: Instant)?
    private var turns = LatencyHistogram()
    private let wakes = WakeBatch()
    /// When the whole status was last published, and its outline.
    private var publication: (at: Instant, outline: StatusOutline)?
    /// The epoch that was published last.
    private var epoch: UInt64 = 0
    /// Whether turns have ended since.
    private var isStatusOld = false

    /// Making a status takes as long as the rest of a short turn, so a busy node makes one this often.
    private let publicationInterval: Duration
    /// With so many waiting writes, other threads run first and hand in more, because a turn costs little more with
    /// more inputs. With fewer, that only takes time.
    private static let writesToYieldFor = 100

    init(
        core: ReplicaCore,
        shell: ServerShell,
        published: PublishedStatus,
        inbox: Inbox<ThreadInput>,
        answers: DeferredCompletions
    ) {
        self.core = core
        self.shell = shell
        self.published = published
        self.inbox = inbox
        self.answers = answers
        publicationInterval = core.context.settings.raft.heartbeatInterval / 5
    }

    /// Runs until it is told to stop, or until the node can't go on.
    ///
    /// - Parameter early: inputs that arrived before.
    /// - Returns: why the node can't go on; nil if it was told to stop.
    mutating func run(early: [ThreadInput]) -> String? {
        shell.start()
        var inputs = early
        while true {
            answers.beginTurn()
            let (now, wall) = Clocks.now()
            core.beginTurn(now: now, wall: wall)
            var mustStop = false
            for input in inputs {
                switch input {
                case .replica(let input): core.handle(input)
                case .stop: mustStop = true
                case .formed, .bootstrapProblems: break
                }
            }
            inputs.removeAll(keepingCapacity: true)
            wakes.collect { [core] in core.endTurn() }
            published.revocations.update(from: core)
            shell.reader.classifyRemovals(in: core.applier.broker)
            turns.add(Clocks.monotonic().since(now))
            recordLeaderContact()
            let isOver = mustStop || core.context.failure != nil
            isStatusOld = !isOver && publishProgress()
            if !isStatusOld { publish() }
            wakes.collect { [answers] in answers.endTurn() }
            if isOver {
                core.shutDown()
                if core.context.failure == nil { shell.stop() }
                return core.context.failure
            }
            if core.requests.waiting.submittedCount >= Self.writesToYieldFor { WorkerThread.yield() }
            inbox.receive(into: &inputs, until: nextDeadline)
        }
    }

    private mutating func recordLeaderContact() {
        guard let heard = core.receiver.leaderHeardAt, heard != leaderContact?.turn else { return }
        leaderContact = (heard, Clocks.sinceBoot())
    }

    /// A client that was answered may ask for the status at once, and must find what it was told.
    ///
    /// - Returns: false if the whole status must be published instead.
    private func publishProgress() -> Bool {
        guard let publication, publication.outline.leader == core.context.node.leader,
            core.context.now < publication.at + publicationInterval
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

    /// An old status is replaced after a while, also where no further turn is due. Heartbeats come earlier, so this
    /// wakes no idle node.
    private var nextDeadline: Instant {
        guard isStatusOld, let publication else { return core.nextDeadline }
        let patience = core.context.settings.raft.heartbeatInterval + publicationInterval
        return min(core.nextDeadline, publication.at + patience)
    }

    private mutating func publish() {
        let contact = leaderContact?.sinceBoot
        var status = core.report(leaderContact: contact)
        status.turns = turns
        published.publish(status, leaderContact: contact)
        publication = (core.context.now, core.outline(core.context.node.status))
        if status.epoch != epoch { shell.restartStreams() }
        epoch = status.epoch
    }
}
