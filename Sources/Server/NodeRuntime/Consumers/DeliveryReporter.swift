import Dispatch
import HTTPTypes
import Logging
import Synchronization
import TandemAPI
import TandemBroker
import TandemConsumers
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica

/// The body of `/delivered`: what became of the leases that a member was to send to their workers.
struct DeliveryReport: Codable {
    struct Withdrawn: Codable {
        var consumer: String
        var stamp: UInt64
        var ids: [UInt64]
    }

    var from: String
    /// The stamps of the leases that were sent.
    var stamps: [UInt64] = []
    /// The leases that the member granted as the primary, and never sent.
    var withdrawn: [Withdrawn]?
}

extension DeliveryReport.Withdrawn {
    init(_ leases: WithdrawnLeases) {
        self.init(consumer: leases.consumer.text, stamp: leases.stamp.rawValue, ids: leases.ids)
    }

    var leases: WithdrawnLeases {
        WithdrawnLeases(consumer: ExactText(consumer), stamp: HybridTimestamp(rawValue: stamp), ids: ids)
    }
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
        guard let primary = node.status.leader else { return }
        node.send(DeliveryReport(from: node.own.id.rawValue, stamps: stamps), to: primary)
    }
}

extension NodeRuntime {
    func reportWithdrawn(_ leases: [WithdrawnLeases], to primary: Primary) {
        let report = DeliveryReport(from: own.id.rawValue, withdrawn: leases.map { DeliveryReport.Withdrawn($0) })
        send(report, to: primary) { [inbox] in inbox.send(.replica(.consumers(.released(leases)))) }
    }

    fileprivate func send(
        _ report: DeliveryReport,
        to primary: Primary,
        onSuccess: @escaping @Sendable () -> Void = {}
    ) {
        let log: @Sendable (any Error) -> Void = { [logger] in
            logger.debug("can't report on leases to the primary", metadata: ["reason": "\($0)"])
        }
        do {
            let request = HTTPClientRequest.toPeer(
                at: primary.url,
                address: addresses[primary.url].known.address,
                PeerPath.delivered,
                try WireJSON.coded(report),
                timeout: .seconds(1)
            )
            client.send(request) { result in
                switch result {
                case .success(let response): if response.status == .ok { onSuccess() }
                case .failure(let error): log(error)
                }
            }
        } catch {
            log(error)
        }
    }
}
