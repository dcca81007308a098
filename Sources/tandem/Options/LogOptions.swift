import ArgumentParser
import Logging

/// What a node logs, and in which format.
struct LogOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Minimum log level. At debug and trace, every request is logged.",
            valueName: "level"
        )
    )
    var logLevel = Logger.Level.info

    @Option(help: ArgumentHelp("Log output format.", valueName: "format"))
    var logFormat = LogFormat.text

    /// Applies these options to every log line of the process.
    func install() {
        logFormat.install(level: logLevel)
    }
}
