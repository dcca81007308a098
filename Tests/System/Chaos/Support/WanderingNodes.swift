import Foundation
import TandemClient
import TandemTesting
import XCTest

/// Nodes whose addresses, flags and data directories change from one start to the next.
final class WanderingNodes {
    let directory: URL
    private let ports: PortReservation
    private let binary: String
    private var running: [String: NodeProcess] = [:]
    private var clients: [TandemClient] = []
    /// Set once the nodes use TLS and tokens.
    private var adminToken: String?
    /// Slows the links of the nodes that start from now on. `Tests/Tools/slow-link` explains the value.
    var link: String?

    private static let slowLink = URL(fileURLWithPath: #filePath + "/../../../../Tools/slow-link").standardized.path

    init(ports count: Int) throws {
        ports = try PortReservation(count: count)
        binary = try TandemBinary.locate()
        directory = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-moves-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    }

    func url(_ place: Int) -> String { "\(adminToken == nil ? "http" : "https")://127.0.0.1:\(ports.ports[place])" }

    var secretFile: String { data("secret").path }

    /// Lets `program` create a secret, and returns the flags with which nodes use it.
    func secure(with program: String) throws -> [String] {
        let result = try Shell.result(of: [program, "secret", "new", secretFile])
        guard result.status == 0 else { throw Shell.Failure(description: result.errors) }
        adminToken = result.output.trimmingCharacters(in: .newlines)
        return ["--secret", secretFile]
    }

    /// The `--voter` flags for nodes at these port indexes.
    func voters(_ places: [String: Int]) -> [String] {
        places.sorted { $0.key < $1.key }.flatMap { ["--voter", "\($0.key)=\(url($0.value))"] }
    }

    func data(_ name: String) -> URL { directory.appendingPathComponent(name) }

    /// Starts a node's process without waiting until it is ready.
    ///
    /// - Parameters:
    ///   - data: the name of its data directory. Defaults to `id`.
    ///   - program: the binary to run. Defaults to the current build.
    @discardableResult
    func start(
        _ id: String,
        at place: Int,
        _ flags: [String] = [],
        data: String? = nil,
        program: String? = nil
    ) async throws -> NodeProcess {
        let name = data ?? id
        let command: [String] = (link.map { [Self.slowLink, $0] } ?? []) + [program ?? binary, "serve"]
        let process = try await NodeProcess.start(
            command + ["--id", id, "--listen", "127.0.0.1:\(ports.ports[place])"]
                + ["--data", self.data(name).path] + flags,
            log: directory.appendingPathComponent("\(name).log").path
        )
        running[name] = process
        return process
    }

    func log(_ name: String) -> String {
        (try? String(contentsOf: directory.appendingPathComponent("\(name).log"), encoding: .utf8)) ?? ""
    }

    /// Copies a node's directory. Retries, because a running node may replace a file during the copy.
    func copy(_ name: String, to copy: String) async throws {
        try await eventually("the data of \(name) are copied") {
            try? FileManager.default.removeItem(at: data(copy))
            return try? FileManager.default.copyItem(at: data(name), to: data(copy))
        }
    }

    func stop(_ name: String) async throws {
        guard let process = running.removeValue(forKey: name) else { return }
        process.send(SIGTERM)
        _ = try await end(of: process)
    }

    func end(of process: NodeProcess) async throws -> NodeProcess.End {
        try await eventually("a process ends") { process.ended }
    }

    func client(_ places: Int..., token: String? = nil) -> TandemClient {
        var configuration = TandemClient.Configuration()
        configuration.token = token ?? adminToken
        if adminToken != nil { configuration.authoritiesFile = secretFile + ".ca.pem" }
        let client = TandemClient(urls: places.map(url), configuration: configuration)
        clients.append(client)
        return client
    }

    /// Waits until the node at `place` reports the expected member addresses.
    func waitForMembers(_ places: [String: Int], at place: Int) async throws {
        let expected = places.mapValues(url)
        let client = client(place)
        try await eventually("the members are at \(expected)") {
            let members = try? await client.status(of: self.url(place)).members
            let found = members.map { Dictionary(uniqueKeysWithValues: $0.map { ($0.id, $0.url) }) }
            return found == expected ? true : nil
        }
    }

    @discardableResult
    func eventually<Value>(_ what: String, _ condition: () async throws -> Value?) async throws -> Value {
        let end = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < end {
            if let value = try await condition() { return value }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw LoadError(description: "not in a minute: \(what)")
    }

    func stopAll(printingLogs: Bool) async {
        if printingLogs { for name in running.keys.sorted() { print("--- \(name) ---\n\(log(name))") } }
        for client in clients { client.close() }
        for process in running.values { process.send(SIGKILL) }
        for process in running.values { _ = try? await end(of: process) }
        try? FileManager.default.removeItem(at: directory)
    }
}
