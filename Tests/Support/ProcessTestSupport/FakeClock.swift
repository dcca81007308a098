/// Changes the wall clock of a process by preloading libfaketime.
///
/// Tests do not use the `faketime` command. A process that is killed or calls `exec` leaves a semaphore that is named
/// after its process ID. The command fails when it later gets the same ID, whereas the library continues.
package enum FakeClock {
    /// The variables that load the library. The dynamic loader expands `$LIB`.
    package static let environment: [String: String] = [
        "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    ]

    /// The words that precede a command to run it with an offset such as `+60` or `-10d`.
    package static func prefix(offset: String) -> [String] {
        // libfaketime moves the environment of the first program, after which the Swift runtime can't find the
        // arguments. The second `env` is that first program.
        ["env", "FAKETIME=\(offset)"] + environment.map { "\($0.key)=\($0.value)" } + ["env"]
    }
}
