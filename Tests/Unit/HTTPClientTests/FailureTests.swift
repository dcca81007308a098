import Glibc
import HTTPTypes
import SocketTestSupport
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// The error for each kind of failure, and whether a retry is safe.
final class FailureTests: HTTPClientTestCase {
    func testRefusedConnectionIsReportedAsNotSent() throws {
        let (descriptor, port) = try Socket.deadPort()
        defer { close(descriptor) }
        for host in ["127.0.0.1", "localhost"] {
            let error = try failure(of: HTTPClientRequest(method: .post, url: "http://\(host):\(port)/x", body: [1]))
            XCTAssertEqual(error.code, .refused)
            XCTAssertFalse(error.mayHaveBeenReceived)
            XCTAssertTrue(error.message.contains("POST http://\(host):\(port)/x"), error.message)
        }
    }

    func testInvalidURLsAreRejected() throws {
        let urls = [
            "", "/messages", "127.0.0.1:1/x", "ftp://127.0.0.1/x", "file:///etc/passwd", "http://", "http:///x",
            "http://127.0.0.1:99999/", "http://127.0.0.1:1\0/", "http://u:p@127.0.0.1:1/", "http://127.0.0.1:1/\n",
        ]
        for url in urls {
            let error = try failure(of: HTTPClientRequest(url: url))
            XCTAssertEqual(error.code, .invalidURL, "\(url.debugDescription): \(error)")
            XCTAssertFalse(error.mayHaveBeenReceived)
        }
    }

    func testUnknownHostFailsToConnect() throws {
        let error = try failure(of: HTTPClientRequest(url: "http://nowhere.invalid/", connectTimeout: .seconds(5)))
        XCTAssertEqual(error.code, .couldNotConnect)
        XCTAssertFalse(error.mayHaveBeenReceived)
    }

    func testConnectTimeoutIsReportedAsNotSent() throws {
        // A listener with a full backlog ignores further connections. This one holds one or two.
        let (listener, port) = try Socket.listen(backlog: 0)
        defer { close(listener) }
        let request = HTTPClientRequest(
            method: .post,
            url: "http://127.0.0.1:\(port)/",
            timeout: .milliseconds(300),
            connectTimeout: .milliseconds(100)
        )
        let outcomes = (0..<4).map { _ in
            let outcome = Outcome()
            client.send(request) { outcome.set($0) }
            return outcome
        }
        let errors = try outcomes.map { try XCTUnwrap($0.wait()?.error) }
        XCTAssertTrue(errors.contains { $0.code == .couldNotConnect }, "\(errors)")
        for error in errors {
            XCTAssertEqual(error.mayHaveBeenReceived, error.code == .timedOut, "\(error)")
        }
    }

    func testRequestMayHaveBeenReceivedAfterATimeout() throws {
        let server = try serve { $0.waitForEnd() }
        let request = HTTPClientRequest(method: .post, url: server.url, body: [1], timeout: .milliseconds(80))
        let start = ContinuousClock.now
        let error = try failure(of: request)
        XCTAssertEqual(error.code, .timedOut)
        XCTAssertTrue(error.mayHaveBeenReceived)
        XCTAssertGreaterThanOrEqual(ContinuousClock.now - start, .milliseconds(80))
    }

    func testRequestTimesOutIfTheServerStallsBeforeResponding() throws {
        let server = try serve { $0.waitForEnd() }
        let error = try failure(of: HTTPClientRequest(url: server.url, stallTimeout: .milliseconds(60)))
        XCTAssertEqual(error.code, .timedOut)
        XCTAssertTrue(error.mayHaveBeenReceived)
        XCTAssertTrue(error.message.contains("idle timeout"), error.message)
    }

    func testStalledUploadTimesOut() throws {
        let stalled = DispatchSemaphore(value: 0)
        let server = try serve { connection in
            _ = connection.readHead()
            stalled.wait()
        }
        defer { stalled.signal() }
        let body = [UInt8](repeating: 1, count: 32 << 20)
        let request = HTTPClientRequest(
            method: .post,
            url: server.url,
            body: body,
            stallTimeout: .milliseconds(150)
        )
        let error = try failure(of: request)
        XCTAssertEqual(error.code, .timedOut)
        XCTAssertTrue(error.mayHaveBeenReceived)
    }

    func testProgressResetsTheStallTimeout() throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n")
            // These sleeps simulate a slow server. They don't synchronize anything.
            for _ in 0..<6 {
                usleep(80_000)
                connection.write("x")
            }
        }
        let request = HTTPClientRequest(url: server.url, stallTimeout: .milliseconds(400))
        XCTAssertEqual(try send(request).text, "xxxxxx")
    }

    func testTruncatedResponseIsReportedAsALostConnection() throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf")
        }
        let error = try failure(of: HTTPClientRequest(url: server.url))
        XCTAssertEqual(error.code, .connectionLost)
        XCTAssertTrue(error.mayHaveBeenReceived)
    }

    func testCloseBeforeTheResponseIsReportedAsALostConnection() throws {
        let server = try serve { _ = $0.readRequest() }
        let error = try failure(of: HTTPClientRequest(method: .post, url: server.url, body: [1]))
        XCTAssertEqual(error.code, .connectionLost)
        XCTAssertTrue(error.mayHaveBeenReceived)
        XCTAssertEqual(server.connectionCount, 1)
    }

    func testNonHTTPResponseIsReportedAsALostConnection() throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write("220 smtp.example.org ready\r\n")
        }
        let error = try failure(of: HTTPClientRequest(url: server.url))
        XCTAssertEqual(error.code, .connectionLost)
        XCTAssertTrue(error.mayHaveBeenReceived)
    }

    func testOversizedBodyFailsTheRequest() throws {
        let server = try serve { connection in
            while let request = connection.readRequest() {
                let isChunked = request.line.contains("/chunked")
                if isChunked {
                    connection.write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n65\r\n")
                } else {
                    connection.write("HTTP/1.1 200 OK\r\nContent-Length: 101\r\n\r\n")
                }
                connection.write([UInt8](repeating: 120, count: 101))
                if isChunked { connection.write("\r\n0\r\n\r\n") }
            }
        }
        for path in ["/chunked", "/length"] {
            let error = try failure(of: HTTPClientRequest(url: server.url + path, responseBytesMax: 100))
            XCTAssertEqual(error.code, .responseTooLarge)
            XCTAssertTrue(error.mayHaveBeenReceived)
            XCTAssertEqual(
                try send(HTTPClientRequest(url: server.url + path, responseBytesMax: 101)).get().body.count,
                101
            )
        }
    }

    func testOversizedHeadFailsTheRequest() throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write("HTTP/1.1 200 OK\r\n")
            for _ in 0..<100 { connection.write("X: \(String(repeating: "x", count: 1000))\r\n") }
            connection.write("Content-Length: 0\r\n\r\n")
        }
        XCTAssertEqual(try failure(of: HTTPClientRequest(url: server.url)).code, .responseTooLarge)
    }

    func testResponseThatIsCutInItsHeadIsReportedAsALostConnection() throws {
        let heads = [
            "HTTP/1.1 20", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\nServer: ta", "HTTP/1.1 200 OK\r\nServer: a\r\n\r",
            "HTTP/1.1 103 Early Hints\r\n\r\n", "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n",
        ]
        for head in heads {
            var request = try request(answeredWith: head)
            for discardsHeaders in [false, true] {
                request.discardsResponseHeaders = discardsHeaders
                let error = try send(request).error
                XCTAssertEqual(error?.code, .connectionLost, head.debugDescription)
                XCTAssertEqual(error?.mayHaveBeenReceived, true, head.debugDescription)
            }
        }
    }

    func testResponseIsCompleteAlthoughItsHeadersAreDiscarded() throws {
        let responses = [
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "HTTP/1.1 200 OK\n\nok",
            "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n\r\nok",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nTrailing: a\r\n\r\n",
        ]
        for response in responses {
            var request = try request(answeredWith: response)
            request.discardsResponseHeaders = true
            XCTAssertEqual(try send(request).text, "ok", response.debugDescription)
        }
    }

    func testStatusSufficesIfTheBodyIsDiscarded() throws {
        var request = try request(answeredWith: "HTTP/1.1 202 Accepted\r\nServer: ta")
        request.discardsResponseBody = true
        XCTAssertEqual(try send(request).get().status, .accepted)
    }

    /// A request whose server writes the text, and closes the connection.
    private func request(answeredWith text: String) throws -> HTTPClientRequest {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write(text)
        }
        return HTTPClientRequest(method: .post, url: server.url, body: [1])
    }
}
