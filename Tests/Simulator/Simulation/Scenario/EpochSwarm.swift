import TandemRaft
import TandemSimulatedDisk

/// Generates promotions that lose entries or cause a split brain. It has its own random stream, so seeds without them
/// are unchanged.
struct EpochSwarm {
    var random: SplitMix64
    let topology: Topology

    mutating func promote(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        switch topology.description {
        case "2" where random.next(below: 4) == 0: promoteApart(&knobs, &faults)
        case "3" where random.next(below: 8) == 0, "5" where random.next(below: 8) == 0:
            promoteWithLoss(of: nil, &knobs, &faults)
        case _ where topology.hasLearner && random.next(below: 3) == 0: promoteWithLoss(of: "l", &knobs, &faults)
        default: return
        }
        faults = faults.filter { $0.time < knobs.duration }.sorted { $0.time < $1.time }
    }

    /// Removes membership changes and disk losses, since an operator could not assess a promotion with them.
    private mutating func make(
        headroom: Int,
        _ knobs: inout Knobs,
        _ faults: inout [TimedFault]
    ) -> (start: Int, end: Int) {
        let topology = topology
        faults.removeAll { timed in
            switch timed.fault.kind {
            case .membership, .promotion, .wipe, .rollback, .flip: true
            default: !timed.fault.nodes.allSatisfy(topology.ids.contains)
            }
        }
        knobs.spares = 0
        knobs.scrub = 0
        let start = random.next(in: 200_000...knobs.duration)
        // A node can be promoted after five election timeouts without a leader.
        let end = start + knobs.electionTimeout * random.next(in: 7...headroom)
        knobs.duration = max(knobs.duration, end + random.pick([0, 500_000, 1_500_000]))
        return (start, end)
    }

    /// Quorum loss: the other nodes are wiped, are down for a while, or continue on the other side of a partition.
    ///
    /// - Parameter chosen: the survivor; nil picks any node.
    private mutating func promoteWithLoss(of chosen: NodeID?, _ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        let (start, end) = make(headroom: 16, &knobs, &faults)
        let survivor = chosen ?? random.pick(topology.ids)
        let others = topology.ids.filter { $0 != survivor }
        let isCut = random.next(below: 4) == 0
        let isWiped = random.next(below: 3) == 0
        for other in others {
            let away = start + random.next(in: 0...100_000)
            if isCut {
                for (from, to) in [(survivor, other), (other, survivor)] {
                    faults.append(TimedFault(at: start, .cut(from, to)))
                    faults.append(TimedFault(at: end, .restoreLink(from, to)))
                }
            } else {
                let power = random.pick([nil, .lost, .kept, .drawn] as [PowerLossEffect?])
                faults.append(TimedFault(at: away, .crash(other, power: power, operations: random.next(in: 0...8))))
                let back = isWiped ? InjectedFault.wipe(other) : .start(other)
                faults.append(TimedFault(at: isWiped ? away + 1 : end + random.next(in: 0...300_000), back))
            }
        }
        faults.append(TimedFault(at: start + random.next(in: 0...200_000), .promote(survivor, .acceptsLoss)))
        // The majority can continue as a smaller cluster without the survivor learning of it.
        guard isCut, chosen == nil, random.next(below: 2) == 0 else { return }
        faults.append(TimedFault(at: start + 3 * knobs.electionTimeout, .membership(.demote(survivor))))
    }

    /// Split brain: a pair is partitioned, and two operators each promote one node.
    private mutating func promoteApart(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        let (start, end) = make(headroom: 20, &knobs, &faults)
        for (from, to) in [("a", "b"), ("b", "a")] as [(NodeID, NodeID)] {
            faults.append(TimedFault(at: start, .cut(from, to)))
            faults.append(TimedFault(at: end, .restoreLink(from, to)))
            faults.append(TimedFault(at: start + random.next(in: 0...400_000), .promote(from, .unaware)))
        }
    }
}
