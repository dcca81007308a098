import ArgumentParser
import Simulation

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

    @Option(help: "Number of parallel simulations, at most \(RunningSeeds.threadsMax).")
    var threads = 2

    @Flag(help: "Print every event. Use with --seed.")
    var trace = false

    @Flag(help: "Print only each seed's trace hash, to compare builds.")
    var hashes = false

    @Flag(inversion: .prefixedNo, help: "Minimize the scenario of a failing seed.")
    var shrink = true

    func validate() throws {
        guard (1...RunningSeeds.threadsMax).contains(threads) else {
            throw ValidationError("--threads must be between 1 and \(RunningSeeds.threadsMax).")
        }
    }

    func run() throws {
        if let seed { return try runOne(seed) }
        if hashes { return printHashes() }
        RunningSeeds.printOnTrap()
        let runner = SeedRunner(nodes: nodes, threads: threads)
        let time = ContinuousClock().now
        let deadline = minutes.map { time + .seconds($0 * 60) }
        let result = runner.run(from: from, count: minutes == nil ? seeds : .max, until: deadline)
        print(Report(result, took: ContinuousClock().now - time))
        if let failure = result.failure { throw report(failure) }
    }

    private func printHashes() {
        for seed in from..<from + seeds {
            let world = World(Swarm.scenario(seed: seed, topology: nodes))
            _ = world.run()
            print("\(seed) \(String(world.hash.value, radix: 16))")
        }
    }

    private func runOne(_ seed: UInt64) throws {
        let world = World(Swarm.scenario(seed: seed, topology: nodes))
        if trace { world.tracer = { print($0) } }
        let violations = world.run()
        print("seed \(seed): trace hash \(String(world.hash.value, radix: 16))")
        if !violations.isEmpty { throw report(SeedRunner.Failure(seed: seed, violations: violations)) }
    }

    private func report(_ failure: SeedRunner.Failure) -> ExitCode {
        print("VIOLATION with seed \(failure.seed)")
        for violation in failure.violations { print("  \(violation)") }
        print("Again: simulate --seed \(failure.seed)\(nodes.map { " --nodes \($0)" } ?? "") --trace")
        if shrink, let rule = failure.violations.first?.rule {
            let scenario = Swarm.scenario(seed: failure.seed, topology: nodes)
            print("A shorter script that breaks \(rule.rawValue), for simulate replay:")
            print(Shrinker.shrink(scenario, breaking: rule))
        }
        return ExitCode.failure
    }
}
