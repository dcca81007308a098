import HTTPTypes
import TandemAPI
import TandemBroker
import TandemConsumers
import TandemRetention
import TandemSecurity
import TandemSharedAPI

/// Applies changes to a copy of the set-up. The types that decide them are those of the real routes: see `SetRequest`.
final class Rehearsal {
    /// What the requests do besides changing the set-up.
    private(set) var notices: [SetupPreview.Notice] = []
    /// What the real routes would ask of the replica.
    private(set) var requests: [ConsumerRequest] = []
    private(set) var directives: [Directive] = []
    private let before: Setup
    private var after: Setup
    private let step: ConsumerAttempt
    private let isAtomic: Bool
    private let dispatcher: ConsumerDispatcher
    private var changed: [ExactText: QueueChange] = [:]

    /// - Parameter isAtomic: whether the changes are those of `POST /changes`, and not single requests.
    init(on snapshot: ConsumerSnapshot, isAtomic: Bool, _ step: ConsumerAttempt) {
        self.isAtomic = isAtomic
        self.step = step
        before = Setup(snapshot, step.replica.status)
        after = before
        var stamp = HybridTimestamp(millisecondsSinceEpoch: step.now.millisecondsSinceEpoch + 1)
        let environment = ConsumerDispatcher.Environment(
            stamp: {
                stamp = HybridTimestamp(rawValue: stamp.rawValue + 1)
                return stamp
            },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: step.now,
            sweepInterval: .seconds(1)
        )
        // Its batches are never proposed.
        dispatcher = ConsumerDispatcher(snapshot.state, environment: environment)
        dispatcher.begin(log: snapshot.log, lastIndex: snapshot.log.applied)
    }

    /// The consumers after the steps of one transaction.
    static func result(of steps: [SetupTransaction.Step], on snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) throws
        -> ConsumerSnapshot
    {
        let rehearsal = Rehearsal(on: snapshot, isAtomic: true, step)
        try rehearsal.perform(steps)
        return rehearsal.snapshot
    }

    private var caller: Caller { step.caller }
    private var snapshot: ConsumerSnapshot { ConsumerSnapshot(dispatcher.state, log: before.consumers.log) }

    var difference: SetupDifference {
        var result = after
        result.consumers = snapshot
        let queues = changed.keys.sorted().compactMap { changed[$0]?.ending(in: result.consumers) }
        return SetupDifference(before: before, after: result, queues: queues)
    }

    func apply(_ change: ListedChange) throws {
        if change.method == .post { return try act(change) }
        try caller.requireAccess(to: change)
        // `POST /changes` has its own scope, and reports a recurring message that the caller can't change as missing.
        if change.kind == .recurring, !isAtomic { _ = try caller.asSender(least: "send:SENDER") }
        let (name, request) = (change.name, SetRequest(name: change.name, isPatch: change.isPatch, caller: caller))
        switch (change.kind, change.method) {
        case (.consumer, .put), (.consumer, .patch):
            let body = try change.body(for: .consumer, omitting: isAtomic && change.isPatch ? "after" : nil)
            let origins = step.node.configuration.pushOrigins
            try set(SettingsChange(body, of: request, mayCutOver: isAtomic, pushOrigins: origins))
        case (.consumer, .delete): try reset(name, by: .remove)
        case (.policy, .put):
            let patch = try PolicyPatch(change.body(for: .policy))
            after.policy = patch.applied(to: after.policy)
            after.options.apply(patch.options)
            directives.append(.configure(after.policy, patch.options))
        case (.rule, .put), (.rule, .patch):
            let rule = try RulePatch(change.body(for: .rule), of: request).applied(to: after.rules[name])
            if let refusal = after.rules.refusal(of: rule) { throw Problem(refusal, of: rule) }
            after.rules.set(rule)
            directives.append(.setRule(rule))
        case (.rule, .delete):
            try RetentionRule.requireRemoval(of: after.rules[name], by: caller)
            after.rules.remove(name)
            directives.append(.removeRule(name))
        case (.hook, .put): try perform(HookBody(change.body(for: .hook), of: request).update(in: snapshot).untyped)
        case (.hook, .delete): try perform(caller.request(removingHook: name))
        case (.recurring, .put), (.recurring, .patch):
            let body = try RecurringBody(change.body(for: .recurring), of: request, limits: step.messageLimits)
            let update = try RecurringUpdate(body, in: snapshot, node: step.node)
            if case .request(let typed) = update.effect { try perform(typed.untyped) }
        case (.recurring, .delete): try perform(caller.request(removingRecurring: name))
        default: throw ListedChange.unknownPath
        }
    }

    /// It applies no `FilterGuard`: a preview counts the skipped jobs, and `apply --force` sends `POST /changes`.
    func set(_ change: SettingsChange) throws {
        let (name, earlier) = (change.name, snapshot)
        try perform(change.steps(in: earlier, skipping: change.mayChangeFilter ? (Departures(), nil) : nil, step).all)
        record(name) { if earlier[name] == nil, change.start != .after(0) { $0.hasChosenStart = true } }
        // The request's own check does not see the earlier requests of the list.
        guard caller.isTenant, let new = snapshot[name]?.settings else { return }
        try caller.requireShare(for: name, from: earlier[name]?.settings, to: new, in: earlier)
    }

    /// The routes of actions read the body before they check the name.
    private func act(_ change: ListedChange) throws {
        switch change.route {
        case "/consumers/NAME/seek":
            let (position, skip) = try change.body(JSONFields.seekNames).seek()
            try caller.requireAccess(to: change)
            try caller.requireSeek(of: change.name, to: position, in: snapshot)
            try reset(change.name, by: .seek(position, skip: skip))
        case "/consumers/NAME/redrive":
            let redrive = try RedriveRequest(change.body(RedriveRequest.names))
            try caller.requireAccess(to: change)
            let consumer = try caller.consumer(change.name, in: before.consumers)
            if redrive.isMoved, redrive.ids == nil { _ = try before.consumers.deadLetterRecipients(of: consumer) }
            try caller.require(.redrive(ids: nil), on: consumer.settings)
            notices += redrive.notices(for: consumer, in: before.consumers)
        default: throw ListedChange.unknownPath
        }
    }

    private func reset(_ name: ExactText, by operation: ConsumerOperation) throws {
        try caller.require(operation, on: caller.consumer(name, in: snapshot).settings)
        try perform(.consumer(name, operation))
        record(name) { $0.isReset = true }
    }

    private func record(_ name: ExactText, _ update: (inout QueueChange) -> Void) {
        update(&changed[name, default: QueueChange(name: name, old: before.consumers[name])])
    }

    private func perform(_ request: ConsumerRequest) throws { try perform([.request(request)]) }

    private func perform(_ steps: [SetupTransaction.Step]) throws {
        do throws(ConsumerError) {
            try ConsumerRequest.setup(SetupTransaction(steps)).validate()
            try dispatcher.performWithinLimit(steps)
        } catch {
            if case .updateRejected(let rejection) = error { throw rejection.error }
            throw Problem(error)
        }
        for case .request(let request) in steps { requests.append(request) }
    }
}

extension Caller {
    /// The checks that a request's route makes before it reads the body.
    func requireAccess(to change: ListedChange) throws(Problem) {
        if change.route.hasPrefix("/retention") { return try require(.admin) }
        if change.kind == .hook { try requireHookAccess() }
        if change.name != "" { try requireInsidePrefix(change.name) }
    }
}
