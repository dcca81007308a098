import TandemFormat
import TandemRaft

/// A single-threaded simulation of a cluster: processes, disks, clocks, a network and clients. The scenario determines
/// every event.
package final class World {
    let scenario: Scenario
    let seeds: Seeds
    /// The current knobs. Faults change some of them.
    var knobs: Knobs
    let settings: RaftSettings
    /// The members that are to form the cluster.
    let initialMembers: Membership
    let machines: [Machine]
    /// Whether bits flip in this scenario.
    let hasFlips: Bool

    private(set) var now: Instant = .zero
    var eventQueue = EventQueue()
    var links: [[Link]]
    var clients: [SimulatedClient] = []
    private(set) lazy var workers = ConsumerWorkload(self)
    private lazy var retention = RetentionWorkload(self)
    var timeBounds: TimeBounds = TimeBounds()
    private(set) lazy var adminClient = AdminClient(self, 0)
    /// The nodes whose removal was ever requested.
    var removals: Set<Incarnation> = []
    /// When the last initial member first started its replica.
    var formedAt: Instant?
    /// When the network or all disks last changed, or an operator did something.
    var troubled: Instant = .zero
    /// The machines that are healthy after the faults.
    var core: [Int] = []
    var probe: LivenessProbe?
    /// The time since which the two sides of a split brain can reach each other.
    var apart: Instant = .zero
    var packets: UInt64 = 0
    var calls: UInt64 = 0

    let oracle: Oracle
    /// The oracles of all timelines: the initial one, and one per promotion.
    var lines: [Oracle]
    package internal(set) var statistics = Statistics()
    package internal(set) var hash = TraceHash()
    /// Receives a description of every event.
    package var tracer: ((String) -> Void)?
    var isOver = false

    package init(_ scenario: Scenario) {
        self.scenario = scenario
        knobs = scenario.knobs
        settings = RaftSettings(scenario.knobs)
        seeds = Seeds(seed: scenario.seed)
        let seeds = seeds
        let members = scenario.topology.ids
        let machines = scenario.machines.enumerated().map { number, name in
            let kind = number < members.count ? scenario.topology.kind(of: name) : nil
            return Machine(number: number, name: name, kind: kind, seeds: seeds, knobs: scenario.knobs)
        }
        self.machines = machines
        hasFlips = scenario.has(.flip)
        let releases = scenario.faults.compactMap {
            if case .install(_, let format) = $0.fault { format } else { nil }
        }
        // Joining nodes run the latest release, because an earlier one can't read an upgraded cluster's log.
        for machine in machines where machine.isInitialMember { machine.reads = releases.min() ?? .latest }
        initialMembers = Membership(machines.filter(\.isInitialMember).map { $0.member($0.kind) })
        links = machines.map { from in machines.map { to in Link(seeds.random(.link, from.number, to.number)) } }
        oracle = Oracle(machines: machines)
        lines = [oracle]
    }

    /// Runs until the end, or until the first violation.
    package func run() -> [Violation] {
        begin()
        var happenings = 0
        while oracle.violations.isEmpty, !isOver, let next = eventQueue.next() {
            happenings += 1
            if happenings > Self.eventsMax { oracle.violation(.noProgress, "time stands still") }
            precondition(next.time >= now, "time goes back from \(now) to \(next.time)")
            now = next.time
            oracle.now = now
            dispatch(next.simulationEvent)
        }
        if oracle.violations.isEmpty { conclude() }
        statistics.simulatedNanoseconds = now.nanoseconds
        // Drop pending events, which may retain this world.
        eventQueue = EventQueue()
        for machine in machines { machine.deferred = [] }
        return oracle.violations
    }

    /// Breaks the reference cycles between oracles and machines.
    deinit {
        for line in lines { line.children = [] }
        for machine in machines { machine.ownOracle = nil }
    }

    /// The event limit for a run, many times higher than the longest run needs.
    private static let eventsMax = 5_000_000

    private func begin() {
        for machine in machines where machine.isInitialMember { start(machine) }
        for number in 0..<knobs.clients {
            clients.append(SimulatedClient(number: number, random: seeds.random(.client, number)))
            act(number, in: .microseconds(10_000 + 1000 * number))
        }
        for timed in scenario.faults {
            schedule(.action { self.perform(timed.fault) }, in: .microseconds(timed.time))
        }
        workers.start()
        retention.start()
        watchHealthyNodes()
        schedule(.action(heal), in: .microseconds(knobs.duration))
    }

    func schedule(_ simulationEvent: SimulationEvent, in delay: Duration) {
        eventQueue.add(simulationEvent, at: now + delay)
    }

    func trace(_ text: @autoclosure () -> String) {
        guard let tracer else { return }
        tracer("\(Double(now.nanoseconds / 1000) / 1000) ms  \(text())")
    }

    private func dispatch(_ event: SimulationEvent) {
        switch event {
        case .step(let machine, _) where machines[machine].isPaused: machines[machine].deferred.append(event)
        case .step(_, let body), .action(let body): body()
        }
    }
}

extension RaftSettings {
    init(_ knobs: Knobs) {
        self.init(
            heartbeatInterval: .microseconds(knobs.heartbeat),
            idleHeartbeatInterval: .microseconds(max(knobs.heartbeat, knobs.idleHeartbeat)),
            idleAfter: .microseconds(knobs.idleAfter),
            electionTimeout: .microseconds(knobs.electionTimeout),
            appendBytesMax: knobs.appendBytesMax,
            appendEntriesMax: knobs.appendEntriesMax,
            catchUpFactor: knobs.catchUpFactor,
            appendsInFlightMax: knobs.appendsInFlightMax,
            appendSpacing: .microseconds(knobs.appendSpacing),
            uncommittedBytesMax: knobs.uncommittedBytesMax,
            retainedBytesMax: knobs.retainedBytesMax,
            degradeAfter: .microseconds(knobs.degradeAfter)
        )
        stallTimeout = .microseconds(knobs.stallTimeout)
        // A run lasts only seconds, and must see trims resume.
        snapshotGrace = stallTimeout
    }
}
