import Messaging

/// The names of consumers by their filters. Unlike a single `FilterIndex`, it copies only a part of itself on write.
struct ConsumerIndex: Sendable {
    static let filtersPerPart = 1000

    /// The usual queues, whose only condition is one recipient. No list is empty.
    private var byRecipient = SortedMap<ExactText, [ExactText]>()
    /// All other consumers. Equal filters are in the same part, and no part is empty.
    private(set) var parts: [FilterIndex<ExactText>] = []

    mutating func insert(_ name: ExactText, for filter: MessageFilter) {
        guard let recipient = Self.onlyRecipient(of: filter) else {
            let existing = part(with: filter) ?? parts.firstIndex { $0.filterCount < Self.filtersPerPart }
            if existing == nil { parts.append(FilterIndex()) }
            return parts[existing ?? parts.count - 1].insert(name, for: filter)
        }
        byRecipient.update(recipient, default: []) { names in
            names.append(name)
            return true
        }
    }

    mutating func remove(_ name: ExactText, for filter: MessageFilter) {
        if let recipient = Self.onlyRecipient(of: filter) {
            byRecipient.update(recipient, default: []) { names in
                names.removeAll { $0 == name }
                return !names.isEmpty
            }
        } else if let part = part(with: filter) {
            parts[part].removeAll(for: filter) { $0 == name }
            if parts[part].isEmpty { parts.remove(at: part) }
        }
    }

    /// Calls `body` once for each consumer whose filter matches.
    func forEach(matching envelope: Envelope, _ body: (ExactText) -> Void) {
        for name in byRecipient[ExactText(envelope.recipient)] ?? [] { body(name) }
        for part in parts { part.forEach(matching: envelope, body) }
    }

    private func part(with filter: MessageFilter) -> Int? { parts.firstIndex { $0.contains(filter) } }

    private static func onlyRecipient(of filter: MessageFilter) -> ExactText? {
        filter == filter.recipientsOnly ? filter.recipient : nil
    }
}
