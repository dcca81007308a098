import HTTPTypes
import TandemHTTPServer
import XCTest

/// Requests that fill the library's buffer for their connection.
class FullBufferTests: XCTestCase {
    private static let empty: String = "POST /first HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n"
    private static let chunked: String = "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
    private static let overlongLines: [String] = ["1;", "0", "1\r\na\r\n0;"].map {
        $0 + String(repeating: "0", count: 40_000)
    }

    /// A server with one loop, on which no request reaches its receive deadline. Requests for `/first` are parked.
    private func makeServer(parking parked: Parked = Parked()) throws -> ServerUnderTest {
        try ServerUnderTest(self) {
            $0.requestLoops = 1
            $0.receiveTimeout = .seconds(600)
            $0.admit = { $0.header(.authorization) == nil ? .accept(nil) : .refuse(.text("no", status: .forbidden)) }
        } handler: {
            if $0.request.path == "/first" { parked.append($0) } else { ServerUnderTest.echo($0) }
        }
    }

    /// Sends each request behind one that is parked, because the library then stops watching the socket.
    private func sendAfterSuspension(_ requests: [String]) throws -> (server: ServerUnderTest, clients: [RawClient]) {
        let parked = Parked()
        let server: ServerUnderTest = try makeServer(parking: parked)
        let clients: [RawClient] = try requests.map { request in
            let client: RawClient = try server.connect()
            try client.send(Self.empty + request)
            return client
        }
        parked.wait(for: clients.count)
        for exchange in parked.all { exchange.respond(.text("first")) }
        for client in clients { XCTAssertEqual(try client.reply().body, "first") }
        return (server, clients)
    }

    private func assertIsRefused(_ client: RawClient, file: StaticString = #filePath, line: UInt = #line) throws {
        let reply: RawClient.Reply = try client.reply()
        XCTAssertTrue([400, 413].contains(reply.status), "\(reply)", file: file, line: line)
        XCTAssertTrue(reply.closes, file: file, line: line)
    }

    func testOverlongChunkLinesAreRefusedBesideAPausedUpload() throws {
        let server: ServerUnderTest = try makeServer()
        let paused: RawClient = try server.connect()
        try paused.send(Self.chunked + "2\r\nab\r\n2")
        server.wait(for: 2, of: "body bytes") { $0.sum(\.bodyBytesInTotal) }
        let clients: [RawClient] = try Self.overlongLines.map { line in
            let client: RawClient = try server.connect()
            try client.send(Self.chunked + line)
            return client
        }
        for client in clients { try assertIsRefused(client) }
        server.wait(for: 1, of: "connections", \.connections)
        try paused.send("\r\ncd\r\n0\r\n\r\n")
        XCTAssertEqual(try paused.reply().body, "POST / abcd")
        XCTAssertEqual(server.handled.all, ["POST /"])
    }

    func testOverlongChunkLinesAfterASuspensionLeaveNothingBehind() throws {
        let forbidden: String = "POST / HTTP/1.1\r\nHost: h\r\nAuthorization: x\r\nTransfer-Encoding: chunked\r\n\r\n"
        let requests: [String] = [forbidden + Self.overlongLines[0]] + Self.overlongLines.map { Self.chunked + $0 }
        let (server, clients) = try sendAfterSuspension(requests)
        XCTAssertEqual(try clients[0].reply().status, 403)
        for client in clients.dropFirst() { try assertIsRefused(client) }
        server.wait(for: 0, of: "connections", \.connections)
        server.wait(for: 0, of: "memory", \.memoryInUse)
        XCTAssertEqual(Set(server.handled.all), ["POST /first"])
        withExtendedLifetime(clients) {}
    }

    func testClientsThatDisconnectAfterAnOverlongChunkLineLeaveNothingBehind() throws {
        let server: ServerUnderTest = try sendAfterSuspension(Self.overlongLines.map { Self.chunked + $0 }).server
        server.wait(for: 0, of: "connections", \.connections)
        server.wait(for: 0, of: "memory", \.memoryInUse)
    }

    func testRequestWithLargeCookiesIsHandledOnlyIfItGetsTheResponse() throws {
        let others: String = (10..<69).map { "c\($0)=v; " }.joined() + "last="
        try assertIsHandledOnlyIfItGetsTheResponse { bytes in
            // The library stores the cookies twice, and takes 64 more bytes for each.
            let value = String(repeating: "v", count: (bytes - 60 * 64) / 2 - others.utf8.count)
            return "POST / HTTP/1.1\r\nHost: h\r\nCookie: \(others)\(value)\r\nContent-Length: 1\r\n\r\na"
        }
    }

    func testRequestWithLargeTrailersIsHandledOnlyIfItGetsTheResponse() throws {
        try assertIsHandledOnlyIfItGetsTheResponse { bytes in
            Self.chunked + "0\r\nA: \(String(repeating: "b", count: bytes))\r\n\r\n"
        }
    }

    func testRequestWithPaddedHeadersIsHandledOnlyIfItGetsTheResponse() throws {
        try assertIsHandledOnlyIfItGetsTheResponse { bytes in
            "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nA:\(String(repeating: " ", count: bytes))b\r\n\r\n"
        }
    }

    /// Sends requests that leave less and less of the buffer. They use a reused connection, which the acceptor does
    /// not check.
    private func assertIsHandledOnlyIfItGetsTheResponse(_ request: (_ bytes: Int) -> String) throws {
        let server: ServerUnderTest = try makeServer()
        var statuses: [Int] = []
        for bytes in stride(from: 31_000, through: 32_600, by: 50) {
            let client: RawClient = try server.connect()
            try client.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
            XCTAssertEqual(try client.reply().status, 200)
            try client.send(request(bytes))
            statuses.append(try client.reply().status)
        }
        XCTAssertEqual(Set(statuses), [200, 431])
        XCTAssertEqual(server.handled.all.count { $0 == "POST /" }, statuses.count { $0 == 200 })
    }
}
