import FoundationEssentials
import Glibc
import HTTPTypes
import Logging
import Synchronization
import TandemAPI
import TandemBroker
import TandemHTTPClient
import TandemHTTPServer
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// Real replicas in this process: real disks in a temporary directory, real HTTP between them, no gateway.
final class LocalCluster {
    /// One node. Its server keeps its port across restarts of the replica.
    final class Node {
        let id: NodeID
        let kind: Membership.Member.Kind
        let path: String
        let server: HTTPServer
        let endpoint = Endpoint()
        var url = ""
        /// An optional disk with fault injection, used instead of the real one.
        var faultyDisk: FaultyDisk?
        var running: Running?
        /// Whether the test expects the replica to fail. `endpoint.failure` then has the reason.
        var mayFail = false

        init(id: NodeID, kind: Membership.Member.Kind, path: String) {
            self.id = id
            self.kind = kind
            self.path = path
            let endpoint = endpoint
            var configuration = HTTPServerConfiguration()
            configuration.peerPaths = PeerPath.all
            configuration.requestLoops = 1
            server = HTTPServer(
                configuration: configuration,
                logger: LocalCluster.logger,
                handler: { endpoint.handle($0) },
                connectionClosed: { endpoint.connectionClosed($0) },
                refusal: { _, _ in Response(status: .badRequest) }
            )
        }
    }

    struct Running {
        var replica: NodeRuntime
        var directory: DataDirectory
        var store: MessageIndexStore?
        var client: HTTPClient
    }

    /// Routes requests to the node's current replica.
    final class Endpoint: Sendable {
        private let replica = Mutex<NodeRuntime?>(nil)
        let failure = Mutex<String?>(nil)
        /// Modifies request and response bodies in transit.
        let corruption = Mutex<@Sendable ([UInt8]) -> [UInt8]>({ content in content })

        func attach(_ replica: NodeRuntime?) { self.replica.withLock { $0 = replica } }

        func handle(_ exchange: Exchange) {
            guard let replica = replica.withLock({ $0 }) else {
                return exchange.respond(Response(status: .serviceUnavailable))
            }
            let request = exchange.request
            let corruption = corruption.withLock { corruption in corruption }
            replica.handleRPC(
                path: request.path,
                body: corruption(request.body),
                digest: request.header(ContentDigest.fieldName)
            ) { response in
                switch response {
                case .answer(let body, let sender):
                    exchange.tagConnection(sender.rawValue)
                    let headers: HTTPFields = [ContentDigest.fieldName: ContentDigest.fieldValue(of: body)]
                    exchange.respond(Response(status: .ok, headers: headers, body: corruption(body)))
                case .malformed(let reason), .foreign(let reason), .unavailable(let reason):
                    exchange.respond(Response(status: .conflict, body: Array(reason.utf8)))
                }
            }
        }

        func connectionClosed(_ tag: String) {
            replica.withLock { $0 }?.connectionEnded(with: NodeID(tag))
        }
    }

    static let logger: Logger = {
        var logger = Logger(label: "tests", factory: { _ in SwiftLogNoOpLogHandler() })
        logger.logLevel = .critical
        return logger
    }()

    private(set) var nodes: [Node] = []
    /// The duration of one scrub on each node; nil disables scrubbing.
    var scrubInterval: Duration?
    /// A node with a full disk rejects messages once its segment has only this many bytes left.
    var lowWaterBytes = StorageSettings().lowWaterBytes
    /// A long timeout, so that a busy machine does not cause an election during a test.
    var replicaSettings = RaftSettings(electionTimeout: .milliseconds(500))
    var checksTokens = false
    private let root: String

    init(_ count: Int, witness: Bool = false) throws {
        root = try Self.temporaryDirectory()
        for position in 0..<count {
            let id = NodeID(String(UnicodeScalar(UInt8(ascii: "a") + UInt8(position))))
            nodes.append(Node(id: id, kind: .voter, path: "\(root)/\(id)"))
        }
        if witness { nodes.append(Node(id: "w", kind: .witness, path: "\(root)/w")) }
        for node in nodes { node.url = "http://127.0.0.1:\(try node.server.start())" }
    }

    func startAll() throws {
        for node in nodes { try start(node) }
    }

    /// - Parameter meanwhile: runs after the log is opened and before the replica starts.
    func start(_ node: Node, meanwhile: () throws -> Void = {}) throws {
        try open(node, meanwhile: meanwhile).start()
    }

    /// Creates a replica that handles requests, but runs no threads until it is started.
    func open(_ node: Node, meanwhile: () throws -> Void = {}) throws -> NodeRuntime {
        var settings = StorageSettings()
        settings.segmentBytes = 1 << 20
        settings.firstSegmentBytes = 1 << 18
        settings.reserveBytes = 1 << 16
        settings.lowWaterBytes = lowWaterBytes
        let directory = try DataDirectory.open(
            on: node.faultyDisk ?? RealDisk(path: node.path),
            node: node.id,
            incarnation: Incarnation(.random(in: 1 ... .max)),
            start: .random(in: 1 ... .max),
            settings: settings
        )
        try meanwhile()
        let client = HTTPClient(name: "peers-\(node.id)")
        let members = nodes.map { ListedMember(id: $0.id, kind: $0.kind, url: $0.url) }
        let store = try node.kind == .witness ? nil : directory.openIndex(path: node.path + "/view.db")
        var configuration = NodeConfiguration(
            id: node.id,
            url: node.url,
            members: members,
            settings: replicaSettings,
            seed: .random(in: .min ... .max),
            scrubInterval: scrubInterval
        )
        configuration.checksTokens = checksTokens
        let replica = NodeRuntime(
            configuration: configuration,
            directory: directory,
            store: store,
            client: client,
            logger: Self.logger,
            onFailure: { [id = node.id, endpoint = node.endpoint, mayFail = node.mayFail] reason in
                if !mayFail { XCTFail("\(id): \(reason)") }
                endpoint.failure.withLock { $0 = reason }
            }
        )
        node.running = Running(replica: replica, directory: directory, store: store, client: client)
        node.endpoint.attach(replica)
        return replica
    }

    func stop(_ node: Node) throws {
        guard let running = node.running else { return }
        node.endpoint.attach(nil)
        running.replica.stop()
        running.client.close()
        // Close the index now: SQLite deletes its auxiliary files on close, and a test may replace them.
        try running.store?.close()
        try running.directory.close()
        node.running = nil
    }

    /// Stops a node whose disk has failed.
    func stopWithoutItsDisk(_ node: Node) throws {
        node.endpoint.attach(nil)
        node.running?.replica.stop()
        node.running?.client.close()
        do {
            try node.running?.store?.close()
        } catch  where !FileManager.default.fileExists(atPath: node.path) {
            // The index can't write its last batch into a deleted directory.
        }
        node.running = nil
    }

    func stopAll() throws {
        for node in nodes { try stop(node) }
    }

    func tearDown() throws {
        try stopAll()
        for node in nodes { node.server.stop() }
        try FileManager.default.removeItem(atPath: root)
    }

    private static func temporaryDirectory() throws -> String {
        let path = FileManager.default.temporaryDirectory.path + "/tandem-cluster-\(UInt64.random(in: 0 ... .max))"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        return path
    }
}

// Operations for tests.
extension LocalCluster {
    struct TimedOut: Error, CustomStringConvertible {
        var description: String
    }

    var replicas: [NodeRuntime] { nodes.compactMap { $0.running?.replica } }

    /// Polls until the condition returns a value. The timeout allows for slow and busy machines.
    @discardableResult
    func eventually<Value>(
        _ what: String,
        within time: Duration = .seconds(60),
        _ condition: () -> Value?
    ) throws -> Value {
        let end = Clocks.monotonic() + time
        while Clocks.monotonic() < end {
            if let value = condition() { return value }
            usleep(2000)
        }
        throw TimedOut(description: "\(what): \(replicas.map(\.status))")
    }

    func primary() throws -> Node {
        try eventually("a primary") {
            nodes.first { node in
                guard let status = node.running?.replica.status else { return false }
                return status.role == .leader && status.isReady
            }
        }
    }

    func send(
        _ content: String,
        to node: Node,
        recipient: String = "bob",
        copies: Int = 1,
        hold: Duration = .seconds(5)
    ) throws -> WriteOutcome {
        guard let replica = node.running?.replica else { throw TimedOut(description: "\(node.id) does not run") }
        let draft = Draft(sender: "alice", recipient: recipient, content: content)
        return try wait { done in
            replica.propose([Command.unstampedPayload(of: draft)], copies: copies, hold: hold, completion: done)
        }
    }

    func read(from node: Node, hold: Duration = .seconds(5)) throws -> ReadOutcome {
        guard let replica = node.running?.replica else { throw TimedOut(description: "\(node.id) does not run") }
        return try wait { done in replica.read(hold: hold, completion: done) }
    }

    /// Reads the contents of all matching messages, page by page.
    func contents(
        on node: Node,
        recipient: String? = nil,
        through: UInt64,
        newestFirst: Bool = false
    ) throws -> [String] {
        guard let reader = node.running?.replica.reader else { throw TimedOut(description: "\(node.id) does not run") }
        var contents: [String] = []
        var query = MessageQuery(MessageFilter(recipient: recipient), after: 0, through: through, limit: 3)
        if newestFirst { query.order = .descending }
        while true {
            let page = try wait { [query] done in reader.page(query, completion: done) }.get()
            contents += page.messages.map(\.content)
            guard page.more else { return contents }
            if newestFirst { query.through = page.scannedThrough - 1 } else { query.after = page.scannedThrough }
        }
    }

    private final class Slot<Value: Sendable>: Sendable {
        let value = Mutex<Value?>(nil)
    }

    func wait<Value: Sendable>(
        within time: Duration = .seconds(60),
        _ start: (@escaping @Sendable (Value) -> Void) -> Void
    ) throws -> Value {
        let slot = Slot<Value>()
        start { value in slot.value.withLock { $0 = value } }
        return try eventually("an outcome", within: time) { slot.value.withLock { $0 } }
    }
}
