import HTTPTypes
import TandemHTTPTransport

/// How one attempt of a request reaches its server.
struct Destination {
    /// The URL for libcurl.
    var url: String
    /// The host to connect to instead of the one in `url`.
    var address: String?
    /// The `Host` header, if it differs from the host in `url`.
    var host: Substring?
    var tls: HTTPClientTLS?
    /// Whether plain HTTP is used because the server recently did not speak TLS.
    var isFallback = false
}

/// Applies a client's TLS settings to its requests. Belongs to the client's thread.
struct TLSDialer {
    private static let fallbackDuration = Duration.seconds(5)

    private let source: any HTTPClientTLSSource
    /// When the fallback to plain HTTP ends, by origin.
    private var fallbackEnds: [Substring: ContinuousClock.Instant] = [:]

    init(source: any HTTPClientTLSSource) { self.source = source }

    func destination(of request: HTTPClientRequest) -> Destination {
        var destination = Destination(url: request.url, address: request.address, tls: source.current)
        guard let tls = destination.tls, let name = tls.serverName, let origin = request.origin else {
            return destination
        }
        let isPlain = origin.utf8.starts(with: "http:".utf8)
        if isPlain, tls.upgrade == .never { return destination }
        if let end = fallbackEnds[origin], end > .now {
            destination.isFallback = true
            return destination
        }
        let authority = origin.utf8.drop { $0 != UInt8(ascii: "/") }.dropFirst(2)
        let colon = authority.last == UInt8(ascii: "]") ? nil : authority.lastIndex(of: UInt8(ascii: ":"))
        let port = colon.map { origin[$0...] } ?? (isPlain ? ":80" : "")
        destination.url = "https://\(name)\(port)\(request.url[origin.endIndex...])"
        destination.address = request.address ?? String(origin[authority.startIndex..<(colon ?? origin.endIndex)])
        destination.host = Substring(authority)
        return destination
    }

    /// Records the result of an attempt. Returns true if the transfer has been reset for another one.
    mutating func retries(_ transfer: HTTPTransfer, after result: Result<HTTPClientResponse, HTTPClientError>) -> Bool {
        guard let destination = transfer.destination, let tls = destination.tls, tls.serverName != nil,
            transfer.buffer == nil, let origin = transfer.request.origin
        else { return false }
        switch result {
        case .success(let response):
            source.recordHandshake(with: origin, accepted: true)
            // Retry with TLS, because the server may have been restarted to require it.
            if destination.isFallback, response.status == .forbidden {
                fallbackEnds[origin] = nil
                return transfer.resetForOtherProtocol()
            }
            // Follow redirects here, because libcurl would drop the server name, and perhaps TLS.
            return transfer.resetForRedirect(in: response)
        case .failure(let error) where error.tlsFailure == .notTLS:
            guard tls.upgrade == .ifSupported, origin.hasPrefix("http:") else { return false }
            fallbackEnds = fallbackEnds.filter { $0.value > .now }
            fallbackEnds[origin] = .now + Self.fallbackDuration
            return transfer.resetForOtherProtocol()
        case .failure(let error):
            fallbackEnds[origin] = nil
            if [.untrusted, .rejected].contains(error.tlsFailure) {
                source.recordHandshake(with: origin, accepted: false)
            }
            return false
        }
    }
}
