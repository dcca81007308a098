/// Minimizes a scenario while it still violates the same rule. Removes kinds of faults first, then clients and sizes,
/// then half of the remaining faults, a quarter, and so on down to single ones (delta debugging).
package struct Shrinker {
    private let rule: Violation.Rule
    private var best: Scenario
    private var runsLeft: Int

    /// With the defaults of these, no cluster could free a small disk, so the scenario would fail for another reason.
    private static let knobsOfSmallDisks = ["compaction", "segmentBytes", "firstSegmentBytes"]

    /// - Parameters:
    ///   - scenario: a scenario that violates `rule`.
    ///   - runsMax: the maximum number of scenarios to try.
    package static func shrink(_ scenario: Scenario, breaking rule: Violation.Rule, runsMax: Int = 400) -> Scenario {
        var shrinker = Shrinker(rule: rule, best: scenario, runsLeft: runsMax)
        shrinker.shortenRun()
        shrinker.dropKinds()
        shrinker.dropNodes()
        shrinker.resetKnobs()
        shrinker.dropFaults()
        shrinker.shortenRun()
        return shrinker.best
    }

    /// Keeps a changed scenario if it still violates the rule.
    private mutating func attempt(_ change: (inout Scenario) -> Void) -> Bool {
        var candidate = best
        change(&candidate)
        guard candidate != best, runsLeft > 0 else { return false }
        runsLeft -= 1
        guard World(candidate).run().contains(where: { $0.rule == rule }) else { return false }
        best = candidate
        return true
    }

    /// Shortens the run, and drops the faults after its new end.
    private mutating func shortenRun() {
        while best.knobs.duration > 200_000 {
            let end = best.knobs.duration / 4 * 3
            guard
                attempt({ scenario in
                    scenario.knobs.duration = end
                    scenario.faults.removeAll { $0.time >= end }
                })
            else { return }
        }
    }

    private mutating func dropKinds() {
        for kind in FaultKind.allCases {
            _ = attempt { scenario in scenario.faults.removeAll { $0.fault.kind == kind } }
        }
    }

    private mutating func dropNodes() {
        let topology = best.topology
        guard !topology.hasWitness, topology.voters > 1 else { return }
        for voters in 1..<topology.voters {
            let isEnough = attempt { scenario in
                scenario.topology = Topology(voters: voters)
                let machines = scenario.machines
                scenario.faults.removeAll { !$0.fault.nodes.allSatisfy(machines.contains) }
            }
            if isEnough { return }
        }
    }

    /// Resets knobs to their defaults, and reduces the number of clients.
    private mutating func resetKnobs() {
        while best.knobs.clients > 1, attempt({ $0.knobs.clients -= 1 }) {}
        let ordinary = Knobs()
        _ = attempt { $0.knobs.diskBytes = ordinary.diskBytes }
        var kept = ["duration", "clients", "spares", "diskBytes"]
        if best.knobs.diskBytes > 0 { kept += Self.knobsOfSmallDisks }
        for knob in Knobs.all where !kept.contains(knob.name) {
            _ = attempt { $0.knobs[keyPath: knob.path] = ordinary[keyPath: knob.path] }
        }
    }

    private mutating func dropFaults() {
        var size = max(1, best.faults.count / 2)
        while true {
            var start = 0
            while start < best.faults.count {
                let end = min(best.faults.count, start + size)
                if !attempt({ $0.faults.removeSubrange(start..<end) }) { start = end }
            }
            if size == 1 { return }
            size /= 2
        }
    }
}
