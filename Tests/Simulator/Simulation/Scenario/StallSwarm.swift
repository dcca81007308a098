import TandemRaft

/// Adds nodes that look healthy but are not: they respond without making progress, or have lost synced entries.
struct StallSwarm {
    var random: SplitMix64
    let topology: Topology

    mutating func change(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        if topology.votes >= 3, random.hits(permille: 80) {
            knobs = knobsForLastingFault(knobs)
            let fault = lastingFault()
            faults = [TimedFault(at: random.next(in: 300_000...800_000), fault)]
            if fault.kind == .hungDisk || fault.kind == .slowDisk { (knobs.workers, knobs.awaitedQueues) = (2, 2) }
            return
        }
        // The scenario is already prepared to lose these nodes.
        faults = faults.flatMap { timed -> [TimedFault] in
            guard case .wipe(let id) = timed.fault else { return [timed] }
            return [TimedFault(at: timed.time, .loseTail(id)), timed]
        }
        if random.hits(permille: 150) { addNarrowLinks(&knobs, &faults) }
        if random.hits(permille: 120) { addErraticDisks(knobs, &faults) }
        faults.sort { $0.time < $1.time }
    }

    /// For a while, one disk or all of them are slow part of the time.
    private mutating func addErraticDisks(_ knobs: Knobs, _ faults: inout [TimedFault]) {
        let ids = random.hits(permille: 300) ? topology.ids : [victim()]
        let slowness = random.pick([30_000, 250_000, 700_000])
        let start = random.next(in: 20_000...knobs.duration / 2)
        let end = random.next(in: start + 1...knobs.duration - 1)
        for id in ids {
            faults.append(TimedFault(at: start, .erraticDisk(id, slowness)))
            faults.append(TimedFault(at: end, .healDisk(id)))
        }
    }

    private mutating func addNarrowLinks(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        knobs.stallTimeout = random.pick([100_000, 500_000])
        let id = victim()
        let start = random.next(in: 20_000...knobs.duration / 2)
        let end = random.next(in: start + 1...knobs.duration - 1)
        faults.append(TimedFault(at: start, .narrowLinks(id, random.pick([60, 300]))))
        faults.append(TimedFault(at: end, .narrowLinks(id, 0)))
    }

    /// Prefers the first node, which is the first primary.
    private mutating func victim() -> NodeID {
        random.hits(permille: 400) ? topology.ids[0] : random.pick(topology.ids)
    }

    private mutating func lastingFault() -> InjectedFault {
        let id = victim()
        return random.pick([
            .narrowLinks(id, 600), .fillDisk(id), .hangDisk(id), .slowDisk(id, 250_000), .erraticDisk(id, 400_000),
        ])
    }

    /// Steady writes and compaction, with the drawn speeds and window.
    private func knobsForLastingFault(_ drawn: Knobs) -> Knobs {
        var knobs = Knobs()
        (knobs.appendsInFlightMax, knobs.appendSpacing) = (drawn.appendsInFlightMax, drawn.appendSpacing)
        (knobs.delayMax, knobs.diskMax, knobs.lateAnswers) = (drawn.delayMax, drawn.diskMax, drawn.lateAnswers)
        (knobs.firstSegmentBytes, knobs.segmentBytes) = (4096, 4096)
        (knobs.contentBytesMax, knobs.thinkMax, knobs.copiesPermille) = (700, 150_000, 0)
        knobs.compaction = 2
        (knobs.stallTimeout, knobs.appendStall) = (500_000, 300_000)
        (knobs.liveFrom, knobs.duration) = (4_000_000, 7_000_000)
        return knobs
    }
}
