package import HTTPTypes

/// Header fields that HTTPTypes has no name for.
extension HTTPField.Name {
    static let accelBuffering = name("X-Accel-Buffering")
    package static let amzTarget = name("X-Amz-Target")
    /// The client's own `wait` in a forwarded read of messages, whose URL has only the remaining time.
    package static let clientWait = name("Tandem-Wait")
    package static let cluster = name("Tandem-Cluster")
    package static let consistency = name("Consistency")
    package static let durability = name("Durability")
    package static let forwardedBy = name("Tandem-Forwarded")
    /// Marks a forwarded request that came from a node, such as one that joins through a backup.
    package static let forwardedForPeer = name("Tandem-Forwarded-Peer")
    /// Marks a forwarded request whose client used HTTPS.
    package static let forwardedHTTPS = name("Tandem-Forwarded-HTTPS")
    /// HTTPTypes exposes this header only as `HTTPRequest.authority`.
    package static let hostField = name("Host")
    package static let idempotencyKey = name("Idempotency-Key")
    package static let idempotencyReplayed = name("Idempotency-Replayed")
    package static let lastEventID = name("Last-Event-ID")
    /// In a forwarded request, asks for the leases of the response. In the response, lists them. See `LeaseReturn`.
    package static let leases = name("Tandem-Leases")
    package static let link = name("Link")
    package static let prefer = name("Prefer")
    static let preferenceApplied = name("Preference-Applied")
    package static let primary = name("Primary")
    static let rateLimit = name("RateLimit")
    package static let webhookID = name("webhook-id")
    package static let webhookSignature = name("webhook-signature")
    package static let webhookTimestamp = name("webhook-timestamp")
    /// The name of the worker that asks for leases.
    package static let worker = name("Tandem-Worker")
    /// The operation of a request that a protocol adapter has normalized.
    package static let adapterOperation = name("Tandem-Operation")
    /// The origin that the client addressed, in a request that a protocol adapter has normalized.
    package static let adapterOrigin = name("Tandem-Origin")
    /// The client's trace header, in a request that a protocol adapter has normalized.
    package static let adapterTrace = name("Tandem-Trace")

    package static func name(_ text: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(text) else { preconditionFailure("\(text) is not a field name") }
        return name
    }
}
