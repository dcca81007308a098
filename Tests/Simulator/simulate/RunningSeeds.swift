import Glibc

/// Attributes a crash to the seed that the crashing thread was running.
enum RunningSeeds {
    static let current = TaskLocal<UInt64?>(wrappedValue: nil)

    /// Prints the seed if the process traps, and then lets the trap terminate it.
    static func printOnTrap() {
        for number in [SIGILL, SIGTRAP, SIGSEGV, SIGABRT, SIGBUS] {
            signal(number) { number in
                signal(number, SIG_DFL)
                guard let seed = RunningSeeds.current.get() else { return }
                var text = "TRAP while seed \(seed) was running\n"
                text += "Again, with the same --nodes: simulate --seed \(seed) --trace\n"
                text.withUTF8 { _ = write(STDERR_FILENO, $0.baseAddress, $0.count) }
            }
        }
    }
}
