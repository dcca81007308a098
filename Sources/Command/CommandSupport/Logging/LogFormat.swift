public import ArgumentParser
public import Logging

/// The format of log lines on standard error.
package enum LogFormat: String, CaseIterable, ExpressibleByArgument, Sendable {
    /// Human-readable: time, level, message, and `key=value` pairs.
    case text
    /// Machine-readable: one JSON object per line.
    case json
}

extension Logger.Level: @retroactive ExpressibleByArgument {}
