import Logging
import TandemAPI
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica
import TandemSecurity
import TandemThreads

/// The periodic work of a node with a secret: reloads its files, logs their problems, and keeps connections warm.
final class TLSMaintenance: Sendable {
    private static let interval = Duration.milliseconds(500)
    private static let intervalsPerWarmUp = 4

    private let thread = WorkerThread(name: "tls-maintenance")
    private let stopping = Semaphore()

    func start(for node: NodeRuntime, logger: Logger) {
        let credentials = node.configuration.credentials
        guard credentials.mode != .off else { return }
        credentials.onChange { logger.notice("reloaded the secret file") }
        thread.start { [stopping] in
            var log = ProblemLog()
            for count in 0... {
                if stopping.wait(atMost: Self.interval) { return }
                credentials.reload()
                for line in log.note(credentials.statusProblems, now: Clocks.monotonic()) { line.write(to: logger) }
                guard count.isMultiple(of: Self.intervalsPerWarmUp) else { continue }
                do {
                    try node.warmConnections()
                } catch {
                    logger.error("cannot encode a request to peers", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    func stop() {
        stopping.signal()
        thread.join()
    }
}

extension NodeRuntime {
    /// Keeps a backup connected to the other members, so that an election does not wait for handshakes.
    fileprivate func warmConnections() throws {
        let status = status
        guard status.role == .follower, status.kind == .voter else { return }
        // Send a bootstrap probe. It has no effect, but makes the peer assign the connection to its peer loop.
        let body = try WireJSON.encode(BootstrapRequest.probe(from: status.nodeID))
        for member in status.members where member.id != status.nodeID {
            let host = addresses[member.url]
            let known = host.known
            guard known != .notFound else { continue }
            let request = HTTPClientRequest.toPeer(
                at: member.url,
                address: known.address,
                PeerPath.form,
                body,
                timeout: .seconds(1)
            )
            // A new primary needs one connection for entries, and two for heartbeats, which overlap on a slow link.
            for sender in [client, controlClient, controlClient] {
                sender.send(request) { if case .failure = $0 { host.doubt() } }
            }
        }
    }
}

extension Credentials {
    var statusProblems: [ReplicaStatus.Problem] { problems.map { .init(name: $0.name, detail: $0.detail) } }
}
