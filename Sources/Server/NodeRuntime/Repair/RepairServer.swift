import Dispatch
import FoundationEssentials
import Logging
import TandemCoding
import TandemRaft
import TandemReplica
import TandemStorage

/// Serves any readable entries, committed or not, to peers that have lost them. The receiver verifies the chain values
/// on both sides, so two nodes with corrupt logs can repair each other.
struct RepairServer: Sendable {
    let directory: DataDirectory
    let own: MemberIdentity
    let published: PublishedStatus
    let logger: Logger
    /// Called when this node can't read its own log.
    let onCorruption: @Sendable () -> Void
    private let queue = DispatchQueue(label: "tandem.copies")

    private static let responseBytesMax = 1 << 20

    /// Handles `POST /repair` on a separate thread, because it blocks on the disk.
    func answer(
        _ body: [UInt8],
        receiver: InboundRPC.Receiver,
        respond: @escaping @Sendable (PeerHTTPResponse) -> Void
    ) {
        queue.async { respond(answer(body, receiver)) }
    }

    private func answer(_ body: [UInt8], _ receiver: InboundRPC.Receiver) -> PeerHTTPResponse {
        do {
            let envelope = try WireJSON.decode(RequestEnvelope<RepairBody>.self, from: body)
            if let refusal = InboundRPC.refusal(of: envelope, receiver) { return refusal }
            // A diverged node must not serve copies, because the receiver can't always detect wrong entries by their
            // chain values.
            guard !published.status().historyDiffers else {
                return .unavailable("this node's log has diverged from a peer's: see its /status")
            }
            guard let range = envelope.body.range else { return .malformed("invalid entry range") }
            let copies = try directory.log.copies(of: range, bytesMax: Self.responseBytesMax)
            if copies.isEmpty, !directory.log.corruption.isEmpty { onCorruption() }
            let summary = directory.log.summary
            var reply = RepairReplyBody(
                entries: Data(EntryCoding.encode(copies)),
                base: summary.base.index.rawValue,
                last: summary.last.index.rawValue
            )
            if range.lowerBound <= summary.base.index {
                reply.state = try directory.base(for: envelope.from).map(RepairSnapshot.init)
            }
            let answer = ReplyEnvelope(from: own, hlc: envelope.hlc, diskFull: false, body: reply)
            return .answer(try WireJSON.encode(answer), sender: envelope.from.id)
        } catch let error as JSONSyntaxError {
            return .malformed("invalid repair request: \(error)")
        } catch {
            logger.error("can't read the entries for a peer's repair request", metadata: ["error": "\(error)"])
            return .unavailable("the entries can't be read: \(error)")
        }
    }
}
