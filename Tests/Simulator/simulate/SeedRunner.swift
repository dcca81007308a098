import Dispatch
import Synchronization
import TandemSimulation

/// Runs seeds on several threads. Each world stays on one thread.
struct SeedRunner {
    let nodes: Topology?
    let threads: Int
    let stopsAtFailure: Bool

    struct Result: Sendable {
        var statistics = Statistics()
        var failures: [UInt64: [Violation]] = [:]
        var hashes: [UInt64: TraceHash] = [:]
    }

    func run(from first: UInt64, count: UInt64, until deadline: ContinuousClock.Instant?) -> Result {
        let seeds = Mutex(first..<first + min(count, .max - first))
        let result = Mutex(Result())
        DispatchQueue.concurrentPerform(iterations: threads) { _ in
            while deadline.map({ .now < $0 }) ?? true, let seed = seeds.withLock({ $0.popFirst() }) {
                let world = World(Swarm.scenario(seed: seed, topology: nodes))
                let violations = RunningSeeds.current.withValue(seed) { world.run() }
                let statistics = world.statistics
                let hash = world.hash
                result.withLock { result in
                    result.statistics.add(statistics)
                    result.statistics.runs += 1
                    result.hashes[seed] = hash
                    if !violations.isEmpty { result.failures[seed] = violations }
                }
                if stopsAtFailure, !violations.isEmpty { seeds.withLock { $0 = 0..<0 } }
            }
        }
        return result.withLock { $0 }
    }
}
