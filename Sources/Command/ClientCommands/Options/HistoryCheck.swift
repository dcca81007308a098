import TandemClient

/// Checks the creation of a queue whose cleanup the user has not chosen, and refuses it if it would delete a history.
struct HistoryCheck: WriteCheck {
    let settings: TandemConsumer.Settings
    let others: ChangeCheck

    func check(_ write: PlannedWrite, using client: TandemClient) async throws(TandemError) -> Bool {
        try await others.check(write, using: client) { preview in
            let deletesHistory = !preview.queues(withNotice: SetupPreview.Notice.oldMessages).isEmpty
            return deletesHistory ? await CleanupChoice.command.refusal(for: settings, using: client) : nil
        }
    }
}
