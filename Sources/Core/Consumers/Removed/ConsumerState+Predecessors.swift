package import TandemBroker
import TandemCollections

// Tells a queue that a new name replaces from a tap or an audit queue, which has only read the same messages.
extension ConsumerState {
    /// A removed queue that a new name would continue, although it had further messages. Nil for a rename or a merge.
    package func widerQueue(continuedBy name: ExactText, with settings: ConsumerSettings) -> ExactText? {
        guard !removed.isEmpty, settings.removeHandled != nil, !table.contains(name) else { return nil }
        guard removedQueue(named: name, for: settings) == nil else { return nil }
        let successor = Consumer(name: name, created: .zero, settings: settings, after: 0)
        let predecessors = Takeover(by: successor, formerly: nil, in: self, now: .max)?.predecessors ?? []
        let wider = predecessors.first { predecessor in
            let consumer = predecessor.queue.consumer
            // Another queue may have replaced it for these messages already.
            let isReplacedNow = predecessor.messages?.intersection(consumer.routed) != nil
            return isReplacedNow && !consumer.settings.filter.isWithin(settings.filter)
        }
        return wider?.queue.consumer.name
    }

    /// Whether a removed queue has skipped the stored messages at its creation, and has done nothing since. A new name
    /// does not continue it.
    package func isUnusedTap(_ queue: RemovedQueue) -> Bool {
        queue.consumer.isStillAtLateStart && queue.open.isEmpty && queue.lanes.byLane.isEmpty
            && formerFilters(of: queue).isEmpty
    }
}

extension Consumer {
    /// Whether it was created after an id other than 0, and has neither had a worker nor moved.
    ///
    /// `hasWorkers` alone would not do: acks with `through` don't set it for a queue with `keep`, and older stored
    /// queues lack it.
    var isStillAtLateStart: Bool { after > 0 && after == start && !hasWorkers && periods.isEmpty }
}
