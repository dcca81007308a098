import TandemBroker

/// Tests a query's `contains` and attributes on the stored bytes, so that a scan decodes only the messages that pass.
package final class PayloadFilter: Sendable {
    private let text: ContentMatcher?
    /// Each accepted value with its name, as stored.
    private let attributes: [[UInt8]]
    private let attributeNameCount: Int

    /// Nil if the query has neither condition.
    init?(_ query: MessageQuery) {
        guard query.contains != nil || !query.filter.match.isEmpty else { return nil }
        // Other attributes apply to the messages of earlier periods.
        let match = query.filter.periods.isEmpty ? query.filter.match : [:]
        text = query.contains.map { ContentMatcher($0.text) }
        attributes = match.flatMap { name, values in
            values.map { StoredFields.encodedAttribute(name: name, value: $0) }
        }
        attributeNameCount = match.count
    }

    /// False if the payload is a message that fails a condition.
    package func admits(_ payload: [UInt8]) throws -> Bool {
        guard let fields = try StoredFields(payload) else { return true }
        // A message has each name once, so every condition is met if the counts agree.
        if attributeNameCount > 0, try fields.countAttributes(among: attributes, in: payload) < attributeNameCount {
            return false
        }
        return payload.withUnsafeBufferPointer { bytes in
            text?.occurs(in: bytes.extracting(fields.content), isJSON: fields.isJSON) ?? true
        }
    }
}
