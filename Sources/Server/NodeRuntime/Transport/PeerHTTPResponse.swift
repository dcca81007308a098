package import TandemRaft

/// The HTTP response of an internal endpoint.
package enum PeerHTTPResponse: Error {
    /// 200 with this body. The connection is tagged with `sender`, the requesting peer.
    case answer([UInt8], sender: NodeID)
    /// 400: the request does not follow this protocol.
    case malformed(String)
    /// 409: this node is not in the cluster that the request names, or does not know its sender.
    case foreign(String)
    /// 503: this node is not ready to handle the request.
    case unavailable(String)
}
