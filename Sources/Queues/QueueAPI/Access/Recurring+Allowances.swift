import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// No request stores an occurrence, so a recurring message must fit the daily allowances when it is set. A limit of 0
/// means none.
extension Recurring.Definition {
    private var occurrenceBytes: Double { Double(messageBytes + Authorizer.messageOverheadBytes) }
    private var bytesPerDay: Double { occurrenceBytes * timetable.timesPerDay }

    /// Each recurring message that a subject can have gets an equal part.
    func require(subjectAllowance limit: Int) throws(Problem) {
        let share = Double(limit) / Double(RecurringLimits.subjectCountMax)
        guard limit > 0, bytesPerDay > share else { return }
        guard case .every = timetable else {
            let rule =
                "would store \(Int(bytesPerDay)) bytes a day, but the quota stored allows \(Int(share)) for one "
                + "recurring message; fire less often, or shorten the message"
            throw .invalidField("cron", rule)
        }
        let secondsMin = Int((86_400 * occurrenceBytes / share).rounded(.up))
        throw .invalidField("every", "must be at least \(secondsMin)s for this message, to fit the quota stored")
    }

    /// An application can invent subjects and raise their allowances, so all of its recurring messages count together.
    ///
    /// - Parameter table: a recent state. Concurrent requests can exceed the limit by their own messages.
    func require(issuerAllowance limit: Int, named name: ExactText, among table: RecurringTable) throws(Problem) {
        guard limit > 0 else { return }
        let others = table.all().lazy.filter {
            $0.definition.creator?.issuer == creator?.issuer && $0.progress.state.isRunning && $0.name != name
        }
        guard others.reduce(bytesPerDay, { $0 + $1.definition.bytesPerDay }) > Double(limit) else { return }
        let detail =
            "The recurring messages of the token's issuer would store more than its daily allowance of \(limit) bytes. "
            + "Remove or pause some."
        throw .rateLimited(detail, policy: "issuer-stored", limit: limit, retryAfter: 60)
    }
}
