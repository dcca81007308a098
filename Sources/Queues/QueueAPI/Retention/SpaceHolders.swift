import TandemBroker
import TandemConsumers
import TandemRetention

/// Names the queues that use the most space, when `/status` reports a filling disk or a full recipient.
struct SpaceHolders {
    private enum Holder: Comparable, Hashable {
        case backlog(queue: ExactText)
        case deadLetters(queue: ExactText)
        case deadTo(queue: ExactText)
        case rejected(queue: ExactText)

        func sentence(size: String) -> String {
            switch self {
            case .backlog(let queue):
                "The queue \(queue.text) holds \(size) of unhandled jobs: run its workers, or purge or remove it."
            case .deadLetters(let queue):
                "The queue \(queue.text) holds \(size), mostly of dead letters: redrive or discard them."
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

    /// What fills the disk, largest first.
    var sentences: [String] {
        var sizes: [Holder: Int] = [:]
        for recipient in usage.recipients.prefix(Self.recipientsMax) {
            let queues = snapshot.consumers(receiving: recipient.name, limit: Self.checkedMax).filter(\.isWatched)
            let amount = recipient.amount
            if let holder = slowest(of: queues, holding: amount.unhandledMessages + amount.heldMessages) {
                sizes[holder, default: 0] += amount.unhandledBytes + amount.heldBytes
            }
            if let holder = holder(ofUnclaimed: recipient.name, beside: queues) {
                sizes[holder, default: 0] += amount.unclaimedBytes
            }
        }
        return Self.describe(sizes.filter { $0.value >= 1 << 20 })
    }

    /// What fills these recipients, largest first. Only the jobs of a queue with `keep` can.
    func sentences(aboutFull names: [ExactText]) -> [String] {
        var sizes: [Holder: Int] = [:]
        for recipient in usage.recipients.filter({ names.contains($0.name) }).prefix(Self.recipientsMax) {
            let queues = snapshot.consumers(receiving: recipient.name, limit: Self.checkedMax).filter(\.settings.keep)
            guard let holder = slowest(of: queues, holding: recipient.amount.unhandledMessages) else { continue }
            sizes[holder, default: 0] += recipient.amount.unhandledBytes
        }
        return Self.describe(sizes.filter { $0.value > 0 })
    }

    private static func describe(_ sizes: [Holder: Int]) -> [String] {
        sizes.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(namedMax).map { holder, bytes in
            holder.sentence(size: bytes < 1 << 20 ? "\(bytes) bytes" : "\(bytes >> 20) MiB")
        }
    }

    /// Of the queues that share a recipient, the one that has most of its jobs open, or else has read the fewest. A few
    /// old dead letters thus don't hide a queue that has stopped reading.
    private func slowest(of queues: [Consumer], holding count: Int) -> Holder? {
        let queue = queues.first { 2 * $0.counts.total > count } ?? queues.min { $0.after < $1.after }
        return queue.map { 2 * $0.counts.dead > count ? .deadLetters(queue: $0.name) : .backlog(queue: $0.name) }
    }

    private func holder(ofUnclaimed recipient: ExactText, beside queues: [Consumer]) -> Holder? {
        if let source = snapshot.state.queues(withDeadTo: recipient).min() { return .deadTo(queue: source) }
        let selective = queues.first {
            $0.settings.removeHandled != nil && $0.settings.filter != $0.settings.filter.recipientsOnly
        }
        return selective.map { .rejected(queue: $0.name) }
    }
}
