import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// Tells whether deleting a job's message would take it from a queue with `keep`, which `removeHandled` requires.
struct JobSharing: Sendable {
    let snapshot: ConsumerSnapshot

    /// The recipient of the job's message, if a queue other than `owner` has yet to handle it.
    func recipient(ifShared job: FoundJob, of owner: ExactText) -> String? {
        if case .scheduled(_, let envelope) = job.stage {
            return queues(awaitingScheduled: envelope).contains { $0 != owner } ? envelope.recipient : nil
        }
        // Otherwise, a work scope could learn the recipients of the whole history.
        if case .done = job.stage, job.isHidden { return nil }
        guard let message = job.message else { return nil }
        return queues(awaiting: message).contains { $0 != owner } ? message.recipient : nil
    }

    /// Whether the job went to this recipient, and a queue has yet to handle it. False if the caller may not read it.
    func isAwaited(_ id: UInt64, at recipient: ExactText, _ step: ConsumerAttempt) async throws -> Bool {
        guard id > 0, id <= snapshot.log.applied else { return false }
        guard step.caller.mayView(MessageFilter(recipient: recipient.text)) else { return false }
        if snapshot.isScheduled(id) {
            let schedule = try await step.reader.readSchedules { try snapshot.scheduled(number: id, record: $0) }
            guard let envelope = schedule?.draft.envelope, ExactText(envelope.recipient) == recipient else {
                return false
            }
            return !queues(awaitingScheduled: envelope).isEmpty
        }
        for candidate in [id] + snapshot.messages(continuing: id) {
            guard let (message, isLive) = try await step.reader.storedMessage(candidate), isLive else { continue }
            if ExactText(message.recipient) == recipient, !queues(awaiting: message).isEmpty { return true }
        }
        return false
    }

    /// Whether the job went to this recipient, and nothing of it is left to cancel. False if that is not certain, or if
    /// the caller may not read it.
    func isFinished(_ id: UInt64, at recipient: ExactText, _ step: ConsumerAttempt) async throws -> Bool {
        guard id > 0, id <= snapshot.log.applied, !snapshot.isScheduled(id) else { return false }
        guard step.caller.mayView(MessageFilter(recipient: recipient.text)) else { return false }
        let ids: [UInt64] = snapshot.messages(continuing: id)
        if let (message, isLive) = try await step.reader.storedMessage(id) {
            guard isFinished(message, isLive: isLive, at: recipient) else { return false }
        } else if ids.isEmpty {
            // A schedule that ended without a message was cancelled, unless the state has forgotten its link.
            guard id > snapshot.linksIncompleteThrough else { return false }
            let schedule = try await step.reader.readSchedules { record in
                try record(id).flatMap(Schedule.init(record:))?.decoded(number: id)
            }
            guard let envelope = schedule?.draft.envelope else { return false }
            return ExactText(envelope.recipient) == recipient
        }
        for next in ids {
            guard let (message, isLive) = try await step.reader.storedMessage(next) else { return false }
            guard isFinished(message, isLive: isLive, at: recipient) else { return false }
        }
        return true
    }

    private func isFinished(_ message: Message, isLive: Bool, at recipient: ExactText) -> Bool {
        ExactText(message.recipient) == recipient && snapshot.isFinishedEverywhere(message, isLive: isLive)
    }

    private func queues(awaiting message: Message) -> [ExactText] {
        MessageClaims(snapshot.state).awaiting(message.id, message.envelope)
    }

    /// The queues that would get the message if it became due now.
    private func queues(awaitingScheduled envelope: Envelope) -> [ExactText] {
        MessageClaims(snapshot.state).awaiting(snapshot.log.applied + 1, envelope)
    }
}
