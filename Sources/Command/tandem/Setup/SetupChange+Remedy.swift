import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

extension SetupChange {
    private static let limitOptions: [(field: String, option: String)] = [
        ("recipient", "--recipient"), ("recipientPrefix", "--prefix"), ("maxAge", "--max-age"),
        ("maxMessages", "--max-messages"), ("maxBytes", "--max-bytes"), ("whenFull", "--when-full"),
    ]

    /// The command that makes only this change. Nil unless it sets a limit for one of these recipients.
    func command(limiting recipients: [String]) -> String? {
        let settings = entry.settings
        guard [.rule, .policy].contains(entry.kind), recipients.contains(where: covers) else { return nil }
        guard ["maxAge", "maxMessages", "maxBytes"].contains(where: { settings[$0] != nil }) else { return nil }
        var words = entry.kind == .rule ? ["rule", "set", entry.name.shellWord] : ["set"]
        for (field, option) in Self.limitOptions {
            let removal = field == "whenFull" && entry.kind == .policy ? "refuse" : "off"
            let isRemoved = current?[field] != nil && !field.hasPrefix("recipient")
            guard let value = settings[field]?.text ?? settings[field]?.literal ?? (isRemoved ? removal : nil) else {
                continue
            }
            words += [option, value.shellWord]
        }
        if settings["untilHandled"]?.literal == "true" {
            words.append("--until-handled")
        } else if current?["untilHandled"]?.literal == "true" {
            words.append("--no-until-handled")
        }
        return "tandem retention " + words.joined(separator: " ")
    }

    private func covers(_ recipient: String) -> Bool {
        if let name = entry.settings["recipient"]?.text { return name.utf8.elementsEqual(recipient.utf8) }
        return recipient.utf8.starts(with: (entry.settings["recipientPrefix"]?.text ?? "").utf8)
    }
}
