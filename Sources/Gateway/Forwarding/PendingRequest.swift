import HTTPClient
package import HTTPServer
import HTTPTypes
import Threads

/// A client's request that only the primary can answer.
struct PendingRequest: Sendable {
    let exchange: any Responder
    let begun: MonotonicInstant
    /// Until when the request may wait for a primary.
    var holdUntil: MonotonicInstant
    /// When the request must be answered.
    let answerBy: MonotonicInstant
    /// Whether the request was forwarded once, and may have been carried out.
    var isInDoubt = false
    /// Whether the request is safe to repeat, if its handler knows better than its method and headers.
    var isIdempotent: Bool?
    /// Set for clients that can't follow a redirect to the primary.
    var alwaysForwards = false
    /// The request to forward instead of the client's own.
    var rewritten: (@Sendable () -> Request)?
    /// Gives the request to this node's replica, at first and whenever the primary may have changed.
    let attempt: @Sendable (PendingRequest) -> Void

    /// - Parameters:
    ///   - wait: how long the client wants to wait for messages, in addition to everything else.
    ///   - attempt: settles the request, or hands it to `Relay.settle`.
    init(
        _ exchange: any Responder,
        configuration: GatewayConfiguration,
        wait: Duration = .zero,
        begun: MonotonicInstant = .now,
        attempt: @escaping @Sendable (PendingRequest) -> Void
    ) {
        self.begun = begun
        self.exchange = exchange
        self.attempt = attempt
        // A forwarded request is held by the node that forwarded it, so this node says at once that it is not the
        // primary.
        holdUntil = exchange.request.isForwarded ? begun : begun + configuration.hold
        answerBy = begun + configuration.requestTimeout + wait
    }

    var isRepeatable: Bool { isIdempotent ?? exchange.request.isRepeatable }

    /// How much longer the request may wait for a primary; never negative.
    var hold: Duration { max(.zero, holdUntil - .now) }

    /// Answers with a problem. It never says that nothing was stored if something may have been.
    func refuse(_ problem: Problem) { exchange.refuse(isInDoubt ? .timedOut : problem) }
}

extension Request {
    /// Whether another node forwarded the request, taking this one for the primary.
    package var isForwarded: Bool { header(.forwardedBy) != nil }

    /// Whether the request has the same effect if it is carried out twice.
    var isRepeatable: Bool { [.get, .head, .put].contains(method) || header(.idempotencyKey) != nil }

    /// Whether the answer may take as long as there is no new message.
    var waitsForMessages: Bool {
        guard [.get, .head].contains(method) else { return query.contains { $0.name == "wait" } }
        return query.contains { $0.name == "wait" || $0.name == "follow" }
            || header(.accept)?.contains(MediaType.events) ?? false
    }

    /// `originForm`, for an answer within `time`. Who has waited for a while at one primary waits for the rest at
    /// another.
    func originForm(answeredWithin time: Duration, besides requestTimeout: Duration) -> String {
        guard query.contains(where: { $0.name == "wait" }) else { return originForm }
        let left = max(.zero, time - requestTimeout) / .milliseconds(1)
        let others = query.filter { $0.name != Self.tokenParameter }.map {
            "\($0.name)=\($0.name == "wait" ? "\(Int(left.rounded(.up)))ms" : $0.value.percentEncoded())"
        }
        return "\(encodedPath)?\(others.joined(separator: "&"))"
    }

    /// The path with its percent escapes.
    var encodedPath: String { String(decoding: originForm.utf8.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self) }

    /// Path and query as sent, without the host that a request to a proxy has in front (RFC 9112 §3.2).
    /// Never contains a token.
    var originForm: String {
        if query.contains(where: { $0.name == Self.tokenParameter }) {
            let others = query.filter { $0.name != Self.tokenParameter }.map {
                "\($0.name.percentEncoded())=\($0.value.percentEncoded())"
            }
            return path.percentEncoded(keeping: "/") + (others.isEmpty ? "" : "?") + others.joined(separator: "&")
        }
        guard !target.hasPrefix("/"), let scheme = target.firstRange(of: "://") else { return target }
        let rest = target[scheme.upperBound...]
        let start = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
        return (rest[start...].hasPrefix("/") ? "" : "/") + rest[start...]
    }
}
