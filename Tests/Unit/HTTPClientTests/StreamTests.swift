import HTTPTypes
import SocketTestSupport
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// Streaming responses.
final class StreamTests: HTTPClientTestCase {
    private static let head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"

    private func open(_ server: TestServer, silenceMax: Duration = .seconds(10)) async throws -> HTTPClientStream {
        let streaming = HTTPClientRequest.Streaming(mediaType: "text/event-stream", silenceMax: silenceMax)
        let request = HTTPClientRequest(url: server.url, timeout: .seconds(10), streaming: streaming)
        let response = try await client.send(request)
        XCTAssertEqual(response.status, .ok)
        return try XCTUnwrap(response.stream)
    }

    func testBytesAreDeliveredAsTheyArrive() async throws {
        let proceed = DispatchSemaphore(value: 0)
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write(Self.head + "one")
            proceed.wait()
            connection.write("two")
        }
        let stream = try await open(server)
        let first = await stream.next()
        XCTAssertEqual(first, Array("one".utf8))
        proceed.signal()
        let second = await stream.next()
        XCTAssertEqual(second, Array("two".utf8))
        let end = await stream.next()
        XCTAssertNil(end)
    }

    func testResponseIsBufferedIfItsMediaTypeIsNotTheStreamingType() async throws {
        let server = try serve { connection in
            while connection.readRequest() != nil { connection.respond(body: "a page") }
        }
        let streaming = HTTPClientRequest.Streaming(mediaType: "text/event-stream", silenceMax: .seconds(10))
        let response = try await client.send(HTTPClientRequest(url: server.url, streaming: streaming))
        XCTAssertNil(response.stream)
        XCTAssertEqual(response.text, "a page")
    }

    func testStreamEndsAfterTheIdleTimeout() async throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write(Self.head + "one")
            connection.waitForEnd()
        }
        let stream = try await open(server, silenceMax: .milliseconds(50))
        _ = await stream.next()
        let end = await stream.next()
        XCTAssertNil(end)
    }

    func testSlowReaderAppliesBackpressure() async throws {
        let server = try serve { connection in
            _ = connection.readRequest()
            connection.write(Self.head)
            // More than the buffers of the client and both sockets hold.
            for _ in 0..<64 { connection.write([UInt8](repeating: 0x78, count: 1 << 20)) }
        }
        let stream = try await open(server)
        var count = 0
        while let piece = await stream.next() {
            count += piece.count
            XCTAssertLessThan(piece.count, 2 << 20)
        }
        XCTAssertEqual(count, 64 << 20)
    }

    func testReleasingOrCancellingAStreamClosesItsConnection() async throws {
        for cancels in [false, true] {
            let isOver = expectation(description: "the client ended the connection")
            let server = try serve { connection in
                _ = connection.readRequest()
                connection.write(Self.head + "one")
                connection.waitForEnd()
                isOver.fulfill()
            }
            var stream: HTTPClientStream? = try await open(server)
            _ = await stream?.next()
            if cancels, let stream {
                let task = Task { await stream.next() }
                task.cancel()
                let end = await task.value
                XCTAssertNil(end)
            } else {
                stream = nil
            }
            await fulfillment(of: [isOver], timeout: 10)
        }
    }

    func testStreamsDoNotCountTowardTheConnectionLimit() async throws {
        useClient(HTTPClient(name: "test", connectionsPerHostMax: 1))
        let server = try serve { connection in
            while let request = connection.readRequest() {
                guard request.line.contains("events") else {
                    connection.respond(body: "ok")
                    continue
                }
                connection.write(Self.head + "one")
                return connection.waitForEnd()
            }
        }
        let streaming = HTTPClientRequest.Streaming(mediaType: "text/event-stream", silenceMax: .seconds(10))
        var streams: [HTTPClientStream?] = []
        for _ in 0..<3 {
            let request = HTTPClientRequest(url: "\(server.url)/events", streaming: streaming)
            streams.append(try await client.send(request).stream)
        }
        XCTAssertEqual(streams.compactMap(\.self).count, 3)
        let other = try await client.send(HTTPClientRequest(url: server.url, timeout: .seconds(5)))
        XCTAssertEqual(other.text, "ok")
    }
}
