import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// Creates, inspects and removes consumers.
struct ConsumerHandler: QueueRouteHandler {
    let queues: QueueContext

    /// `PUT` creates the consumer or replaces its settings, and `PATCH` changes the given settings of an existing one.
    func set(_ call: RoutedRequest) throws(Problem) {
        let request = call.setting(try call.consumerName())
        let maySkip = try call.query.allowsSkipping
        let fields = try body(of: call, for: .consumer)
        let change = try SettingsChange(fields, of: request, mayCutOver: false, pushOrigins: configuration.pushOrigins)
        try queues.begin(call, isRepeatable: true) { step in
            if let update = change.singleStep(step) { return perform(update, step) }
            step.runAsync { try await perform(change, maySkip: maySkip, step) }
        }
    }

    private func perform(_ change: SettingsChange, maySkip: Bool, _ step: ConsumerAttempt) async throws {
        let (name, snapshot) = (change.name, try await step.snapshotOnPrimary())
        let skipped = try await countSkipped(by: change, in: snapshot, maySkip: maySkip, step)
        let steps = try change.steps(in: snapshot, skipping: skipped, step)
        if let retired = steps.retired {
            var transaction = SetupTransaction(steps.all)
            transaction.isCurrent = { $0[name] == nil && RetiredQueue(createdBy: change, in: $0) == retired }
            let copies = try await step.commit(.setup(transaction)) { try step.retry(ifOutdated: $0) }.copies
            let created = try await step.caller.consumer(name, in: step.snapshot())
            return step.respond { .resource(isNew: true) { $0.add(created, for: step.caller) }.stored(copies: copies) }
        }
        if let resumption = steps.resumption { try await step.commit(.setup(SetupTransaction([resumption]))) }
        if change.mayContinueRemovedQueue {
            try await SkippedJobs.refuse(forNew: name, with: change.applied(to: nil), in: snapshot, step) {
                // The rehearsal checks the caller's scopes, before the error can depend on stored messages.
                try Rehearsal.result(of: steps.all, on: snapshot, step)
            }
        }
        perform(steps.update, step)
    }

    private func perform(_ update: TypedRequest<Defined<Consumer>>, _ step: ConsumerAttempt) {
        let applied = replica.status.appliedIndex
        step.perform(update) { defined, copies in
            let mayHaveTakenOver = defined.isNew && !defined.resource.periods.isEmpty
            if mayHaveTakenOver { queues.logSkippedJobs(of: [defined.resource.name], createdAfter: applied) }
            step.respond {
                .resource(isNew: defined.isNew) { $0.add(defined.resource, for: step.caller) }.stored(copies: copies)
            }
        } otherwise: {
            try step.retry(ifOutdated: $0)
        }
    }

    /// Returns nil if the change leaves the filter as it is.
    private func countSkipped(
        by change: SettingsChange,
        in snapshot: ConsumerSnapshot,
        maySkip: Bool,
        _ step: ConsumerAttempt
    ) async throws -> SettingsChange.Skipped? {
        guard change.mayChangeFilter else { return nil }
        let consumer = try step.caller.consumer(change.name, in: snapshot)
        let settings = try change.applied(to: consumer.settings)
        guard settings.filter != consumer.settings.filter else { return nil }
        if !maySkip {
            let filterGuard = FilterGuard(queue: consumer, snapshot: snapshot, step: step)
            try await filterGuard.requireNoSkippedJobs(by: change, to: settings.filter)
        }
        return (await step.skipped.countSkipped(of: change.name, in: snapshot, changingTo: settings), snapshot)
    }

    /// Says which credentials a push has, without their values, so that `tandem apply` notices a difference.
    private func addPushCredentials(of consumer: Consumer, for caller: Caller, to json: inout [UInt8]) {
        guard let push = consumer.settings.push, caller.has(.admin) else { return }
        json.addObject("pushCredentials") {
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
