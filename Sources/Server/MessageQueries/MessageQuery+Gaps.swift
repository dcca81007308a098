package import TandemBroker

// A confined reader may name an outsider as the other party of its own messages. The outsider's rule and losses must
// then not affect the page, or the reader could test which names exist.
extension MessageQuery {
    /// Whether the filter addresses any recipient outside the reader's prefix.
    package var addressesOutsiders: Bool {
        guard let readerPrefix else { return false }
        guard filter.restrictsRecipients || !filter.participants.isEmpty else { return true }
        if let start = filter.recipientPrefix, !start.hasPrefix(readerPrefix) { return true }
        return filter.addressees.contains { !$0.hasPrefix(readerPrefix) }
    }

    /// Addresses the recipients whose losses are gaps for the reader; nil if there are none.
    package var gapFilter: MessageFilter? {
        guard addressesOutsiders else { return filter }
        var addressed = MessageFilter()
        addressed.recipients = filter.addressees
        addressed.recipientPrefix = filter.recipientPrefix
        var own = MessageFilter()
        own.recipientPrefix = readerPrefix
        return addressed.intersection(own)
    }
}
