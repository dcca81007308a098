import Foundation
import HTTPTypes
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// System calls fail temporarily for lack of a resource. The node waits, rejects writes if necessary, and then
/// recovers.
final class ShortageTests: ChaosTestCase {
    private let http = HTTPClient(name: "shortage")

    override func tearDown() async throws {
        http.close()
        try await super.tearDown()
    }

    /// Quotas and network file systems may report a full disk only on sync.
    func testNodeRecoversFromAFullDiskDuringSync() async throws { try await lack("fdatasync", "EDQUOT", refusal: 507) }

    /// The error occurs when the log opens a new segment.
    func testNodeRecoversFromRunningOutOfDescriptors() async throws { try await lack("openat", "EMFILE", refusal: 503) }

    private func lack(_ call: String, _ error: String, refusal: Int) async throws {
        let cluster = try await startCluster(nodes: 1, flags: ["--segment-size", "1MiB"])
        let url = cluster.url(of: "a")
        let process = try XCTUnwrap(cluster.processID(of: "a"))
        var taken: Set<String> = []
        for number in 0..<3 {
            let status = try await Self.send(number, to: url, http)
            XCTAssertEqual(status, 201)
            taken.insert(Self.content(number))
        }
        let shortage = try SystemCalls(of: process, in: cluster.directory, names: call, error: error)
        // Writes that hit the shortage wait for their response. Later ones are soon rejected.
        let sent = try await withThrowingTaskGroup(of: (Int, Int).self) { group in
            var next = 3
            var answers: [Int: Int] = [:]
            let deadline = ContinuousClock.now + .seconds(20)
            while !answers.values.contains(refusal), ContinuousClock.now < deadline {
                let number = next
                next += 1
                group.addTask { [http] in (number, try await Self.send(number, to: url, http)) }
                try await Task.sleep(for: .milliseconds(10))
                if next % 8 == 0, let (answered, status) = try await group.next() { answers[answered] = status }
            }
            _ = try shortage.stop()
            for try await (answered, status) in group { answers[answered] = status }
            return answers
        }
        XCTAssertTrue(sent.values.contains(refusal), "\(sent)")
        XCTAssertEqual(cluster.processID(of: "a"), process, "the node goes on")
        taken.formUnion(sent.filter { $0.value == 201 }.map { Self.content($0.key) })
        let deadline = ContinuousClock.now + .seconds(20)
        while try await Self.send(1_000_000, to: url, http) != 201 {
            guard ContinuousClock.now < deadline else { return XCTFail("writes don't go on by themselves") }
            try await Task.sleep(for: .milliseconds(20))
        }
        taken.insert(Self.content(1_000_000))
        try await cluster.kill("a")
        try await cluster.restart("a")
        let held = Set(try await History.read(from: url).messages.map(\.content))
        XCTAssertEqual(taken.subtracting(held).map { $0.prefix(9) }, [], "what was acknowledged is there")
    }

    private static func content(_ number: Int) -> String { "\(number) " + String(repeating: "x", count: 32 << 10) }

    private static func send(_ number: Int, to url: String, _ http: HTTPClient) async throws -> Int {
        let body = try JSONEncoder().encode(["sender": "filler", "recipient": "disk", "content": content(number)])
        return try await http.send(
            HTTPClientRequest(
                method: .post,
                url: url + "/messages",
                headers: [.contentType: "application/json"],
                body: Array(body)
            )
        ).status.code
    }
}
