import ArgumentParser
import Dispatch
import FoundationEssentials
import Synchronization
import TandemSimulation

/// `simulate replay`: scenarios from files.
struct Replay: ParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Run scenarios from files.")

    @Argument(help: "Scenario files, in the format that `simulate` prints.")
    var files: [String]

    @Flag(help: "Print every event. Use with one file.")
    var trace = false

    func run() throws {
        let scenarios = try files.map { try Scenario(text: String(contentsOfFile: $0, encoding: .utf8)) }
        let hasFailed = Atomic(false)
        DispatchQueue.concurrentPerform(iterations: files.count) { number in
            let world = World(scenarios[number])
            if trace { world.tracer = { print($0) } }
            let violations = world.run()
            print("\(files[number]): trace hash \(world.hash)" + violations.map { "\nVIOLATION: \($0)" }.joined())
            if !violations.isEmpty { hasFailed.store(true, ordering: .relaxed) }
        }
        if hasFailed.load(ordering: .relaxed) { throw ExitCode.failure }
    }
}
