import TandemBroker
import TandemCoding

/// Scopes for the tokens of an identity provider: `NAME=SCOPES`, or `NAME:CLAIM=VALUE=SCOPES` for only some tokens.
///
/// Among the scopes, `to:NAME` and `to-prefix:TEXT` limit the recipients of this grant's `send` scopes, and
/// `to-any` allows all. A grant that names a sender needs one of them.
package struct Grant: Sendable {
    /// The provider's short name.
    package let provider: String
    private let condition: (claim: String, value: ExactText)?
    let templates: [ScopeTemplate]

    package init(parsing text: String) throws(SecurityError) {
        let form = SecurityError(
            "expected NAME=SCOPES or NAME:CLAIM=VALUE=SCOPES, such as 'staff=receive:user/{sub}' or "
                + "'staff:groups=operators=admin'"
        )
        // Claims may contain colons, and values may contain equals signs. Scopes can't contain the latter.
        guard let first = text.firstIndex(of: "="), let last = text.lastIndex(of: "=") else { throw form }
        let head = text[..<first].split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        provider = String(head[0])
        if head.count == 2 {
            let value = String(text[first..<last].dropFirst())
            guard !head[1].isEmpty, !value.isEmpty else { throw form }
            condition = (String(head[1]), ExactText(value))
        } else {
            guard first == last else { throw form }
            condition = nil
        }
        // A name can have a comma, so a list with commas would be a single, useless scope.
        guard !text[last...].contains(",") else { throw SecurityError("separate scopes with spaces, not commas") }
        let words = text[last...].dropFirst().split(whereSeparator: \.isWhitespace)
        var templates: [ScopeTemplate] = []
        for word in words where word != "to-any" {
            templates.append(try ScopeTemplate(parsing: String(word)))
        }
        guard Issuer.isValid(provider), !templates.isEmpty else { throw form }
        self.templates = templates
        switch (limitsRecipients, words.contains("to-any")) {
        case (true, true): throw SecurityError("use either to-any, or to: and to-prefix:")
        case (true, false): try requireSendScope()
        case (false, true): break
        case (false, false): try requireNoNamedSender(in: text)
        }
    }

    var limitsRecipients: Bool { templates.contains(where: \.limitsRecipients) }
    /// Nil if the grant applies to every token.
    var claim: String? { condition?.claim }
    /// Nil unless the grant depends on the claim `sub`.
    var subject: String? { claim == "sub" ? condition?.value.text : nil }

    /// Rejects a limit that would have no effect.
    private func requireSendScope() throws(SecurityError) {
        let scopes = templates.map(\.example)
        guard scopes.contains(where: \.permitsSending), !scopes.contains(.admin) else {
            throw SecurityError("to: and to-prefix: limit only their own grant, which needs a send scope and no admin")
        }
    }

    private func requireNoNamedSender(in text: String) throws(SecurityError) {
        guard templates.map(\.example).needingRecipients != nil else { return }
        throw SecurityError(
            "it limits only the sender, so its tokens could start jobs in every queue. Name the recipients, as in "
                + "--grant '\(text) to-prefix:TEXT', or allow all with --grant '\(text) to-any'"
        )
    }

    /// A limit whose claim has no usable value allows no recipient.
    func rule(_ value: (_ claim: String) -> String?) -> SendRule {
        let scopes = templates.filter { !$0.limitsRecipients }.compactMap { $0.scope(value) }
        let recipients = templates.filter(\.limitsRecipients).compactMap { $0.scope(value) }
        return SendRule(scopes: scopes, recipients: limitsRecipients ? recipients : nil)
    }

    func applies(to payload: TokenObject) -> Bool {
        guard let (claim, wanted) = condition else { return true }
        guard let value = payload.value(at: claim) else { return false }
        if case .boolean(let flag) = value { return wanted.text == "\(flag)" }
        // OAuth separates scopes with spaces (RFC 8693 §4.2). In any other claim, a space is part of the value.
        if claim == "scope" || claim == "scp", let text = value.asString {
            return text.utf8.split(separator: UInt8(ascii: " ")).contains { $0.elementsEqual(wanted.text.utf8) }
        }
        return (value.elements ?? [value]).compactMap(\.asName).contains { ExactText($0) == wanted }
    }
}
