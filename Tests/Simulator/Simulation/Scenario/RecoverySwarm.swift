import TandemRaft
import TandemSimulatedDisk

/// Leads a few seeds into states that a cluster must leave by itself once the faults end. It has its own random stream,
/// so other seeds are unchanged.
struct RecoverySwarm {
    var random: SplitMix64
    let topology: Topology

    /// The faults that leave every disk, clock and member in place.
    private static let transientFaults: Set<FaultKind> = [
        .crash, .powerCut, .trap, .pause, .cut, .loss, .duplication, .delay, .slowDisk, .hungDisk, .fullDisk,
        .failedDisk, .transfer, .crowdedDisk, .lackingFile, .narrowLinks,
    ]

    mutating func change(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        guard knobs.liveFrom == 0 else { return }
        if random.hits(permille: topology.hasWitness ? 100 : 40) {
            shrinkDisks(&knobs)
            keepTransient(&faults, &knobs)
        } else if topology.voters == 5, random.hits(permille: 50) {
            keepTransient(&faults, &knobs)
            replaceOneOfTwo(&knobs, &faults)
        } else if topology.hasLearner, topology.voters == 3, random.hits(permille: 120) {
            faults = promoteDuringCatchUp(&knobs)
        }
    }

    private func keepTransient(_ faults: inout [TimedFault], _ knobs: inout Knobs) {
        (knobs.spares, knobs.scrub) = (0, 0)
        let end = knobs.duration
        faults.removeAll { timed in
            let isTransient = timed.fault.kind.map { Self.transientFaults.contains($0) } ?? true
            return !isTransient || timed.time >= end || !timed.fault.nodes.allSatisfy(topology.ids.contains)
        }
    }

    /// Gives the machines small disks of different sizes, which the clients fill.
    private mutating func shrinkDisks(_ knobs: inout Knobs) {
        knobs.diskBytes = random.pick([64, 96]) * 1024
        (knobs.firstSegmentBytes, knobs.segmentBytes) = (4096, 4096)
        (knobs.clients, knobs.thinkMax, knobs.readPermille) = (3, 30_000, 100)
        (knobs.contentBytesMax, knobs.batchMax) = (700, 1)
        knobs.duration = min(knobs.duration, 4_000_000)
        // Only the cleaner frees space, and only once the faults have ended.
        (knobs.compaction, knobs.trimAfter, knobs.keepMessages) = (1, 0, 0)
        // Keys outlast the run, and a queue reserves 16 MiB for its acks.
        (knobs.keyPermille, knobs.workers, knobs.recurring, knobs.awaitedQueues) = (0, 0, 0, 0)
    }

    /// A slow voter continues from a snapshot, and is promoted before it has all carries. The learner then returns
    /// with an older log, which has their messages.
    private mutating func promoteDuringCatchUp(_ knobs: inout Knobs) -> [TimedFault] {
        (knobs.spares, knobs.scrub) = (0, 0)
        (knobs.firstSegmentBytes, knobs.segmentBytes) = (4096, 4096)
        (knobs.compaction, knobs.trimAfter, knobs.keepMessages) = (2, 0, 0)
        (knobs.clients, knobs.thinkMax, knobs.contentBytesMax, knobs.copiesPermille) = (3, 100_000, 400, 0)
        (knobs.appendEntriesMax, knobs.appendBytesMax, knobs.catchUpFactor) = (1, 64, 1)
        let leaves = random.next(in: 400_000...800_000)
        let returns = leaves + 2_000_000
        let disaster = returns + random.next(in: 200_000...600_000)
        knobs.duration = disaster + 1_000_000 + 8 * knobs.electionTimeout
        return [
            TimedFault(at: leaves, .crash("l", power: nil, operations: 0)),
            TimedFault(at: leaves, .crash("c", power: nil, operations: 0)),
            TimedFault(at: returns, .start("c")),
            TimedFault(at: returns, .slowDisk("c", 40_000)),
            TimedFault(at: disaster, .crash("a", power: nil, operations: 0)),
            TimedFault(at: disaster, .crash("b", power: nil, operations: 0)),
            TimedFault(at: disaster, .healDisk("c")),
            TimedFault(at: disaster, .promote("c", .acceptsLoss)),
        ]
    }

    /// Two voters lose their disks, and only the second one is replaced.
    private mutating func replaceOneOfTwo(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        let abandoned = random.pick(topology.ids)
        let replaced = random.pick(topology.ids.filter { $0 != abandoned })
        var time = 0
        for id in [abandoned, replaced] {
            time += random.next(in: 200_000...knobs.duration / 3)
            faults.append(TimedFault(at: time, .crash(id, power: .lost, operations: 0)))
            faults.append(TimedFault(at: time + 1, .wipe(id)))
        }
        knobs.spares = 1
        let rejoin = MemberEvent.join(Scenario.spares[0], as: replaced, .voter, rejoin: true)
        faults.append(TimedFault(at: time + random.next(in: 1000...300_000), .membership(rejoin)))
        faults.sort { $0.time < $1.time }
    }
}
