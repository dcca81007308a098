import HTTPTypes
import TandemBroker
import TandemHTTPTransport

/// Classifies the outcome of one webhook request.
struct PushResult: Hashable, Sendable {
    enum Kind: String {
        /// 2xx.
        case accepted
        /// Any other 3xx or 4xx, or 500: the receiver is up, but failed this message.
        case rejected
        /// Any other 5xx, or no response to a request that was sent.
        case failed
        /// 502, 503 without `Retry-After`, or Cloudflare's 521 to 523: usually a proxy whose backend is down.
        case unavailable
        /// 429, or 503 with `Retry-After`.
        case throttled
        /// The request did not reach the receiver.
        case unreachable
        /// 410.
        case gone
    }

    var kind: Kind
    /// Never contains the URL's path or query, because users without `admin` can read it.
    var reason: String
    var retryAfter: Duration?
}

extension PushResult {
    init(_ result: Result<HTTPClientResponse, HTTPClientError>, now: Timestamp, usesProxy: Bool = false) {
        switch result {
        case .success(let response) where usesProxy && response.status == .proxyAuthenticationRequired:
            self.init(kind: .unreachable, reason: "HTTP 407: check the credentials in --push-proxy")
        case .success(let response):
            let retryAfter = response.headers[.retryAfter].flatMap { Webhook.delay(retryAfter: $0, now: now) }
            let kind = Self.kind(ofStatus: response.status.code, hasRetryAfter: retryAfter != nil)
            self.init(kind: kind, reason: "HTTP \(response.status.code)", retryAfter: retryAfter)
        case .failure(let error):
            // Use the error code, because libcurl may first have written to a pooled connection that the receiver had
            // closed.
            let hasConnected = error.code != .refused && error.code != .couldNotConnect && error.tlsFailure == nil
            let kind: Kind = hasConnected && error.mayHaveBeenReceived ? .failed : .unreachable
            let cause = usesProxy ? "through the proxy: \(error.cause)" : error.cause
            self.init(kind: kind, reason: error.tlsFailure.map(Self.explanation) ?? cause)
        }
    }

    private static func kind(ofStatus status: Int, hasRetryAfter: Bool) -> Kind {
        switch status {
        case 200..<300: .accepted
        case 410: .gone
        case 429: .throttled
        case 503 where hasRetryAfter: .throttled
        case 502, 503, 521...523: .unavailable
        case 300...500: .rejected
        default: .failed
        }
    }

    /// Explains a TLS failure. The HTTP client's own text names Tandem options that don't apply to a webhook receiver.
    private static func explanation(of failure: TLSFailure) -> String {
        switch failure {
        case .untrusted:
            "the receiver's certificate is not from a trusted authority: add its CA to the system's trust store "
                + "(/etc/ssl/certs) or to --push-ca on every node"
        case .expired: "the receiver's certificate has expired or is not valid yet: renew it, or correct the clocks"
        case .wrongName: "the receiver's certificate is not valid for this host: use a host name that it lists"
        case .rejected: "the receiver refused the TLS handshake: it must not require a client certificate"
        case .unreadableFile: "cannot load the trusted CAs: check --push-ca, or install ca-certificates on every node"
        case .notTLS: "the receiver does not use TLS on this port: correct the port, or use http://"
        }
    }
}
