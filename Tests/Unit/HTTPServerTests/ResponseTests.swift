import Dispatch
import HTTPTypes
import Synchronization
import TandemHTTPServer
import TestSelection
import XCTest

class ResponseTests: XCTestCase {
    private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

    func testParkedRequestAcceptsResponseFromAnotherThread() throws {
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        let client = try server.connect()
        for number in 1...3 {
            try client.send(get)
            server.wait(for: 1, of: "parked", { $0.sum(\.parked) })
            parked.all[number - 1].respond { .text("\(number)") }
            XCTAssertEqual(try client.reply().body, "\(number)")
        }
        XCTAssertEqual(server.server.metrics.sum(\.resumesTotal), 3)
    }

    func testDeliveryReceiptFailsOnlyIfTheResponseIsDroppedOrTruncated() throws {
        let failures = Log<String>()
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        func respond(_ name: String, to number: Int, bytes: Int) {
            parked.wait(for: number)
            var response = Response(status: .ok, body: [UInt8](repeating: 65, count: bytes))
            response.receipt = DeliveryReceipt { failures.append(name) }
            parked.all[number - 1].respond(response)
        }
        let client = try server.connect()
        for (number, bytes) in [(1, 10), (2, 100_000)] {
            try client.send(get)
            respond("delivered", to: number, bytes: bytes)
            XCTAssertEqual(try client.reply().body.utf8.count, bytes)
        }
        respond("second response", to: 2, bytes: 10)
        failures.wait(for: 1)
        try client.send(get)
        // The socket buffers can't hold this much.
        respond("cut off", to: 3, bytes: 32 << 20)
        _ = try client.streamHead()
        _ = consume client
        failures.wait(for: 2)
        XCTAssertEqual(failures.all, ["second response", "cut off"])
    }

    func testHalfClosedClientGetsNoResponseWhoseReceiptFails() throws {
        let failures = Log<String>()
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        let client = try server.connect()
        try client.send(get)
        parked.wait(for: 1)
        client.shutdownSending()
        var response = Response.text("job")
        response.receipt = DeliveryReceipt { failures.append("half-closed") }
        parked.all[0].respond(response)
        response.receipt = nil
        failures.wait(for: 1)
        XCTAssertThrowsError(try client.reply())
    }

    func testOnlyTheFirstOfSeveralResponsesIsSent() throws {
        let parked = Parked()
        let server = try ServerUnderTest(self) { exchange in
            if exchange.request.path == "/now" {
                exchange.respond(.text("1"))
                exchange.respond(.text("2"))
            } else {
                parked.append(exchange)
            }
        }
        let client = try server.connect()
        try client.send("GET /now HTTP/1.1\r\nHost: h\r\n\r\n" + get)
        XCTAssertEqual(try client.reply().body, "1")
        parked.wait(for: 1)
        for number in 1...3 { parked.all[0].respond(.text("\(number)")) }
        XCTAssertEqual(try client.reply().body, "1")
        parked.all[0].respond(.text("4"))
        try client.send("GET /now HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try client.reply().body, "1")
    }

    /// The handler's return, responses from other threads and the deadline all race, 1,200 times.
    func testRacingResponsesAndDeadlineProduceExactlyOneResponse() throws {
        try skipUnlessExhaustive()
        let answered = Atomic<Int>(0)
        let queue = DispatchQueue(label: "answers", attributes: .concurrent)
        let server = try ServerUnderTest(self) { exchange in
            exchange.park(until: .microseconds(300)) { .text("deadline") }
            for delay in [0, 200, 400] {
                queue.asyncAfter(deadline: .now() + .microseconds(delay)) {
                    exchange.respond {
                        answered.add(1, ordering: .relaxed)
                        return .text("answer")
                    }
                }
            }
        }
        let clients = try (0..<8).map { _ in try server.connect() }
        var bodies: [String: Int] = [:]
        for _ in 0..<150 {
            for client in clients { try client.send(get) }
            for client in clients { bodies[try client.reply().body, default: 0] += 1 }
        }
        XCTAssertEqual((bodies["answer"] ?? 0) + (bodies["deadline"] ?? 0), 1200, "\(bodies)")
        XCTAssertEqual(bodies["answer"] ?? 0, answered.load(ordering: .relaxed))
        server.wait(for: 0, of: "parked", { $0.sum(\.parked) })
    }

    func testDisconnectWhileParkedNotifiesHandler() throws {
        let told = Log<String>()
        let parked = Parked()
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.hangUpWatchDelay = .milliseconds(10)
            }
        ) { exchange in
            exchange.onHangUp { told.append(exchange.request.path) }
            parked.append(exchange)
        }
        var client: RawClient? = try server.connect()
        try client?.send(get)
        parked.wait(for: 1)
        client = nil
        told.wait(for: 1)
        server.wait(for: 0, of: "connections", \.connections)
        server.wait(for: 0, of: "parked", { $0.sum(\.parked) })
        parked.all[0].respond(.text("too late"))
        parked.all[0].onHangUp { told.append("at once") }
        XCTAssertEqual(told.all, ["/", "at once"])
        XCTAssertEqual(server.server.metrics.sum(\.hangUpsTotal), 1)
    }

    /// A callback often retains its exchange, so storing it would create a permanent retain cycle.
    func testCompletedExchangeRetainsNoCallbacks() throws {
        final class Waiter: Sendable {}
        let told = Log<String>()
        let answered = Parked()
        let server = try ServerUnderTest(self) { exchange in
            exchange.respond(.text("1"))
            answered.append(exchange)
        }
        let client = try server.connect()
        try client.send(get)
        XCTAssertEqual(try client.reply().body, "1")
        answered.wait(for: 1)
        var waiter: Waiter? = Waiter()
        weak let kept = waiter
        answered.all[0].park(until: .seconds(60)) { [waiter] in .text("\(String(describing: waiter))") }
        answered.all[0].onHangUp { told.append("at once") }
        waiter = nil
        XCTAssertNil(kept)
        XCTAssertEqual(told.all, ["at once"])
    }

    func testDisconnectAfterResponseDoesNotNotifyHandler() throws {
        let told = Log<String>()
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.hangUpWatchDelay = .zero
            }
        ) { exchange in
            exchange.onHangUp { told.append("gone") }
            DispatchQueue.global().async { exchange.respond(.text("1")) }
        }
        for _ in 0..<20 {
            let client = try server.connect()
            try client.send(get)
            XCTAssertEqual(try client.reply().body, "1")
        }
        server.wait(for: 0, of: "connections", \.connections)
        XCTAssertEqual(told.all, [])
    }

    func testResponseAfterUndetectedDisconnectClosesConnection() throws {
        let parked = Parked()
        let server = try ServerUnderTest(self) { parked.append($0) }
        for _ in 0..<20 {
            let client = try server.connect()
            try client.send(get)
        }
        parked.wait(for: 20)
        for exchange in parked.all { exchange.respond(.text("nobody reads this")) }
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testClosingAConnectionReportsTheLastTagSetOnIt() throws {
        let server = try ServerUnderTest(self) { exchange in
            exchange.tagConnection(exchange.request.query.first?.value ?? "")
            ServerUnderTest.echo(exchange)
        }
        var client: RawClient? = try server.connect()
        for name in ["b", "c"] {
            try client?.send("POST /replicate?from=\(name) HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
            _ = try client?.reply()
        }
        XCTAssertEqual(server.closedTags.all, [])
        client = nil
        server.closedTags.wait(for: 1)
        XCTAssertEqual(server.closedTags.all, ["c"])
    }

    func testTaggingAClosedConnectionReportsTheCloseImmediately() throws {
        let kept = Parked()
        let server = try ServerUnderTest(self) { exchange in
            kept.append(exchange)
            ServerUnderTest.echo(exchange)
        }
        try server.connect().send(get)
        kept.wait(for: 1)
        server.wait(for: 0, of: "connections", \.connections)
        kept.all[0].tagConnection("late")
        XCTAssertEqual(server.closedTags.all, ["late"])
    }
}
