package import TandemBroker
import TandemCoding

/// The limits of new messages. Each way in checks its messages with `violation(of:)`: a send, an ack's `send`, a
/// recurring message, a hook and SQS. A rule that is added there therefore applies to all five.
package struct MessageLimits: Sendable {
    /// The maximum number of messages in one request.
    package var batchMax: Int
    /// The maximum size of `content`, in UTF-8 bytes.
    package private(set) var contentBytesMax: Int
    /// What a client can do about content that is too large.
    private(set) var contentRemedy: String = Self.sizeRemedy

    static let sizeRemedy: String = "Send less, or raise --max-message (up to 16MiB) on every node."
    /// Each read hashes the names of the attributes, in a time that is quadratic in this. Stored ones can have more.
    private static let attributeMarksMax: Int = 30

    package init(batchMax: Int, contentBytesMax: Int) {
        self.batchMax = batchMax
        self.contentBytesMax = contentBytesMax
    }

    /// The first rule that the draft breaks, if any.
    func violation(of draft: DraftBytes) -> Draft.Violation? {
        if let violation = draft.violation(contentBytesMax: contentBytesMax) { return violation }
        let limit = Self.attributeMarksMax
        guard !draft.extras.isEmpty,
            draft.extras.fields.attributes.keys.contains(where: { $0.hasMarksInARow(beyond: limit) })
        else { return nil }
        return .init(field: "attributes", rule: "has a name with more than \(limit) combining marks in a row")
    }

    package func violation(of draft: Draft) -> Draft.Violation? { draft.withBytes { violation(of: $0) } }

    /// For a way in that has a fixed limit of its own.
    package func cappingContent(at bytes: Int) -> MessageLimits {
        guard bytes <= contentBytesMax else { return self }
        var limits = self
        limits.contentBytesMax = bytes
        limits.contentRemedy = "Send less. No option raises this limit."
        return limits
    }

    /// For a way in that has checked the size by its own measure.
    package var ignoringContentSize: MessageLimits {
        var limits = self
        limits.contentBytesMax = .max
        return limits
    }
}

extension APIConfiguration {
    package var messageLimits: MessageLimits { MessageLimits(batchMax: batchMax, contentBytesMax: contentBytesMax) }
}
