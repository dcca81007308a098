import SocketTestSupport
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// What a timeout does to the request's connection, and to the others.
final class SilenceTests: HTTPClientTestCase {
    private let arrived = DispatchSemaphore(value: 0)
    private let released = DispatchSemaphore(value: 0)
    private let ended = DispatchSemaphore(value: 0)

    /// The server never answers `/silent`, and answers `/held` once the test releases it.
    private func startServer() throws -> TestServer {
        try serve { [arrived, released, ended] connection in
            while let request = connection.readRequest() {
                if request.line.contains("/held") {
                    arrived.signal()
                    _ = released.wait(timeout: .now() + 30)
                }
                if !request.line.contains("/silent") { connection.respond(body: "ok") }
            }
            ended.signal()
        }
    }

    private func hold(on server: TestServer) -> Outcome {
        let outcome = Outcome()
        client.send(HTTPClientRequest(url: server.url + "/held", isRepeatable: false)) { outcome.set($0) }
        XCTAssertEqual(arrived.wait(timeout: .now() + 30), .success)
        return outcome
    }

    func testTimeoutEndsOnlyTheIdleConnectionsOfItsOrigin() throws {
        let (server, other) = (try startServer(), try startServer())
        let pooled = [server, server, server, server, other].map(hold)
        for _ in pooled { released.signal() }
        for outcome in pooled { XCTAssertEqual(outcome.wait()?.text, "ok") }
        let busy = hold(on: server)

        let silent = HTTPClientRequest(url: server.url + "/silent", timeout: .milliseconds(300))
        XCTAssertEqual(try failure(of: silent).code, .timedOut)
        for url in [server.url, other.url] {
            XCTAssertEqual(try send(HTTPClientRequest(url: url, isRepeatable: false)).text, "ok")
        }
        XCTAssertEqual([server.connectionCount, other.connectionCount], [5, 1])
        released.signal()
        XCTAssertEqual(busy.wait()?.text, "ok")
    }

    func testLateResponseLeavesItsConnectionForTheNextRequest() throws {
        let server = try startServer()
        let late = Outcome()
        var request = HTTPClientRequest(url: server.url + "/held", timeout: .milliseconds(20))
        request.gracePeriod = .seconds(60)
        request.onLateResponse = { late.set(.success($0)) }
        XCTAssertEqual(try failure(of: request).code, .timedOut)
        released.signal()
        XCTAssertEqual(late.wait()?.text, "ok")
        XCTAssertEqual(try send(HTTPClientRequest(url: server.url)).text, "ok")
        XCTAssertEqual(server.connectionCount, 1)
    }

    func testOnlyFourRequestsToAHungServerKeepTheirConnections() throws {
        var request = HTTPClientRequest(url: try startServer().url + "/silent", timeout: .milliseconds(50))
        request.gracePeriod = .seconds(60)
        for _ in 0..<6 { XCTAssertEqual(try failure(of: request).code, .timedOut) }
        for _ in 0..<2 { XCTAssertEqual(ended.wait(timeout: .now() + 10), .success) }
        XCTAssertEqual(ended.wait(timeout: .now()), .timedOut)
    }
}
