import TandemFormat
import TandemRaft

/// Draws the faults that matter most to consumers: wrong clocks, overlapping outages and upgrades. It uses its own
/// random numbers, so that seeds without workers are unchanged.
struct ConsumerSwarm {
    var random: SplitMix64
    var releases: AddressSwarm
    let topology: Topology
    let knobs: Knobs

    /// Ten minutes, an hour and a day, in milliseconds. Each is longer than `ConsumerWorkload.longDelay`.
    private static let clockErrors: [Int] = [600_000, 3_600_000, 86_400_000]

    mutating func add(to faults: inout [TimedFault]) {
        guard knobs.workers > 0 else { return }
        // No restarts in promotion scenarios, because an operator promotes a node only while the others stay down.
        let mayRestart = !faults.contains { $0.fault.kind == .promotion }
        for _ in 0..<random.pick([0, 1, 1, 2]) { faults += drawWrongClock(mayRestart: mayRestart) }
        if mayRestart {
            for _ in 0..<random.pick([0, 0, 2, 4]) { faults += drawOverlappingOutages() }
        }
        let mayUpgrade = !faults.contains { [.move, .copy, .release].contains($0.fault.kind) }
        if mayUpgrade, random.hits(permille: 200) {
            faults += releases.drawUpgrade(knobs, from: random.pick([.third, .fourth, .fifth]))
        }
        faults = faults.filter { $0.time < knobs.duration }.sorted { $0.time < $1.time }
    }

    /// One clock is wrong, or several are wrong by the same amount. Some are corrected later.
    private mutating func drawWrongClock(mayRestart: Bool) -> [TimedFault] {
        let error = random.pick(Self.clockErrors) * random.pick([1, 1, 1, -1])
        let time = random.hits(permille: 150) ? 0 : random.next(in: 200_000...knobs.duration)
        var wrong = [random.pick(topology.ids)]
        if random.hits(permille: 200) { wrong = topology.ids.filter { _ in random.hits(permille: 600) } }
        var faults = wrong.map { TimedFault(at: time, .jumpClock($0, error)) }
        if mayRestart, time > 0 {
            // Restart some nodes, because a node that boots with a wrong clock does not see the jump.
            for id in random.pick([[], wrong, topology.ids]) {
                faults.append(TimedFault(at: time - 1, .crash(id, power: nil, operations: 0)))
                faults.append(TimedFault(at: time + random.next(in: 1000...200_000), .start(id)))
            }
        }
        if let first = wrong.first, random.hits(permille: 500) {
            faults.append(TimedFault(at: time + random.next(in: 0...1_000_000), .transfer(first)))
        }
        if random.hits(permille: 400) {
            let corrected = time + random.next(in: 100_000...3_000_000)
            faults += wrong.map { TimedFault(at: corrected, .jumpClock($0, -error)) }
        }
        return faults
    }

    /// Hangs or kills all nodes but the primary. The primary notices a killed node at once, but a hung node only after
    /// a timeout, so it can lose its quorum between two Raft steps.
    private mutating func drawOverlappingOutages() -> [TimedFault] {
        let primary = random.pick(topology.ids.filter { topology.kind(of: $0) == .voter })
        let start = random.next(in: 200_000...knobs.duration)
        let timeout = knobs.electionTimeout
        var faults = [TimedFault(at: start - 100_000, .transfer(primary))]
        var hangs = random.hits(permille: 500)
        for id in topology.ids where id != primary {
            let from = start + random.next(in: hangs ? 0...timeout / 4 : 0...timeout)
            let until = start + timeout * random.next(in: 2...5)
            faults.append(TimedFault(at: from, hangs ? .pause(id) : .crash(id, power: nil, operations: 0)))
            faults.append(TimedFault(at: until, hangs ? .resume(id) : .start(id)))
            if random.hits(permille: 850) { hangs.toggle() }
        }
        return faults
    }
}
