import TandemBroker
package import TandemClient

/// Checks a write to a queue whose cleanup the user has not chosen, and refuses it if it would delete a history.
struct HistoryCheck: WriteCheck {
    /// The messages that a write can add to the queue: those of its new settings, after an id.
    typealias Gain = (settings: TandemConsumer.Settings, after: UInt64)

    let queue: String
    let others: ChangeCheck
    /// Used only without a preview. It gets the queue's status, which is nil if the queue does not exist.
    let gain: @Sendable (TandemConsumer.Status?) -> Gain?

    func check(_ write: PlannedWrite, using client: TandemClient) async throws(TandemError) -> Bool {
        try await others.check(write, using: client) { (preview) async throws(TandemError) in
            guard try await reachesHistory(preview, using: client) else { return }
            var settings = TandemConsumer.Settings()
            settings.select(recipients: [queue])
            throw await CleanupChoice.command.refusal(for: settings, using: client)
        }
    }

    private func reachesHistory(_ preview: SetupPreview?, using client: TandemClient) async throws(TandemError) -> Bool
    {
        if let preview, preview.isFromCluster {
            return preview.queues(withNotice: SetupPreview.Notice.oldMessages).contains(ExactText(queue))
        }
        guard let (settings, after) = gain(try await status(using: client)) else { return false }
        let recipients = settings.filter.recipients ?? []
        guard DefaultCleanup.isUsed(by: queue, recipients: recipients, removeHandled: settings.removeHandled) else {
            return false
        }
        return try await client.mayHaveOldMessage(matching: settings.filter, after: after)
    }

    private func status(using client: TandemClient) async throws(TandemError) -> TandemConsumer.Status? {
        do throws(TandemError) {
            return try await client.consumer(queue).status()
        } catch {
            guard error.problem?.name == "no-such-consumer" else { throw error }
            return nil
        }
    }
}

extension TandemClient {
    /// Stands in for the preview's search for messages that are older than the default cleanup. It knows neither the
    /// rules nor the removed queues. False if the token may not list the messages.
    package func mayHaveOldMessage(matching filter: ReadFilter, after start: UInt64) async throws(TandemError) -> Bool {
        do throws(TandemError) {
            // Unlike a page after `start`, this one does not fail if retention has removed later messages.
            let page = try await messages(
                matching: filter,
                until: .ago(DefaultCleanup.age),
                limit: 1,
                order: .descending
            )
            return page.messages.first.map { $0.id > start } ?? page.hasMore
        } catch {
            guard error.code == .rejected else { throw error }
            return !TandemError.refusalNames.contains(error.problem?.name)
        }
    }
}
