/// Decides which new queues get a `removeHandled` that their creator has not chosen.
///
/// A cleanup replaces the retention policy for the queue's messages. So only a queue that owns its messages has a
/// default, and any other could shorten a history that others read.
package enum DefaultCleanup {
    package static let age: Duration = .seconds(86_400)

    /// Whether the queue is named after its one recipient.
    package static func applies(to queue: String, recipients: [String]) -> Bool {
        !recipients.isEmpty && recipients.allSatisfy { $0.utf8.elementsEqual(queue.utf8) }
    }

    /// Asks the creator of another queue to choose.
    ///
    /// - Parameters:
    ///   - setting: what the creator calls `removeHandled`.
    ///   - off: how the creator turns it off.
    ///   - policyAge: the policy's `maxAge`; nil if there is none, or if it is unknown.
    package static func refusal(setting: String, off: String, policyAge: String?) -> String {
        let history = policyAge.map { "\($0), as in the retention policy" } ?? "\(off) leaves that to retention"
        return "A new queue needs \(setting), unless it is named after its one recipient. Use 1d for jobs. "
            + "For events that others read, use the age of their history: \(history)."
    }
}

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
    /// Like `create`, for settings that began as `queueDefaults`. See `DefaultCleanup.refusal` for `setting` and `off`.
    @discardableResult
    package func createQueue(_ requested: Settings, start: Position = .after(0), setting: String, off: String)
        async throws(TandemError) -> (status: Status, isNew: Bool)
    {
        var settings = requested
        if settings.hasDefaultCleanup, !DefaultCleanup.applies(to: name, recipients: settings.filter.recipients ?? []) {
            do throws(TandemError) {
                settings.removeHandled = try await status().settings.removeHandled
            } catch {
                guard error.problem?.name == "no-such-consumer" else { throw error }
                // The policy only improves the message, and reading it needs another scope.
                let age = try? await client.retention().maxAge
                throw TandemError(
                    .rejected,
                    DefaultCleanup.refusal(setting: setting, off: off, policyAge: age?.shortForm)
                )
            }
        }
        return try await create(settings, start: start)
    }
}
