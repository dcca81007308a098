import Dispatch
import Logging
import Messaging
import Synchronization
import TandemAPI
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica

/// The body of `/delivered`: the stamps of the leases that a member has sent to their workers.
struct DeliveryReport: Codable {
    var from: String
    var stamps: [UInt64]
}

/// Sends a forwarding node's `DeliveryReport`s to the primary.
///
/// It never retries. If a report is lost, a job whose worker crashes only gets one more attempt.
final class DeliveryReporter: Sendable {
    private let unreported = Mutex<[UInt64]>([])

    /// How long a report collects stamps. It must be far shorter than `ForwardedLeases.confirmableLeaseMin`.
    private static let delayMilliseconds = 25

    func add(_ stamps: Set<HybridTimestamp>, of node: NodeRuntime) {
        let isFirst = unreported.withLock { unreported in
            defer { unreported += stamps.map(\.rawValue) }
            return unreported.isEmpty
        }
        guard isFirst else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(Self.delayMilliseconds)) {
            self.send(from: node)
        }
    }

    private func send(from node: NodeRuntime) {
        let stamps = unreported.withLock { exchange(&$0, with: []) }
        let status = node.status
        guard let primary = status.leader, status.format?.allows(.deliveryReports) == true else { return }
        let log: @Sendable (any Error) -> Void = {
            node.logger.debug("can't report delivered leases", metadata: ["reason": "\($0)"])
        }
        do {
            let request = HTTPClientRequest.toPeer(
                at: primary.url,
                address: node.addresses[primary.url].known.address,
                PeerPath.delivered,
                try WireJSON.coded(DeliveryReport(from: node.own.id.rawValue, stamps: stamps)),
                timeout: .seconds(1)
            )
            node.client.send(request) { if case .failure(let error) = $0 { log(error) } }
        } catch {
            log(error)
        }
    }
}
