import TandemAPI
import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI

/// Turns a list of changes into the steps of one transaction, in which every move is a cutover.
struct CutoverPlan {
    /// The queues that the list deletes, but that stay until they have delivered their jobs.
    private(set) var draining: [ExactText] = []
    private var drained: [Consumer] = []
    /// The removed queues that a cutover brings back.
    private var restored: [ExactText: Consumer] = [:]
    private(set) var cutOver: Set<ExactText> = []
    private var cutovers: [SetupTransaction.Step] = []
    private var others: [SetupTransaction.Step] = []
    private let list: ChangeList
    private let moves: Moves
    private let step: ConsumerAttempt

    private var snapshot: ConsumerSnapshot { list.difference.before.consumers }
    /// The cutovers go first, so that no draining queue takes back messages that are about to get a queue.
    /// A queue that the list deletes drains in the end, even if another step has resumed it.
    private var steps: [SetupTransaction.Step] { cutovers + others + draining.map { .drain($0) } }
    /// The queues that the list creates without a cutover.
    var created: [ExactText] {
        list.difference.queues.filter { $0.old == nil }.map(\.name).filter { !cutOver.contains($0) }
    }

    init(_ list: ChangeList, _ step: ConsumerAttempt) async throws {
        self.list = list
        self.step = step
        let exempt = list.positioned.union(list.stillDraining)
        let queues = list.difference.queues.filter { !exempt.contains($0.name) && !$0.removesObserver }
        moves = Moves(queues.map { ($0.name, $0.old?.route, $0.new?.settings.filter) })
        for request in list.rehearsal.requests {
            guard case .consumer(let name, _, _) = request, !list.stillDraining.contains(name) else {
                others.append(.request(request))
                continue
            }
            if let settings = list.difference.after.consumers[name]?.settings {
                try await set(name, to: settings, by: request)
            } else if let old = snapshot[name] {
                try await remove(old, by: request)
            }
        }
    }

    private mutating func set(_ name: ExactText, to settings: ConsumerSettings, by request: ConsumerRequest)
        async throws
    {
        let old = snapshot[name]
        let removed = old == nil ? snapshot.state.removedQueue(named: name, for: settings)?.consumer : nil
        let returnsReplaced = removed.map(snapshot.state.isReplaced) == true && !list.positioned.contains(name)
        let isMoved = moves.sources.contains(name) || moves.destinations.contains(name)
        if isMoved || old?.isDraining == true || returnsReplaced {
            restored[name] = removed
            cutOver.insert(name)
            cutovers.append(.cutOver(name, settings))
        } else if let old, old.settings.filter != settings.filter {
            let unread = await step.skipped.countSkipped(of: name, in: snapshot, changingTo: settings)
            others.append(.refilter(name, settings, unread: unread))
        } else {
            return others.append(.request(request))
        }
        // The queue stores its earlier filter too.
        if step.caller.isTenant { try step.caller.requireShareOfDefinitions(in: snapshot) }
    }

    private mutating func remove(_ old: Consumer, by request: ConsumerRequest) async throws {
        if moves.sources.contains(old.name) {
            cutOver.insert(old.name)
            draining.append(old.name)
            return cutovers.append(.drain(old.name))
        }
        if old.isDraining {
            let reader = BacklogReader(replica: step.replica, snapshot: snapshot)
            guard old.counts.total == 0, try await reader.countUnread(of: old).oldest == nil else {
                return draining.append(old.name)
            }
            drained.append(old)
        }
        others.append(.request(request))
    }

    /// Throws if the replica would refuse the transaction. Finding that out takes long, and must not delay heartbeats.
    func rehearsedTransaction() async throws -> SetupTransaction {
        try await list.requireNoSkippedJobs(in: rehearse(), except: cutOver, step)
        var transaction = list.transaction(of: steps, drained: drained)
        transaction.isRehearsed = true
        return transaction
    }

    /// The consumers after the transaction.
    private func rehearse() throws -> ConsumerSnapshot { try Rehearsal.result(of: steps, on: snapshot, step) }

    // MARK: The preview

    /// The queues that the list deletes without moving their messages to another one.
    var unreplaced: [Consumer] { list.difference.removed.filter { !moves.sources.contains($0.name) } }

    /// The queues that the list deletes to no effect, because they already drain and still have jobs.
    var idleDraining: Set<ExactText> { Set(draining.filter { snapshot[$0]?.route == nil }) }

    func difference() throws -> SetupDifference {
        var after = list.difference.after
        after.consumers = try rehearse()
        let queues = list.difference.queues.map { queue in
            var change = queue.ending(in: after.consumers)
            change.old = queue.old ?? restored[queue.name]
            change.isReset = change.new == nil
            change.isCutover = cutOver.contains(queue.name)
            return change
        }
        return SetupDifference(before: list.difference.before, after: after, queues: queues)
    }

    func notices() async throws -> [SetupPreview.Notice] {
        noticesOfMoves + (try await noticesOfOrder()) + incompleteRollbacks + unusableNames
    }

    /// The new names of renamed queues, if no queue gets the jobs that are sent to those names.
    private var unusableNames: [SetupPreview.Notice] {
        let after = list.difference.after.consumers
        let oldNames = draining.filter { snapshot[$0]?.settings.filter.includes(recipient: $0.text) == true }
        return moves.destinations.sorted().compactMap { name in
            guard snapshot[name] == nil, let filter = after[name]?.settings.filter else { return nil }
            let old = oldNames.filter(filter.recipientNames.contains).sorted()
            guard !old.isEmpty else { return nil }
            guard after.consumers(receiving: name, limit: 1).first?.settings.keep != true else { return nil }
            let detail =
                "No queue gets the jobs that are sent to \(name.text), as by a sender whose token can't read that "
                + "queue. Keep sending to \(SetupNotices.text(of: old)), or add \(name.text) to the queue's recipients."
            return SetupPreview.Notice("name-without-queue", detail, consumer: name.text)
        }
    }

    /// The queues that get messages back from a successor that the list does not mention, and that keeps them too.
    private var incompleteRollbacks: [SetupPreview.Notice] {
        list.difference.queues.compactMap { queue in
            guard let old = queue.old ?? restored[queue.name], !list.stillDraining.contains(queue.name) else {
                return nil
            }
            guard let regained = queue.new?.settings.filter.subtracting(old.route) else { return nil }
            let forgotten = snapshot.state.successors(of: old, for: regained).map(\.name).filter {
                !list.mentions(queue: $0) && (try? step.caller.viewedConsumer($0, in: snapshot)) != nil
            }
            guard !forgotten.isEmpty else { return nil }
            let detail =
                "The jobs that \(old.name.text) gets back would also run in \(SetupNotices.text(of: forgotten))."
            return SetupPreview.Notice("incomplete-rollback", detail)
        }
    }

    private var noticesOfMoves: [SetupPreview.Notice] {
        guard !moves.sources.isEmpty else { return [] }
        let sources = SetupNotices.text(of: moves.sources.sorted())
        let destinations = SetupNotices.text(of: moves.destinations.sorted())
        let workers =
            "The jobs that are already stored stay in \(sources), so keep those workers running until they are done. "
            + "Later jobs need the workers of \(destinations)."
        let notices = [SetupPreview.Notice("cutover", workers)]
        let paused = moves.sources.filter { snapshot[$0]?.settings.paused == true }.sorted()
        guard !paused.isEmpty else { return notices }
        let pause = "The pause of \(SetupNotices.text(of: paused)) holds back the stored jobs, but not the later ones."
        return notices + [.init("paused-source", pause)]
    }

    /// A new queue does not wait for the jobs that stay in the old one, unless it is paused.
    private func noticesOfOrder() async throws -> [SetupPreview.Notice] {
        let hasOrder = list.difference.queues.contains { queue in
            cutOver.contains(queue.name) && [queue.old, queue.new].contains { $0?.settings.ordersGroups == true }
        }
        guard hasOrder, !moves.sources.isEmpty else { return [] }
        let isHeld = moves.destinations.allSatisfy { list.difference.after.consumers[$0]?.settings.paused == true }
        var busy: [ExactText] = []
        for source in moves.sources.sorted().compactMap({ snapshot[$0] }) where source.settings.ordersGroups {
            if !isHeld, try await mayHaveJobsToRun(source) { busy.append(source.name) }
        }
        let destinations = SetupNotices.text(of: moves.destinations.sorted())
        guard busy.isEmpty else {
            let detail =
                "A group's later jobs in \(destinations) can overtake the backlog of \(SetupNotices.text(of: busy))."
            return [.init(SetupPreview.Notice.orderedBacklog, detail)]
        }
        let sources = SetupNotices.text(of: moves.sources.sorted())
        let overlap =
            "An ordered group can overlap: its later jobs may start before \(sources) finishes the earlier ones. "
            + "To prevent that, run no worker of \(destinations) until then."
        return [.init("ordered-overlap", overlap)]
    }

    private func mayHaveJobsToRun(_ queue: Consumer) async throws -> Bool {
        guard queue.counts.leased == 0 else { return true }
        let reader = BacklogReader(replica: step.replica, snapshot: snapshot)
        do {
            return try await !reader.countUnread(of: queue).backlog.isEmpty
        } catch is ReadFailure {
            return true
        }
    }
}

extension ConsumerSettings {
    /// Whether a group's later job must not run before an earlier one.
    fileprivate var ordersGroups: Bool { ordered || collapse }
}

extension QueueChange {
    /// A consumer of all messages that has no workers would never drain, and no queue replaces it.
    fileprivate var removesObserver: Bool {
        new == nil && old?.isWatched == false && old?.settings.filter.restrictsRecipients == false
    }
}
