import ArgumentParser
import FoundationEssentials
import Glibc
import TandemSimulation

extension Topology: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }
}

/// `simulate run`: many seeds, or one.
struct Run: ParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Run a range of seeds.")

    @Option(help: "Number of seeds to run.")
    var seeds: UInt64 = 100

    @Option(help: "First seed.")
    var from: UInt64 = 1

    @Option(help: "Run only this seed.")
    var seed: UInt64?

    @Option(help: "Cluster topology: 1, 2, 3, 5 or 2+w; +l adds a learner. (default: chosen by each seed)")
    var nodes: Topology?

    @Option(help: "Keep running seeds for this many minutes.")
    var minutes: Double?

    @Option(help: "Number of parallel simulations, up to the number of cores.")
    var threads = ProcessInfo.processInfo.activeProcessorCount

    @Flag(help: "Continue after a failing seed, and report all failures.")
    var keepGoing = false

    @Flag(help: "Print every event. Use with --seed.")
    var trace = false

    @Flag(help: "Print only each seed's trace hash, to compare builds.")
    var hashes = false

    @Flag(inversion: .prefixedNo, help: "Minimize the scenario of a failing seed.")
    var shrink = true

    func validate() throws {
        guard threads >= 1 else { throw ValidationError("--threads must be at least 1.") }
    }

    func run() throws {
        if let seed { return try runOne(seed) }
        RunningSeeds.printOnTrap()
        let runner = SeedRunner(nodes: nodes, threads: threads, stopsAtFailure: !keepGoing && !hashes)
        let time = ContinuousClock().now
        let deadline = minutes.map { time + .seconds($0 * 60) }
        let result = runner.run(from: from, count: minutes == nil ? seeds : .max, until: deadline)
        if hashes {
            for (seed, hash) in result.hashes.sorted(by: { $0.key < $1.key }) { print(seed, hash) }
            return
        }
        print(result.report(took: ContinuousClock().now - time))
        let failures = result.failures.sorted { $0.key < $1.key }
        for (seed, violations) in failures.prefix(keepGoing ? .max : 1) { report(violations, of: seed) }
        if !failures.isEmpty { throw ExitCode.failure }
    }

    private func runOne(_ seed: UInt64) throws {
        let world = World(Swarm.scenario(seed: seed, topology: nodes))
        if trace { world.tracer = { print($0) } }
        let violations = world.run()
        print("seed \(seed): trace hash \(world.hash)")
        guard !violations.isEmpty else { return }
        report(violations, of: seed)
        throw ExitCode.failure
    }

    private func report(_ violations: [Violation], of seed: UInt64) {
        print("VIOLATION with seed \(seed)")
        for violation in violations { print("  \(violation)") }
        print("Again: simulate --seed \(seed)\(nodes.map { " --nodes \($0)" } ?? "") --trace")
        if shrink, let rule = violations.first?.rule {
            let scenario = Swarm.scenario(seed: seed, topology: nodes)
            print("A shorter script that breaks \(rule.rawValue), for simulate replay:")
            // Minimizing a run that never ends can take an hour, so a log must show the seed first.
            fflush(nil)
            print(Shrinker.shrink(scenario, breaking: rule))
        }
    }
}
