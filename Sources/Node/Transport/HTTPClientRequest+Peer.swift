import HTTPClient
import HTTPTypes

extension HTTPClientRequest {
    /// A request to a peer. Its receiver can check the content, and may get it any number of times.
    ///
    /// - Parameters:
    ///   - url: the peer's address, with a host name or an IP address.
    ///   - address: the host's IP address, if it is known.
    ///   - stallTimeout: the most time without a byte moving.
    static func toPeer(
        at url: String,
        address: String? = nil,
        _ path: String,
        _ content: [UInt8],
        timeout: Duration,
        connectTimeout: Duration,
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
            connectTimeout: connectTimeout,
            stallTimeout: stallTimeout,
            responseBytesMax: responseBytesMax,
            isRepeatable: true
        )
        request.discardsResponseHeaders = isCompact
        return request
    }
}

extension HTTPClient {
    /// The reason why a peer gave no usable reply.
    struct NoReply: Error {
        var message: String
    }

    /// Asks a peer and waits for the answer. Only for threads that have nothing else to do.
    func ask<Reply: WireValue>(
        _ url: String,
        _ path: String,
        _ question: some WireValue,
        for reply: Reply.Type = Reply.self,
        timeout: Duration = .seconds(1),
        stallTimeout: Duration? = nil,
        responseBytesMax: Int = 64 << 10
    ) -> Result<Reply, NoReply> {
        do {
            let request = HTTPClientRequest.toPeer(
                at: url,
                path,
                try WireJSON.encode(question),
                timeout: timeout,
                connectTimeout: .seconds(1),
                stallTimeout: stallTimeout,
                responseBytesMax: responseBytesMax
            )
            switch exchange(request) {
            case .success(let response) where response.status == .ok:
                return .success(try WireJSON.decode(Reply.self, from: response))
            case .success(let response):
                let text = String(decoding: response.body.prefix(200), as: UTF8.self)
                return .failure(NoReply(message: "returned \(response.status.code): \(text)"))
            case .failure(let error): return .failure(NoReply(message: error.message))
            }
        } catch {
            return .failure(NoReply(message: "invalid response: \(error)"))
        }
    }
}
