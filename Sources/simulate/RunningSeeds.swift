import Glibc
import Synchronization

/// Records the seed that each thread is running, so that a crash can be attributed to it.
enum RunningSeeds {
    private static let first = Atomic<UInt64>(0)
    private static let second = Atomic<UInt64>(0)

    static let threadsMax = 2

    static func note(_ seed: UInt64, thread: Int) {
        if thread == 0 { first.store(seed, ordering: .relaxed) } else { second.store(seed, ordering: .relaxed) }
    }

    /// Prints the seeds if the process traps. The trap then ends it.
    static func printOnTrap() {
        for number in [SIGILL, SIGTRAP, SIGSEGV, SIGABRT, SIGBUS] {
            signal(number) { number in
                let seeds = [
                    RunningSeeds.first.load(ordering: .relaxed), RunningSeeds.second.load(ordering: .relaxed),
                ]
                for seed in seeds where seed != 0 {
                    RunningSeeds.write("TRAP while seed \(seed) was running\n")
                    RunningSeeds.write("Again, with the same --nodes: simulate --seed \(seed) --trace\n")
                }
                signal(number, SIG_DFL)
            }
        }
    }

    private static func write(_ text: String) {
        var text = text
        text.withUTF8 { _ = Glibc.write(STDERR_FILENO, $0.baseAddress, $0.count) }
    }
}
