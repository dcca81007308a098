import HTTPTypes
import Logging
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI
import TandemThreads

/// Releases the leases of a response that did not reach its client, so that they don't count as attempts.
///
/// The primary can't see the client's connection if the request was forwarded. It therefore lists the leases in a
/// header, and the forwarding node releases them if the client has disconnected. Otherwise it confirms the delivery,
/// without which the primary counts no attempt, unless the lease is too short for a confirmation.
final class LeaseReturn: Sendable {
    private let relay: Relay
    private let replica: any QueueReplica
    private let logger: Logger

    /// Replaces the consumer in the header if the leases must not be released. No name has this path segment.
    private static let noRelease = "."
    /// Begins the header's last word, which is the end of the leases.
    private static let endPrefix = "until="
    /// A quicker response is relayed even if its leases seem to have ended. Otherwise a wrong clock starves workers.
    private static let promptMax = Duration.seconds(1)

    init(relay: Relay, replica: any QueueReplica, logger: Logger) {
        self.relay = relay
        self.replica = replica
        self.logger = logger
    }

    /// Asks the primary to list the leases of its response.
    static func askForLeases(_: Request, headers: inout HTTPFields) { headers[.leases] = "1" }

    /// The receipt for a response with leases that this node has granted.
    func receipt(for leases: [Lease], of name: ExactText, request: Request) -> DeliveryReceipt {
        let authorization = request.authorization
        return DeliveryReceipt { self.release(leases, of: name, authorization: authorization) }
    }

    /// The header for a forwarding node: the consumer's path segment, the leases, and their end. A stamp that
    /// repeats the previous one is omitted, so that the largest batch fits the header size limit.
    ///
    /// - Parameter name: nil if the forwarding node must not release the leases.
    static func header(for leases: [Lease], of name: ExactText?, until end: Timestamp) -> String {
        var words = [name.map(pathSegment) ?? noRelease]
        var stamp: HybridTimestamp?
        for lease in leases {
            words.append(lease.stamp == stamp ? "\(lease.id)" : lease.description)
            stamp = lease.stamp
        }
        words.append("\(endPrefix)\(end.millisecondsSinceEpoch)")
        return words.joined(separator: " ")
    }

    /// Replaces the header in a primary's response with a receipt. Replaces the whole response if its leases have
    /// ended on the way, because another worker may already have the jobs.
    func watching(_ exchange: any Responder) -> any Responder {
        guard !exchange.request.isForwarded else { return exchange }
        let authorization = exchange.request.authorization
        let began = MonotonicInstant.now
        return TransformingResponder(exchange: exchange) { response in
            guard let header = response.header(.leases) else { return }
            response.headers[.leases] = nil
            let words = header.split(separator: " ").map(String.init)
            let leases = Self.leases(in: words.dropFirst())
            guard !leases.isEmpty else { return self.report("The primary listed no valid lease.") }
            let release: @Sendable () -> Void = {
                if words[0] != Self.noRelease { self.forward(leases, segment: words[0], authorization: authorization) }
            }
            let isPrompt = MonotonicInstant.now - began < Self.promptMax
            if !isPrompt, let end = Self.end(in: words), end <= self.replica.time {
                // The outcome is unknown to the client: the request may also have acknowledged jobs.
                response = Problem.timedOut.response(to: exchange.request)
                return release()
            }
            response.receipt = DeliveryReceipt {
                release()
            } onDelivery: {
                self.replica.confirmDelivery(of: leases)
            }
        }
    }

    private func release(_ leases: [Lease], of name: ExactText, authorization: String?) {
        let request = ConsumerRequest.consumer(name, .release(leases))
        replica.perform(request, key: nil, copies: 1, hold: relay.configuration.hold, next: nil) {
            [self] outcome in
            switch outcome {
            case .success: break
            case .failure(.leaseLost(let lost)):
                // Retry without the lost leases. A release is atomic, so they made the whole release fail.
                let remaining = Array(Set(leases).subtracting(lost))
                guard !remaining.isEmpty, remaining.count < leases.count else { return }
                release(remaining, of: name, authorization: authorization)
            case .failure(let error): report(Problem(error).detail)
            case .notAccepted(.notPrimary):
                forward(leases, segment: Self.pathSegment(of: name), authorization: authorization)
            case .notAccepted(let reason): report(Problem(reason).detail)
            }
        }
    }

    private static func leases(in words: ArraySlice<String>) -> [Lease] {
        var leases: [Lease] = []
        for word in words {
            if let id = UInt64(word), let stamp = leases.last?.stamp {
                leases.append(Lease(id: id, stamp: stamp))
            } else if let lease = Lease(word) {
                leases.append(lease)
            }
        }
        return leases
    }

    private static func end(in words: [String]) -> Timestamp? {
        guard let word = words.last, word.hasPrefix(endPrefix) else { return nil }
        return UInt64(word.dropFirst(endPrefix.count)).map { Timestamp(millisecondsSinceEpoch: $0) }
    }

    /// Sends the release to the primary, with the client's own token.
    private func forward(_ leases: [Lease], segment: String, authorization: String?) {
        var headers: HTTPFields = [.contentType: MediaType.json]
        headers[.authorization] = authorization
        let body = [UInt8].object { $0.add("leases", leases.map(\.description)) }
        let path = "/consumers/\(segment)/release"
        let request = Request(method: .post, target: path, path: path, headers: headers, body: body)
        replica.awaitPrimary(otherThan: nil, within: relay.configuration.hold) { [self] primary in
            guard let primary else { return report("No primary is known.") }
            _ = relay.forwarder.send(request, to: primary, within: relay.configuration.requestTimeout) {
                [self] result, _ in
                switch result {
                case .success(let response) where response.status.kind == .successful: break
                case .success(let response): report("The primary responded with \(response.status.code).")
                case .failure(let error): report(error.message)
                }
            }
        }
    }

    private func report(_ reason: String) {
        logger.info("failed to release undelivered leases, which will expire", metadata: ["reason": "\(reason)"])
    }

    /// Dots are escaped because libcurl resolves the segments `.` and `..`.
    private static func pathSegment(of name: ExactText) -> String {
        name.text.percentEncoded().replacing(".", with: "%2E")
    }
}
