import Logging
import TandemRaft
import TandemReplica

/// Implements `BackgroundShell` with the system clock, the replica's inbox and the server log.
protocol ReplicaReporter: BackgroundShell {
    var inbox: Inbox<ThreadInput> { get }
    var logger: Logger { get }
}

extension ReplicaReporter {
    var now: Instant { Clocks.monotonic() }

    func report(_ input: ReplicaInput) { inbox.send(.replica(input)) }

    func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {
        let metadata = Logger.Metadata(uniqueKeysWithValues: details.map { ($0, .string($1)) })
        logger.log(level: Logger.Level(level), "\(text)", metadata: metadata)
    }
}

extension Logger.Level {
    fileprivate init(_ level: LogLevel) {
        switch level {
        case .debug: self = .debug
        case .info: self = .info
        case .notice: self = .notice
        case .warning: self = .warning
        case .error: self = .error
        }
    }
}
