import HTTPTypes
import TandemHTTPServer
import XCTest

class StreamTests: XCTestCase {
    private let get = "GET /s HTTP/1.1\r\nHost: h\r\nAccept: text/event-stream\r\n\r\n"
    private let head = Response(status: .ok, headers: [.contentType: "text/event-stream"], body: Array("first".utf8))

    private func server(
        _ streams: Streams,
        options: ResponseStream.Options = .init(),
        ended: Log<String> = Log()
    ) throws -> ServerUnderTest {
        let head = head
        return try ServerUnderTest(self) { exchange in
            let stream = exchange.respondStreaming(head, options: options)
            stream.onEnd { ended.append("ended") }
            streams.append(stream)
        }
    }

    func testWritesArriveInOrderAndFinishKeepsTheConnection() throws {
        let (streams, ended) = (Streams(), Log<String>())
        let server = try server(streams, ended: ended)
        let client = try server.connect()
        for round in 1...2 {
            try client.send(get)
            XCTAssertTrue(try client.streamHead().hasPrefix("HTTP/1.1 200 OK\r\n"))
            XCTAssertEqual(try client.chunk(), "first")
            streams.wait(for: round)
            let stream = streams.all[round - 1]
            for number in 0..<10 {
                XCTAssertTrue(stream.write(Array("event \(number)".utf8)))
                XCTAssertEqual(try client.chunk(), "event \(number)")
            }
            stream.finish()
            XCTAssertNil(try client.chunk())
            ended.wait(for: round)
            XCTAssertFalse(stream.write([1]))
        }
        XCTAssertEqual(server.server.metrics.sum(\.connections, of: .streams), 1)
    }

    func testBurstOfWritesArrivesCompletely() throws {
        let streams = Streams()
        let server = try server(streams)
        let client = try server.connect()
        try client.send(get)
        streams.wait(for: 1)
        let stream = streams.all[0]
        let line = String(repeating: "x", count: 99) + "\n"
        for _ in 0..<2000 { XCTAssertTrue(stream.write(Array(line.utf8))) }
        stream.finish()
        XCTAssertEqual(try client.reply().body, "first" + String(repeating: line, count: 2000))
    }

    func testClientThatDoesNotReadIsDisconnected() throws {
        let (streams, ended) = (Streams(), Log<String>())
        let server = try server(streams, options: .init(bufferBytesMax: 1000), ended: ended)
        let client = try server.connect()
        try client.send(get)
        streams.wait(for: 1)
        let piece = [UInt8](repeating: 65, count: 100_000)
        let limit = ContinuousClock.now + .seconds(20)
        while streams.all[0].write(piece), ContinuousClock.now < limit {}
        ended.wait(for: 1)
        server.wait(for: 0, of: "connections", \.connections)
    }

    /// The server detects a disconnect only after a delay, so the response starts first.
    func testStreamEndsIfClientDisconnectedBeforeItStarted() throws {
        let (exchanges, ended) = (Log<Exchange>(), Log<String>())
        let server = try ServerUnderTest(self) { exchanges.append($0) }
        var client: RawClient? = try server.connect()
        try client?.send(get)
        exchanges.wait(for: 1)
        client = nil
        let stream = exchanges.all[0].respondStreaming(head)
        stream.onEnd { ended.append("ended") }
        ended.wait(for: 1)
        server.wait(for: 0, of: "connections", \.connections)
    }

    /// Resources that the handler holds for a client, such as a subscription, must not outlive the client.
    func testHandlerIsNotifiedIfClientDisconnectsBeforeDeadline() throws {
        let (exchanges, ends) = (Log<Exchange>(), Log<String>())
        let server = try ServerUnderTest(self) { exchange in
            exchange.onHangUp { ends.append("left") }
            exchange.park(until: .milliseconds(300)) {
                ends.append("answered")
                return .text("late")
            }
            exchanges.append(exchange)
        }
        var client: RawClient? = try server.connect()
        try client?.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        exchanges.wait(for: 1)
        client = nil
        ends.wait(for: 1)
    }

    func testClientDisconnectEndsStreamImmediately() throws {
        let (streams, ended) = (Streams(), Log<String>())
        let server = try server(streams, ended: ended)
        var client: RawClient? = try server.connect()
        try client?.send(get)
        _ = try client?.streamHead()
        server.wait(for: 1, of: "waiting streams", { $0.sum(\.parked) })
        client = nil
        ended.wait(for: 1)
        XCTAssertFalse(streams.all[0].write([1]))
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testIdleStreamSendsHeartbeats() throws {
        let streams = Streams()
        let server = try server(streams, options: .init(heartbeat: (.milliseconds(20), Array(":\n\n".utf8))))
        let client = try server.connect()
        try client.send(get)
        _ = try client.streamHead()
        XCTAssertEqual(try client.chunk(), "first")
        for _ in 0..<3 { XCTAssertEqual(try client.chunk(), ":\n\n") }
    }

    func testBodylessResponsesOmitUnknownContentLength() throws {
        let ended = Log<Bool>()
        let server = try ServerUnderTest(self) { exchange in
            if exchange.request.method == .head { exchange.respondStreaming(.text("x")).onEnd { ended.append(true) } }
            exchange.respond(.text(String(exchange.request.path.dropFirst()), status: .notModified))
        }
        for (request, status, length) in [("HEAD /", 200, nil), ("GET /", 304, nil), ("GET /abc", 304, "3")] {
            let client = try server.connect()
            try client.send("\(request) HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
            let reply = try client.reply(toHead: true)
            XCTAssertEqual(reply.status, status)
            XCTAssertEqual(reply["content-length"], length)
            XCTAssertEqual(try client.rest(), "")
        }
        ended.wait(for: 1)
    }

    func testStreamStartedAfterTheResponseEndsImmediately() throws {
        let streams = Streams()
        let head = head
        let server = try ServerUnderTest(self) { exchange in
            exchange.respond(.text("1"))
            streams.append(exchange.respondStreaming(head))
        }
        let client = try server.connect()
        try client.send(get)
        XCTAssertEqual(try client.reply().body, "1")
        XCTAssertFalse(streams.all[0].write([1]))
    }

    func testDrainAndStopEndStreams() throws {
        let (streams, ended) = (Streams(), Log<String>())
        let server = try server(streams, ended: ended)
        let clients = try (0..<20).map { _ in try server.connect() }
        for client in clients { try client.send(get) }
        streams.wait(for: 20)
        server.server.drain(grace: .seconds(10))
        for client in clients { XCTAssertEqual(try client.reply().body, "first") }
        ended.wait(for: 20)
        XCTAssertEqual(server.server.metrics.connections, 0)
        server.server.stop()
    }

    func testHTTP10StreamEndsByClosingConnection() throws {
        let streams = Streams()
        let server = try server(streams)
        let client = try server.connect()
        try client.send("GET /s HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n")
        streams.wait(for: 1)
        streams.all[0].write(Array(" second".utf8))
        streams.all[0].finish()
        XCTAssertTrue(try client.rest().hasSuffix("\r\n\r\nfirst second"))
    }
}
