extension MessageFilter {
    /// A filter for at least the messages that match this one but not `other`; nil if there can't be any.
    package func subtracting(_ other: MessageFilter?) -> MessageFilter? {
        guard let other, other.sender == nil || other.sender == sender else { return self }
        let allowsAttributes = other.match.allSatisfy { name, values in
            match[name]?.allSatisfy { values.contains($0) } ?? false
        }
        guard allowsAttributes else { return self }
        if let recipient { return other.includes(recipient: recipient.text) ? nil : self }
        guard !recipients.isEmpty else {
            let otherHasNames = other.recipient != nil || !other.recipients.isEmpty
            let isCovered = !otherHasNames && other.includes(recipient: recipientPrefix?.text ?? "")
            return isCovered ? nil : self
        }
        var rest = self
        rest.recipients.removeAll { other.includes(recipient: $0.text) }
        return rest.recipients.isEmpty ? nil : rest
    }

    /// Whether `other` matches every message that this filter matches.
    package func isWithin(_ other: MessageFilter?) -> Bool { subtracting(other) == nil }

    /// The recipients and the sender that both filters accept; nil if there are none.
    package func intersection(_ other: MessageFilter) -> MessageFilter? {
        if let sender, let otherSender = other.sender, sender != otherSender { return nil }
        var shared = MessageFilter()
        shared.sender = sender ?? other.sender
        let names = Set(recipientNames + other.recipientNames)
        guard names.isEmpty else {
            shared.recipients = names.sorted().filter {
                includes(recipient: $0.text) && other.includes(recipient: $0.text)
            }
            return shared.recipients.isEmpty ? nil : shared
        }
        // If one prefix starts with the other, the longer one sorts last.
        let prefixes = [recipientPrefix, other.recipientPrefix].compactMap { $0 }.sorted()
        shared.recipientPrefix = prefixes.last
        return prefixes.allSatisfy { shared.recipientPrefix?.hasPrefix($0) == true } ? shared : nil
    }

    /// The messages that match both filters; nil if there are none.
    package func narrowed(to other: MessageFilter?) -> MessageFilter? {
        guard let other, overlaps(other) else { return nil }
        if other.isWithin(self) { return other }
        if isWithin(other) { return self }
        var shared = intersection(other)
        shared?.match = match.merging(other.match) { $0.filter($1.contains) }
        return shared
    }

    /// Whether `subtracting` this filter leaves none of its messages.
    package func canExclude(_ other: MessageFilter) -> Bool { subtracting(other)?.overlaps(other) != true }

    /// Exactly the messages that match none of the others; nil if there are none, or if no filter can express them.
    package func excluding(_ others: [MessageFilter]) -> MessageFilter? {
        guard let rest = others.reduce(self, { $0?.subtracting($1) }) else { return nil }
        return others.contains(where: rest.overlaps) ? nil : rest
    }

    /// A filter for at least the messages of both. It drops the conditions in which the two differ.
    package func covering(_ other: MessageFilter) -> MessageFilter {
        if other.isWithin(self) { return self }
        if isWithin(other) { return other }
        var both = MessageFilter()
        if !recipientNames.isEmpty, !other.recipientNames.isEmpty {
            both.recipients = Set(recipientNames + other.recipientNames).sorted()
        } else if other.recipientsOnly.isWithin(recipientsOnly) {
            both = recipientsOnly
        } else if recipientsOnly.isWithin(other.recipientsOnly) {
            both = other.recipientsOnly
        }
        both.sender = sender == other.sender ? sender : nil
        both.match = match.filter { other.match[$0.key] == $0.value }
        return both
    }

    package func overlaps(_ other: MessageFilter) -> Bool {
        if let sender, let otherSender = other.sender, sender != otherSender { return false }
        guard sharesRecipient(with: other) else { return false }
        return match.isEmpty
            || match.allSatisfy { name, values in other.match[name]?.contains(where: values.contains) ?? true }
    }

    /// A takeover asks this for every exception, so the usual cases allocate nothing.
    private func sharesRecipient(with other: MessageFilter) -> Bool {
        if let recipient { return other.includes(recipient: recipient.text) }
        if let recipient = other.recipient { return includes(recipient: recipient.text) }
        guard restrictsRecipients, other.restrictsRecipients else { return true }
        return intersection(other) != nil
    }
}
