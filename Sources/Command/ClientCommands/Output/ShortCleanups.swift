import TandemBroker
import TandemClient
import TandemCommandSupport

/// The queues whose `removeHandled` removes messages before the retention policy would.
struct ShortCleanups {
    private static let namesMax: Int = 20

    private var queues: [String] = []

    /// - Parameter rules: a rule replaces the cleanup of its recipients.
    init(under policy: MessageRetention, rules: [MessageRetention.Rule], reading client: TandemClient) async throws {
        guard let maxAge = policy.maxAge else { return }
        for try await queue in client.consumers() {
            guard let age = queue.settings.removeHandled, age < maxAge else { continue }
            if !Self.isCovered(queue.settings, by: rules) {
                queues.append("\(PlainText.line(queue.name)) (\(age.text))")
            }
        }
    }

    /// Nil if there are none.
    var text: String? {
        guard !queues.isEmpty else { return nil }
        let rest = queues.count > Self.namesMax ? " and \(queues.count - Self.namesMax) more" : ""
        return "these queues remove handled messages sooner: " + queues.prefix(Self.namesMax).joined(separator: ", ")
            + rest
    }

    private static func isCovered(_ queue: TandemConsumer.Settings, by rules: [MessageRetention.Rule]) -> Bool {
        let names = queue.filter.recipients
        return (names ?? [queue.recipientPrefix ?? ""]).allSatisfy { text in
            rules.contains { rule in
                switch rule.scope {
                case .recipient(let name): names != nil && ExactText(name) == ExactText(text)
                case .prefix(let prefix): text.utf8.starts(with: prefix.utf8)
                }
            }
        }
    }
}
