import TandemBroker
import TandemConsumers
import TandemRetention

/// Names the queues that account for the most disk space, for a problem of `/status` about a filling disk.
struct SpaceHolders {
    private enum Holder: Comparable, Hashable {
        case backlog(queue: ExactText)
        case deadTo(queue: ExactText)
        case rejected(queue: ExactText)

        func sentence(size: String) -> String {
            switch self {
            case .backlog(let queue):
                "The queue \(queue.text) holds \(size) of unhandled jobs: run its workers, or purge or remove it."
            case .deadTo(let queue):
                "The deadTo of the queue \(queue.text) holds \(size): redrive or discard its moved dead letters."
            case .rejected(let queue):
                "The cleanup of the queue \(queue.text) leaves \(size) that its filter rejects: set a retention policy."
            }
        }
    }

    private static let recipientsMax: Int = 20
    private static let checkedMax: Int = 100
    private static let namedMax: Int = 3

    let usage: StorageUsage
    let snapshot: ConsumerSnapshot

    /// Largest first.
    var sentences: [String] {
        var sizes: [Holder: Int] = [:]
        for recipient in usage.recipients.prefix(Self.recipientsMax) {
            let queues = snapshot.consumers(receiving: recipient.name, limit: Self.checkedMax).filter(\.isWatched)
            let amount = recipient.amount
            if let holder = slowest(of: queues) {
                sizes[holder, default: 0] += amount.unhandledBytes + amount.heldBytes
            }
            if let holder = holder(ofUnclaimed: recipient.name, beside: queues) {
                sizes[holder, default: 0] += amount.unclaimedBytes
            }
        }
        let largest = sizes.filter { $0.value >= 1 << 20 }.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        return largest.prefix(Self.namedMax).map { $0.key.sentence(size: "\($0.value >> 20) MiB") }
    }

    /// Of the queues that share a recipient, the one that is furthest behind holds its jobs.
    private func slowest(of queues: [Consumer]) -> Holder? {
        let state = snapshot.state
        let name = queues.map(\.name).min { state.retentionHold(of: $0) < state.retentionHold(of: $1) }
        return name.map { .backlog(queue: $0) }
    }

    private func holder(ofUnclaimed recipient: ExactText, beside queues: [Consumer]) -> Holder? {
        if let source = snapshot.state.queues(withDeadTo: recipient).min() { return .deadTo(queue: source) }
        let selective = queues.first {
            $0.settings.removeHandled != nil && $0.settings.filter != $0.settings.filter.recipientsOnly
        }
        return selective.map { .rejected(queue: $0.name) }
    }
}
