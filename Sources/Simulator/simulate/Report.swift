import TandemSimulation

extension SeedRunner.Result {
    /// The summary of a run over many seeds.
    func report(took time: Duration) -> String {
        let seconds = time / .seconds(1)
        let hours = Double(statistics.simulatedNanoseconds) / 3.6e12
        let faults = statistics.faultsByKind.filter { $0.count > 0 }.map { "\($0.kind.rawValue) \($0.count)" }
        let pace = rounded(Double(statistics.runs) / seconds)
        return """
            \(statistics.runs) seeds in \(rounded(seconds)) s (\(pace) a second), \
            \(rounded(hours)) simulated hours, \(statistics.steps) steps
            faults: \(faults.joined(separator: ", ")); \
            RPCs lost \(statistics.messagesLost), doubled \(statistics.messagesDuplicated), \
            again long after \(statistics.messagesEchoed)
            logs damaged \(statistics.damaged), repaired \(statistics.repaired); \
            \(statistics.elections) elections, \(statistics.transfers) by hand-over, \
            \(statistics.needlessElections) without need; \
            \(statistics.membershipChanges) members changed, \(statistics.promotions) promoted, \
            \(statistics.promotionsWithLoss) with loss, \(statistics.promotedApart) times apart; \
            \(statistics.acknowledged) messages acknowledged, \
            \(statistics.refused) refused, \(statistics.unknown) unknown; \(statistics.reads) reads; \
            \(statistics.leased) leases (\(statistics.leasedEarly) early); \(statistics.carries) carries
            \(failures.values.joined().count) violations
            """
    }

    private func rounded(_ value: Double) -> String { "\((value * 100).rounded() / 100)" }
}
