import HTTPTypes
import TandemHTTPServer
import XCTest

class AdmissionTests: XCTestCase {
    private func makeServer() throws -> ServerUnderTest {
        try ServerUnderTest(self) {
            $0.admit = { request in
                switch request.path {
                case "/allowed": .accept(User("bob"))
                case "/public": .acceptWithoutBody(User("anonymous"))
                default: .refuse(.text("no", status: .unauthorized))
                }
            }
        } handler: {
            $0.respond(.text("\(($0.request.attachment as? User)?.name ?? "") \($0.request.body.count)"))
        }
    }

    func testEveryRequestOnConnectionIsCheckedForAdmission() throws {
        let server = try makeServer()
        let client = try server.connect()
        for (path, body) in [
            ("/allowed", "bob 2"), ("/other", "no"), ("/public", "anonymous 2"), ("/allowed", "bob 2"),
        ] {
            try client.send("POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nhi")
            XCTAssertEqual(try client.reply().body, body)
        }
        XCTAssertEqual(server.handled.all, ["POST /allowed", "POST /public", "POST /allowed"])
    }

    func testOnlyTheStartOfADiscardedBodyIsKept() throws {
        let server = try makeServer()
        let client = try server.connect()
        try client.send("POST /public HTTP/1.1\r\nHost: h\r\nContent-Length: 400000\r\n\r\n")
        try client.send([UInt8](repeating: 65, count: 400_000))
        XCTAssertEqual(try client.reply().body, "anonymous \(Request.discardedBodyStartBytes)")
    }

    func testRefusalIsSentBeforeLargeBodyArrives() throws {
        let server = try makeServer()
        for field in [
            "Content-Length: 4000000", "Transfer-Encoding: chunked", "Content-Length: 2\r\nExpect: 100-continue",
        ] {
            let client = try server.connect()
            try client.send("POST /other HTTP/1.1\r\nHost: h\r\n\(field)\r\n\r\n")
            XCTAssertEqual(try client.reply().status, 401)
            XCTAssertEqual(server.server.metrics.memoryInUse, 0)
        }
        server.wait(for: 0, of: "connections", \.connections)
    }

    func testClientThatSendsEntireBodyFirstReceivesRefusal() throws {
        let server = try makeServer()
        let client = try server.connect()
        try client.send("POST /other HTTP/1.1\r\nHost: h\r\nContent-Length: 4000000\r\n\r\n")
        try client.send([UInt8](repeating: 65, count: 4_000_000))
        XCTAssertEqual(try client.reply().status, 401)
        XCTAssertEqual(server.handled.all, [])
    }
}

private final class User: Sendable {
    let name: String

    init(_ name: String) { self.name = name }
}
