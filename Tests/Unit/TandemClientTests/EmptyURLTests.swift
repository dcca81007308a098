import XCTest

@testable import TandemClient

final class EmptyURLTests: XCTestCase {
    func testEmptyURLsAreIgnored() {
        let client = TandemClient(urls: ["", "127.0.0.1:1", " \n"])
        defer { client.close() }
        XCTAssertEqual(client.nodes.inOrder, ["http://127.0.0.1:1"])
    }

    func testCallsWithoutAURLSaySo() async {
        for urls in [[], [""], [" ", ""]] {
            let client = TandemClient(urls: urls)
            defer { client.close() }
            let calls: [() async throws -> Void] = [
                { try await client.send(from: "alice", to: "bob", content: "hello") },
                { _ = try await client.message(id: 1) },
                { _ = try await client.status() },
            ]
            for call in calls {
                do {
                    try await call()
                    XCTFail("a call succeeded without a URL")
                } catch {
                    XCTAssertTrue("\(error)".hasPrefix("rejected: the client has no URL"), "\(error)")
                }
            }
        }
    }
}
