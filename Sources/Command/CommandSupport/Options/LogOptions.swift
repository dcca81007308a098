import ArgumentParser
package import Logging

/// What a node logs, and in which format.
package struct LogOptions: ParsableArguments {
    package init() {}

    @Option("Minimum log level. At debug and trace, every request is logged.", valueName: "level")
    package var logLevel = Logger.Level.info

    @Option("Log output format. The ready line and the reason for an exit are always plain text.", valueName: "format")
    package var logFormat = LogFormat.text

    /// Sends every log line of the process to standard error. Must be called once.
    package func install() {
        LoggingSystem.bootstrap { [logFormat, logLevel] label in
            StandardErrorLogHandler(label: label, format: logFormat, logLevel: logLevel)
        }
    }
}
