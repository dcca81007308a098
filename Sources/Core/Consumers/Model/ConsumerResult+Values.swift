package import Messaging

/// The value of each kind of result. `ConsumerRequest` says which kind a request returns. Reading another is a bug.
extension ConsumerResult {
    package var count: Int {
        if case .count(let count) = self { count } else { mismatch() }
    }

    package var deliveries: [LeasedMessage] {
        if case .leased(let deliveries) = self { deliveries } else { mismatch() }
    }

    package var leaseEnd: Timestamp {
        if case .extended(let until) = self { until } else { mismatch() }
    }

    package var storedIDs: [UInt64] {
        if case .stored(let ids) = self { ids } else { mismatch() }
    }

    package var sentMessages: (ids: ClosedRange<UInt64>, stamps: [HybridTimestamp]) {
        if case .sent(let ids, let stamps) = self { (ids, stamps) } else { mismatch() }
    }

    package var drafts: [ScheduledDraft] {
        if case .scheduled(let drafts) = self { drafts } else { mismatch() }
    }

    package var task: MoveTask {
        if case .moveTask(let task) = self { task } else { mismatch() }
    }

    package var consumer: (Consumer, isNew: Bool) {
        if case .consumer(let consumer, let isNew) = self { (consumer, isNew) } else { mismatch() }
    }

    package var recurring: (Recurring, isNew: Bool) {
        if case .recurring(let recurring, let isNew) = self { (recurring, isNew) } else { mismatch() }
    }

    package var hook: (Hook, isNew: Bool) {
        if case .hook(let hook, let isNew) = self { (hook, isNew) } else { mismatch() }
    }

    private func mismatch(_ property: String = #function) -> Never {
        preconditionFailure("the result has no \(property)")
    }
}
