import TandemClient
import TandemCommandSupport
import TandemSharedAPI

/// The result of `tandem status --check`.
struct HealthCheck {
    let survey: ClusterSurvey
    let reports: [NodeReport]

    /// Nil if the health is `ok`.
    var failure: CommandFailure? {
        let table = StatusTable(reports)
        let gateways = reports.compactMap(\.gateway)
        // A primary needs a moment to notice that a member has stopped, so the given members must respond. The others
        // may be out of this machine's reach.
        let given = reports.filter { survey.urls.contains($0.url) }
        let areGivenGateways = !gateways.isEmpty && !survey.areGuesses
        let expected = areGivenGateways ? given : given.filter { table.name(of: $0.url) != nil }
        if let silent = expected.first(where: { $0.error != nil }) {
            return silent.denial.map { CommandFailure($0) } ?? Self.unhealthy("\(silent.url) does not respond")
        }
        guard table.strangers.isEmpty else { return Self.unhealthy("the nodes belong to different clusters") }
        guard !gateways.isEmpty else { return Self.failure(health: table.verdict?.health, table.verdict?.summary) }
        return gateways.compactMap { Self.failure(health: $0.health, $0.summary) }.first
    }

    private static func failure(health: String?, _ summary: String?) -> CommandFailure? {
        guard let health, let summary else { return unhealthy("no server reports its health") }
        return health == "ok" ? nil : unhealthy("the health is \(health): \(summary)")
    }

    private static func unhealthy(_ message: String) -> CommandFailure {
        CommandFailure(status: .tryAgain, message: message)
    }
}
