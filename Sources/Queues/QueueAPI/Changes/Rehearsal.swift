import TandemAPI
import TandemBroker
package import TandemConsumers
import TandemRetention
import TandemSecurity
import TandemSharedAPI

/// Applies requests to a copy of the set-up, with the parsers, scopes and decisions of the real routes.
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
    private var changed: Set<ExactText> = []
    /// The consumers that were removed or moved to another position.
    private var reset: Set<ExactText> = []
    private var withChosenStart: Set<ExactText> = []

    init(from setup: Setup, isAtomic: Bool, _ step: ConsumerAttempt) {
        self.isAtomic = isAtomic
        before = setup
        after = setup
        self.step = step
        dispatcher = .rehearsing(on: setup.consumers, for: step)
    }

    private var caller: Caller { step.caller }
    private var snapshot: ConsumerSnapshot { ConsumerSnapshot(dispatcher.state, log: before.consumers.log) }

    /// - Throws: the problem of the first request that would be refused, with its `position`.
    func run(_ changes: [ListedChange]) throws -> SetupDifference {
        for change in changes {
            do {
                try apply(change)
            } catch var problem as Problem {
                problem.members.position = change.position
                throw problem
            }
        }
        after.consumers = snapshot
        let queues = changed.sorted().map {
            QueueChange(
                name: $0,
                old: before.consumers[$0],
                new: after.consumers[$0],
                isReset: reset.contains($0),
                hasChosenStart: withChosenStart.contains($0)
            )
        }
        return SetupDifference(before: before, after: after, queues: queues)
    }

    private func apply(_ change: ListedChange) throws {
        let name = change.name
        try caller.requireAccess(to: change)
        switch "\(change.method) \(change.route)" {
        case "PUT /consumers/NAME", "PATCH /consumers/NAME": try setConsumer(change)
        case "DELETE /consumers/NAME": try reset(name, by: .remove)
        case "POST /consumers/NAME/seek":
            let (position, skip) = try change.body(JSONFields.seekNames).seek()
            try reset(name, by: .seek(position, skip: skip))
        case "POST /consumers/NAME/redrive":
            let consumer = try caller.consumer(name, in: before.consumers)
            let redrive = try RedriveRequest(change.body(RedriveRequest.names))
            notices += redrive.notices(for: consumer, in: before.consumers)
        case "PUT /retention":
            let patch = try PolicyPatch(change.body(ResourceKind.policy.fieldNames))
            after.policy = patch.applied(to: after.policy)
            after.options.apply(patch.options)
            directives.append(.configure(after.policy, patch.options))
        case "PUT /retention/rules/NAME", "PATCH /retention/rules/NAME": try setRule(change)
        case "DELETE /retention/rules/NAME":
            after.rules.remove(try existingRule(name).name)
            directives.append(.removeRule(name))
        case "PUT /hooks/NAME":
            let body = try HookBody(change.body(HookBody.names, ignoring: HookBody.readOnlyNames), name: name)
            try decide(caller.request(setting: body, in: snapshot).untyped)
        case "DELETE /hooks/NAME": try decide(caller.request(removingHook: name))
        case "PUT /recurring/NAME", "PATCH /recurring/NAME": try setRecurring(change)
        case "DELETE /recurring/NAME": try decide(caller.request(removingRecurring: name))
        default: throw ListedChange.unknownPath
        }
    }

    private func existingRule(_ name: ExactText) throws(Problem) -> RetentionRule {
        guard let rule = after.rules[name] else { throw RetentionRule.missing }
        return rule
    }

    private func setRule(_ change: ListedChange) throws {
        let fields = try change.body(RulePatch.fieldNames, ignoring: RulePatch.readOnlyNames)
        let patch = try RulePatch(name: change.name, fields)
        let rule =
            try change.isPatch
            ? patch.applied(to: existingRule(change.name)) : patch.replacing(after.rules[change.name])
        if let refusal = after.rules.refusal(of: rule) { throw Problem(refusal, of: rule) }
        after.rules.set(rule)
        directives.append(.setRule(rule))
    }

    private func setRecurring(_ change: ListedChange) throws {
        let fields = try change.body(RecurringBody.names, ignoring: RecurringBody.readOnlyNames)
        let body = try RecurringBody(fields, isPatch: change.isPatch, limits: step.messageLimits)
        if let draft = body.draft, let denial = caller.denial(of: draft, to: .recur) { throw denial }
        let update = try RecurringUpdate(change.name, body, by: caller, in: snapshot, node: step.node)
        if case .request(let request) = update.effect { try decide(request.untyped) }
    }

    private func setConsumer(_ listed: ListedChange) throws {
        let names = SettingsPatch.fieldNames.filter { !listed.isPatch || $0 != "after" }
        let body = try listed.body(names, ignoring: SettingsPatch.readOnlyNames)
        let origins = step.node.configuration.pushOrigins
        let change = try SettingsChange(
            body,
            of: listed.name,
            isPatch: listed.isPatch,
            by: caller,
            pushOrigins: origins
        )
        let skipped = change.mayChangeFilter ? Departures() : nil
        // An atomic list states the whole change, so a queue that it creates always gets jobs.
        let isSingleCreation = !isAtomic && snapshot[listed.name] == nil
        let retired = isSingleCreation ? RetiredQueue(listed.name, createdBy: change, in: snapshot) : nil
        if snapshot[listed.name] == nil, change.start != .after(0) { withChosenStart.insert(listed.name) }
        let start = retired?.start ?? change.start
        let request = step.access.updateRequest(for: listed.name, start: start, skipping: skipped) {
            try change.applied(to: $0)
        }
        let earlier = caller.isTenant ? snapshot : nil
        try decide(request.untyped)
        if let retired { try dispatcher.rehearse([retired.drain]) }
        changed.insert(listed.name)
        // The request's own check does not see the earlier requests of the list.
        guard let earlier, let new = snapshot[listed.name]?.settings else { return }
        try caller.requireShare(for: listed.name, from: earlier[listed.name]?.settings, to: new, in: earlier)
    }

    private func reset(_ name: ExactText, by operation: ConsumerOperation) throws {
        try caller.require(operation, on: caller.consumer(name, in: snapshot).settings)
        try decide(.consumer(name, operation))
        changed.insert(name)
        reset.insert(name)
    }

    private func decide(_ request: ConsumerRequest) throws {
        try dispatcher.rehearse([.request(request)])
        requests.append(request)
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

extension ConsumerDispatcher {
    /// A dispatcher whose batches are never proposed.
    package static func rehearsing(on snapshot: ConsumerSnapshot, for step: ConsumerAttempt) -> ConsumerDispatcher {
        let now = step.now
        var stamp = HybridTimestamp(millisecondsSinceEpoch: now.millisecondsSinceEpoch + 1)
        let environment = Environment(
            stamp: {
                stamp = HybridTimestamp(rawValue: stamp.rawValue + 1)
                return stamp
            },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: now,
            sweepInterval: .seconds(1)
        )
        let dispatcher = ConsumerDispatcher(snapshot.state, environment: environment)
        dispatcher.begin(log: snapshot.log, lastIndex: snapshot.log.applied)
        return dispatcher
    }

    /// Decides the steps of one transaction, or a single request.
    package func rehearse(_ steps: [SetupTransaction.Step]) throws {
        do throws(ConsumerError) {
            try ConsumerRequest.setup(SetupTransaction(steps)).validate()
            try performWithinLimit(steps)
        } catch {
            if case .updateRejected(let rejection) = error { throw rejection.error }
            throw Problem(error)
        }
    }
}
