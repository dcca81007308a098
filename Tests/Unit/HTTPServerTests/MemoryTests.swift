import HTTPTypes
import TandemHTTPServer
import XCTest

class MemoryTests: XCTestCase {
    /// One upload of `body` fits, and two don't.
    private let memory = MemoryBudget(limit: 200_000)
    /// The same for `smallUpload`.
    private let smallBodyMemory = MemoryBudget(limit: 5000)
    private let smallUpload =
        "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2000\r\n\r\n" + String(repeating: "a", count: 2000)
    private let body = String(repeating: "a", count: 90_000)
    private let head = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 90000\r\n\r\n"
    private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
    private static let large = [UInt8](repeating: 65, count: 8_000_000)

    private func server(
        wait: Duration = .seconds(60),
        stall: Duration = .seconds(60),
        _ handler: @escaping @Sendable (Exchange) -> Void = ServerUnderTest.echo
    ) throws -> ServerUnderTest {
        try ServerUnderTest(
            self,
            configure: {
                ($0.memory, $0.smallBodyMemory) = (memory, smallBodyMemory)
                ($0.memoryWait, $0.stallTimeout) = (wait, stall)
            },
            handler: handler
        )
    }

    private func send(_ text: String, to server: ServerUnderTest) throws -> RawClient {
        let client = try server.connect()
        try client.send(text)
        return client
    }

    private func startUpload(to server: ServerUnderTest) throws -> RawClient {
        let client = try send(head, to: server)
        server.wait(for: 90_000, of: "reserved bytes", \.memoryInUse)
        return client
    }

    func testUploadWaitsUntilMemoryIsAvailable() throws {
        let server = try server()
        let first = try startUpload(to: server)
        let second = try send(head + body, to: server)
        server.wait(for: 1, of: "waiters", \.memoryWaiters)
        XCTAssertEqual(
            try send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\na", to: server).reply().status,
            200
        )
        XCTAssertEqual(try send(head.replacing("/ ", with: "/replicate ") + body, to: server).reply().status, 200)
        try first.send(body)
        for client in [first, second] { XCTAssertEqual(try client.reply().body, "POST / " + body) }
        server.wait(for: 0, of: "reserved bytes", \.memoryInUse)
    }

    func testSmallBodyWaitsForOtherSmallBodiesUntilTheyAreAnswered() throws {
        let parked = Parked()
        let server = try server { parked.append($0) }
        let first = try send(smallUpload, to: server)
        parked.wait(for: 1)
        let second = try send(smallUpload, to: server)
        server.wait(for: 1, of: "waiters", \.memoryWaiters)
        for (number, client) in [first, second].enumerated() {
            parked.wait(for: number + 1)
            XCTAssertEqual(parked.all[number].request.body.count, 2000)
            parked.all[number].respond(Response(status: .created))
            XCTAssertEqual(try client.reply().status, 201)
        }
        XCTAssertEqual(smallBodyMemory.usedBytes(for: .smallBodies), 0)
    }

    func testSmallBodyIsRefusedOnlyIfItsOwnBudgetIsExhausted() throws {
        let server = try server(wait: .zero)
        let large = memory.charge(memory.limit, to: .requests)
        XCTAssertEqual(try send(smallUpload, to: server).reply().status, 200)
        let small = smallBodyMemory.charge(smallBodyMemory.limit, to: .smallBodies)
        XCTAssertEqual(try send(smallUpload, to: server).reply().body, "overloaded")
        XCTAssertEqual(try send(smallUpload.replacing("/ ", with: "/replicate "), to: server).reply().status, 200)
        withExtendedLifetime((large, small)) {}
    }

    func testUploadIsRefusedBeforeTheHandlerIfNoMemoryIsAvailable() throws {
        let server = try server(wait: .zero)
        let first = try startUpload(to: server)
        XCTAssertEqual(try send(head + body, to: server).reply().body, "overloaded")
        let chunked = "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n15f90\r\n\(body)\r\n0\r\n\r\n"
        XCTAssertEqual(try send(chunked, to: server).reply().body, "overloaded")
        XCTAssertEqual(server.handled.all, [])
        try first.send(body)
        XCTAssertEqual(try first.reply().status, 200)
    }

    func testParkedGetReleasesBodyMemory() throws {
        let parked = Parked()
        let server = try server { parked.append($0) }
        let client = try send("GET" + head.dropFirst(4) + body, to: server)
        parked.wait(for: 1)
        withExtendedLifetime(client) { server.wait(for: 0, of: "reserved bytes", \.memoryInUse) }
    }

    func testStopRefusesUploadThatAwaitsMemory() throws {
        let server = try server()
        let held = memory.charge(90_000, to: .requests)
        let client = try send(head + body, to: server)
        server.wait(for: 1, of: "waiters", \.memoryWaiters)
        withExtendedLifetime(held) { server.server.stop() }
        XCTAssertEqual(try client.reply().status, 503)
    }

    func testStalledUploadLosesItsMemoryUnderPressure() throws {
        let server = try server(stall: .milliseconds(200))
        let stalled = try startUpload(to: server)
        XCTAssertEqual(try send(head + body, to: server).reply().status, 200)
        try stalled.send(body)
        XCTAssertEqual(try stalled.reply().body, "overloaded")
    }

    func testHandlerResponseIsNotReplacedWhenMemoryIsShort() throws {
        let server = try server { $0.respond(Response(status: .created, body: Self.large)) }
        let stalled = try send(get, to: server)
        server.wait(for: Self.large.count, of: "reserved bytes", \.memoryInUse)
        for client in [try send(head + body, to: server), stalled] { XCTAssertEqual(try client.reply().status, 201) }
        server.wait(for: 0, of: "reserved bytes", \.memoryInUse)
    }

    func testStalledReadersAreDisconnectedWhileMemoryIsShort() throws {
        let server = try server(stall: .milliseconds(50)) { [memory] exchange in
            guard exchange.request.path == "/stream" else {
                return exchange.respond(Response(status: .ok, body: Self.large))
            }
            exchange.respondStreaming(Response(status: .ok)).write(
                Self.large,
                holding: memory.charge(Self.large.count, to: .streams)
            )
        }
        let clients = try [get, get.replacing("/ ", with: "/stream ")].map { try send($0, to: server) }
        server.wait(for: 2, of: "disconnected clients", \.stalledClientsTotal)
        server.wait(for: 0, of: "reserved bytes", \.memoryInUse)
        for client in clients { XCTAssertLessThan(try client.rest().utf8.count, Self.large.count) }
    }
}
