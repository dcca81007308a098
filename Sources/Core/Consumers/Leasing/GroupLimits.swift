import Messaging

/// Decides whether a group may lease, from its open messages and its rate.
struct GroupLimits {
    let context: DispatchContext
    let rates: LeaseRates

    /// - Parameters:
    ///   - id: the message, if it is a retry.
    ///   - planned: how many messages of the group are about to be leased.
    ///   - resumes: whether a worker continues an expired lease, which has already passed the rate and the order.
    func mayLease(
        _ group: ExactText,
        of consumer: Consumer,
        retry id: UInt64 = .max,
        planned: Int,
        resumes: Bool = false
    )
        -> Bool
    {
        if let rate = consumer.settings.ratePerGroup, !resumes {
            guard planned < rates.allowance(rate, of: consumer.name, group: group) else { return false }
        }
        guard let limit = consumer.settings.groupLimit else { return true }
        let activity = context.state.open[consumer.name]?.activity(of: group) ?? GroupActivity()
        guard consumer.settings.ordered else { return activity.leased + planned < limit }
        // A batch is a prefix of its group: first the retries in id order, then the unread messages.
        let position = resumes ? 0 : id
        let followsRetry = activity.waiting.ids().dropFirst(planned).prefix(1).contains { $0 < position }
        let precedesLeases = activity.leased > 0 && position < (activity.leasedIDs.first ?? 0)
        let isLocked = activity.leased > 0 && !(precedesLeases && consumer.settings.retriesWithinBatch)
        return !isLocked && planned < batchSize(of: consumer) && !followsRetry
    }

    /// An ordered consumer's first packed retry. Its group is unknown, so no later message may overtake it.
    func orderBarrier(of consumer: Consumer) -> UInt64? {
        consumer.settings.ordered ? context.state.open[consumer.name]?.packed.redriven.firstID : nil
    }

    /// How many consecutive messages of a group an ordered consumer's lease request may take.
    func batchSize(of consumer: Consumer) -> Int {
        guard let size = consumer.settings.maxBatchPerGroup, orderBarrier(of: consumer) == nil else { return 1 }
        return size
    }
}
