import Dispatch
import Logging
import SocketTestSupport
import TandemHTTPServer
import TandemTesting
import TestSelection
import XCTest

class LifecycleTests: XCTestCase {
    private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

    /// Returns a port for binding more than once. The kernel could give an ephemeral one to another process meanwhile.
    private func reservePort() throws -> UInt16 {
        let reservation = try PortReservation(count: 1)
        addTeardownBlock { withExtendedLifetime(reservation) {} }
        return reservation.ports[0]
    }

    func testStartFailsIfPortIsInUse() throws {
        let server = try ServerUnderTest(self)
        XCTAssertThrowsError(try ServerUnderTest(self, configure: { $0.port = server.port })) { error in
            XCTAssertEqual(error as? HTTPServerError, .portInUse(server.port))
        }
    }

    func testStartFailsIfHostIsNotLocalAddress() {
        for host in ["nowhere.example", "192.0.2.1", ""] {
            XCTAssertThrowsError(try ServerUnderTest(self, configure: { $0.host = host })) { error in
                XCTAssertEqual((error as? HTTPServerError)?.code, .badAddress)
            }
        }
    }

    func testPortIsFreeAgainAfterStop() throws {
        let port = try reservePort()
        let first = try ServerUnderTest(self, configure: { $0.port = port })
        let client = try first.connect()
        try client.send(get)
        _ = try client.reply()
        first.server.stop()
        let second = try ServerUnderTest(self, configure: { $0.port = first.port })
        XCTAssertEqual(second.port, first.port)
    }

    func testServerListensOnIPv6() throws {
        try XCTSkipUnless(Socket.hasIPv6, Socket.noIPv6)
        let server = try ServerUnderTest(self, configure: { $0.host = "::" })
        let client = try server.connect()
        try client.send(get)
        XCTAssertEqual(try client.reply().status, 200)
    }

    func testLocalhostBindsBothLoopbackAddresses() throws {
        try XCTSkipUnless(Socket.hasIPv6, Socket.noIPv6)
        let port = try reservePort()
        let six = try ServerUnderTest(self, configure: { ($0.host, $0.port) = ("::1", port) })
        let both = try ServerUnderTest(self, configure: { $0.host = "localhost" })
        for isIPv6 in [false, true] {
            let client = try RawClient(port: both.port, isIPv6: isIPv6)
            try client.send(get)
            XCTAssertEqual(try client.reply().status, 200)
        }
        func configure(_ configuration: inout HTTPServerConfiguration) {
            (configuration.host, configuration.port) = ("localhost", six.port)
        }
        XCTAssertThrowsError(try ServerUnderTest(self, configure: configure)) { error in
            XCTAssertEqual(error as? HTTPServerError, .portInUse(six.port, of: "::1"))
        }
        // The failed start has released the IPv4 port.
        let four = try ServerUnderTest(self, configure: { $0.port = six.port })
        XCTAssertEqual(four.port, six.port)
    }

    func testStopRespondsToParkedRequestsWith504() throws {
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        let clients = try (0..<50).map { _ in try server.connect() }
        for client in clients { try client.send(get) }
        parked.wait(for: 50)
        server.server.stop()
        for client in clients {
            let reply = try client.reply()
            XCTAssertEqual(reply.status, 504, "the request may still take effect")
            XCTAssertTrue(reply.closes)
        }
        XCTAssertEqual(server.server.metrics.connections, 0)
        parked.all[0].respond(.text("after the end"))
        server.server.stop()
    }

    func testStopUnderLoadClosesAllConnections() throws {
        let queue = DispatchQueue(label: "answers")
        let server = try ServerUnderTest(self) { exchange in queue.async { exchange.respond(.text("1")) } }
        let (port, clients) = (server.port, DispatchGroup())
        for number in 0..<8 {
            DispatchQueue(label: "client \(number)").async(group: clients) {
                // The loop ends when the server stops.
                guard let client = try? RawClient(port: port) else { return }
                while (try? client.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")) != nil, (try? client.reply()) != nil {}
            }
        }
        server.handled.wait(for: 500)
        server.server.stop()
        XCTAssertEqual(clients.wait(timeout: .now() + .seconds(20)), .success)
        XCTAssertEqual(server.server.metrics.connections, 0)
        XCTAssertEqual(server.server.metrics.sum(\.parked), 0)
    }

    func testDrainWaitsForPendingResponses() throws {
        let parked = Parked()
        let server = try ServerUnderTest(
            self,
            configure: { $0.requestLoops = 1 }
        ) { exchange in
            if exchange.request.path == "/now" { ServerUnderTest.echo(exchange) } else { parked.append(exchange) }
        }
        let (new, idle, busy) = (try server.connect(), try server.connect(), try server.connect())
        try idle.send("GET /now HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertFalse(try idle.reply().closes)
        try busy.send(get)
        parked.wait(for: 1)
        let drained = expectation(description: "drained")
        DispatchQueue.global().async {
            server.server.drain(grace: .seconds(20))
            drained.fulfill()
        }
        XCTAssertTrue(try new.isAtEnd())
        XCTAssertTrue(try idle.isAtEnd())
        parked.all[0].respond(.text("done"))
        let reply = try busy.reply()
        XCTAssertEqual(reply.body, "done")
        XCTAssertTrue(reply.closes)
        wait(for: [drained], timeout: 10)
        XCTAssertThrowsError(try server.connect())
        XCTAssertEqual(server.server.metrics.connections, 0)
    }

    func testDrainDoesNotWaitForStalledRequests() throws {
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.requestLoops = 1
                $0.drainReceiveTimeout = .milliseconds(100)
            }
        )
        let starts = [
            "GE", get + "GE", get + "GET / HTTP/1.1\r\nHos", "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\na",
        ]
        let clients = try starts.map { start in
            let client = try server.connect()
            try client.send(start)
            if start.hasPrefix(get) { XCTAssertEqual(try client.reply().status, 200) }
            return client
        }
        server.wait(for: 4, of: "requests begun") { $0.sum(\.requestsTotal, of: .requests) }
        server.wait(for: 1, of: "connections without request", \.connectionsWaiting)
        let start = ContinuousClock.now
        server.server.drain(grace: .seconds(20))
        XCTAssertLessThan(ContinuousClock.now - start, .seconds(10))
        XCTAssertEqual(server.server.metrics.connections, 0)
        for (client, start) in zip(clients, starts) {
            // The library does not report an incomplete request line, so that client gets no 503.
            let said = try client.rest()
            if start != starts[1] { XCTAssertTrue(said.hasPrefix("HTTP/1.1 503"), "\(start): \(said)") }
        }
    }

    func testRequestCompletedDuringDrainIsServed() throws {
        let server = try ServerUnderTest(self, configure: { $0.requestLoops = 1 })
        let client = try server.connect()
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\na")
        server.wait(for: 1, of: "requests begun") { $0.sum(\.requestsTotal, of: .requests) }
        let drained = expectation(description: "drained")
        DispatchQueue.global().async {
            server.server.drain(grace: .seconds(20))
            drained.fulfill()
        }
        while (try? server.connect()) != nil { usleep(1000) }
        try client.send("b")
        XCTAssertEqual(try client.reply().body, "POST / ab")
        wait(for: [drained], timeout: 10)
    }

    func testInFlightRequestsAreServedDuringDrain() throws {
        let server = try ServerUnderTest(self, configure: { $0.drainIdleTimeout = .seconds(2) })
        let (new, kept) = (try server.connect(), try server.connect())
        try kept.send(get)
        XCTAssertFalse(try kept.reply().closes)
        let drained = expectation(description: "drained")
        DispatchQueue.global().async {
            server.server.drain(grace: .seconds(20))
            drained.fulfill()
        }
        while (try? server.connect()) != nil { usleep(1000) }
        for client in [new, kept] {
            // A request that arrives before its loop learns of the drain does not close the connection.
            var closes = false
            while !closes {
                try client.send(get)
                let reply = try client.reply()
                XCTAssertEqual(reply.status, 200)
                guard reply.status == 200 else { return }
                closes = reply.closes
            }
        }
        wait(for: [drained], timeout: 10)
    }

    /// The first response has no `Connection: close`, so the client may reuse the connection.
    func testRequestAfterKeepAliveResponseIsServedDuringDrain() throws {
        let long = String(repeating: "long", count: 4 << 20)
        let server = try ServerUnderTest(
            self,
            configure: { $0.drainIdleTimeout = .seconds(2) }
        ) { exchange in
            if exchange.request.path == "/now" { ServerUnderTest.echo(exchange) } else { exchange.respond(.text(long)) }
        }
        let client = try server.connect()
        try client.send(get)
        server.wait(for: long.utf8.count, of: "bytes to send") { $0.sum(\.bodyBytesOutTotal) }
        let drained = expectation(description: "drained")
        DispatchQueue.global().async {
            server.server.drain(grace: .seconds(20))
            drained.fulfill()
        }
        while (try? server.connect()) != nil { usleep(1000) }
        let reply = try client.reply()
        XCTAssertEqual(reply.body.utf8.count, long.utf8.count)
        XCTAssertFalse(reply.closes)
        try client.send("GET /now HTTP/1.1\r\nHost: h\r\n\r\n")
        let last = try client.reply()
        XCTAssertEqual(last.status, 200)
        XCTAssertTrue(last.closes)
        wait(for: [drained], timeout: 10)
    }

    func testDrainDoesNotWaitForClientsThatDoNotRead() throws {
        try skipUnlessExhaustive()
        let long = String(repeating: "long", count: 8 << 20)
        let server = try ServerUnderTest(
            self,
            configure: { $0.drainReplyTimeout = .milliseconds(100) }
        ) { exchange in
            if exchange.request.path == "/" { return exchange.respond(.text(long)) }
            exchange.respondStreaming(.text(long)).finish()
        }
        let clients = [try server.connect(), try server.connect()]
        try clients[0].send(get)
        try clients[1].send("GET /stream HTTP/1.1\r\nHost: h\r\nAccept: text/event-stream\r\n\r\n")
        server.wait(for: 1, of: "replies begun") { $0.sum(\.bodyBytesOutTotal, of: .requests) > 0 ? 1 : 0 }
        server.wait(for: 1, of: "streams begun") { $0.sum(\.bodyBytesOutTotal, of: .streams) > 0 ? 1 : 0 }
        let start = ContinuousClock.now
        server.server.drain(grace: .seconds(60))
        XCTAssertLessThan(ContinuousClock.now - start, .seconds(20))
        XCTAssertEqual(server.server.metrics.connections, 0)
        withExtendedLifetime(clients) {}
    }

    func testDrainReturnsAfterGracePeriod() throws {
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        let client = try server.connect()
        try client.send(get)
        parked.wait(for: 1)
        server.server.drain(grace: .milliseconds(50))
        XCTAssertEqual(server.server.metrics.sum(\.parked), 1)
        server.server.stop()
        XCTAssertEqual(try client.reply().status, 504)
    }
}
