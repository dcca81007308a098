import TandemFormat
import TandemRaft

/// Generates moves, directory copies and upgrades. It has its own random stream, so seeds without them are unchanged.
struct AddressSwarm {
    var random: SplitMix64
    let topology: Topology

    mutating func change(_ knobs: inout Knobs, _ faults: inout [TimedFault]) {
        switch random.next(below: 12) {
        case 0:
            for _ in 0..<random.next(in: 1...3) { faults.append(moveOne(knobs)) }
        case 1:
            // All machines get new addresses.
            let time = random.next(in: 100_000...knobs.duration)
            for id in topology.ids { faults.append(TimedFault(at: time + random.next(in: 0...50_000), .move(id))) }
        case 2 where topology.ids.count > 1: faults += drawCopy(knobs)
        case 3: faults += drawUpgrade(knobs, from: .first)
        default: return
        }
        let duration = knobs.duration
        faults = faults.filter { $0.time < duration }.sorted { $0.time < $1.time }
    }

    /// A rolling upgrade from an earlier release to the latest. Some nodes attempt a downgrade in between.
    mutating func drawUpgrade(_ knobs: Knobs, from format: Format) -> [TimedFault] {
        var faults: [TimedFault] = []
        for id in topology.ids {
            let time = random.next(in: 20_000...knobs.duration)
            faults.append(TimedFault(at: 0, .install(id, format)))
            faults.append(TimedFault(at: time, .install(id, .latest)))
            guard random.next(below: 3) == 0 else { continue }
            let back = time + random.next(in: 1000...400_000)
            faults.append(TimedFault(at: back, .install(id, format)))
            faults.append(TimedFault(at: back + random.next(in: 1000...400_000), .install(id, .latest)))
        }
        return faults
    }

    private mutating func moveOne(_ knobs: Knobs) -> TimedFault {
        let time = random.next(in: 100_000...knobs.duration)
        let id = random.pick(topology.ids)
        let others = topology.ids.filter { $0 != id }
        guard !others.isEmpty, random.next(below: 2) == 0 else { return TimedFault(at: time, .move(id)) }
        return TimedFault(at: time, .swap(id, random.pick(others)))
    }

    /// Copies a directory while its node is down, and later starts the copy repeatedly.
    private mutating func drawCopy(_ knobs: Knobs) -> [TimedFault] {
        let id = random.pick(topology.ids)
        let time = random.next(in: 100_000...knobs.duration / 2)
        var faults = [
            TimedFault(at: time, .crash(id, power: nil, operations: random.next(in: 0...8))),
            TimedFault(at: time + 1, .backUp(id)),
            TimedFault(at: time + 2, .start(id)),
        ]
        var next = time
        for _ in 0..<random.next(in: 1...4) {
            next += random.next(in: 200_000...900_000)
            faults.append(TimedFault(at: next, .copy(id)))
        }
        return faults
    }
}
