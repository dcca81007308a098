import FoundationEssentials
import Glibc
import Logging
import TandemBroker

/// Writes each log line to standard error with one system call, so that lines of several threads don't mix.
struct StandardErrorLogHandler: LogHandler {
    var label: String
    var format: LogFormat
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let merged = metadata.merging(event.metadata ?? [:]) { _, new in new }
        let line = LogLine(
            time: .now,
            level: event.level,
            label: label,
            message: event.message.description,
            metadata: merged.map { (key: $0.key, value: $0.value.description) }.sorted { $0.key < $1.key }
        )
        let text = Journal.addingPriority(event.level, to: format == .json ? line.json : line.text)
        Self.write(Array(text.utf8) + [UInt8(ascii: "\n")])
    }

    /// Drops output that does not fit, because a full pipe on standard error must not block the server.
    private static func write(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            // A writable pipe accepts this much without blocking.
            let piece = rest.prefix(Int(PIPE_BUF))
            var output = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
            guard poll(&output, 1, 0) == 1, Glibc.write(STDERR_FILENO, Array(piece), piece.count) > 0 else { return }
            rest = rest.dropFirst(piece.count)
        }
    }
}

extension Timestamp {
    /// This machine's wall clock.
    static var now: Timestamp {
        Timestamp(millisecondsSinceEpoch: UInt64(Date().timeIntervalSince1970 * 1000))
    }
}
