import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica

/// Replays a committed log on a simple model of consumers, and checks every decision and reply against it.
struct ConsumerChecker {
    private let history: ConsumerHistory
    private let oracle: Oracle
    /// Tolerance: a job or schedule may be skipped if trims ignore retention, because they remove any message.
    private let trimsAnywhere: Bool
    private let times: TimeBounds
    /// Tolerance: after a clock fault, rates, delays, key windows and the leases that a new primary inherits are not
    /// checked, because those checks compare the nodes' timestamps with the true time.
    private let hasExactClocks: Bool
    /// The jobs that the current batch reports as beyond a limit. `CarryChecker` verifies that they are.
    private var drops: [(queue: ExactText, ids: [UInt64])] = []
    private var index: UInt64 = 0
    private var recordTime: Timestamp = .latest
    /// An upper bound on the primary's view of the time when it wrote the current entry.
    private var latestTime: Timestamp = .latest
    private var consumers: [ExactText: ConsumerModel] = [:]
    private var removedQueues = RemovedQueueModels()
    private var messages: [UInt64: Message] = [:]
    private var messageIDs: [UInt64] = []
    private var deleted: Set<UInt64> = []
    private var removedThrough: UInt64 = 0
    private var policy = RetentionPolicy()
    /// The keys that each consumer remembers.
    private var sentKeys: [ExactText: [SentKey]] = [:]
    /// The number of messages that the running move task of each consumer has moved.
    private var moveCounts: [ExactText: Int] = [:]
    private var leases = LeaseLedger()
    private var schedules: [UInt64: ScheduledDraft] = [:]
    /// The schedule numbers, by message content.
    private var scheduledContents: [String: [UInt64]] = [:]
    /// The schedules whose drafts are only in the log. Their records and keys outlive retention.
    private var logged: Set<UInt64> = []
    /// The earlier schedules that the current batch has stored again.
    private var repeatedSchedules: [UInt64] = []
    /// The messages of the current batch that are not yet accounted for by its consumer record.
    private var derived: [Message] = []
    /// For each former position of the mailbox, the index of the entry that advanced it.
    private var positionEnds: [UInt64: UInt64] = [:]

    private init(history: ConsumerHistory, oracle: Oracle, times: TimeBounds, scenario: Scenario) {
        self.history = history
        self.oracle = oracle
        self.times = times
        trimsAnywhere = scenario.knobs.trimAfter > 0
        hasExactClocks = !scenario.has(.clockJump) && !scenario.has(.clockRate)
    }

    static func check(_ history: ConsumerHistory, in oracle: Oracle, times: TimeBounds, scenario: Scenario) {
        var checker = ConsumerChecker(history: history, oracle: oracle, times: times, scenario: scenario)
        let replies = Dictionary(grouping: history.replies.filter { $0.line == oracle.number }, by: \.basis)
        for entry in oracle.applied {
            checker.apply(entry)
            for reply in replies[entry.index.rawValue] ?? [] { checker.check(reply) }
        }
    }

    private func require(_ condition: Bool, _ rule: Violation.Rule, _ explanation: @autoclosure () -> String) {
        if !condition { oracle.violation(rule, "at entry \(index), \(explanation())") }
    }

    private mutating func apply(_ entry: Entry) {
        index = entry.index.rawValue
        latestTime = times.latestTime(of: entry)
        if let message = Message(entry) {
            messages[index] = message
            messageIDs.append(index)
            let isResult = message.recipient == ConsumerHistory.resultRecipient
            let isDeadLetter = message.recipient == ConsumerHistory.deadRecipient
            if isResult || isDeadLetter || message.sender == ConsumerHistory.scheduler { derived.append(message) }
        } else if entry.kind == .directive {
            switch try? Directive(payload: entry.payload) {
            case .forget(let last): forget(through: last)
            case .retain(let new), .configure(let new, _): policy = new
            default: break
            }
        } else if entry.kind == .record, !Carry.isCarry(entry.payload) {
            let record = try? ConsumerRecord(body: RecordPayload.body(of: entry.payload))
            require(record != nil, .appliedDifferently, "the record can't be decoded")
            recordTime = Command.stamp(of: entry.payload)?.timestamp ?? .latest
            let rest = oracle.applied[(Int(index) - 1)...]
            drops += rest.prefix(rest.prefix(while: \.continues).count + 1).flatMap(\.drops)
            for decision in ConsumerDecision.all(in: record?.changes ?? []) {
                switch decision {
                case .change(let change): apply(change)
                case .seekBack(let name, let target): consumers[name]?.seekBack(to: target)
                }
            }
        } else if entry.kind == .noop, hasExactClocks {
            recordFailover()
        }
        if !entry.continues { endBatch() }
    }

    private mutating func recordFailover() {
        for (name, consumer) in consumers {
            consumers[name]?.grants = []
            for id in consumer.open.keys { consumers[name]?.attempts[id]?.recordFailover(at: latestTime) }
        }
    }

    private mutating func endBatch() {
        require(derived.isEmpty, .notStoredOnce, "the batch has no ack, schedule or dead letter for \(derived)")
        derived = []
        drops = []
        for number in repeatedSchedules {
            let isKeyKept = !isRemoved(number) || (schedules[number] != nil && logged.contains(number))
            require(!isKeyKept, .notStoredOnce, "schedule \(number) is stored again")
        }
        repeatedSchedules = []
    }

    private mutating func apply(_ change: ConsumerChange) {
        switch change {
        case .define(let new):
            if consumers[new.name] == nil { consumers[new.name] = .init(settings: new.settings, after: new.after) }
            consumers[new.name]?.change(to: new.settings, with: messages.values)
        case .remove(let name): (consumers[name], sentKeys[name], moveCounts[name]) = (nil, nil, nil)
        case .rememberKeys(let name, let sent):
            for entry in sent { remember(entry, of: name) }
        case .forgetKeys(let name, let id): forgetKeys(through: id, of: name)
        case .seek(let name, let id):
            consumers[name] = consumers[name].map { ConsumerModel(settings: $0.settings, after: id) }
        case .ackThrough(let name, let id) where name != ConsumerWorkload.mailbox: consumers[name]?.skip(through: id)
        case .ackThrough(let name, let id):
            let from = consumers[name]?.after ?? 0
            let hasResult = justify { $0.content == ConsumerHistory.result(from: from, through: id) }
            require(hasResult, .notStoredOnce, "the position moves from \(from) to \(id) without its result")
            positionEnds[from] = index
            consumers[name]?.after = id
        case .advance(let name, let id, _):
            requireNoneUnread(name, through: id)
            consumers[name]?.after = id
        case .advanceLanes(let name, let frontier, let cursors, _):
            advanceLanes(of: name, to: frontier, cursors)
        case .releaseHold(let name, let id): releaseHold(of: name, through: id)
        case .releaseHolds(let from, let id):
            let names = consumers.filter { $0.value.settings.keep && $0.value.released == from }.map(\.key)
            for name in names.sorted() { releaseHold(of: name, through: id) }
        case .open(let name, let opened):
            for message in opened { open(message, of: name) }
        case .close(let name, let ids, let isAck): for id in ids { close(id, of: name, isAck: isAck) }
        case .pack(let name, let ids):
            for id in ids { pack(id, of: name) }
        case .setPeriods(let name, let periods, _): consumers[name]?.settings.filter.periods = periods
        case .removed(let name, let ended, let change):
            if change == .hide { (sentKeys[name], moveCounts[name]) = (nil, nil) }
            removedQueues.apply(change, to: name, ended: ended, among: &consumers)
        case .recurring, .defineHook, .removeHook: break
        case .count, .noteWorkers, .addFormerFilter, .removeFormerFilter, .history, .moved, .requestErasure: break
        case .moveTask(let name, let task):
            require(task.moved == (moveCounts[name] ?? 0), .notStoredOnce, "\(name) miscounts in \(task)")
            moveCounts[name] = task.status == .running ? task.moved : nil
        case .schedule(let schedule, let isLogged):
            add(schedule.decoded(number: index), isLogged: isLogged)
        case .unschedule(let numbers): for number in numbers { unschedule(number) }
        case .deleteMessage(let id):
            // A redrive resends a dead letter and deletes its copy in the same batch.
            guard deleted.insert(id).inserted, let copy = messages[id], let origin = copy.dead else { return }
            justify { $0.recipient == origin.recipient && $0.content == copy.content }
        }
    }

    private mutating func remember(_ sent: SentKey, of name: ExactText) {
        let isStored = justify { $0.id == sent.id && $0.content == ConsumerHistory.content(sentOnce: sent.key) }
        let isNew = sentKeys[name]?.contains { $0.key == sent.key } != true
        require(isStored && isNew, .notStoredOnce, "\(name) remembers \(sent)")
        sentKeys[name, default: []].append(sent)
    }

    private mutating func forgetKeys(through id: UInt64, of name: ExactText) {
        for sent in sentKeys[name] ?? [] where sent.id <= id && hasExactClocks {
            let end = Expiry.after(ConsumerLimits.deduplicationWindow).moment(since: sent.since)
            require(end <= latestTime, .expiredEarly, "\(name) forgets \(sent)")
        }
        sentKeys[name]?.removeAll { $0.id <= id }
    }

    private mutating func advanceLanes(of name: ExactText, to frontier: UInt64, _ moved: [LaneCursor]) {
        guard var consumer = consumers[name] else { return require(false, .leaseNotAllowed, "\(name) is missing") }
        for cursor in moved { consumer.cursors[cursor.lane] = cursor.after == LaneCursor.finished ? nil : cursor.after }
        for message in undelivered(by: consumer, through: frontier)
        where message.id <= (consumer.cursors[message.lane] ?? frontier) {
            requireGone(message.id, from: name, "\(name) skips \(message.id) in its lane")
        }
        consumer.after = max(consumer.after, consumer.cursors.values.min() ?? frontier)
        consumers[name] = consumer
    }

    private mutating func releaseHold(of name: ExactText, through id: UInt64) {
        requireNoneUnread(name, through: id)
        consumers[name]?.released = id
    }

    private mutating func add(_ schedule: ScheduledDraft, isLogged: Bool) {
        schedules[schedule.number] = schedule
        if isLogged { logged.insert(schedule.number) }
        repeatedSchedules += scheduledContents[schedule.draft.content] ?? []
        scheduledContents[schedule.draft.content, default: []].append(schedule.number)
    }

    private mutating func unschedule(_ number: UInt64) {
        let due = schedules.removeValue(forKey: number)?.due ?? .latest
        let isStored = justify { $0.scheduled == number && $0.timestamp >= due }
        let mayBeLost = trimsAnywhere && logged.contains(number)
        require(
            isStored || mayBeLost || history.cancellations.contains(number),
            .notStoredOnce,
            "schedule \(number) is lost"
        )
        require(!isStored || due <= latestTime, .deliveredEarly, "schedule \(number) is due at \(due)")
    }

    @discardableResult
    private mutating func justify(where isMatch: (Message) -> Bool) -> Bool {
        derived.firstIndex(where: isMatch).map { derived.remove(at: $0) } != nil
    }

    private mutating func open(_ message: OpenMessage, of name: ExactText) {
        guard let consumer = consumers[name] else { return require(false, .leaseNotAllowed, "\(name) is missing") }
        let id = message.id
        let settings = consumer.settings
        let previous = consumer.open[message.id]
        consumers[name]?.open[id] = message
        if message.state != .leased, let previous {
            let mistake = consumers[name]?.attempts[id, default: AttemptLedger()]
                .recordEnd(of: previous, as: message, at: recordTime, settings, history)
            require(mistake == nil, .attemptMiscounted, "\(name) changes \(previous) to \(message): \(mistake ?? "")")
        }
        guard message.state == .leased else { return }
        let isNew = leases.record(message)
        guard previous?.stamp != message.stamp else { return }
        consumers[name]?.attempts[id, default: AttemptLedger()].recordGrant(at: latestTime)
        require(isNew && previous?.state != .leased, .leasedTwice, "\(id) has two valid leases")
        require(previous != nil || consumer.mayStart(id), .leasedAfterAck, "\(id) was already handled")
        consumers[name]?.recordLease(of: id)
        // Only a removal by prefix may race with a lease.
        require(id <= removedThrough || !isRemoved(id), .removedReappears, "\(id) is leased")
        let others = consumer.open.values.filter { $0.id != id && !isRemoved($0.id) }
        let group = messages[id]?.lane.group
        let inGroup: [OpenMessage] = others.filter { messages[$0.id]?.lane.group == group }
        let isAllowed =
            (previous != nil || messages[id].map(consumer.matches) == true) && !deleted.contains(id)
            && previous?.state != .dead && message.isWithinTimeout(of: settings)
            && message.attempt == (previous?.attempt ?? 0) + 1
            && (settings.attempts == 0 || message.attempt <= max(settings.attempts, consumer.inherited[id] ?? 0))
            && message.lane == messages[id]?.lane && others.count { $0.state == .leased } < settings.maxLeased
        require(isAllowed, .leaseNotAllowed, "\(message) breaks \(settings)")
        // A move task neither collapses nor follows the rates, and its leases look like those of workers.
        let isWorker = moveCounts[name] == nil
        let exceedsRate = isWorker && hasExactClocks && consumers[name]?.grant(message) == false
        require(!exceedsRate, .leaseNotAllowed, "\(message) exceeds a rate of \(name)")
        if let delay = settings.delay, !settings.collapse, let stored = messages[id]?.timestamp, hasExactClocks {
            require(Expiry.after(delay).moment(since: stored) <= latestTime, .deliveredEarly, "\(id) is still delayed")
        }
        let collapses = settings.collapse && isWorker && group?.text.isEmpty == false
        let hasCollapsed = collapses && previous == nil
        for earlier in settings.ordered || hasCollapsed ? undelivered(by: consumer, through: id - 1) : []
        where earlier.lane.group == group {
            requireGone(earlier.id, from: name, "\(id) overtakes \(earlier.id) in a group of \(name)")
        }
        let fitsGroup = consumer.groupAllows(message, beside: inGroup, collapses: collapses)
        require(fitsGroup, .leaseNotAllowed, "\(message) breaks the limit or the order of its group in \(name)")
    }

    private mutating func pack(_ id: UInt64, of name: ExactText) {
        guard let message = consumers[name]?.open[id] else {
            return require(false, .deadLetterWrong, "\(id) is closed")
        }
        let isRedriven = message.state == .waiting && message.stamp == .zero
        require(message.state == .dead || isRedriven, .deadLetterWrong, "\(name) packs \(message)")
        consumers[name]?.open[id]?.stamp = .zero
        consumers[name]?.open[id]?.reason = nil
    }

    private mutating func close(_ id: UInt64, of name: ExactText, isAck: Bool) {
        guard let message = consumers[name]?.open.removeValue(forKey: id) else { return closeUnread(id, of: name) }
        let lease = Lease(id: id, stamp: message.stamp)
        if isAck, !history.acks.contains(lease), let count = moveCounts[name] {
            let content = messages[id]?.content
            let isCopied = justify {
                $0.recipient == ConsumerHistory.deadRecipient && $0.dead == nil && $0.content == content
            }
            require(isCopied, .notStoredOnce, "the move task of \(name) closes \(id) without a copy")
            moveCounts[name] = count + 1
            return
        }
        if isAck {
            require(history.acks.contains(lease), .leasedTwice, "\(id) is acknowledged with an outdated lease")
            justify { $0.content == ConsumerHistory.result(of: lease) }
            return
        }
        let isDead = message.state == .dead
        if isDead, recordMove(of: message, from: name) { return }
        let isDiscarded = isDead && (history.discardingConsumers.contains(name) || history.discards.contains(id))
        let isReplaced = message.state == .waiting && mayCollapse(id, in: name)
        if !isDiscarded, !isReplaced { requireGone(id, from: name, "\(name) closes \(id) without an ack") }
    }

    private mutating func closeUnread(_ id: UInt64, of name: ExactText) {
        guard let consumer = consumers[name], consumer.isUnread(id) else { return }
        consumers[name]?.delivered.insert(id)
        if !mayCollapse(id, in: name) { requireGone(id, from: name, "\(name) closes the unread \(id)") }
    }

    private func mayCollapse(_ id: UInt64, in name: ExactText) -> Bool {
        let live = messages.values.lazy.filter { [deleted] in !deleted.contains($0.id) }
        return consumers[name]?.mayCollapse(messages[id], among: live) == true
    }

    /// Returns whether the batch has a copy of the dead message.
    private mutating func recordMove(of message: OpenMessage, from name: ExactText) -> Bool {
        let content = messages[message.id]?.content
        let position: Int? = derived.firstIndex {
            $0.recipient == ConsumerHistory.deadRecipient && $0.content == content
                && ($0.dead?.id ?? message.id) == message.id
        }
        guard let position else { return false }
        let origin = derived.remove(at: position).dead
        let isRight =
            origin?.consumer == name.text && origin?.attempts == message.attempt && origin?.reason == message.reason
        require(isRight, .deadLetterWrong, "the copy of \(message) has the origin \(origin as Any)")
        consumers[name]?.moved.insert(Lease(id: message.id, stamp: message.stamp))
        return true
    }

    private func isRemoved(_ id: UInt64) -> Bool { oracle.isRemoved(id, at: index) }

    private mutating func forget(through last: UInt64) {
        defer { removedThrough = max(removedThrough, last) }
        guard policy.maxBytes == nil else { return }
        // Step back one entry, so that the checks below see only earlier removals.
        index -= 1
        for (name, consumer) in consumers.sorted(by: { $0.key < $1.key }) where consumer.settings.keep {
            requireNoneUnread(name, through: last)
            for id in consumer.open.keys.sorted() where id <= last {
                requireGone(id, from: name, "retention removes \(id), which is open in \(name)")
            }
        }
        index += 1
    }

    private func requireNoneUnread(_ name: ExactText, through last: UInt64) {
        guard let consumer = consumers[name] else { return }
        for message in undelivered(by: consumer, through: last) {
            requireGone(message.id, from: name, "\(name) skips \(message.id)")
        }
    }

    /// The matching messages after the consumer's position that it has never leased.
    private func undelivered(by consumer: ConsumerModel, through last: UInt64) -> [Message] {
        consumer.owed(among: messageIDs, through: last).compactMap { messages[$0] }.filter(consumer.matches)
    }

    /// A consumer may drop a message only if it was removed or deleted, has expired, or is beyond a limit.
    private func requireGone(_ id: UInt64, from name: ExactText, _ explanation: @autoclosure () -> String) {
        let isDropped = drops.contains { $0.queue == name && $0.ids.contains(id) }
        guard !trimsAnywhere, !isRemoved(id), !deleted.contains(id), !isDropped else { return }
        guard let expires = messages[id]?.expires else { return require(false, .messageSkipped, explanation()) }
        require(expires <= latestTime, .expiredEarly, "\(explanation()), although it expires at \(expires)")
    }

    /// A reply must agree with what its node had applied.
    private func check(_ reply: ConsumerHistory.Reply) {
        var isTrue = true
        switch (reply.request, reply.outcome) {
        case (_, .success(.leased(let leased), _)):
            isTrue = leased.allSatisfy {
                leases.covers($0.lease, until: $0.until) && messages[$0.lease.id] == $0.message
            }
        case (.consumer(let name, .extend(let held, _), _), .success(.extended(let until), _)):
            let running = held.filter { consumers[name]?.isRunning($0) == true && !isRemoved($0.id) }
            isTrue = running.allSatisfy { leases.covers($0, until: until) }
        case (_, .success(.sent(let ids, let stamps), _)): isTrue = ids.map { messages[$0]?.hlc } == stamps
        case (.consumer(_, .sendOnce(let sent), _), .success(.stored(let ids), _)):
            isTrue = ids.map { messages[$0]?.content } == sent.map { ConsumerHistory.content(sentOnce: $0.key) }
        case (_, .success(.scheduled(let drafts), _)):
            isTrue =
                !drafts.isEmpty
                && drafts.allSatisfy { scheduledContents[$0.draft.content]?.contains($0.number) == true }
        case (.consumer(let name, .ack(let leases, _), _), .success):
            isTrue = leases.allSatisfy { consumers[name]?.open[$0.id]?.stamp != $0.stamp || isRemoved($0.id) }
            let moved = leases.filter { consumers[name]?.moved.contains($0) == true }
            require(moved.isEmpty, .deadLetterWrong, "\(moved) are both acknowledged and moved")
        case (.consumer(let name, _, _), .failure(.positionDiffers(let after))):
            isTrue = consumers[name]?.after == after || (positionEnds[after] ?? 0) > reply.knownBefore
        default: break
        }
        require(isTrue, .workerMisled, "\(reply) contradicts the log")
    }
}
