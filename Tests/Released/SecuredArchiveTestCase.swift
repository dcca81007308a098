import Foundation
import ProcessTestSupport
import TandemTesting
import XCTest

/// Runs the current program on an archive that was written with `Directories/secured.sh`.
///
/// Leases and schedules depend on the date, so nodes and clients run with their clocks set to the archive's time.
class SecuredArchiveTestCase: XCTestCase {
    private var unpacked: ReleasedArchive?
    var archive: ReleasedArchive { get throws { try XCTUnwrap(unpacked) } }
    /// What precedes a command to set its clock.
    private var clock: [String] = []
    private(set) var now: UInt64 = 0

    override func setUp() async throws {
        try XCTSkipUnless(TestEnvironment.current.runsSystemTests, TestEnvironment.skipReason)
    }

    override func tearDown() async throws {
        try await unpacked?.remove(printingLogs: testRun?.totalFailureCount != 0)
    }

    // MARK: Assertions

    /// Asserts that the first node returns what the released program returned for `count` requests.
    func assertRecordedResponses(count: Int, except excluded: Set<String>, ignoring fields: Set<String>) throws {
        var responses = try XCTUnwrap(json(archive.text(of: "responses.json")) as? [String: [String: Any]])
        responses["/messages?limit=1000"] = try XCTUnwrap(json(archive.text(of: "messages.json")) as? [String: Any])
        XCTAssertEqual(responses.count, count)
        for (target, expected) in responses where !excluded.contains(target) {
            // The link to the next page has the log's last index, which grows with each election.
            let stable = expected.filter { !($0.key == "next" && $0.value is String) && !fields.contains($0.key) }
            assertContains(try call(200, "GET \(target)"), stable, at: target)
        }
    }

    /// A new primary accepts messages until it has counted the stored ones.
    func assertQuotaRefuses() throws {
        try waitUntilAvailable("GET /retention/usage")
        try call(507, "POST /messages", #"{"sender":"shop","recipient":"inbox.bob","content":"third"}"#)
    }

    /// Compares JSON values. An object may have more members than expected.
    func assertContains(_ found: Any?, _ expected: Any, at path: String) {
        switch (found, expected) {
        case (let found as [String: Any], let expected as [String: Any]):
            for (name, value) in expected { assertContains(found[name], value, at: "\(path).\(name)") }
        case (let found as [Any], let expected as [Any]):
            XCTAssertEqual(found.count, expected.count, path)
            for (found, expected) in zip(found, expected) { assertContains(found, expected, at: "\(path)[]") }
        default: XCTAssertEqual(serialized(found ?? "missing"), serialized(expected), path)
        }
    }

    private func serialized(_ value: Any) -> String {
        let data = Result { try JSONSerialization.data(withJSONObject: [value]) }
        XCTAssertNoThrow(try data.get())
        return String(decoding: (try? data.get()) ?? Data(), as: UTF8.self)
    }

    // MARK: Nodes and requests

    func unpack(_ name: String, after seconds: UInt64 = 60) throws {
        unpacked = try ReleasedArchive(name)
        now = try XCTUnwrap(UInt64(archive.text(of: "time.txt"))) + seconds
        let offset = Int(now) - Int(Date().timeIntervalSince1970)
        clock = FakeClock.prefix(offset: "\(offset < 0 ? "" : "+")\(offset)")
    }

    func start(_ nodes: [ReleasedArchive.Node]) async throws {
        let flags = ["--secret", "secret", "--push-to", "http://127.0.0.1:24819", "--election-timeout", "1s"]
        try await archive.start(nodes, scheme: "https", flags: flags, prefix: clock)
        try waitUntilAvailable("GET /consumers/jobs")
    }

    func waitUntilAvailable(_ request: String) throws {
        let retries = ["--retry", "60", "--retry-delay", "1", "--retry-all-errors", "--fail", "--no-show-error"]
        try call(200, request, options: bearer("admin") + retries)
    }

    /// Replaces the archive's nodes with one node that is restored from its backup.
    func restoreBackup() async throws {
        let node = try archive.nodes[0]
        try archive.run(["rm", "--recursive"] + archive.nodes.map(\.name))
        let restore = ["restore", "backup", "--data", node.name, "--advertise", "https://127.0.0.1:\(node.port)"]
        try archive.run(clock + [TandemBinary.locate()] + restore)
        try await start([node])
    }

    /// Runs a client command against the first node, and returns its output.
    func tandem(_ arguments: String...) throws -> String {
        let connection = ["--url", "https://127.0.0.1:\(try archive.nodes[0].port)", "--secret", "secret"]
        return try archive.run(clock + [TandemBinary.locate()] + arguments + connection)
    }

    func bearer(_ user: String) throws -> [String] {
        ["--oauth2-bearer", try archive.text(of: "\(user).token")]
    }

    private func json(_ text: String) throws -> Any { try JSONSerialization.jsonObject(with: Data(text.utf8)) }

    /// Sends a request to the first node with curl, by default as the administrator, and asserts its status.
    @discardableResult
    func call(_ status: Int, _ request: String, _ body: String? = nil, options: [String]? = nil) throws
        -> [String: Any]
    {
        let words = request.split(separator: " ").map(String.init)
        var curl = ["curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", "30"]
        curl += ["--cacert", "secret.ca.pem", "--write-out", "%{http_code}", "--request", words[0]]
        curl += ["https://127.0.0.1:\(try archive.nodes[0].port)\(words[1])"]
        if let body { curl += ["--header", "Content-Type: application/json", "--data", body] }
        let output = try archive.run(clock + curl + (options ?? bearer("admin")))
        XCTAssertEqual(String(output.suffix(3)), "\(status)", "\(request): \(output)")
        let response = String(output.dropLast(3))
        return response.isEmpty ? [:] : try XCTUnwrap(json(response) as? [String: Any])
    }

    func leaseJobs(of queue: String = "jobs") throws -> [String] {
        let deliveries = try call(200, "POST /consumers/\(queue)/lease", #"{"max":10}"#)["deliveries"]
        return try XCTUnwrap(deliveries as? [[String: Any]]).map {
            try XCTUnwrap(($0["message"] as? [String: Any])?["content"] as? String)
        }
    }
}
