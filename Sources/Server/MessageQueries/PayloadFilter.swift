import TandemBroker

/// Tests a query's `contains`, attributes and predecessors on the stored bytes, so that a scan decodes only the
/// messages that pass.
final class PayloadFilter: Sendable {
    private let text: ContentMatcher?
    /// Each accepted value with its name, as stored.
    private let attributes: [[UInt8]]
    private let attributeNameCount: Int
    private let predecessors: Set<UInt64>
    private let relatedTo: [UInt8]?
    /// The prefix of a search for a text; empty if it has none.
    private let prefix: [UInt8]
    /// The participant whose messages the query selects in addition to those of the prefix.
    private let participant: [UInt8]?

    /// Nil if the query has none of these conditions.
    init?(_ query: MessageQuery) {
        let needsPredecessors = !query.predecessors.isEmpty || query.relatedTo != nil
        guard query.contains != nil || !query.filter.match.isEmpty || needsPredecessors else { return nil }
        relatedTo = query.relatedTo.map { Array($0.text.utf8) }
        predecessors = query.predecessors
        // Other attributes apply to the messages of earlier periods.
        let match = query.filter.periods.isEmpty ? query.filter.match : [:]
        text = query.contains.map { ContentMatcher($0.text) }
        attributes = match.flatMap { name, values in
            values.map { StoredFields.encodedAttribute(name: name, value: $0) }
        }
        attributeNameCount = match.count
        prefix = query.contains == nil ? [] : Array((query.filter.recipientPrefix?.text ?? "").utf8)
        participant = query.filter.isUnion ? query.filter.participants.first.map { Array($0.text.utf8) } : nil
    }

    /// False if this is a search with a prefix, and the payload is not one of the messages that it selects by name.
    func isInScope(_ payload: [UInt8]) throws -> Bool {
        guard !prefix.isEmpty else { return true }
        guard let fields = try StoredFields(payload) else { return false }
        let recipient = payload[fields.recipient]
        if recipient.starts(with: prefix) { return true }
        guard let participant else { return false }
        return recipient.elementsEqual(participant) || payload[fields.sender].elementsEqual(participant)
    }

    /// False if the payload is a message that fails a condition.
    func admits(_ payload: [UInt8]) throws -> Bool {
        guard let fields = try StoredFields(payload) else { return true }
        if !predecessors.isEmpty, try predecessors.isDisjoint(with: Command.predecessors(of: payload)) { return false }
        if let relatedTo, !payload[fields.recipient].elementsEqual(relatedTo),
            !payload[fields.sender].elementsEqual(relatedTo), try Command.predecessors(of: payload).isEmpty
        {
            return false
        }
        // A message has each name once, so every condition is met if the counts agree.
        if attributeNameCount > 0, try fields.countAttributes(among: attributes, in: payload) < attributeNameCount {
            return false
        }
        return payload.withUnsafeBufferPointer { bytes in
            text?.occurs(in: bytes.extracting(fields.content), isJSON: fields.isJSON) ?? true
        }
    }
}
