import TandemRaft
import TandemSimulatedDisk

/// Generates a scenario from a seed: the kinds and numbers of faults, the sizes and the speeds. Each seed enables only
/// some features (swarm testing), so that rare combinations occur and no fault masks another.
package struct Swarm {
    private var random: SplitMix64
    private let topology: Topology
    private var knobs = Knobs()
    private var kinds: [FaultKind] = []
    /// How many more disks may be lost entirely.
    private var lossesLeft = 0

    /// - Parameter topology: nil selects a random one.
    package static func scenario(seed: UInt64, topology: Topology? = nil) -> Scenario {
        let seeds = Seeds(seed: seed)
        var random = seeds.random(.swarm, 0)
        let drawn = random.pick(
            ["1", "2", "2+w", "2+w", "2+w", "3", "3", "3", "3+l", "5", "5"].compactMap { Topology($0) }
        )
        var swarm = Swarm(random: random, topology: topology ?? drawn)
        swarm.drawKnobs()
        swarm.drawKinds()
        var faults = swarm.drawFaults()
        var members = MemberSwarm(random: seeds.random(.swarm, 2), topology: swarm.topology)
        members.change(&swarm.knobs, &faults)
        swarm.drawEchoes(seed: seed)
        var survivors = PromotionSwarm(random: seeds.random(.swarm, 4), topology: swarm.topology)
        survivors.promote(&swarm.knobs, &faults)
        // Lose no disks in these scenarios, which don't model their replacement.
        if faults.contains(where: { $0.fault.kind == .membership || $0.fault.kind == .promotion }) {
            faults.removeAll { $0.fault.losesDisk }
        }
        var epochs = EpochSwarm(random: seeds.random(.swarm, 5), topology: swarm.topology)
        epochs.promote(&swarm.knobs, &faults)
        faults = Self.addingShortages(to: faults, seed: seed, swarm.topology, duration: swarm.knobs.duration)
        var addresses = AddressSwarm(random: seeds.random(.swarm, 7), topology: swarm.topology)
        addresses.change(&swarm.knobs, &faults)
        swarm.drawLifecycle(seed: seed, &faults)
        swarm.drawKeys(seed: seed)
        swarm.drawConditions(seed: seed)
        swarm.drawRetention(seed: seed)
        swarm.drawWorkers(seed: seed)
        swarm.drawIdleness(seed: seed)
        var consumers = ConsumerSwarm(
            random: seeds.random(.swarm, 32),
            releases: AddressSwarm(random: seeds.random(.swarm, 7), topology: swarm.topology),
            topology: swarm.topology,
            knobs: swarm.knobs
        )
        consumers.add(to: &faults)
        var stalls = StallSwarm(random: seeds.random(.swarm, 50), topology: swarm.topology)
        stalls.change(&swarm.knobs, &faults)
        var recoveries = RecoverySwarm(random: seeds.random(.swarm, 126), topology: swarm.topology)
        recoveries.change(&swarm.knobs, &faults)
        return Scenario(seed: seed, topology: swarm.topology, knobs: swarm.knobs, faults: faults)
    }

    // MARK: Sizes and times

    private mutating func drawKnobs() {
        knobs.heartbeat = random.pick([20_000, 50_000, 50_000, 100_000])
        knobs.electionTimeout = knobs.heartbeat * random.next(in: 3...6)
        knobs.appendBytesMax = 1 << random.next(in: 6...20)
        knobs.appendEntriesMax = random.pick([1, 3, 16, 1024])
        // Appends of a single entry stay that small for a lagging peer too, because they expose the most races.
        knobs.catchUpFactor = knobs.appendEntriesMax == 1 ? 1 : 4
        let windows: [(Int, Int)] = [(1, 0), (1, 0), (16, 500), (2, 0), (4, 100), (16, 0)]
        (knobs.appendsInFlightMax, knobs.appendSpacing) = random.pick(windows)
        knobs.retainedBytesMax = random.pick([0, 1000, 4000, 16 << 20])
        knobs.uncommittedBytesMax = random.pick([1000, 10_000, 64 << 20])
        knobs.degradeAfter = random.pick([100_000, 300_000, 1_000_000])
        knobs.firstSegmentBytes = random.pick([2048, 4096, 16 << 10])
        knobs.segmentBytes = knobs.firstSegmentBytes * random.pick([1, 4])
        knobs.trimAfter = random.pick([0, 0, 2, 10, 50])
        knobs.checkpointAfter = random.pick([3, 50, 1000])
        knobs.turnMax = random.pick([0, 20, 200])
        knobs.diskMax = random.pick([200, 400, 3000])
        knobs.delayMax = random.pick([200, 400, 2000, 10_000])
        knobs.lateAnswers = random.next(in: 0...1)
        knobs.appendStall = random.pick([300_000, 2_000_000])
        knobs.clients = random.next(in: 1...5)
        knobs.thinkMax = random.pick([20_000, 60_000, 200_000, 400_000])
        knobs.readPermille = random.pick([100, 300, 600])
        knobs.batchMax = random.pick([1, 1, 4])
        knobs.contentBytesMax = random.pick([20, 100, 400])
        knobs.copiesPermille = random.pick([0, 50, 300])
        knobs.duration = random.pick([2, 3, 4, 6]) * 1_000_000
    }

    /// Enables delayed replays of messages. Uses its own random stream, so seeds without them are unchanged.
    private mutating func drawEchoes(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 3)
        guard random.next(below: 5) == 0 else { return }
        knobs.echoPermille = random.pick([5, 30, 100])
        knobs.echoMax = random.pick([300_000, 3_000_000])
        knobs.lateAnswers = 1
    }

    /// Enables idempotency keys, using its own random stream. Excludes trimming, which discards keys.
    private mutating func drawKeys(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 8)
        if knobs.trimAfter == 0 { knobs.keyPermille = random.pick([0, 500, 1000]) }
        if knobs.keyPermille > 0 { knobs.messageKeyPermille = random.pick([0, 500, 1000]) }
    }

    /// Enables conditional sends, using its own random stream. The first seeds have none, because `deploy/mutants`
    /// relies on their runs to find rare bugs.
    private mutating func drawConditions(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 13)
        if seed > 100 { knobs.conditionPermille = random.pick([0, 0, 0, 300, 600, 900]) }
    }

    /// Enables retention, using its own random stream.
    private mutating func drawRetention(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 9)
        guard knobs.trimAfter == 0 else { return }
        if knobs.keyPermille == 0 { knobs.keepMessages = random.pick([0, 1, 5, 30]) }
        knobs.compaction = random.pick([0, 1, 1, 2])
        knobs.deletionsMax = random.pick([0, 1, 1, 2])
    }

    /// Chooses the idle heartbeat settings, using its own random stream. Short times make the leader switch between the
    /// intervals often.
    private mutating func drawIdleness(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 10)
        knobs.idleHeartbeat = knobs.heartbeat * random.pick([0, 2, 4, 10])
        knobs.idleAfter = random.pick([0, 30_000, 300_000])
    }

    /// Adds workers, mostly to seeds without arbitrary trims, because such trims hide skipped messages from the
    /// checker.
    private mutating func drawWorkers(seed: UInt64) {
        var random = Seeds(seed: seed).random(.swarm, 30)
        guard random.hits(permille: knobs.trimAfter == 0 ? 600 : 150) else { return }
        knobs.workers = random.next(in: 2...3)
        knobs.recurring = random.pick([0, 0, 1, 3])
        knobs.timeoutPermille = random.pick([0, 0, 400])
        knobs.awaitedQueues = random.pick([0, 1, 2])
        // Each message causes several records, so fewer messages keep the run short.
        knobs.thinkMax = max(knobs.thinkMax, 15_000 * knobs.clients * knobs.batchMax)
    }

    /// Adds transient shortages of disk space and file descriptors, using its own random stream.
    private static func addingShortages(
        to faults: [TimedFault],
        seed: UInt64,
        _ topology: Topology,
        duration: Int
    ) -> [TimedFault] {
        var random = Seeds(seed: seed).random(.swarm, 6)
        guard random.next(below: 4) == 0 else { return faults }
        var all = faults
        for _ in 0..<random.next(in: 1...12) {
            let id = random.pick(topology.ids)
            let operation = random.next(in: 1...30)
            let isRoom = random.next(below: 3) > 0
            all.append(
                TimedFault(
                    at: random.next(in: 20_000...duration - 1),
                    isRoom ? .crowdDisk(id, operation: operation) : .lackFile(id, operation: operation)
                )
            )
        }
        return all.sorted { $0.time < $1.time }
    }

    private mutating func drawKinds() {
        let share = random.pick([150, 300, 500])
        let drawn = FaultKind.allCases.filter { !$0.isDrawnSeparately }
        kinds = drawn.filter { _ in random.hits(permille: share) }
        lossesLeft = topology.votes > 2 ? (topology.votes - 1) / 2 : 0
        guard kinds.contains(.flip) else { return }
        // Lose no disks, because one might hold the last intact copy of a corrupt entry.
        lossesLeft = 0
        knobs.scrub = random.pick([0, 0, 50_000, 500_000])
        // Usually disable trimming, because entries that all nodes have trimmed can't be repaired.
        if random.next(below: 3) > 0 { knobs.trimAfter = 0 }
    }

    // MARK: Faults

    private mutating func drawFaults() -> [TimedFault] {
        guard !kinds.isEmpty else { return [] }
        var faults: [TimedFault] = []
        let count = random.next(in: 1...random.pick([4, 12, 30]))
        for _ in 0..<count {
            let time = random.next(in: 20_000...knobs.duration)
            faults += drawFault(random.pick(kinds), at: time)
        }
        return faults.filter { $0.time < knobs.duration }.sorted { $0.time < $1.time }
    }

    /// Adds faults during bootstrap, nodes that rejoin after losing their disk, and operators who report moves.
    private mutating func drawLifecycle(seed: UInt64, _ faults: inout [TimedFault]) {
        random = Seeds(seed: seed).random(.swarm, 20)
        knobs.joinRetry = random.pick([20_000, 20_000, 100_000, 500_000])
        // No rejoins in these scenarios, because a new member can't recognize a stale copy of a directory.
        let mayRejoin = !faults.contains { [.rollback, .promotion, .copy].contains($0.fault.kind) }
        for timed in faults {
            let later = timed.time + random.next(in: 1000...300_000)
            if case .move(let id) = timed.fault, random.hits(permille: 500) {
                faults.append(TimedFault(at: later, .membership(.readdress(id))))
            } else if case .wipe(let id) = timed.fault, mayRejoin, random.hits(permille: 700) {
                let event = MemberEvent.join(Scenario.spares[knobs.spares], as: id, topology.kind(of: id), rejoin: true)
                faults.append(TimedFault(at: later, .membership(event)))
                knobs.spares += 1
            }
        }
        for _ in 0..<random.pick([0, 0, 0, 0, 2, 5]) {
            let kind = random.pick([FaultKind.crash, .powerCut, .trap, .trap, .cut, .loss, .fullDisk, .failedDisk])
            faults += drawFault(kind, at: random.next(in: 0...knobs.joinRetry / 5 + knobs.delayMax * 4))
        }
        faults = faults.filter { $0.time < knobs.duration }.sorted { $0.time < $1.time }
    }

    private mutating func drawFault(_ kind: FaultKind, at time: Int) -> [TimedFault] {
        let id = random.pick(topology.ids)
        let end = time + random.next(in: 1000...random.pick([50_000, 300_000, 1_500_000]))
        switch kind {
        case .crash: return during(time, end, .crash(id, power: nil, operations: random.next(in: 0...8)), .start(id))
        case .powerCut: return drawPowerCut(time, end, id)
        case .trap:
            let power = random.pick([nil, .lost, .kept, .drawn] as [PowerLossEffect?])
            return [TimedFault(at: time, .trap(id, power: power, operation: random.next(in: 1...30)))]
        case .pause: return during(time, end, .pause(id), .resume(id))
        case .cut: return drawCut(time, end)
        case .loss: return set(.lossPermille, random.pick([20, 100, 400]), time, end)
        case .duplication: return set(.duplicatePermille, random.pick([50, 300]), time, end)
        case .delay: return set(.delaySpikePermille, random.pick([20, 200]), time, end)
        case .slowDisk:
            if random.next(below: 2) == 0 { return set(.diskSpikePermille, random.pick([50, 300]), time, end) }
            return during(time, end, .slowDisk(id, random.next(in: 1000...100_000)), .healDisk(id))
        case .hungDisk: return during(time, end, .hangDisk(id), .healDisk(id))
        case .fullDisk: return during(time, end, .fillDisk(id), .healDisk(id))
        case .failedDisk: return [TimedFault(at: time, .failDisk(id, operation: random.next(in: 1...30)))]
        case .transfer: return [TimedFault(at: time, .transfer(random.next(below: 2) == 0 ? nil : id))]
        case .clockJump:
            let seconds = random.pick([-3600, -10, -1, 1, 10, 3600])
            return [TimedFault(at: time, .jumpClock(id, seconds * random.next(in: 1...1000)))]
        case .clockRate:
            return during(time, end, .rateClock(id, random.pick([-200_000, -1000, 1000, 200_000])), .rateClock(id, 0))
        case .membership, .promotion, .crowdedDisk, .lackingFile, .move, .copy, .release, .narrowLinks, .lostTail:
            return []
        case .wipe: return drawWipe(time, id)
        case .rollback: return drawRollback(time, id)
        case .flip: return drawFlip(time, id)
        }
    }

    private func during(_ time: Int, _ end: Int, _ fault: InjectedFault, _ cure: InjectedFault) -> [TimedFault] {
        [TimedFault(at: time, fault), TimedFault(at: end, cure)]
    }

    private func set(_ setting: InjectedFault.Setting, _ value: Int, _ time: Int, _ end: Int) -> [TimedFault] {
        during(time, end, .set(setting, value), .set(setting, 0))
    }

    private mutating func drawWipe(_ time: Int, _ id: NodeID) -> [TimedFault] {
        guard lossesLeft > 0 else { return [] }
        lossesLeft -= 1
        return during(time, time + 1, .crash(id, power: .lost, operations: random.next(in: 0...8)), .wipe(id))
    }

    /// Generates a rollback: copies a node's directory, and restores the copy after one or two more boots.
    private mutating func drawRollback(_ time: Int, _ id: NodeID) -> [TimedFault] {
        guard lossesLeft > 0 else { return [] }
        lossesLeft -= 1
        var faults: [TimedFault] = []
        var next = time
        for fault in [.backUp(id)] + (random.next(below: 2) == 0 ? [nil] : []) + [.restore(id)] as [InjectedFault?] {
            faults.append(TimedFault(at: next, .crash(id, power: nil, operations: random.next(in: 0...8))))
            if let fault { faults.append(TimedFault(at: next + 1, fault)) }
            faults.append(TimedFault(at: next + 2, .start(id)))
            next += random.next(in: 100_000...600_000)
        }
        // Transfer leadership to this node, so that all nodes hear from it and record its latest boot.
        let restored = faults[faults.count - 3].time
        return faults + [TimedFault(at: restored - random.next(in: 30_000...90_000), .transfer(id))]
    }

    private mutating func drawFlip(_ time: Int, _ id: NodeID) -> [TimedFault] {
        let targets: [InjectedFault.FlipTarget] =
            knobs.trimAfter == 0 ? [.log, .log, .log, .vote, .derived] : [.vote, .base, .derived]
        return [TimedFault(at: time, .flip(id, random.pick(targets), random.next(in: 0...1 << 30)))]
    }

    /// One machine loses power, or all do at once.
    private mutating func drawPowerCut(_ time: Int, _ end: Int, _ id: NodeID) -> [TimedFault] {
        let fate = random.pick([PowerLossEffect.lost, .kept, .drawn, .drawn])
        let struck = random.next(below: 4) == 0 ? topology.ids : [id]
        return struck.flatMap { id in
            let later = end + random.next(in: 0...50_000)
            return during(time, later, .crash(id, power: fate, operations: random.next(in: 0...8)), .start(id))
        }
    }

    /// Isolates one machine, partitions the network, or cuts individual one-way links.
    private mutating func drawCut(_ time: Int, _ end: Int) -> [TimedFault] {
        let ids = topology.ids
        guard ids.count > 1 else { return [] }
        let inside = random.next(below: 2) == 0 ? [random.pick(ids)] : ids.filter { _ in random.next(below: 2) == 0 }
        var ways: [(NodeID, NodeID)] = []
        let directions = random.next(below: 4)
        for id in inside {
            for other in ids where !inside.contains(other) {
                if directions != 0 { ways.append((id, other)) }
                if directions != 1 { ways.append((other, id)) }
            }
        }
        if random.next(below: 5) == 0 {
            ways = ids.flatMap { from in ids.filter { $0 != from }.map { (from, $0) } }
                .filter { _ in random.next(below: 3) == 0 }
        }
        return ways.flatMap { from, to in during(time, end, .cut(from, to), .restoreLink(from, to)) }
    }
}
