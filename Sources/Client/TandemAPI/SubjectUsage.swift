/// What the tokens of one subject use on one node: `GET /usage`.
///
/// The counts cover the last one to two hours, and only the requests that clients sent to this node.
public struct SubjectUsage: Hashable, Codable, Sendable {
    /// The figures by which subjects can be ranked.
    public enum Resource: String, CaseIterable, Sendable {
        case requests, rejections, storedBytes, keys, schedules, deletions, responseBytes, memoryBytes
    }

    /// The application or identity provider, or `tandem`.
    public var issuer: String
    /// The claim `sub`.
    public var subject: String
    /// The number of requests, including rejected ones.
    public var requests: Int = 0
    /// The number of requests that a limit rejected with 429.
    public var rejections: Int = 0
    /// The bytes that were taken from the daily allowance.
    public var storedBytes: Int = 0
    /// The number of writes with an idempotency key.
    public var keys: Int = 0
    /// The days of delay of the messages that were scheduled while this node was the primary.
    public var schedules: Int = 0
    /// The number of messages that were deleted while this node was the primary.
    public var deletions: Int = 0
    /// The size of the responses and streams, except those to sends.
    public var responseBytes: Int = 0
    /// The part of the memory budget that the subject holds now.
    public var memoryBytes: Int = 0

    package init(issuer: String, subject: String) {
        self.issuer = issuer
        self.subject = subject
    }

    /// The figure for a resource.
    public subscript(resource: Resource) -> Int {
        switch resource {
        case .requests: requests
        case .rejections: rejections
        case .storedBytes: storedBytes
        case .keys: keys
        case .schedules: schedules
        case .deletions: deletions
        case .responseBytes: responseBytes
        case .memoryBytes: memoryBytes
        }
    }
}

/// The response to `GET /usage`.
package struct UsageReport: Codable, Sendable {
    package let subjects: [SubjectUsage]

    package init(_ subjects: [SubjectUsage]) { self.subjects = subjects }
}
