import TandemBroker
import TandemCollections

/// Finds consumers, or values of theirs, by their filters. Unlike a single `FilterIndex`, it copies only a part of
/// itself on write.
struct ConsumerIndex<Value: Equatable & Sendable>: Sendable {
    static var filtersPerPart: Int { 1000 }

    /// The usual queues, whose only condition is one recipient. No list is empty.
    private var byRecipient = SortedMap<ExactText, [Value]>()
    /// All other consumers. No part is empty.
    private(set) var parts: [FilterIndex<Value>] = []

    var isEmpty: Bool { byRecipient.isEmpty && parts.isEmpty }

    mutating func insert(_ value: Value, for filter: MessageFilter) {
        guard let recipient = filter.onlyRecipient else {
            let part = parts.lastIndex { $0.filterCount < Self.filtersPerPart }
            if part == nil { parts.append(FilterIndex()) }
            return parts[part ?? parts.count - 1].insert(value, for: filter)
        }
        byRecipient.update(recipient, default: []) { values in
            values.append(value)
            return true
        }
    }

    mutating func remove(_ value: Value, for filter: MessageFilter) {
        guard let recipient = filter.onlyRecipient else {
            for part in parts.indices where parts[part].contains(filter) {
                parts[part].removeAll(for: filter) { $0 == value }
            }
            return parts.removeAll(where: \.isEmpty)
        }
        byRecipient.update(recipient, default: []) { values in
            values.removeAll { $0 == value }
            return !values.isEmpty
        }
    }

    /// Calls `body` once for each value whose filter matches.
    func forEach(matching envelope: Envelope, id: UInt64 = .max, _ body: (Value) -> Void) {
        for value in byRecipient[ExactText(envelope.recipient)] ?? [] { body(value) }
        for part in parts { part.forEach(matching: envelope, id: id, body) }
    }

    func hasMatch(for envelope: Envelope, id: UInt64 = .max) -> Bool {
        var isFound = false
        forEach(matching: envelope, id: id) { _ in isFound = true }
        return isFound
    }

    /// False if no filter includes the recipient.
    func mayInclude(_ recipient: ExactText) -> Bool { !parts.isEmpty || byRecipient[recipient] != nil }

    /// False if no filter shares a recipient with this one.
    func mayOverlap(_ filter: MessageFilter) -> Bool {
        let names = filter.recipientNames
        return names.isEmpty ? !isEmpty : names.contains { !values(including: $0).isEmpty }
    }

    /// The values whose filters include the recipient. It tests every filter that has further conditions.
    func values(including recipient: ExactText) -> [Value] {
        (byRecipient[recipient] ?? []) + parts.flatMap { $0.values { $0.everIncludes(recipient: recipient.text) } }
    }
}

extension MessageFilter {
    /// The recipient, if the filter has no other condition.
    var onlyRecipient: ExactText? { self == recipientsOnly ? recipient : nil }
}
