import TandemBroker
import TandemCoding
import TandemConsumers
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// Decides `PUT` and `PATCH /consumers/{name}`. It is a class because each request retains it until the response.
final class SettingsChange: Sendable {
    /// The unread messages that a new filter skips, and the state in which they were counted.
    typealias Skipped = (unread: Departures, basis: ConsumerSnapshot?)

    struct Steps {
        /// Comes first, and holds even if a precondition then refuses the update.
        var resumption: SetupTransaction.Step?
        let update: TypedRequest<Defined<Consumer>>
        /// Set if the queue must drain from its creation.
        let retired: RetiredQueue?

        var all: [SetupTransaction.Step] { [resumption, .request(update.untyped), retired?.drain].compactMap { $0 } }
    }

    let request: SetRequest
    let start: ConsumerOperation.Position
    /// Whether a queue that it creates would start where a removed one has stopped.
    let mayContinueRemovedQueue: Bool
    private let mayCutOver: Bool
    private let push: PushPatch?
    private let patch: SettingsPatch
    private let omitted: OmittedFlags

    /// - Parameter mayCutOver: whether a `CutoverPlan` decides which queues drain, and resumes the others.
    init(_ body: JSONFields, of request: SetRequest, mayCutOver: Bool, pushOrigins: Set<PushOrigin>) throws(Problem) {
        let isPatch = request.isPatch
        if isPatch { try body.refusePosition() }
        if !mayCutOver, body["draining"] == .boolean(false) {
            throw .invalidField("draining", "needs POST /changes; or remove the queue that replaced this one")
        }
        // Check the scope first, because the error for a disallowed URL would reveal the node's configuration.
        if body["push"] != nil { try request.caller.require(.admin) }
        push = try body.object("push", names: PushPatch.names, ignoring: PushPatch.readOnlyNames)
            .map { fields throws(Problem) in try PushPatch(fields, isPatch: isPatch, origins: pushOrigins) }
        patch = try SettingsPatch(body)
        omitted = OmittedFlags(in: body)
        if isPatch { try body.refuseNullsForUnsetFields() }
        start = isPatch ? .after(0) : try body.initialPosition()
        mayContinueRemovedQueue = !isPatch && start == .after(0) && body["removeHandled"] != nil
        self.request = request
        self.mayCutOver = mayCutOver
    }

    var name: ExactText { request.name }
    var mayChangeFilter: Bool { request.isPatch && patch.setsFilter }

    func applied(to current: ConsumerSettings?) throws(Problem) -> ConsumerSettings {
        var settings = ConsumerSettings()
        if request.isPatch {
            guard let current else { throw Problem(ConsumerError.noSuchConsumer) }
            try request.caller.requireConsume(name, with: current.filter)
            settings = current
        }
        if let push { settings.setPush(try push.applied(to: settings.push, keepingCredentialsOf: current?.push)) }
        settings = patch.applied(to: settings)
        if !request.isPatch, let current { omitted.restore(in: &settings, from: current) }
        return settings
    }

    func steps(in snapshot: ConsumerSnapshot, skipping skipped: Skipped?, _ step: ConsumerAttempt) throws -> Steps {
        let decidesDraining = !request.isPatch && !mayCutOver
        let retired = decidesDraining && snapshot[name] == nil ? RetiredQueue(createdBy: self, in: snapshot) : nil
        var steps = Steps(update: update(start: retired?.start ?? start, skipping: skipped, step), retired: retired)
        // A client that creates a pruned queue again expects jobs, even if the queue has yet to drain.
        if decidesDraining, snapshot.state.drainsWithoutSuccessor(name), let current = snapshot[name]?.settings {
            let wanted = try applied(to: current)
            try request.caller.requireChange(of: name, from: current, to: wanted)
            if wanted.filter == current.filter { steps.resumption = .resume(name) }
        }
        return steps
    }

    /// The only step of a change that needs no snapshot, such as most of those of mailboxes. Nil for any other change.
    func singleStep(_ step: ConsumerAttempt) -> TypedRequest<Defined<Consumer>>? {
        guard !mayChangeFilter, !mayContinueRemovedQueue else { return nil }
        if !request.isPatch {
            let recent = step.replica.recentConsumers
            if recent.state.drainsWithoutSuccessor(name) || RetiredQueue(createdBy: self, in: recent) != nil {
                return nil
            }
        }
        return update(start: start, skipping: nil, step)
    }

    private func update(start: ConsumerOperation.Position, skipping skipped: Skipped?, _ step: ConsumerAttempt)
        -> TypedRequest<Defined<Consumer>>
    {
        step.access.updateRequest(for: name, start: start, skipping: skipped?.unread, countedIn: skipped?.basis) {
            [self] current in
            let settings = try applied(to: current)
            if !request.isPatch { try request.call?.checkPreconditions(of: name, from: current, to: settings) }
            return settings
        }
    }
}
