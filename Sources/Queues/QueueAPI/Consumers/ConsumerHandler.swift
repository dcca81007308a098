import HTTPTypes
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// Creates, inspects and removes consumers.
struct ConsumerHandler: QueueRouteHandler {
    /// The unread messages that a new filter skips, and the state in which they were counted.
    private typealias Skipped = (unread: Departures, basis: ConsumerSnapshot)

    let queues: QueueContext

    /// `PUT` creates the consumer or replaces its settings, and `PATCH` changes the given settings of an existing one.
    func set(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let isPatch = call.exchange.request.method == .patch
        let maySkip = try call.query.allowsSkipping
        let fields = try messages.settingsFields(of: call)
        if fields["draining"] == .boolean(false) {
            throw .invalidField("draining", "needs POST /changes; or remove the queue that replaced this one")
        }
        let origins = configuration.pushOrigins
        let body = try SettingsChange(fields, of: name, isPatch: isPatch, by: call.caller, pushOrigins: origins)
        let change: @Sendable (ConsumerSettings?) throws -> ConsumerSettings = { current in
            let settings = try body.applied(to: current)
            if !isPatch { try call.checkPreconditions(of: name, from: current, to: settings) }
            return settings
        }
        let update: @Sendable (ConsumerAttempt, Skipped?) -> Void = { step, skipped in
            let request = step.access.updateRequest(
                for: name,
                start: body.start,
                skipping: skipped?.unread,
                countedIn: skipped?.basis,
                change
            )
            let applied = replica.status.appliedIndex
            step.perform(request) { defined, copies in
                let mayHaveTakenOver = defined.isNew && !defined.resource.periods.isEmpty
                if mayHaveTakenOver { queues.logSkippedJobs(of: [name], createdAfter: applied) }
                step.respond {
                    .resource(isNew: defined.isNew) { $0.add(defined.resource, for: call.caller) }
                        .stored(copies: copies)
                }
            } otherwise: {
                try step.retry(ifOutdated: $0)
            }
        }
        try queues.begin(call, isRepeatable: true) { step in
            if !isPatch, replica.recentConsumers.state.drainsWithoutSuccessor(name) {
                return step.runAsync {
                    try await resume(name, for: body, step)
                    update(step, nil)
                }
            }
            if !isPatch, RetiredQueue(name, createdBy: body, in: replica.recentConsumers) != nil {
                return step.runAsync {
                    try await createDraining(name, body, change, step) { update(step, nil) }
                }
            }
            if body.mayContinueRemovedQueue {
                return step.runAsync {
                    try await requireNoSkippedJobs(name, body, change, step)
                    update(step, nil)
                }
            }
            guard body.mayChangeFilter else { return update(step, nil) }
            step.runAsync { update(step, try await countSkipped(by: change, of: name, maySkip: maySkip, step)) }
        }
    }

    /// A client that creates a pruned queue again expects jobs, even if the queue has yet to drain.
    private func resume(_ name: ExactText, for body: SettingsChange, _ step: ConsumerAttempt) async throws {
        guard let current = try await step.snapshotOnPrimary()[name]?.settings else { return }
        let wanted = try body.applied(to: current)
        try step.caller.requireChange(of: name, from: current, to: wanted)
        if wanted.filter == current.filter { try await step.commit(.setup(SetupTransaction([.resume(name)]))) }
    }

    /// Creates a `RetiredQueue`. Calls `update` instead if the queue exists, or no longer has a replacement.
    private func createDraining(
        _ name: ExactText,
        _ body: SettingsChange,
        _ change: @escaping @Sendable (ConsumerSettings?) throws -> ConsumerSettings,
        _ step: ConsumerAttempt,
        otherwise update: @escaping @Sendable () -> Void
    ) async throws {
        let snapshot = try await step.snapshotOnPrimary()
        guard snapshot[name] == nil, let retired = RetiredQueue(name, createdBy: body, in: snapshot) else {
            return update()
        }
        let creation = step.access.updateRequest(for: name, start: retired.start, change)
        var transaction = SetupTransaction([.request(creation.untyped), retired.drain])
        transaction.isCurrent = { $0[name] == nil && RetiredQueue(name, createdBy: body, in: $0) == retired }
        let done = try await step.commit(.setup(transaction)) { error in
            guard error == .outdatedRead else { throw Problem(error) }
            step.runAsync { try await createDraining(name, body, change, step, otherwise: update) }
        }
        let created = try await step.caller.consumer(name, in: step.snapshot())
        step.respond { .resource(isNew: true) { $0.add(created, for: step.caller) }.stored(copies: done.copies) }
    }

    private func requireNoSkippedJobs(
        _ name: ExactText,
        _ body: SettingsChange,
        _ change: @escaping @Sendable (ConsumerSettings?) throws -> ConsumerSettings,
        _ step: ConsumerAttempt
    ) async throws {
        let before = try await step.snapshotOnPrimary()
        try await SkippedJobs.refuse(forNew: name, with: body.applied(to: nil), in: before, step) {
            // The rehearsal checks the caller's scopes, before the error can depend on stored messages.
            let dispatcher = ConsumerDispatcher.rehearsing(on: before, for: step)
            try dispatcher.rehearse([.request(step.access.updateRequest(for: name, start: body.start, change).untyped)])
            return ConsumerSnapshot(dispatcher.state, log: before.log)
        }
    }

    /// Returns nil if the change leaves the filter as it is.
    private func countSkipped(
        by change: @Sendable (ConsumerSettings?) throws -> ConsumerSettings,
        of name: ExactText,
        maySkip: Bool,
        _ step: ConsumerAttempt
    ) async throws -> Skipped? {
        let snapshot = try await step.snapshotOnPrimary()
        let consumer = try step.caller.consumer(name, in: snapshot)
        let settings = try change(consumer.settings)
        guard settings.filter != consumer.settings.filter else { return nil }
        if !maySkip {
            try await FilterGuard(queue: consumer, snapshot: snapshot, step: step).requireNoSkippedJobs(
                changingTo: settings
            )
        }
        return (await step.skipped.countSkipped(of: name, in: snapshot, changingTo: settings), snapshot)
    }

    /// Says which credentials a push has, without their values, so that `tandem apply` notices a difference.
    private func addPushCredentials(of consumer: Consumer, for caller: Caller, to json: inout [UInt8]) {
        guard let push = consumer.settings.push, caller.has(.admin) else { return }
        json.append(jsonKey: "pushCredentials")
        json.appendObject {
            $0.add("headers", push.headers.keys.sorted())
            $0.add("secrets", push.secrets.count)
        }
    }

    func remove(_ call: RoutedRequest) throws(Problem) {
        try queues.perform(.ignoringResult(of: .remove), for: call) { .noContent }
    }

    func show(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let consumer = try call.caller.viewedConsumer(name, in: snapshot)
            if consumer.settings.push != nil {
                // Only the primary knows the latest pushes. Forward in every mode, because any node serves this route.
                var forwarded = step
                forwarded.pending.alwaysForwards = true
                try await forwarded.requirePrimary()
            }
            let backlog = try await step.reader.backlogs(of: [consumer], in: snapshot)[0]
            let check = AttentionCheck(snapshot, of: replica)
            let pushes = try await WorkerErrors(consumer: consumer, step: step).pushes(in: queues.activity.pushes)
            return .object { $0.add(backlog, pushes: pushes, check: check, for: call.caller) }
        }
    }

    func list(_ call: RoutedRequest) throws(Problem) {
        let prefix = try call.caller.prefixForListing(call.query.one("prefix") ?? "")
        let after = try call.query.one("after") ?? ""
        let limit = try messages.pageLimit(call)
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let found = snapshot.consumers(visibleTo: call.caller, prefix: prefix, after: after, limit: limit + 1)
            let page = try await step.reader.backlogs(of: Array(found.prefix(limit)), in: snapshot)
            let check = AttentionCheck(snapshot, of: replica)
            return call.page(after: page.last?.consumer.name.text ?? after, more: found.count > page.count) { json in
                json.add("consumers", objects: page) { item, backlog in
                    item.add(backlog, check: check, for: call.caller)
                    addPushCredentials(of: backlog.consumer, for: call.caller, to: &item)
                }
            }
        }
    }

    func listOpen(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let after = try call.afterNumber()
        let limit = try messages.pageLimit(call)
        let previewBytes = try call.query.previewBytes
        let selection = try FailureSelection(call.query)
        let search = OpenSearch(name: name, state: selection.state, selection: selection, returnsMessages: true)
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let showsErrors = call.caller.mayReadErrors(of: try call.caller.viewedConsumer(name, in: snapshot))
            guard showsErrors || !selection.needsReason else {
                throw Problem.scopeMissing(.read(nil), hint: " A search by reason needs it, or receive for the queue.")
            }
            let reservation = try await step.reserve()
            let page = try await search.page(after: after, limit: limit, in: snapshot, step)
            let unsearched = selection.unsearchableCount(of: name, in: snapshot)
            let found = page.found.compactMap { open, message in message.map { (open, $0) } }
            let response = call.page(after: "\(page.last)", more: page.more) { json in
                if unsearched > 0 { json.add("withoutReason", unsearched) }
                json.add("open", objects: found) { item, job in
                    let (open, message) = job
                    item.add(open, sent: message.timestamp, withReason: showsErrors)
                    if !showsErrors { item.add("reason", orNull: String?.none) }
                    item.add(message: call.caller.view(of: message), previewBytes: previewBytes)
                }
            }
            return response.holding(reservation)
        }
    }
}

extension Query {
    fileprivate var allowsSkipping: Bool {
        get throws(Problem) {
            let word = try one("skip") ?? "false"
            guard word == "true" || word == "false" else { throw Query.invalid("skip", word, "true or false") }
            return word == "true"
        }
    }
}

extension ConsumerSnapshot {
    /// The other consumers don't count toward the limit, so that no link names one of them.
    fileprivate func consumers(visibleTo caller: Caller, prefix: String, after: String, limit: Int) -> [Consumer] {
        var visible: [Consumer] = []
        var position = ExactText(after)
        while visible.count < limit {
            let found = consumers(prefix: prefix, after: position, limit: limit - visible.count)
            guard let last = found.last else { break }
            visible += found.filter { caller.mayView($0.settings.filter) }
            position = last.name
        }
        return visible
    }
}
