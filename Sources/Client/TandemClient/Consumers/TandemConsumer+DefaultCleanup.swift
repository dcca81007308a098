import HTTPTypes

extension TandemConsumer.Settings {
    /// The settings of a queue before its creator changes them.
    package static var queueDefaults: Self {
        var settings = Self()
        settings.removeHandled = DefaultCleanup.age
        settings.hasDefaultCleanup = true
        return settings
    }
}

extension TandemConsumer {
    /// Like `create`, for settings that began as `queueDefaults`.
    ///
    /// - Returns: nil if the queue exists, but the token may only send to it.
    @discardableResult
    package func createQueue(_ requested: Settings, start: Position = .after(0), asking choice: CleanupChoice)
        async throws(TandemError) -> (status: Status, isNew: Bool)?
    {
        var settings = requested
        if settings.hasDefaultCleanup, !DefaultCleanup.applies(to: name, recipients: settings.filter.recipients ?? []) {
            do throws(TandemError) {
                settings.removeHandled = try await status().settings.removeHandled
            } catch {
                guard error.problem?.name == "no-such-consumer" else { throw error }
                if try await existsForSender() { return nil }
                throw await choice.refusal(for: settings, using: client)
            }
        }
        return try await create(settings, start: start)
    }

    /// Throws if the queue has the default cleanup, which a change would apply to other recipients.
    package func requireOwnRecipient(after change: (inout Settings) -> Void, asking choice: CleanupChoice)
        async throws(TandemError)
    {
        var settings = try await status().settings
        let before = settings.filter.recipients ?? []
        guard DefaultCleanup.isUsed(by: name, recipients: before, removeHandled: settings.removeHandled) else { return }
        change(&settings)
        guard !DefaultCleanup.applies(to: name, recipients: settings.filter.recipients ?? []) else { return }
        throw await choice.refusal(for: settings, using: client)
    }

    /// Unlike the queue's status, a sender's token may read its recipients.
    private func existsForSender() async throws(TandemError) -> Bool {
        do throws(TandemError) {
            _ = try await client.perform(Call(.get, path + "/recipients", isWrite: false))
            return true
        } catch {
            guard error.problem?.name == "no-such-consumer" else { throw error }
            return false
        }
    }
}
