import TandemRaft
import TandemSimulatedDisk

/// Generates promotions. It has its own random stream, so seeds without them are unchanged.
struct PromotionSwarm {
    var random: SplitMix64
    let topology: Topology

    /// In a pair, one node has a long outage and the other is force-promoted. In other clusters, the promotion could
    /// lose messages and must be rejected.
    mutating func promote(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        guard topology.ids.count > 1, random.next(below: topology.ids == ["a", "b"] ? 2 : 12) == 0 else { return }
        for _ in 0..<random.next(in: 1...2) {
            let survivor = random.pick(topology.ids)
            let lost = random.pick(topology.ids.filter { $0 != survivor })
            let start = random.next(in: 100_000...knobs.duration)
            // A node can be promoted after five election timeouts without a leader.
            let end = start + knobs.electionTimeout * random.next(in: 6...14)
            faults += loss(of: lost, survivor, start, end)
            faults.append(TimedFault(at: start + random.next(in: 0...200_000), .promote(survivor)))
            knobs.duration = max(knobs.duration, end + 500_000)
        }
        faults = faults.filter { $0.time < knobs.duration }.sorted { $0.time < $1.time }
    }

    private mutating func loss(of lost: NodeID, _ survivor: NodeID, _ start: Int, _ end: Int) -> [TimedFault] {
        let power = random.pick([nil, .lost, .kept, .drawn] as [PowerLossEffect?])
        let drawn: [[(InjectedFault, InjectedFault)]] = [
            [(.crash(lost, power: power, operations: random.next(in: 0...8)), .start(lost))],
            [(.pause(lost), .resume(lost))],
            [
                (.cut(survivor, lost), .restoreLink(survivor, lost)),
                (.cut(lost, survivor), .restoreLink(lost, survivor)),
            ],
        ]
        return random.pick(drawn).flatMap { [TimedFault(at: start, $0.0), TimedFault(at: end, $0.1)] }
    }
}
