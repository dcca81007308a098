package import HTTPTypes
import Synchronization
import TandemHTTPTransport
import TandemRaft

/// Negotiates the use of `CompactFrame` for `/replicate`. Releases before 0.2.0 accept only `application/json`.
package final class CompactMediaType: Sendable {
    package static let name = "application/vnd.tandem.rpc"
    /// A frame contains its own checksum, so it needs no other header.
    package static let headers: HTTPFields = [.contentType: name]
    /// The response header with which a node advertises the type.
    package static let advertisement: HTTPField = {
        guard let field = HTTPField.Name("Accept-Post") else { preconditionFailure("invalid field name") }
        return HTTPField(name: field, value: "application/json, \(name)")
    }()

    private let accepting = Mutex<[Incarnation]>([])

    func isAccepted(by peer: Incarnation) -> Bool { accepting.withLock { $0.contains(peer) } }

    /// Records the peer's response to a JSON request. Pass nil after any failed request, because the peer may have been
    /// downgraded.
    func record(_ response: HTTPClientResponse?, from peer: Incarnation) {
        let types = response?.headers[Self.advertisement.name]?.utf8.split { $0 == 0x2C || $0 == 0x20 } ?? []
        accepting.withLock { peers in
            peers.removeAll { $0 == peer }
            if types.contains(where: { $0.elementsEqual(Self.name.utf8) }) { peers.append(peer) }
        }
    }
}
