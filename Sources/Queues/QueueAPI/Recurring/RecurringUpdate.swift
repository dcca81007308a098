import TandemBroker
import TandemConsumers
import TandemCron
import TandemNodeRuntime
import TandemSharedAPI

/// A `PUT` or `PATCH` of a recurring message, checked against the state that the primary has just read.
///
/// The replica can't make these checks, because they read zone files and visit all recurring messages. It only confirms
/// that the request still has the same result.
struct RecurringUpdate: Sendable {
    enum Effect: Sendable {
        case request(TypedRequest<Defined<Recurring>>)
        case unchanged(Recurring)
    }

    let zone: ZoneRules
    let effect: Effect

    /// It may block.
    init(_ body: RecurringBody, in snapshot: ConsumerSnapshot, node: NodeContext) throws {
        let (name, caller) = (body.request.name, body.request.caller)
        let revocations = node.replica.revocations.list
        let decide: @Sendable (Recurring?) throws -> RecurringBody.Plan = { current in
            try body.plan(for: current, isRevoked: current?.isRevoked(by: revocations) == true)
        }
        let current = snapshot.state.recurring[name]
        let plan = try decide(current)
        let onlyStops = plan.onlyPauses && plan.isPaused
        if !onlyStops, let denial = caller.lackOfRecipients(for: plan.definition.envelope.sender) { throw denial }
        // Only a new creator ends a revocation.
        if let current, plan.onlyPauses, current.isRevoked(by: revocations) {
            zone = .utc
            effect = .unchanged(current)
            return
        }
        if current == nil { try caller.requireUnreservedSpace(in: snapshot) }
        var definition = plan.definition
        // Resuming is checked like setting, so pausing can always be allowed.
        if !plan.isPaused, let limits = node.authorizer?.storedAllowances(of: caller) {
            try definition.require(subjectAllowance: limits.subject)
            try definition.require(issuerAllowance: limits.issuer, named: name, among: snapshot.state.recurring)
        }
        // A pause must work even if the zone is missing.
        let rules: ZoneRules = onlyStops ? .utc : try Self.loadZone(of: &definition.timetable)
        let wasRevoked = current?.progress.state == .revoked
        var request = RecurringRequest(name, .set(definition, isPaused: plan.isPaused, zone: rules)) { latest in
            let isNewlyRevoked = latest?.progress.state == .revoked && !wasRevoked
            guard try decide(latest) == plan, !isNewlyRevoked else {
                throw Problem(.overloaded, "Another request has just changed the recurring message. Retry.")
            }
        }
        request.isConfined = caller.prefix != nil
        zone = rules
        effect = .request(.setRecurring(request))
    }

    /// Also corrects the case of the zone's name, because replicas look it up exactly as it is stored.
    static func loadZone(of timetable: inout Timetable) throws(Problem) -> ZoneRules {
        guard case .cron(let expression, _) = timetable, let given = timetable.zoneName else { return .utc }
        let name = TimeZoneDatabase.system.spelling(of: given)
        timetable = .cron(expression, zone: name)
        do { return try TimeZoneDatabase.system.load(name) } catch { throw Problem(error) }
    }
}
