package import TandemBroker

/// The words with which a server refuses a message that has already expired, and which `tandem send` reads.
package enum PastExpiry {
    /// Released versions of `tandem send` look for these words.
    private static let cause = "in the past"
    private static let timePrefix = "the cluster's time is "

    static func rule(at now: Timestamp) -> String { "is \(cause): \(timePrefix)\(now)" }

    /// Whether the detail of a problem with the field `expires` has this cause.
    package static func isCause(of detail: String) -> Bool { detail.contains(cause) }

    package static func clusterTime(in detail: String) -> Timestamp? {
        detail.firstRange(of: timePrefix).flatMap { Timestamp(String(detail[$0.upperBound...].dropLast())) }
    }
}
