import TandemBroker
import TandemConsumers
import TandemSharedAPI

extension ConsumerHandler {
    func showRecipients(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let filter = snapshot[name]?.settings.filter
            return try call.caller.recipients(of: name, filter: filter, former: snapshot.formerFilter(ofReplaced: name))
        }
    }
}

extension ConsumerSnapshot {
    /// The filter of a removed queue that another one has replaced. Nil if the name is in use again.
    fileprivate func formerFilter(ofReplaced name: ExactText) -> MessageFilter? {
        guard self[name] == nil, let removed = state.latestRemovedQueue(named: name)?.consumer else { return nil }
        guard state.isReplaced(removed) else { return nil }
        let former = removed.settings.filter
        // A sender may also mean the recipient with this name, whose queue must not lose the job.
        let isOtherRecipient = consumers(receiving: name).contains {
            former.recipientsOnly.subtracting($0.settings.filter.recipientsOnly) != nil
        }
        return isOtherRecipient ? nil : former
    }
}
