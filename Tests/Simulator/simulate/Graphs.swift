import ArgumentParser
import Dispatch
import Synchronization
import TandemSimulation

/// `simulate graphs`: tests every possible network partition.
struct Graphs: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Test every possible network partition.",
        discussion: """
            Runs every directed connectivity graph, up to isomorphism. If a majority is fully connected, commits must \
            resume within three times the maximum election timeout.
            """
    )

    @Option(help: "Number of nodes: 3 or 5.")
    var nodes = 3

    @Option(help: "Seed for the delays and for the choice of the initial leader.")
    var seed: UInt64 = 1

    private struct Outcome: Sendable {
        var failures: [String] = []
        var longest = Duration.zero
    }

    func validate() throws {
        guard nodes == 3 || nodes == 5 else { throw ValidationError("--nodes must be 3 or 5.") }
    }

    /// Rotates the graph by seed, so that the leader, which is always the first node, takes each position.
    private func turned(_ graph: ConnectivityGraph, _ number: Int) -> ConnectivityGraph {
        let turn = Int((seed &+ UInt64(number)) % UInt64(nodes))
        return graph.relabelled((0..<nodes).map { ($0 + turn) % nodes })
    }

    func run() throws {
        // With three nodes, test every graph. Five nodes have a million, so test one per isomorphism class.
        let graphs =
            nodes == 3
            ? ConnectivityGraph.all(nodes: 3)
            : ConnectivityGraph.upToRelabelling(nodes: nodes).enumerated().map { number, graph in turned(graph, number)
            }
        let outcome = Mutex(Outcome())
        DispatchQueue.concurrentPerform(iterations: graphs.count) { number in
            let trial = GraphTrial(graphs[number], seed: seed &+ UInt64(number))
            let (violations, pause) = trial.run()
            let isServing = graphs[number].hasConnectedMajority
            outcome.withLock { outcome in
                let name = "graph \(graphs[number].edges)"
                outcome.failures += violations.map { "\(name): \($0)" }
                guard isServing else { return }
                outcome.longest = max(outcome.longest, pause)
                if pause > trial.pauseMax { outcome.failures.append("\(name): no commit for \(pause)") }
            }
        }
        let (failures, longest) = outcome.withLock { ($0.failures, $0.longest) }
        let serving = graphs.count { $0.hasConnectedMajority }
        print("\(graphs.count) graphs of \(nodes) nodes, \(serving) with a connected majority")
        print("longest time without a commit in those: \(longest); \(failures.count) violations")
        for failure in failures.sorted() { print("VIOLATION: \(failure)") }
        if !failures.isEmpty { throw ExitCode.failure }
    }
}
