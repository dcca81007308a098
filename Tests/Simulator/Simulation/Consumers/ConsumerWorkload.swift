import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemStateMachine

/// Workers that consume the simulated clients' messages. After the faults, they drain every queue.
final class ConsumerWorkload {
    private struct Attempt {
        var request: ConsumerRequest
        var key: IdempotencyKey?
        var count = 0
        /// The applied index of each timeline when the request was sent.
        var known: [Int] = []
        /// Whether a worker waits for the reply before its next request.
        var blocksWorker: Bool = true
        /// Whether the leased messages are handled outside a worker's loop.
        var isExtra: Bool = false
    }

    private unowned let world: World
    private var random: SplitMix64
    private var definitions: [(name: ExactText, settings: ConsumerSettings)] = []
    private var attempts: [UInt64: Attempt] = [:]
    private var lastCall: UInt64 = 0
    private var target = 0
    /// Earlier results, which workers reuse in order to send stale requests.
    private var oldLeases: [(name: ExactText, lease: Lease)] = []
    private var schedules: [UInt64] = []
    /// Requests that workers repeat much later.
    private var keyedSchedules: [Attempt] = []
    private var position: UInt64 = 0
    private var isDraining = false
    private let recurring: RecurringWorkload
    private(set) var history = ConsumerHistory()

    static let mailbox: ExactText = "mailbox"
    private static let busyQueues: [ExactText] = ["jobs", "jobs", "some", "routed", fifoQueue]
    /// An ordered queue with batches, whose messages are sent with `sendOnce`.
    private static let fifoQueue: ExactText = "fifo"
    /// A queue that workers rarely lease from, so that its jobs are still waiting when faults occur.
    private static let slowQueue: ExactText = "slow"
    /// Queues with `keep` that rarely get a message, so that their retention holds advance together.
    private static let idleQueues: [ExactText] = ["idle1", "idle2", "idle3"]
    /// A delay longer than any run, so that it expires only if a clock is wrong.
    private static let longDelay: Duration = .seconds(300)

    init(_ world: World) {
        self.world = world
        random = world.seeds.random(.swarm, 31)
        recurring = RecurringWorkload(world)
    }

    func start() {
        guard world.knobs.workers > 0 else { return }
        definitions = [
            ("jobs", drawSettings(recipient: "r0")), ("some", drawSettings(recipient: "r1", sender: "c0")),
            (Self.slowQueue, drawSettings(recipient: Self.slowQueue)), (Self.mailbox, ConsumerSettings(sender: "c0")),
        ]
        definitions.append(("routed", drawRoutedSettings()))
        definitions.append((Self.fifoQueue, drawFIFOSettings()))
        for name in Self.idleQueues {
            var settings = drawSettings(recipient: name)
            settings.keep = true
            definitions.append((name, settings))
        }
        if world.knobs.compaction > 0 {
            var random = world.seeds.random(.swarm, 68)
            for index in definitions.indices where Self.busyQueues.contains(definitions[index].name) {
                definitions[index].settings.drawPacing(with: &random)
            }
        }
        for index in definitions.indices where random.hits(permille: world.knobs.timeoutPermille) {
            // The leases outlast the run, so the queue drains only if the timeout limits every abandoned one.
            definitions[index].settings.lease = Self.longDelay
            definitions[index].settings.timeout = .seconds(1)
        }
        for _ in 0..<world.knobs.workers { think() }
        sendDuringHangs()
        for name: ExactText in ["jobs", "routed"].prefix(world.knobs.awaitedQueues) { keepWaiting(on: name) }
        recurring.start()
    }

    private func drawSettings(recipient: ExactText, sender: ExactText? = nil) -> ConsumerSettings {
        var settings = ConsumerSettings(recipient: recipient, sender: sender)
        settings.lease = .milliseconds(random.pick([10, 100, 400]))
        if world.knobs.liveFrom > 0 { settings.lease = DeliveryChecker.lastingLease }
        settings.attempts = random.pick([0, 1, 3])
        settings.backoff = random.pick([[], [.milliseconds(5), .milliseconds(100)]])
        settings.maxLeased = random.pick([3, 1000])
        settings.ordered = random.hits(permille: sender == nil ? 250 : 700)
        settings.keep = random.hits(permille: 400)
        settings.deadTo = random.hits(permille: 400) ? ExactText(ConsumerHistory.deadRecipient) : nil
        // Some queues are push consumers, with workers acting as the pusher. A new primary releases their leases.
        if random.hits(permille: 150) { settings.push = ConsumerSettings.Push(url: "http://hook", secrets: ["s"]) }
        if settings.keep, world.knobs.compaction > 0 {
            settings.removeHandled = random.pick([nil, .zero, .milliseconds(200)])
        }
        return settings
    }

    /// Settings with filters and lanes.
    private func drawRoutedSettings() -> ConsumerSettings {
        var settings = drawSettings(recipient: "r2")
        settings.drawRouting(with: &random)
        return settings
    }

    private func drawFIFOSettings() -> ConsumerSettings {
        var settings = drawSettings(recipient: Self.fifoQueue)
        settings.push = nil
        settings.ordered = true
        settings.maxBatchPerGroup = random.pick([2, 10])
        settings.delay = random.pick([nil, nil, .milliseconds(80)])
        return settings
    }

    // MARK: Choosing requests

    private func think() {
        after(microseconds: isDraining ? 2000 : random.next(in: 0...100_000)) { [self] in
            guard isDraining else { return send(choose()) }
            guard let name = backlog else { return after(microseconds: 20_000, think) }
            send(Attempt(request: .consumer(name, .lease(max: 50, duration: .milliseconds(300)))))
        }
    }

    /// Sends extra requests while a node is paused, because all workers are then blocked on a primary that can't
    /// commit. Consumer turns then also run between two Raft steps, just after a peer has timed out.
    private func sendDuringHangs() {
        guard !isDraining else { return }
        if world.machines.contains(where: \.isPaused), let primary = world.leader {
            var attempt = random.hits(permille: 500) ? newSchedule() : choose()
            attempt.blocksWorker = false
            target = primary.number
            send(attempt)
        }
        after(microseconds: random.next(in: 1000...world.knobs.heartbeat / 4), sendDuringHangs)
    }

    /// Keeps one queue caught up and with waiting workers, so that its messages are leased before their commit.
    private func keepWaiting(on name: ExactText) {
        guard !isDraining else { return }
        let lease = ConsumerOperation.lease(max: random.pick([1, 10]), wait: .milliseconds(100))
        target = world.leader?.number ?? target
        send(Attempt(request: .consumer(name, lease), blocksWorker: false, isExtra: true))
        after(microseconds: random.next(in: 1000...60_000)) { [self] in keepWaiting(on: name) }
    }

    private func choose() -> Attempt {
        let name = random.pick(random.hits(permille: 100) ? Self.idleQueues + [Self.slowQueue] : Self.busyQueues)
        let seen = world.clients.map(\.seen).max() ?? 0
        let recent = seen - min(seen, random.next(below: 20))
        switch random.next(below: 48) {
        case 0..<5: return newSchedule()
        case 5: return Attempt(request: .cancelScheduled(schedules.last ?? 1))
        case 6:
            let message = world.prevailing.applied.prefix(Int(recent)).last.flatMap(Message.init)
            let isReadable = message?.id == recent && world.prevailing.removedAt[recent] == nil
            let readAt = UInt64(world.prevailing.applied.count)
            return Attempt(request: .deleteMessage(recent, isReadable ? message?.envelope : nil, readAt: readAt))
        case 7 where random.hits(permille: 200):
            return Attempt(request: .consumer(name, recent.isMultiple(of: 2) ? .remove : .retire))
        case 7: return Attempt(request: .consumer(name, .seek(.after(recent), skip: random.pick([nil, true, false]))))
        case 8..<13 where seen > position:
            let (send, key) = results([ConsumerHistory.result(from: position, through: seen)])
            return Attempt(request: .consumer(Self.mailbox, .ackThrough(seen, from: position, send: send)), key: key)
        case 13..<18 where !oldLeases.isEmpty:
            let old = random.pick(Array(oldLeases.suffix(8)))
            return finish([old.lease], of: old.name)
        case 18..<20: return Attempt(request: .consumer(name, redrive()))
        case 20..<22 where !keyedSchedules.isEmpty: return random.pick(keyedSchedules)
        case 22..<25:
            let definition = random.pick(definitions)
            return Attempt(request: .consumer(definition.name, .put(definition.settings)))
        case 25..<28: return Attempt(request: .consumer(Self.fifoQueue, .sendOnce((0..<6).map { _ in keyedMessage() })))
        case 28: return moveTask(from: name)
        case 29 where world.knobs.compaction > 0:
            let settings = drawRoutedSettings()
            return Attempt(request: .consumer("routed", .change { $0.map(settings.asChange) ?? .success(settings) }))
        case 30..<33 where world.knobs.timeoutPermille > 0 && !oldLeases.isEmpty:
            let old = random.pick(Array(oldLeases.suffix(8)))
            return Attempt(request: .consumer(old.name, .cancel(ids: [old.lease.id, recent])))
        default:
            let wait = Duration.milliseconds(random.pick([0, 0, 50, 300]))
            return Attempt(request: .consumer(name, .lease(max: random.pick([1, 3, 10]), wait: wait)))
        }
    }

    /// A task needs a consumer with the name of its destination. That one has no messages, so it needs no worker.
    private func moveTask(from name: ExactText) -> Attempt {
        let destination = ExactText(ConsumerHistory.deadRecipient)
        guard random.hits(permille: 600) else {
            return Attempt(request: .consumer(destination, .put(ConsumerSettings(recipient: "nobody"))))
        }
        let definition = MoveTask.Definition(destination: destination, rate: random.pick([nil, 3]))
        return Attempt(request: .consumer(name, .startMove(definition)))
    }

    /// There are few keys, so that many messages are duplicates.
    private func keyedMessage() -> (key: UInt128, payload: [UInt8]) {
        let key = UInt128(random.next(below: 200))
        let content = ConsumerHistory.content(sentOnce: key)
        var draft = Draft(sender: ConsumerHistory.scheduler, recipient: Self.fifoQueue.text, content: content)
        draft.group = random.pick(["a", "a", "b", nil])
        if random.hits(permille: 50) { draft.priority = 9 }
        return (key, Command.unstampedPayload(of: draft))
    }

    private func newSchedule() -> Attempt {
        let recipient = random.pick(random.hits(permille: 150) ? Self.idleQueues : ["r0", Self.slowQueue])
        let content = "schedule \(random.next())"
        var draft = Draft(sender: ConsumerHistory.scheduler, recipient: recipient.text, content: content)
        if random.hits(permille: 600) { draft.expires = .after(Self.longDelay) }
        let delay = random.hits(permille: 250) ? Self.longDelay : .milliseconds(random.next(in: 0...600))
        // Use keys even with retention, which keeps the keys of pending schedules.
        let key = world.knobs.keepMessages > 0 ? IdempotencyKey(content) : newKey()
        let attempt = Attempt(request: .schedule([(draft, .after(delay))]), key: key)
        if key != nil { keyedSchedules.append(attempt) }
        return attempt
    }

    private func redrive() -> ConsumerOperation {
        let discard = random.hits(permille: 200)
        switch random.next(below: 3) {
        case 0 where !oldLeases.isEmpty: return .redrive(ids: oldLeases.suffix(4).map(\.lease.id), discard: discard)
        case 1:
            // Redrive only scheduled messages, because the history check expects each client message only once.
            let recent = world.prevailing.applied.suffix(200).compactMap(Message.init)
            let copies = recent.filter {
                $0.dead != nil && $0.sender == ConsumerHistory.scheduler && world.prevailing.removedAt[$0.id] == nil
            }
            let readAt = UInt64(world.prevailing.applied.count)
            // Redrive nothing after a promotion, because the id of a copy may then belong to another message.
            return .redriveMoved(world.scenario.has(.promotion) ? [] : copies, discard: discard, readAt: readAt)
        default: return .redrive(ids: nil, discard: discard)
        }
    }

    private func finish(_ leases: [Lease], of name: ExactText) -> Attempt {
        switch isDraining ? 0 : random.next(below: 10) {
        case 0, 1: return Attempt(request: .consumer(name, .ack(leases)))
        case 2: return Attempt(request: .consumer(name, .extend(leases)))
        case 3: return Attempt(request: .consumer(name, .nack(leases, dead: random.hits(permille: 200))))
        case 4: return Attempt(request: .consumer(name, .nack(leases, dead: random.hits(permille: 200), detail: "why")))
        case 5, 6:
            return Attempt(request: .consumer(name, .release(leases, delay: random.pick([nil, .milliseconds(30)]))))
        default:
            let (send, key) = results(leases.prefix(2).map(ConsumerHistory.result))
            return Attempt(request: .consumer(name, .ack(leases, send: send)), key: key)
        }
    }

    private func results(_ contents: [String]) -> ([[UInt8]], IdempotencyKey?) {
        let drafts = contents.map { Draft(sender: "worker", recipient: ConsumerHistory.resultRecipient, content: $0) }
        let key = newKey()
        return (Command.unstampedPayloads(of: drafts, key: key), key)
    }

    private func newKey() -> IdempotencyKey? {
        random.hits(permille: world.knobs.keyPermille) ? IdempotencyKey("worker \(random.next())") : nil
    }

    // MARK: Calls

    private func after(microseconds: Int, _ action: @escaping () -> Void) {
        world.schedule(.action(action), in: .microseconds(microseconds))
    }

    /// Sends a request once, to the primary if there is one.
    func sendInBackground(_ request: ConsumerRequest) {
        target = world.leader?.number ?? target
        send(Attempt(request: request, blocksWorker: false))
    }

    private func send(_ attempt: Attempt) {
        // Every call takes two ids. The second is for `next`.
        lastCall += 2
        let id = lastCall
        var attempt = attempt
        attempt.count = attempt.count + 1
        attempt.known = world.lines.map(\.applied.count)
        attempts[id] = attempt
        history.record(attempt.request)
        if random.hits(permille: 100) { target = random.next(in: 0...world.machines.count - 1) }
        let machine = (isDraining ? world.leader : nil) ?? world.machines[target]
        guard let replica = machine.replica, !machine.isOutdated else { return retry(id, at: nil) }
        world.trace("worker call \(id) to \(machine.id): \(attempt.request)")
        let call = ConsumerCall(
            id: id,
            request: attempt.request,
            key: attempt.key,
            copies: random.hits(permille: world.knobs.copiesPermille / 4) ? world.scenario.topology.voters : 1,
            now: machine.clock.read(at: world.now),
            hold: .microseconds(world.knobs.hold),
            next: nextLease(after: attempt, id: id + 1, on: replica)
        ) { [completions = replica.completions] in completions.enqueue(.consumer(id, $0)) }
        replica.receive(.replica(.consumers(.call(call))))
        after(microseconds: world.knobs.requestTimeout) { [self] in
            guard attempts[id] != nil else { return }
            machine.replica?.receive(.replica(.consumers(.cancelLease(id))))
            // Don't retry a schedule without a key, which would store it twice.
            if case .schedule = attempt.request, attempt.key == nil { attempts[id]?.count = .max }
            retry(id, at: nil)
        }
    }

    /// Adds a lease request to some acks. Its messages are handled beside those of the worker's own loop.
    private func nextLease(after ack: Attempt, id: UInt64, on replica: SimulatedReplica) -> NextLease? {
        guard case .consumer(let name, .ack, _) = ack.request, !isDraining, random.hits(permille: 400) else {
            return nil
        }
        let lease = ConsumerOperation.lease(max: random.pick([1, 3]), wait: .milliseconds(random.pick([0, 0, 50])))
        attempts[id] = Attempt(request: .consumer(name, lease), known: ack.known, blocksWorker: false, isExtra: true)
        return NextLease(lease) { [completions = replica.completions] in completions.enqueue(.consumer(id, $0)) }
    }

    private func retry(_ id: UInt64, at primary: Int?) {
        guard let attempt = attempts.removeValue(forKey: id) else { return }
        target = primary ?? random.next(in: 0...world.machines.count - 1)
        guard attempt.blocksWorker else { return }
        guard attempt.count < 4, !isDraining else { return think() }
        after(microseconds: primary == nil ? 20_000 : 200) { [self] in send(attempt) }
    }

    func complete(_ id: UInt64, _ outcome: ConsumerOutcome, by replica: SimulatedReplica) {
        world.trace("worker call \(id) ends: \(outcome)")
        world.hash.mix(id)
        history.record(outcome, sentAt: replica.core.clock.time)
        if case .notAccepted(let reason) = outcome { return retry(id, at: replica.machineNumber(of: reason)) }
        guard let attempt = attempts.removeValue(forKey: id) else { return }
        let line = replica.oracle.number
        history.replies.append(
            ConsumerHistory.Reply(
                request: attempt.request,
                outcome: outcome,
                line: line,
                applied: replica.broker.appliedIndex,
                knownBefore: UInt64(attempt.known.dropFirst(line).first ?? 0)
            )
        )
        let followUp = followUp(attempt.request, outcome)
        if attempt.isExtra, var finish = followUp {
            finish.blocksWorker = false
            after(microseconds: 100) { [self, finish] in send(finish) }
        }
        guard attempt.blocksWorker else { return }
        guard let next = followUp else { return think() }
        after(microseconds: isDraining ? 100 : random.pick([100, 2000, 30_000])) { [self] in send(next) }
    }

    private func followUp(_ request: ConsumerRequest, _ outcome: ConsumerOutcome) -> Attempt? {
        switch (request, outcome) {
        case (.consumer(let name, _, _), .failure(.noSuchConsumer)):
            return definitions.first { $0.name == name }.map { Attempt(request: .consumer(name, .put($0.settings))) }
        case (.consumer(let name, _, _), .success(.leased(let messages), _)) where !messages.isEmpty:
            world.statistics.leased += messages.count
            oldLeases += messages.map { (name, $0.lease) }
            if isDraining || random.hits(permille: 850) { return finish(messages.map(\.lease), of: name) }
        case (_, .success(.scheduled(let drafts), _)): schedules += drafts.map(\.number)
        case (_, .failure(.positionDiffers(let id))): position = id
        case (.consumer(_, .ackThrough(let id, _, _, _), _), .success):
            if random.hits(permille: 700) { position = id }
        default: break
        }
        return nil
    }

    // MARK: Liveness

    func drain() {
        isDraining = true
        recurring.drain()
    }

    /// Whether every message is handled or dead, and every schedule that is due by all clocks is delivered.
    var isDrained: Bool {
        let now = world.timeBounds.earliestTime(at: world.now)
        return world.prevailing.state.consumers.hasNoSchedule(dueBy: now) && recurring.isDrained && backlog == nil
    }

    /// A queue that has work left.
    private var backlog: ExactText? {
        let line = world.prevailing
        let snapshot = ConsumerSnapshot(line.state.consumers)
        let trimmed = world.knobs.compacts ? 0 : world.leader?.replica?.lastTrim ?? 0
        let removed = max(trimmed, LogContents(line.state.broker).emptyThrough)
        return definitions.filter { $0.name != Self.mailbox }.compactMap { snapshot[$0.name] }.first { consumer in
            if consumer.counts.total > (consumer.settings.deadTo == nil ? consumer.counts.dead : 0) { return true }
            return line.applied.dropFirst(Int(max(consumer.after, removed))).contains { entry in
                guard entry.kind == .command, line.removedAt[entry.index.rawValue] == nil,
                    let message = Message(entry), message.expires == nil
                else { return false }
                if !consumer.settings.keep, world.isPastMaxAge(message) { return false }
                return consumer.filter.matches(message)
                    && snapshot.isUnread(message, by: consumer) && !snapshot.state.deleted.contains(message.id)
            }
        }?.name
    }
}
