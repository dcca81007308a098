import Messaging

/// A cluster's retention policy. It covers the recipients that no `Rule` matches.
///
/// A nil limit means no limit. A nil option (`erasure`, `whenFull` or `keep`) has its default in a response, and stays
/// unchanged in a request.
public struct MessageRetention: Hashable, Codable, Sendable {
    /// Whether the content of removed messages must be erased from disk within a time limit.
    public enum Erasure: Hashable, Sendable {
        /// Content stays on disk until its space is needed.
        case off
        /// All running nodes erase the content from their files within this time, which is at least one minute.
        case within(Duration)
    }

    /// What happens to a recipient that has reached a size limit.
    public enum WhenFull: String, CaseIterable, Codable, Sendable {
        /// Sending to the recipient fails with the error `recipient-full`.
        case refuse
        /// The recipient's oldest messages are removed, even if they are unhandled.
        case drop
    }

    /// What a consumer with `keep` protects from the policy.
    public enum Keep: String, CaseIterable, Codable, Sendable {
        /// A `keep` consumer protects only its own unhandled messages.
        case messages
        /// A `keep` consumer protects the whole log from its first unhandled message on.
        case log
    }

    /// The maximum age of a message, at least one second.
    public var maxAge: Duration?
    /// The maximum number of messages.
    public var maxMessages: UInt64?
    /// The maximum total size of messages in the log, at least 1 MiB. Each has about 40 bytes of overhead.
    public var maxBytes: UInt64?
    /// The erasure setting for all recipients, including those with a rule. The default is `.off`.
    public var erasure: Erasure?
    /// What happens once unhandled messages take more than half of `maxBytes`. The default is `.drop`.
    public var whenFull: WhenFull?
    /// What a `keep` consumer protects from the policy. The default is `.messages`.
    public var keep: Keep?

    /// Creates a policy. The default retains all messages.
    public init(maxAge: Duration? = nil, maxMessages: UInt64? = nil, maxBytes: UInt64? = nil) {
        self.maxAge = maxAge
        self.maxMessages = maxMessages
        self.maxBytes = maxBytes
    }

    private enum CodingKeys: CodingKey { case maxAge, maxMessages, maxBytes, eraseWithin, whenFull, keep }

    /// Decodes the body of `/retention`.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        func duration(_ key: CodingKeys) throws -> Duration? {
            guard let text = try container.decodeIfPresent(String.self, forKey: key) else { return nil }
            guard let duration = Duration(shortForm: text) else {
                throw DecodingError.dataCorruptedError(
                    forKey: key,
                    in: container,
                    debugDescription: "expected a duration such as 7d, found \(text)"
                )
            }
            return duration
        }
        maxAge = try duration(.maxAge)
        maxMessages = try container.decodeIfPresent(UInt64.self, forKey: .maxMessages)
        maxBytes = try container.decodeIfPresent(UInt64.self, forKey: .maxBytes)
        if container.contains(.eraseWithin) { erasure = try duration(.eraseWithin).map(Erasure.within) ?? .off }
        whenFull = try container.decodeIfPresent(WhenFull.self, forKey: .whenFull)
        keep = try container.decodeIfPresent(Keep.self, forKey: .keep)
    }

    /// Encodes the body of `/retention`, with null for an absent limit. Absent options are omitted.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(maxAge?.shortForm, forKey: .maxAge)
        try container.encode(maxMessages, forKey: .maxMessages)
        try container.encode(maxBytes, forKey: .maxBytes)
        try encodeOptions(to: encoder)
    }

    package func encodeOptions(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        switch erasure {
        case .within(let time): try container.encode(time.shortForm, forKey: .eraseWithin)
        case .off: try container.encodeNil(forKey: .eraseWithin)
        case nil: break
        }
        try container.encodeIfPresent(whenFull, forKey: .whenFull)
        try container.encodeIfPresent(keep, forKey: .keep)
    }
}
