public import Foundation
import Synchronization
public import TandemClient
import TandemLibC

/// A temporary cluster of real `tandem` processes on free local ports, for one test.
///
/// The nodes are named `a`, `b`, …, and a witness `w`. `stop()` kills them and deletes their temporary directory. They
/// also exit if the test process exits or crashes. For an unknown name, a call that can throw fails with `.misuse`.
/// ``url(of:)``, ``client(for:)`` and ``processID(of:)`` require a name from ``nodes``.
///
/// ``withThrowawayCluster(nodes:witness:secured:flags:_:)`` starts and stops one for you.
///
/// Only Linux can run the nodes. If `TANDEM_TEST_URL` lists the URLs of a cluster that already runs, tests share that
/// cluster instead, on any platform. They must then use ``name(_:)``, and a call that controls a node skips its test.
public final class ThrowawayCluster: Sendable {
    /// The node names: the initial primary, the other voters, the witness, then nodes that joined later.
    public var nodes: [String] { founders + joined.withLock { $0.map(\.name) } }
    /// The name of the witness, which votes and holds no messages; nil if there is none.
    public let witness: String?
    /// The names of the nodes that hold messages.
    public var voters: [String] { nodes.filter { $0 != witness } }
    /// The directory with a folder for each node's data and log. It does not exist if the cluster is shared.
    public let directory: URL
    /// The path of the secret file, or nil if the cluster is shared or not secured.
    public let secretFile: String?
    /// The path of the CA file for clients, or nil if the cluster is not secured.
    public let authoritiesFile: String?

    let probe: StatusProbe
    let adminToken = Mutex<String?>(nil)
    /// Empty if the nodes are this object's own processes.
    let sharedNodes: [ExistingCluster.Node]
    let namePrefix = "test-\(String(UInt64.random(in: .min ... .max), radix: 36))."
    /// Empty if the cluster is shared.
    let binary: String
    /// The initial members.
    private let founders: [String]
    private let ports: PortReservation?

    /// A node that joined later.
    private struct Joined {
        var name: String
        var ports: PortReservation
    }

    private let joined = Mutex<[Joined]>([])
    /// The `--join` flags of nodes that were added or replaced.
    private let joinFlags = Mutex<[String: [String]]>([:])
    private let flags: [String]
    private let places: [String: NodePlace]
    private let processes = Mutex<[String: NodeProcess]>([:])
    private let clients = Mutex<[TandemClient]>([])

    /// Starts a cluster and waits until all nodes are ready.
    ///
    /// A shared cluster keeps its own nodes, whatever `nodes` and `witness` say. With `flags`, the test is skipped.
    ///
    /// - Parameters:
    ///   - nodes: The number of voters: 1, 2, 3 or 5.
    ///   - witness: Whether to add a witness for automatic failover. Requires two voters. The pair continues with one
    ///     copy after a failure, unless `flags` has `--min-copies 2`.
    ///   - flags: Additional `tandem serve` flags for every node.
    ///   - directory: The parent of the cluster's directory. Defaults to the system's temporary directory.
    ///   - time: The startup timeout.
    /// - Throws: `ThrowawayClusterError`, which includes the logs if a node failed.
    public static func start(
        nodes: Int = 3,
        witness: Bool = false,
        flags: [String] = [],
        in directory: URL = FileManager.default.temporaryDirectory,
        within time: Duration = .seconds(30)
    ) async throws -> ThrowawayCluster {
        try await start(nodes: nodes, witness: witness, flags: flags, places: [:], in: directory, within: time)
    }

    /// Like the public `start`, but nodes can run on other addresses than loopback.
    ///
    /// - Parameter places: the nodes' locations. Unlisted nodes use the loopback address.
    package static func start(
        nodes: Int,
        witness: Bool,
        secured: Bool = false,
        flags: [String] = [],
        places: [String: NodePlace],
        existing: ExistingCluster? = ExistingCluster(),
        in directory: URL = FileManager.default.temporaryDirectory,
        within time: Duration = .seconds(30)
    ) async throws -> ThrowawayCluster {
        if let existing {
            if !flags.isEmpty { try skipTest(thatWould: "set flags") }
            if secured, !existing.isSecured { try skipTest(thatWould: "require tokens") }
            let cluster = ThrowawayCluster(existing, nodes: try await existing.nodes(within: time), parent: directory)
            try await cluster.waitUntilServing(within: time)
            return cluster
        }
        let cluster = try ThrowawayCluster(
            voters: nodes,
            witness: witness,
            secured: secured,
            flags: flags,
            places: places,
            parent: directory
        )
        do {
            if let file = cluster.secretFile {
                let token = try await cluster.run(["secret", "new", file])
                cluster.adminToken.withLock { $0 = token }
            }
            for node in cluster.nodes { try await cluster.launch(node) }
            try await cluster.waitUntilServing(within: time)
        } catch {
            await cluster.stop()
            throw error
        }
        return cluster
    }

    private init(
        voters count: Int,
        witness hasWitness: Bool,
        secured: Bool,
        flags: [String],
        places: [String: NodePlace],
        parent: URL
    ) throws {
        guard [1, 2, 3, 5].contains(count) else {
            throw ThrowawayClusterError(.misuse, "A cluster requires 1, 2, 3 or 5 voters, not \(count).")
        }
        guard !hasWitness || count == 2 else {
            throw ThrowawayClusterError(.misuse, "A witness requires 2 voters, not \(count).")
        }
        witness = hasWitness ? "w" : nil
        founders = ["a", "b", "c", "d", "e"].dropLast(5 - count) + (hasWitness ? ["w"] : [])
        self.flags = flags
        self.places = places
        sharedNodes = []
        binary = try TandemBinary.locate()
        ports = try PortReservation(count: founders.count)
        directory = parent.appendingPathComponent("tandem-testing-\(UUID().uuidString)")
        secretFile = secured ? directory.appendingPathComponent("tandem.secret").path : nil
        authoritiesFile = secretFile.map { $0 + ".ca.pem" }
        probe = StatusProbe(authoritiesFile: authoritiesFile)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    }

    private init(_ existing: ExistingCluster, nodes: [ExistingCluster.Node], parent: URL) {
        precondition(!nodes.isEmpty, "a shared cluster has a node")
        sharedNodes = nodes
        witness = nodes.first(where: \.isWitness)?.name
        founders = nodes.map(\.name)
        flags = []
        places = [:]
        binary = ""
        ports = nil
        directory = parent.appendingPathComponent("tandem-testing-\(UUID().uuidString)")
        secretFile = nil
        authoritiesFile = existing.authoritiesFile
        probe = StatusProbe(authoritiesFile: authoritiesFile)
        adminToken.withLock { $0 = existing.token }
    }

    deinit {
        // Cleans up after tests that forget `stop()`, without waiting.
        for process in processes.withLock({ $0.values }) { process.send(SIGKILL) }
        try? FileManager.default.removeItem(at: directory)
    }

    /// Kills all nodes and deletes their directory. A shared cluster keeps running.
    ///
    /// - Parameter printingLogs: Whether to print the tail of each node's log first, to diagnose a failed test.
    public func stop(printingLogs: Bool = false) async {
        if isShared {
            await removeNamedResources()
        } else if printingLogs {
            print(logs(lines: 400))
        }
        for client in clients.withLock({ $0 }) { client.close() }
        probe.close()
        let running = processes.withLock { $0.values.filter { $0.ended == nil } }
        for process in running { process.send(SIGKILL) }
        // Wait for the processes to exit, so that their ports are free for the next cluster.
        _ = try? await Deadline.poll(within: .seconds(10)) { running.allSatisfy { $0.ended != nil } ? true : nil }
        try? FileManager.default.removeItem(at: directory)
    }

    /// Adds a node and waits until it is ready. A voter joins as a learner, and may still be one on return.
    ///
    /// - Parameters:
    ///   - node: A name that the cluster has not used before.
    ///   - learner: Whether the node remains a learner.
    public func join(_ node: String, learner: Bool = false, within time: Duration = .seconds(30)) async throws {
        try requireOwnNodes(to: "add a node")
        guard !nodes.contains(node) else { throw ThrowawayClusterError(.misuse, "Node \(node) already exists.") }
        let late = Joined(name: node, ports: try PortReservation(count: 1))
        joined.withLock { $0.append(late) }
        try await launch(node, joiningWith: learner ? ["--learner"] : [])
        try await waitUntilServing([node], within: time)
    }

    /// Replaces a stopped node with an empty one, which joins with the same name, address and kind.
    ///
    /// - Parameter rejoining: Whether the old node is still a member and must be removed first.
    public func replace(_ node: String, rejoining: Bool = false, within time: Duration = .seconds(30)) async throws {
        try requireOwnNodes(to: "replace a node")
        try requireNode(node)
        guard running(node) == nil else { throw ThrowawayClusterError(.misuse, "Node \(node) is still running.") }
        try FileManager.default.removeItem(at: dataDirectory(of: node))
        let asWitness = node == witness ? ["--witness", "\(node)=\(url(of: node))"] : []
        try await launch(node, joiningWith: asWitness + (rejoining ? ["--rejoin"] : []))
        try await waitUntilServing([node], within: time)
    }

    private func launch(_ node: String, joiningWith flags: [String]) async throws {
        guard let host = nodes.first(where: { running($0) != nil }) else {
            throw ThrowawayClusterError(.misuse, "Node \(node) can't join: no node is running.")
        }
        joinFlags.withLock { $0[node] = ["--join", url(of: host)] + flags }
        try await launch(node)
    }

    // MARK: Addresses and paths

    private var scheme: String { secretFile == nil ? "http://" : "https://" }

    /// The URL at which clients reach a node, such as `http://127.0.0.1:20123`.
    ///
    /// A shared cluster may lack a node that the test expects. Its first node then serves that node's calls.
    public func url(of node: String) -> String {
        guard let ports else { return (sharedNodes.first { $0.name == node } ?? sharedNodes[0]).url }
        if let late = joined.withLock({ $0.first { $0.name == node } }) {
            return "\(scheme)127.0.0.1:\(late.ports.ports[0])"
        }
        guard let position = founders.firstIndex(of: node) else {
            preconditionFailure("no node \(node) in \(nodes)")
        }
        return "\(scheme)\(places[node]?.host ?? "127.0.0.1"):\(ports.ports[position])"
    }

    /// The URLs at which clients reach the nodes, in the order of `nodes`.
    public var urls: [String] { nodes.map(url(of:)) }

    /// Creates a client with all permissions, for one node or for all nodes by default. `stop()` closes it.
    public func client(for node: String? = nil) -> TandemClient {
        client(for: node, token: adminToken.withLock { $0 })
    }

    /// Creates a client that trusts the cluster's CA and sends the given token, if any. `stop()` closes it.
    public func client(for node: String? = nil, token: String?) -> TandemClient {
        var configuration = TandemClient.Configuration()
        configuration.token = token
        configuration.authoritiesFile = authoritiesFile
        let client = TandemClient(urls: node.map { [url(of: $0)] } ?? urls, configuration: configuration)
        clients.withLock { $0.append(client) }
        return client
    }

    /// A node's process id, or nil if it is not running, or the cluster is shared.
    public func processID(of node: String) -> Int32? {
        running(node)?.processID
    }

    /// A node's data directory.
    public func dataDirectory(of node: String) -> URL { directory.appendingPathComponent(node) }

    /// Everything that a node has written to its standard output and error.
    public func log(of node: String) -> String {
        // If there is no file, the node was never started.
        (try? String(contentsOf: logFile(of: node), encoding: .utf8)) ?? ""
    }

    /// The tail of each node's log, labelled with the node's name.
    public func logs(lines: Int = 40) -> String {
        guard !isShared else { return "The nodes in \(ExistingCluster.urlVariable) have their own logs." }
        return nodes.map { node in
            let last = log(of: node).split(separator: "\n").suffix(lines).joined(separator: "\n")
            return "--- node \(node), \(url(of: node)), \(state(of: node)) ---\n\(last)"
        }.joined(separator: "\n")
    }

    private func state(of node: String) -> String {
        switch processes.withLock({ $0[node] })?.ended {
        case .exited(let status): "exited with status \(status)"
        case .killed(let signal): "killed by signal \(signal)"
        case nil: "running"
        }
    }

    private func logFile(of node: String) -> URL { directory.appendingPathComponent("\(node).log") }

    // MARK: Processes

    /// Throws for an unknown name. A shared cluster accepts any name, because it may lack a node that the test expects.
    func requireNode(_ node: String) throws {
        guard isShared || nodes.contains(node) else {
            let names = nodes.joined(separator: ", ")
            throw ThrowawayClusterError(.misuse, "The cluster has no node \(node). Its nodes are: \(names).")
        }
    }

    func running(_ node: String) -> NodeProcess? {
        precondition(isShared || nodes.contains(node), "no node \(node) in \(nodes)")
        return processes.withLock { $0[node] }.flatMap { $0.ended == nil ? $0 : nil }
    }

    func lastProcess(of node: String) -> NodeProcess? {
        processes.withLock { $0[node] }
    }

    /// Starts a node's process without waiting until it is ready.
    func launch(_ node: String) async throws {
        try requireOwnNodes(to: "start a node")
        try requireNode(node)
        guard running(node) == nil else { throw ThrowawayClusterError(.misuse, "Node \(node) is already running.") }
        var arguments = (places[node]?.launcher ?? []) + [binary]
        arguments += ["serve", "--id", node] + addressFlags(of: node)
        arguments += ["--data", dataDirectory(of: node).path]
        if let secretFile { arguments += ["--secret", secretFile] }
        if witness != nil { arguments += ["--min-copies", "1"] }
        let joining = joinFlags.withLock { $0[node] }
        arguments += joining ?? []
        for other in founders where joining == nil {
            arguments += [other == witness ? "--witness" : "--voter", "\(other)=\(peerURL(of: other))"]
        }
        let process = try await NodeProcess.start(arguments + flags, log: logFile(of: node).path)
        processes.withLock { $0[node] = process }
    }

    private func addressFlags(of node: String) -> [String] {
        let url = url(of: node)
        guard let place = places[node], place.name != nil, let port = url.split(separator: ":").last else {
            return ["--listen", String(url.dropFirst(scheme.count))]
        }
        return ["--listen", "0.0.0.0:\(port)", "--host", place.host]
    }

    /// The URL at which the other nodes reach a node.
    private func peerURL(of node: String) -> String {
        let url = url(of: node)
        guard let place = places[node], let name = place.name else { return url }
        return url.replacingOccurrences(of: place.host, with: name)
    }
}
