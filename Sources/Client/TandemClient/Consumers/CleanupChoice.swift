/// Asks a user to choose `removeHandled`, because the default could shorten a history.
package struct CleanupChoice: Sendable {
    private let setting: String
    private let off: String

    package static let command: Self = Self(setting: "--remove-handled", off: "off")
    package static let file: Self = Self(setting: "removeHandled:", off: "null")
    static let library: Self = Self(setting: "removeHandled =", off: "nil")

    /// What the default would do, and then a line for each choice.
    ///
    /// - Parameters:
    ///   - policyAge: the policy's `maxAge`; nil if there is none, or if it is unknown.
    ///   - hasRule: whether a retention rule replaces the cleanup for any of the recipients.
    package func lines(recipients: [String], prefix: String?, policyAge: String?, hasRule: Bool = false) -> [String] {
        let names = prefix.map { ["\($0)*"] } ?? recipients
        let messages = names.isEmpty ? "each message" : "each message to \(names.joined(separator: ", "))"
        let choices: [(value: String, meaning: String)] = [
            (DefaultCleanup.age.shortForm, "they are jobs"),
            (policyAge ?? off, "others read them too, so keep them as long as the policy does"),
        ]
        let width = choices.reduce(0) { max($0, $1.value.count) } + 4
        let risk =
            hasRule
            ? "this queue needs a cleanup for \(messages) that no retention rule covers, now or later."
            : "this queue would delete \(messages) a day after it was sent, once it is handled."
        return ["\(risk) Choose one:"]
            + choices.map {
                "  \(setting) \($0.value)\(String(repeating: " ", count: width - $0.value.count))\($0.meaning)"
            }
    }

    package func refusal(for settings: TandemConsumer.Settings, using client: TandemClient) async -> TandemError {
        // The policy only improves the message, and reading it needs another scope.
        let age = try? await client.retention().maxAge
        let recipients = settings.filter.recipients ?? []
        let text = lines(recipients: recipients, prefix: settings.recipientPrefix, policyAge: age?.shortForm)
        return TandemError(.rejected, text.joined(separator: "\n"))
    }
}
