import HTTPTypes

/// Errors of `tandem-gateway`.
extension ProblemType {
    static let notOnThisEngine = ProblemType(
        "not-on-this-engine",
        .unprocessableContent,
        "Not supported on this engine",
        means: "This server is a gateway to NATS JetStream, which lacks the feature named in `detail`.",
        remedy: "The request had no effect. Omit the feature, use the NATS tools, or use a Tandem cluster."
    )

    package static let engineUnavailable = ProblemType(
        "engine-unavailable",
        .serviceUnavailable,
        "NATS is unavailable",
        means: "The gateway is not connected to NATS, or the partition has no leader.",
        remedy: "Nothing was stored. Retry with backoff, on another gateway if possible. Operators: check `/status`."
    )
}

extension Problem {
    /// - Parameter feature: the subject of a sentence.
    package static func notOnThisEngine(_ feature: String, _ members: Members = Members(), advice: String? = nil)
        -> Problem
    {
        let detail = "\(feature) is not supported on NATS JetStream."
        return Problem(.notOnThisEngine, advice.map { "\(detail) \($0)" } ?? detail, members)
    }
}
