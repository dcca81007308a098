import TandemCoding

/// Selects messages for pages, long polls, streams and consumers. A message must meet every condition that is set.
///
/// A valid filter has at most one of `recipient`, `recipients` and `recipientPrefix`. Together with a participant, they
/// add messages instead of restricting them: see `isUnion`.
package struct MessageFilter: Hashable, Sendable {
    package var recipient: ExactText?
    /// Any of these recipients. An empty list sets no condition.
    package var recipients: [ExactText] = []
    /// Every recipient whose name starts with these bytes.
    package var recipientPrefix: ExactText?
    package var sender: ExactText?
    /// Each of these one or two names must be the sender or the recipient. Only reads have them, and then no
    /// `sender`.
    package var participants: [ExactText] = []
    /// Each of these attributes must have one of its values.
    package var match: [ExactText: [ExactText]] = [:]
    /// Messages with an earlier timestamp don't match. An envelope has no timestamp, so it is not checked for one.
    package var since: Timestamp?
    /// Other filters that replace this one for older messages, oldest first. Only a consumer's filter has them, after a
    /// cutover. Methods that get neither a message nor an id ignore them.
    package var periods: [Period] = []
    /// These messages don't match. Only the filter of a `Segment` has them, and the same methods ignore them.
    package var exceptions: [MessageSet] = []

    package static let recipientsMax: Int = 100
    /// The maximum number of values in `match`, for all attributes together.
    package static let valuesMax: Int = 100

    package init(recipient: String? = nil, sender: String? = nil) {
        self.recipient = recipient.map { ExactText($0) }
        self.sender = sender.map { ExactText($0) }
    }

    /// The names in `recipient` or `recipients`; empty for a prefix, and for all recipients.
    package var recipientNames: [ExactText] { recipient.map { [$0] } ?? recipients }

    /// Whether the filter selects the messages of its one participant, and also all messages to its recipients.
    package var isUnion: Bool { !participants.isEmpty && restrictsRecipients }

    /// The only recipients that a matching message can have; empty if there is no such list. One participant can write
    /// to any recipient.
    package var possibleRecipients: [ExactText] {
        if participants.isEmpty { return recipientNames }
        return participants.count == 2 ? participants : []
    }

    /// The participants and the named recipients. A reader is told if it has missed messages to them.
    package var addressees: [ExactText] { participants + recipientNames }

    /// False for the others to whom a participant writes. Its reader misses nothing if they lose those messages.
    package func addresses(_ recipient: String) -> Bool {
        if participants.contains(ExactText(recipient)) { return true }
        return (participants.isEmpty || isUnion) && includes(recipient: recipient)
    }

    /// What the recipient of every matching message starts with, if the filter says.
    package var commonPrefix: ExactText? { isUnion ? nil : recipientPrefix }

    package var restrictsRecipients: Bool { recipient != nil || !recipients.isEmpty || recipientPrefix != nil }

    /// Whether a message's sender, recipient and timestamp decide whether it matches, so that the index can check it.
    package var needsOnlyNames: Bool {
        match.isEmpty && exceptions.isEmpty
            && periods.allSatisfy { $0.filter?.needsOnlyNames != false && $0.exceptions.isEmpty }
    }

    /// The filter without its conditions on anything but the recipient.
    package var recipientsOnly: MessageFilter {
        var filter = MessageFilter()
        (filter.recipient, filter.recipients, filter.recipientPrefix) = (recipient, recipients, recipientPrefix)
        return filter
    }

    package func includes(recipient name: String) -> Bool {
        let name = ExactText(name)
        if let recipient { return name == recipient }
        if let recipientPrefix { return name.hasPrefix(recipientPrefix) }
        return recipients.isEmpty || recipients.contains(name)
    }

    package func includes(sender name: String, recipient: String) -> Bool {
        if let sender, sender != ExactText(name) { return false }
        let hasParticipants = participants.allSatisfy { $0 == ExactText(name) || $0 == ExactText(recipient) }
        if isUnion { return hasParticipants || includes(recipient: recipient) }
        return hasParticipants && includes(recipient: recipient)
    }

    package func matches(_ envelope: Envelope) -> Bool {
        guard includes(sender: envelope.sender, recipient: envelope.recipient) else { return false }
        // An envelope has each name once, so every condition is met if the counts agree.
        return match.isEmpty || envelope.attributes.count { match[$0.name]?.contains($0.value) == true } == match.count
    }

    /// Most reads take a shortcut around this function, so a new condition must also reach these:
    /// - `PageBuilder.offer` and the message index check only the names, if `needsOnlyNames` is true.
    /// - `MessageFeed` finds subscribers with a `FilterIndex`, which matches an `Envelope`. So do consumers, and reads
    ///   of carried messages.
    package func matches(_ message: Message) -> Bool {
        if let since, message.timestamp < since { return false }
        // An envelope sorts the attributes, so make one only if they may matter.
        if let period = period(of: message.id) {
            guard period.exceptions.isEmpty else { return period.matches(message.envelope, id: message.id) }
            return period.filter?.matches(message) ?? false
        }
        guard match.isEmpty, exceptions.isEmpty else { return matches(message.envelope, id: message.id) }
        return includes(sender: message.sender, recipient: message.recipient)
    }

    /// `match` in the byte order of its names, which is the same on every node.
    package var sortedMatch: [(name: ExactText, values: [ExactText])] {
        match.map { (name: $0, values: $1) }.sorted { $0.name < $1.name }
    }
}

// MARK: Rules

extension MessageFilter {
    /// The first rule that the filter breaks, if any.
    package var violation: Draft.Violation? {
        let choices: [(field: String, isSet: Bool)] = [
            ("recipient", recipient != nil), ("recipients", !recipients.isEmpty),
            ("recipientPrefix", recipientPrefix != nil),
        ]
        let chosen = choices.filter(\.isSet).map(\.field)
        if chosen.count > 1 {
            return .init(field: chosen[1], rule: "can't be combined with \(chosen[0]); use only one of them")
        }
        for (field, name) in [("recipient", recipient), ("recipientPrefix", recipientPrefix), ("sender", sender)] {
            if let name, let rule = Draft.partyViolation(name.text) { return .init(field: field, rule: rule) }
        }
        if let rule = recipientsViolation { return .init(field: "recipients", rule: rule) }
        return matchViolation.map { .init(field: "match", rule: $0) }
    }

    private var recipientsViolation: String? {
        // A union is never stored, so only the length of its URL limits it.
        guard recipients.count <= Self.recipientsMax || isUnion else {
            return "has \(recipients.count) names; use at most \(Self.recipientsMax), or a recipientPrefix"
        }
        return recipients.compactMap { Draft.partyViolation($0.text) }.first.map { "has a name that \($0)" }
    }

    private var matchViolation: String? {
        guard match.count <= MessageExtras.attributesMax else {
            return "names \(match.count) attributes, but a message has at most \(MessageExtras.attributesMax)"
        }
        var count = 0
        var bytes = 0
        for (name, values) in sortedMatch {
            if let rule = Draft.partyViolation(name.text) { return "has a name that \(rule)" }
            if values.isEmpty { return "has no value for \(name.text.excerpt), so no message could match" }
            count += values.count
            bytes += values.reduce(name.text.utf8.count) { $0 + $1.text.utf8.count }
        }
        if count > Self.valuesMax { return "has \(count) values; at most \(Self.valuesMax) are allowed" }
        let bytesMax = MessageExtras.attributeBytesMax
        return bytes > bytesMax ? "has \(bytes) bytes of names and values; at most \(bytesMax) are allowed" : nil
    }
}
