package import TandemBroker
import TandemRaft
package import TandemStorage

/// The retention that a restore or a salvage stops, because its settings may be outdated. An old age limit, for
/// example, could remove every message. The operator starts it again.
package struct RetentionPause: Sendable {
    /// The limits of the policy; nil if it has none. A policy can't be paused, so they are removed.
    package let limits: RetentionPolicy?
    /// The rules that have an effect.
    package let rules: [RetentionRule]

    init(_ broker: Broker) {
        limits = broker.retention.flatMap { $0.isUnlimited ? nil : $0 }
        rules = broker.compaction.rules.sorted.filter(\.hasEffect)
    }

    /// Finds the settings in what remains of a log.
    package init(salvaging directory: DataDirectory, despite loss: LogLoss) throws {
        var broker = try directory.base.map { try Broker(base: $0.state) } ?? Broker()
        for entry in try directory.readableDirectives(despite: loss) where entry.index.rawValue > broker.appliedIndex {
            for index in broker.appliedIndex + 1..<entry.index.rawValue { broker.advance(to: index) }
            broker.apply(try Directive(payload: entry.payload), at: entry.index.rawValue)
        }
        self.init(broker)
    }

    package var isEmpty: Bool { limits == nil && rules.isEmpty }

    /// The payloads of the directives that stop retention.
    package var directives: [[UInt8]] {
        var directives = [Directive.retain(RetentionPolicy())]
        for var rule in rules {
            rule.isPaused = true
            directives.append(.setRule(rule))
        }
        return directives.map(\.payload)
    }
}
