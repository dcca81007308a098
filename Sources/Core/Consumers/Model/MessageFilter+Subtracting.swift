package import Messaging

extension MessageFilter {
    /// A filter for at least the messages that match this one but not `other`; nil if there can't be any.
    package func subtracting(_ other: MessageFilter?) -> MessageFilter? {
        guard let other, other.sender == nil || other.sender == sender else { return self }
        let allowsAttributes = other.match.allSatisfy { name, values in
            match[name]?.allSatisfy { values.contains($0) } ?? false
        }
        guard allowsAttributes else { return self }
        guard !recipientNames.isEmpty else {
            let isCovered = other.recipientNames.isEmpty && other.includes(recipient: recipientPrefix?.text ?? "")
            return isCovered ? nil : self
        }
        let names = recipientNames.filter { !other.includes(recipient: $0.text) }
        guard !names.isEmpty else { return nil }
        var rest = self
        if recipient == nil { rest.recipients = names }
        return rest
    }
}
