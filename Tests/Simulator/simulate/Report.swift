import TandemSimulation

extension SeedRunner.Result {
    /// The summary of a run over many seeds. `deploy/test` shows only its last line.
    func report(took time: Duration) -> String {
        let seconds = time / .seconds(1)
        let hours = Double(statistics.simulatedNanoseconds) / 3.6e12
        let faults = statistics.faultsByKind.filter { $0.count > 0 }.map { "\($0.kind.plainName) \($0.count)" }
        let pace = rounded(Double(statistics.runs) / seconds)
        return """
            \(statistics.runs) seeds in \(rounded(seconds)) s (\(pace) a second), \
            \(rounded(hours)) simulated hours, \(statistics.steps) steps
            faults: \(faults.joined(separator: ", "))
            RPCs: \(statistics.messagesLost) lost, \(statistics.messagesDuplicated) duplicated, \
            \(statistics.messagesEchoed) replayed later
            logs: \(statistics.damaged) corrupted, \(statistics.repaired) repaired, \
            \(statistics.carries) compaction steps
            elections: \(statistics.elections), with \(statistics.transfers) leadership transfers and \
            \(statistics.needlessElections) without a cause
            membership: \(statistics.membershipChanges) changes, \(statistics.promotions) forced promotions \
            (\(statistics.promotionsWithLoss) with data loss), \(statistics.promotedApart) detected split brains
            messages: \(statistics.acknowledged) acknowledged, \(statistics.refused) refused, \
            \(statistics.unknown) with an unknown outcome; \(statistics.reads) reads
            conditional sends: \(statistics.conditionsMet) stored, \(statistics.conditionsFailed) refused, \
            \(statistics.conditionsOutdated) repeated reads
            leases: \(statistics.leased), with \(statistics.leasedEarly) in the same append as their message
            \(statistics.runs) seeds, \(failures.values.joined().count) violations
            """
    }

    private func rounded(_ value: Double) -> String { "\((value * 100).rounded() / 100)" }
}

extension FaultKind {
    fileprivate var plainName: String {
        switch self {
        case .trap: "crash during disk I/O"
        case .cut: "broken link"
        case .loss: "packet loss"
        case .flip: "bit flip"
        case .crowdedDisk: "briefly full disk"
        case .lackingFile: "no file descriptor"
        case .move: "address change"
        case .copy: "cloned node"
        case .release: "version change"
        case .narrowLinks: "loss of large packets"
        case .lostTail: "truncated log"
        default: rawValue.map { $0.isUppercase ? " \($0.lowercased())" : String($0) }.joined()
        }
    }
}
