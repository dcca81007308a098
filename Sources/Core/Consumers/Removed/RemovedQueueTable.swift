import TandemBroker
import TandemCollections

/// The removed queues, oldest first. Several can have the same name.
struct RemovedQueueTable: Sendable {
    private(set) var byStamp = SortedMap<HybridTimestamp, RemovedQueue>()
    /// Each list ascends, and none is empty.
    private var byName = SortedMap<ExactText, [HybridTimestamp]>()
    private var byRecipient = ConsumerIndex<HybridTimestamp>()
    private var withOpen = SortedMap<HybridTimestamp, Void>()
    /// Measuring a queue visits all of its exceptions, so each size is kept.
    private var sizes = SortedMap<HybridTimestamp, Int>()
    private(set) var encodedSize = 0

    var isEmpty: Bool { byStamp.isEmpty }

    /// The latest first.
    func named(_ name: ExactText) -> [RemovedQueue] { (byName[name] ?? []).reversed().compactMap { byStamp[$0] } }

    /// The latest first. For a filter that names no recipient, this visits all.
    func overlapping(_ filter: MessageFilter) -> [RemovedQueue] {
        guard !isEmpty else { return [] }
        let names = filter.recipientNames
        let stamps = names.isEmpty ? byStamp.map { $0.key } : Set(names.flatMap(byRecipient.values)).sorted()
        return stamps.reversed().compactMap { byStamp[$0] }.filter { $0.consumer.settings.filter.overlaps(filter) }
    }

    /// Those whose filter includes the message's recipient.
    func receiving(_ envelope: Envelope) -> [RemovedQueue] {
        var stamps: [HybridTimestamp] = []
        byRecipient.forEach(matching: envelope) { stamps.append($0) }
        return stamps.compactMap { byStamp[$0] }
    }

    mutating func add(_ queue: RemovedQueue) {
        remove(queue.ended)
        byName.set(queue.consumer.name, ((byName[queue.consumer.name] ?? []) + [queue.ended]).sorted())
        byRecipient.insert(queue.ended, for: queue.consumer.settings.filter.recipientsOnly)
        store(queue)
    }

    mutating func remove(_ ended: HybridTimestamp) {
        guard let queue = byStamp.remove(ended) else { return }
        byName.update(queue.consumer.name, default: []) { stamps in
            stamps.removeAll { $0 == ended }
            return !stamps.isEmpty
        }
        byRecipient.remove(ended, for: queue.consumer.settings.filter.recipientsOnly)
        withOpen.remove(ended)
        encodedSize -= sizes.remove(ended) ?? 0
    }

    /// The name and the filter must stay as they are.
    mutating func update(_ ended: HybridTimestamp, _ body: (inout RemovedQueue) -> Void) {
        guard var queue = byStamp.remove(ended) else { return }
        encodedSize -= sizes.remove(ended) ?? 0
        body(&queue)
        store(queue)
    }

    /// Closes the open messages in a range that have left the log.
    mutating func close(in range: ClosedRange<UInt64>, where isGone: (UInt64) -> Bool = { _ in true }) {
        for (ended, _) in withOpen {
            let ids = byStamp[ended]?.open.ids(in: range).filter(isGone) ?? []
            if !ids.isEmpty { update(ended) { for id in ids { $0.open.remove(id) } } }
        }
    }

    private mutating func store(_ queue: RemovedQueue) {
        byStamp.set(queue.ended, queue)
        if queue.open.isEmpty { withOpen.remove(queue.ended) } else { withOpen.set(queue.ended, ()) }
        let size = queue.encodedSize
        sizes.set(queue.ended, size)
        encodedSize += size
    }
}
