import ArgumentParser

/// The command `simulate`.
@main
struct Simulate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Test clusters with deterministic simulation and fault injection.",
        discussion: """
            The seed determines all sizes, faults and delays. Each run checks safety invariants after every step, and \
            the clients' history at the end. If a check fails, the simulator prints a command that reproduces the run \
            and a minimized scenario, and exits with status 1.
            """,
        subcommands: [Run.self, Replay.self, Graphs.self],
        defaultSubcommand: Run.self
    )
}
