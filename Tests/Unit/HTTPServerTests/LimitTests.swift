import Glibc
import HTTPTypes
import XCTest

@testable import TandemHTTPServer

class LimitTests: XCTestCase {
    func assertIsTurnedAway(by server: ServerUnderTest) throws {
        let surplus = try server.connect()
        XCTAssertEqual(try surplus.reply().body, "too_many_connections")
        XCTAssertTrue(try surplus.isAtEnd())
    }

    func testOversizedHeadersGet431() throws {
        let server = try ServerUnderTest(self, configure: { $0.headerBytesMax = 1000 })
        for (length, status) in [(900, 200), (1000, 431), (10_000, 431)] {
            let client = try server.connect()
            try client.send("GET / HTTP/1.1\r\nHost: h\r\nA: \(String(repeating: "b", count: length))\r\n\r\n")
            let reply = try client.reply()
            XCTAssertEqual(reply.status, status)
            XCTAssertEqual(reply.closes, status != 200)
        }
        XCTAssertEqual(server.handled.all.count, 1)
        XCTAssertEqual(server.server.metrics.refusalsTotal["headers_too_large"], 2)
    }

    func testHeadersLargerThanLibraryBufferGet431() throws {
        let server = try ServerUnderTest(self)
        let client = try server.connect()
        try? client.send("GET / HTTP/1.1\r\nHost: h\r\nA: \(String(repeating: "b", count: 100_000))\r\n\r\n")
        XCTAssertEqual(try client.reply().status, 431)
        XCTAssertEqual(server.handled.all, [])
    }

    func testOverlongURLGets414() throws {
        let server = try ServerUnderTest(self)
        for (length, status) in [(8191, 200), (8192, 414), (20_000, 414)] {
            let client = try server.connect()
            try client.send("GET /\(String(repeating: "a", count: length)) HTTP/1.1\r\nHost: h\r\n\r\n")
            XCTAssertEqual(try client.reply().status, status, "\(length)")
        }
        XCTAssertEqual(server.handled.all.count, 1)
    }

    /// A head that nearly fills the read buffer and ends with a parameter crashed libmicrohttpd 1.0.1.
    func testOverlongQueryWithoutHeadersOnReusedConnectionGets414() throws {
        let server = try ServerUnderTest(self)
        for length in [15_500, 16_300, 24_000, 32_000] {
            for start in ["", "b=", String(repeating: "b&", count: 600)] {
                let client = try server.connect()
                try client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n")
                XCTAssertEqual(try client.reply().status, 200)
                let query: String = start + String(repeating: "a", count: length - start.count)
                try client.send("GET /?\(query) HTTP/1.0\r\n\r\n")
                XCTAssertEqual(try client.reply().body, "url_too_long", "\(length) \(start.prefix(2))")
            }
        }
    }

    func testTooManyParametersGet400() throws {
        let server = try ServerUnderTest(self)
        for (separators, status) in [(220, 200), (221, 400), (600, 400), (4000, 400)] {
            let client = try server.connect()
            try client.send("GET /?\(String(repeating: "a&", count: separators)) HTTP/1.1\r\nHost: h\r\n\r\n")
            let reply = try client.reply()
            XCTAssertEqual(reply.status, status, "\(separators)")
            guard status != 200 else { continue }
            XCTAssertEqual(reply.body, "bad_request")
            XCTAssertTrue(reply.closes)
            XCTAssertEqual(try client.rest(), "")
        }
        XCTAssertEqual(server.handled.all.count, 1)
        XCTAssertEqual(server.server.metrics.refusalsTotal["bad_request"], 3)
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testTooManyParametersOnReusedConnectionGet400() throws {
        let server = try ServerUnderTest(self)
        let client = try server.connect()
        try client.send("GET /a HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try client.reply().body, "GET /a ")
        try client.send("GET /?\(String(repeating: "a&", count: 600)) HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try client.reply().status, 400)
        XCTAssertEqual(try client.rest(), "")
        XCTAssertEqual(server.handled.all, ["GET /a"])
    }

    func testOversizedBodyWithExpectContinueGets413Immediately() throws {
        let server = try ServerUnderTest(self, configure: { $0.bodyBytesMax = 10 })
        let client = try server.connect()
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 11\r\nExpect: 100-continue\r\n\r\n")
        let reply = try client.reply()
        XCTAssertEqual(reply.status, 413)
        XCTAssertTrue(reply.closes)
        XCTAssertTrue(try client.isAtEnd())
        XCTAssertEqual(server.handled.all, [])
    }

    /// Most clients read only after sending the whole request, so an earlier response would be lost in the reset.
    func testOversizedBodyGets413AfterItIsSent() throws {
        let server = try ServerUnderTest(self, configure: { $0.bodyBytesMax = 10 })
        let client = try server.connect()
        let bytes = 1_000_000
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: \(bytes)\r\n\r\n")
        for _ in 0..<100 { try client.send(String(repeating: "a", count: bytes / 100)) }
        let reply = try client.reply()
        XCTAssertEqual([reply.status, server.handled.all.count], [413, 0])
        XCTAssertEqual(reply.body, "body_too_large")
    }

    func testOversizedChunkedBodyGets413AfterItIsSent() throws {
        let server = try ServerUnderTest(self, configure: { $0.bodyBytesMax = 10 })
        let client = try server.connect()
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
        try client.send("6\r\nabcdef\r\n6\r\nabcdef\r\n0\r\n\r\n")
        XCTAssertEqual(try client.reply().status, 413)
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 10\r\n\r\nabcdefghij")
        XCTAssertEqual(try client.reply().body, "POST / abcdefghij")
    }

    func testBodyOverDiscardLimitGets413BeforeItEnds() throws {
        let server = try ServerUnderTest(self, configure: { $0.bodyBytesMax = 10 })
        let client = try server.connect()
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
        let chunk = "10000\r\n" + String(repeating: "a", count: 65536) + "\r\n"
        for _ in 0..<RequestIntake.discardedBytesMax / 65536 + 8 { try client.send(chunk) }
        let reply = try client.reply()
        XCTAssertEqual(reply.status, 413)
        XCTAssertEqual(reply.body, "body_too_large")
        XCTAssertTrue(reply.closes)
        XCTAssertTrue(try client.isAtEnd())
        XCTAssertEqual(server.handled.all, [])
        XCTAssertEqual(server.server.metrics.refusalsTotal["body_too_large"], 1)
        client.shutdownSending()
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testEndlessBodyClosesConnection() throws {
        let server = try ServerUnderTest(self, configure: { $0.bodyBytesMax = 10 })
        let client = try server.connect()
        try client.send("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
        let chunk = "10000\r\n" + String(repeating: "a", count: 65536) + "\r\n"
        XCTAssertThrowsError(try { for _ in 0..<1000 { try client.send(chunk) } }())
        XCTAssertEqual(server.handled.all, [])
    }

    func testPeersHaveHigherBodyLimit() throws {
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.bodyBytesMax = 10
                $0.peerBodyBytesMax = 20
            }
        )
        let client = try server.connect()
        try client.send("POST /replicate HTTP/1.1\r\nHost: h\r\nContent-Length: 20\r\n\r\nabcdefghijabcdefghij")
        XCTAssertEqual(try client.reply().status, 200)
        XCTAssertEqual(server.server.metrics.sum(\.connections, of: .peers), 1)
    }

    /// The library does not identify the connection whose request it cannot parse.
    func testMalformedRequestDoesNotAffectAnotherClientsUpload() throws {
        let server = try ServerUnderTest(self, configure: { $0.requestLoops = 1 })
        let upload = try server.connect()
        try upload.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 10\r\n\r\n12345")
        server.wait(for: 1, of: "requests", { $0.sum(\.requestsTotal) })
        for parameters in [410, 550, 690] {
            let other = try server.connect()
            let query = String(repeating: "a&", count: parameters)
            let fields = (1...80).map { "x\($0): y\r\n" }.joined()
            try other.send("GET /?\(query) HTTP/1.1\r\nHost: h\r\n\(fields)\r\n")
            XCTAssertEqual(try other.reply().status, 400)
        }
        try upload.send("67890")
        XCTAssertEqual(try upload.reply().status, 200)
    }

    func testConnectionIsRefusedWhenNoSlotIsFree() throws {
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.connectionsMax = 1
                $0.connectionsReservedForPeers = 0
            }
        )
        let kept = try server.connect()
        server.wait(for: 1, of: "connections", \.connections)
        try assertIsTurnedAway(by: server)
        try kept.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try kept.reply().status, 200)
    }

    /// Otherwise, a supervisor would mistake a busy process for a dead one.
    func testHealthChecksAreServedAtConnectionLimit() throws {
        let server = try ServerUnderTest(
            self,
            configure: {
                $0.connectionsMax = 1
                $0.connectionsReservedForPeers = 4
                $0.probePaths = ["/livez"]
            }
        )
        let kept = try server.connect()
        try kept.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try kept.reply().status, 200)
        let probe = try server.connect()
        try probe.send("GET /livez HTTP/1.1\r\nHost: h\r\n\r\n")
        let alive = try probe.reply()
        XCTAssertEqual(alive.status, 200)
        XCTAssertTrue(alive.closes, "the slot is reserved for peers")
        let surplus = try server.connect()
        try surplus.send("GET /other HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try surplus.reply().body, "too_many_connections")
    }

    func testConnectionIsRefusedWhenDescriptorsAreExhausted() throws {
        let server = try ServerUnderTest(self)
        var limit = rlimit()
        getrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limit)
        let usual = limit
        let firstFree = open("/dev/null", O_RDONLY)
        close(firstFree)
        limit.rlim_cur = rlim_t(firstFree) + 1
        setrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limit)
        defer {
            limit = usual
            setrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limit)
        }
        // The client uses the last descriptor, so the server's accept fails.
        try assertIsTurnedAway(by: server)
        XCTAssertEqual(server.server.metrics.descriptorShortagesTotal, 1)
        limit = usual
        setrlimit(__rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue)), &limit)
        let next = try server.connect()
        try next.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try next.reply().status, 200)
    }

    func testLargestURLAndHeadersAreAcceptedTogether() throws {
        let server = try ServerUnderTest(self)
        let client = try server.connect()
        let (path, value) = (String(repeating: "a", count: 8191), String(repeating: "b", count: 16_300))
        try client.send("GET /\(path) HTTP/1.1\r\nHost: h\r\nA: \(value)\r\n\r\n")
        XCTAssertEqual(try client.reply().status, 200)
        let parameters = String(repeating: "\(String(repeating: "a", count: 80))&", count: 99)
        let second = try server.connect()
        try second.send("GET /?\(parameters) HTTP/1.1\r\nHost: h\r\nA: \(value)\r\n\r\n")
        XCTAssertEqual(try second.reply().status, 200)
        let third = try server.connect()
        try third.send("GET /?\(String(repeating: "a&", count: 220)) HTTP/1.1\r\nHost: h\r\nA: \(value)\r\n\r\n")
        XCTAssertEqual(try third.reply().status, 200)
    }

    func testConnectionLimitRefusesClientsButAdmitsPeers() throws {
        let server = try ServerUnderTest(self, configure: { $0.connectionsMax = 2 })
        let kept = try [server.connect(), server.connect()]
        server.wait(for: 2, of: "connections", \.connections)
        let peer = try server.connect()
        try peer.send("POST /replicate HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        XCTAssertEqual(try peer.reply().status, 200)
        server.wait(for: 2, of: "connections", \.connections)
        let surplus = try server.connect()
        try surplus.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        let reply = try surplus.reply()
        XCTAssertEqual(reply.status, 503)
        XCTAssertTrue(reply.closes)
        XCTAssertNotNil(reply["date"])
        XCTAssertTrue(try surplus.isAtEnd())
        try kept[0].send("GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
        XCTAssertEqual(try kept[0].rest().prefix(12), "HTTP/1.1 200")
        server.wait(for: 1, of: "connections", \.connections)
        let late = try server.connect()
        try late.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try late.reply().status, 200)
        // An optimized build would otherwise release and close the connections after their last use above.
        withExtendedLifetime(kept) {}
    }
}
