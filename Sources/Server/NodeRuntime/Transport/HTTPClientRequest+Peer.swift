import HTTPTypes
import TandemHTTPTransport
import TandemReplica

extension HTTPClientRequest {
    /// The time for TCP's and TLS's handshakes with a peer. They can take longer than Raft's timers.
    static let peerConnectTimeout = Duration.seconds(3)

    /// A request to a peer. It carries a checksum, and is safe to deliver more than once.
    ///
    /// - Parameters:
    ///   - url: the peer's address, with a host name or an IP address.
    ///   - address: the host's IP address, if it is known.
    ///   - stallTimeout: the longest time without sending or receiving a byte.
    static func toPeer(
        at url: String,
        address: String? = nil,
        _ path: String,
        _ content: [UInt8],
        timeout: Duration,
        stallTimeout: Duration? = nil,
        responseBytesMax: Int = 64 << 10
    ) -> HTTPClientRequest {
        let isCompact = CompactFrame.matches(content)
        var request = HTTPClientRequest(
            method: .post,
            url: url + path,
            address: address,
            headers: isCompact ? CompactMediaType.headers : WireJSON.headers(for: content),
            body: content,
            timeout: timeout,
            connectTimeout: peerConnectTimeout,
            stallTimeout: stallTimeout,
            responseBytesMax: responseBytesMax,
            isRepeatable: true
        )
        request.discardsResponseHeaders = isCompact
        if timeout < peerConnectTimeout { request.gracePeriod = peerConnectTimeout }
        return request
    }
}

extension WireJSON {
    /// Decodes a peer's reply, and verifies its digest.
    static func reply<Reply: WireValue>(from result: Result<HTTPClientResponse, HTTPClientError>) -> Result<
        Reply, NoReply
    > {
        reply(from: result) { try decode(Reply.self, from: $0) }
    }

    static func reply<Reply>(
        from result: Result<HTTPClientResponse, HTTPClientError>,
        _ decode: (HTTPClientResponse) throws -> Reply
    ) -> Result<Reply, NoReply> {
        switch result {
        case .success(let response) where response.status == .ok:
            return Result { try decode(response) }.mapError { NoReply(message: "invalid response: \($0)") }
        case .success(let response):
            let text = String(decoding: response.body.prefix(200), as: UTF8.self)
            return .failure(NoReply(message: "returned \(response.status.code): \(text)"))
        case .failure(let error): return .failure(NoReply(message: error.message))
        }
    }
}
