import TandemRaft

/// Tests one graph by cutting all links that it lacks in a running cluster.
package struct GraphTrial: Sendable {
    package var scenario: Scenario
    /// The longest allowed pause between commits: three times the maximum election timeout.
    package let pauseMax: Duration
    private static let cutAt = 300_000

    package init(_ graph: ConnectivityGraph, seed: UInt64) {
        var knobs = Knobs()
        // Keep clients busy, and make them leave an unavailable machine quickly.
        knobs.clients = 2
        knobs.thinkMax = 20_000
        knobs.readPermille = 0
        knobs.copiesPermille = 0
        knobs.hold = 10_000
        knobs.requestTimeout = 40_000
        pauseMax = .microseconds(knobs.electionTimeout * 2 * 3)
        knobs.duration = Self.cutAt + knobs.electionTimeout * 2 * 3 * 2
        scenario = Scenario(seed: seed, topology: Topology(voters: graph.nodes), knobs: knobs)
        let ids = scenario.topology.ids
        for from in 0..<graph.nodes {
            for to in 0..<graph.nodes where !graph.reaches(from, to) {
                scenario.faults.append(TimedFault(at: Self.cutAt, .cut(ids[from], ids[to])))
            }
        }
    }

    /// Runs the trial. Returns the violations, and the longest time without a commit while links were cut.
    package func run() -> (violations: [Violation], longestPause: Duration) {
        let world = World(scenario)
        world.oracle.pauses = CommitPauses(
            from: .zero + .microseconds(Self.cutAt),
            through: .zero + .microseconds(scenario.knobs.duration)
        )
        let violations = world.run()
        return (violations, world.oracle.pauses?.longest ?? .zero)
    }
}

/// The pauses between commits during a period of time.
struct CommitPauses {
    private let end: Instant
    private var last: Instant
    private var longestSoFar = Duration.zero

    init(from start: Instant, through end: Instant) {
        last = start
        self.end = end
    }

    mutating func committed(at time: Instant) {
        guard time > last, last < end else { return }
        longestSoFar = max(longestSoFar, min(time, end).since(last))
        last = min(time, end)
    }

    /// The longest pause; the last one lasts until the end.
    var longest: Duration { max(longestSoFar, end.since(last)) }
}
