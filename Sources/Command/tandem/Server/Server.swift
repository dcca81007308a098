import Dispatch
import Logging
import TandemCommandSupport
import TandemHTTPClient
import TandemHTTPServer
import TandemMessageIndex
import TandemNodeAPI
import TandemNodeRuntime
import TandemPush
import TandemQueueAPI
import TandemRaft
import TandemReplica
import TandemSecurity
import TandemSharedAPI
import TandemStorage
import TandemThreads

/// One node: creates and connects its components, and runs them until it is stopped.
struct Server {
    /// Why a server exits.
    private enum End: Sendable {
        case signal(String)
        case failure(String)
    }

    let configuration: ServerConfiguration
    let providers: ProviderOptions
    private let logger = Logger(label: "tandem")

    /// Returns after a clean shutdown. Throws `CommandFailure` if the node can't start or continue.
    func run() async throws {
        ProcessSettings.prepare()
        let (ends, end) = AsyncStream.makeStream(of: End.self)
        let signals = StopSignals { end.yield(.signal($0.name)) }
        defer { withExtendedLifetime(signals) {} }

        let parts = try start { end.yield(.failure($0)) }
        defer { for refresher in parts.refreshers { refresher.stop() } }
        // Don't wait for a primary: the peers may be started only after this node's start has returned.
        ServiceManager(logger: logger).reportReady()
        announce(parts.replica)
        for await reason in ends {
            switch reason {
            case .signal(let name):
                logger.notice("stopping", metadata: ["because": "\(name)"])
                await ShutdownDrain(replica: parts.replica, api: parts.api, logger: logger).run()
                return stop(parts)
            // The disk or the log can't be trusted any more, so exit without draining or writing.
            case .failure(let message):
                // A second error must not hide the one that stopped the node.
                throw failure(message, in: try? parts.directory.report())
            }
        }
    }

    private func failure(_ message: String, in directory: DirectoryReport?) -> CommandFailure {
        let node = configuration.replica
        let text = message.referringToDoctor(about: directory, name: node.id, url: node.url)
        return CommandFailure(status: .refused, message: node.credentials.showingScheme(in: text))
    }

    /// The running components of a node, from the lowest layer up.
    private struct Parts {
        var directory: DataDirectory
        /// The index of recipients and senders; nil on a witness.
        var store: MessageIndexStore?
        var client: HTTPClient
        var replica: NodeRuntime
        var api: NodeServer
        var refreshers: [KeyRefresher]
    }

    private func start(onFailure: @escaping @Sendable (String) -> Void) throws -> Parts {
        do {
            let disk = try RealDisk(path: configuration.directory)
            try RestoreTarget.requireComplete(disk, at: configuration.directory)
            let directory = try DataDirectory.open(
                on: disk,
                node: configuration.replica.id,
                incarnation: Incarnation(.random(in: .min ... .max)),
                start: .random(in: 1 ... .max),
                settings: configuration.storage
            )
            if !directory.keepsNames {
                logger.warning(
                    "the file system can't sync directories, so a power failure may lose files; move --data",
                    metadata: ["data": "\(configuration.directory)"]
                )
            }
            let isWitness = configuration.replica.ownKind(in: directory) == .witness
            let store = try isWitness ? nil : openIndex(in: directory)
            let client = HTTPClient(name: "peers", tls: configuration.replica.credentials.peerTLS, runsReceivers: true)
            var node = configuration.replica
            node.copiesMin = configuration.api.copiesMin
            node.checksTokens = configuration.api.server.credentials.mode != .off
            let replica = NodeRuntime(
                configuration: node,
                directory: directory,
                store: store,
                client: client,
                logger: Logger(label: "replica").showingScheme(of: node.credentials),
                onFailure: onFailure
            )
            let api = makeAPI(of: replica)
            // Listen first: a node that can't bind its port must not take part in elections.
            _ = try api.start()
            if !BuildMode.isOptimized {
                logger.info("this build is not optimized, and needs much more CPU time: \(BuildMode.remedy)")
            }
            let refreshers = KeyRefresher.start(
                for: configuration.api.server.credentials,
                options: providers,
                directory: configuration.directory
            )
            replica.start()
            return Parts(
                directory: directory,
                store: store,
                client: client,
                replica: replica,
                api: api,
                refreshers: refreshers
            )
        } catch let error as StorageError {
            throw failure("\(error)", in: error.report(ofDirectoryAt: configuration.directory))
        } catch let error as HTTPServerError {
            throw CommandFailure(error)
        }
    }

    private func openIndex(in directory: DataDirectory) throws(StorageError) -> MessageIndexStore {
        try directory.openIndex(
            path: "\(configuration.directory)/view.db",
            spareDescriptors: configuration.api.server.spareDescriptors
        )
    }

    private func makeAPI(of replica: NodeRuntime) -> NodeServer {
        let logger = Logger(label: "http")
        return NodeServer(configuration: configuration.api, service: replica, logger: logger) { node in
            NodeQueues(node: node, replica: replica, adapter: configuration.adapter) { activity, lifecycle in
                Pusher(configuration.api, replica: replica, activity: activity, lifecycle: lifecycle, logger: logger)
            }
        }
    }

    /// Prints a line on standard output once the node is ready.
    private func announce(_ replica: NodeRuntime) {
        let id = configuration.replica.id
        let directory = configuration.directory
        let scheme = configuration.replica.credentials.mode == .off ? "http" : "https"
        let url = scheme + configuration.replica.url.drop { $0 != ":" }
        // Wait without a practical limit, because missing peers may start at any time.
        replica.awaitPrimary(otherThan: nil, within: .seconds(365 * 86_400)) { [logger] primary in
            guard let primary else { return }
            let role = primary.id == id ? "is the primary" : "follows the primary \(primary.id)"
            let line = "tandem \(TandemVersion.text): node \(id) serves \(url) and \(role); data in \(directory)\n"
            do throws(StandardOutput.Failure) {
                try StandardOutput.write(line)
            } catch {
                // The line is only informational, so the node keeps running.
                logger.info("can't write to standard output", metadata: ["errno": "\(error.code)"])
            }
        }
    }

    private func stop(_ parts: Parts) {
        // Tell the replica that peers can't reach it any more, because draining closes their port too.
        parts.replica.leave()
        let drained = Semaphore()
        DispatchQueue(label: "tandem.drain").async { [api = parts.api, grace = configuration.drainGrace] in
            api.drain(grace: grace)
            drained.signal()
        }
        // In-flight requests normally complete within milliseconds. If this node is the leader, don't wait for slow
        // clients: the node accepts no more writes, so waiting would block the cluster.
        var isDrained = false
        repeat {
            isDrained = drained.wait(atMost: .milliseconds(500))
        } while !isDrained && parts.replica.status.role != .leader
        parts.replica.stop()
        if !isDrained { drained.wait() }
        parts.api.stop()
        parts.client.close()
        do {
            try parts.store?.close()
            try parts.directory.close()
            logger.notice("stopped")
        } catch {
            // Only log this. Everything acknowledged is on disk, and the next start recovers as after a crash.
            logger.error("failed to close the data directory", metadata: ["error": "\(error)"])
        }
    }
}
