import TandemAPI
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemSharedAPI

/// The recurring messages in `/status` and `/metrics`. It visits all of them.
struct RecurringReport {
    private var counts: [Recurring.State: Int] = [:]
    private var blocked: [Recurring] = []
    private var earliest: Timestamp = .latest

    private static let namedMax: Int = 10

    init(_ table: RecurringTable) {
        for recurring in table.all() {
            let state = recurring.progress.state
            counts[state, default: 0] += 1
            if state.isRunning { earliest = min(earliest, recurring.progress.next) }
            if state.isBlocked, blocked.count <= Self.namedMax { blocked.append(recurring) }
        }
    }

    var notices: [ReplicaStatus.Problem] {
        guard !blocked.isEmpty else { return [] }
        let names = blocked.prefix(Self.namedMax).map { "\($0.name.text) (\($0.progress.state.name))" }
        let others = blocked.count > Self.namedMax ? " and others" : ""
        let detail =
            "Due recurring messages can't be stored: \(names.joined(separator: ", "))\(others). "
            + "See tandem recurring list."
        return [ReplicaStatus.Problem(name: .recurringBlocked, detail: detail)]
    }

    func add(to metrics: inout MetricsText, now: Timestamp) {
        metrics.begin("recurring_messages", .gauge, "Recurring messages by state.")
        for state in Recurring.State.allCases {
            metrics.add("recurring_messages", ["state": state.name], Double(counts[state] ?? 0))
        }
        let delay = now.millisecondsSinceEpoch - min(now, earliest).millisecondsSinceEpoch
        metrics.add(
            "recurring_delay_seconds",
            .gauge,
            "How long the most overdue recurring message has been due.",
            Double(delay) / 1000
        )
    }
}

extension Recurring.State {
    var name: String {
        switch self {
        case .active: "active"
        case .paused: "paused"
        case .revoked: "revoked"
        case .diskFull: "disk-full"
        case .recipientFull: "recipient-full"
        case .zoneMissing: "zone-missing"
        }
    }
}
