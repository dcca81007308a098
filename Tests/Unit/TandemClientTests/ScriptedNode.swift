import Foundation
import FoundationNetworking
import Messaging
import SocketTestSupport
import Synchronization
import TandemClient
import TandemURLSession
import XCTest

/// A server that responds according to a script, and records its requests.
final class ScriptedNode: Sendable {
    enum Answer {
        case respond(_ status: String, headers: [String] = [], body: String = "")
        /// An event stream, written in chunks of `piece` bytes. It stays open unless `ends` is set.
        case events(_ text: String, headers: [String] = [], piece: Int = .max, ends: Bool = false)
        /// Closes the connection without a response.
        case hangUp
        /// Closes the connection after this part of a response.
        case cut(String)
        /// Reads the request, but never responds.
        case silence
    }

    private let requests = Mutex<[TestConnection.Request]>([])
    private let server: Mutex<TestServer?> = Mutex(nil)

    /// - Parameter script: gets the number of the request, from 1, and the request.
    init(_ script: @escaping @Sendable (Int, TestConnection.Request) -> Answer) throws {
        let server = try TestServer { [self] connection in
            while let request = connection.readRequest() {
                let number = requests.withLock { requests in
                    requests.append(request)
                    return requests.count
                }
                switch script(number, request) {
                case .respond(let status, let headers, let body):
                    connection.respond(status, headers: headers, body: body)
                case .events(let text, let headers, let size, let ends):
                    let head = ["HTTP/1.1 200 OK", "Content-Type: text/event-stream"] + headers
                    connection.write(head.joined(separator: "\r\n") + "\r\n\r\n")
                    var rest = Array(text.utf8)[...]
                    while !rest.isEmpty {
                        connection.write(Array(rest.prefix(size)))
                        rest = rest.dropFirst(size)
                    }
                    return ends ? () : connection.waitForEnd()
                case .hangUp: return
                case .cut(let text): return connection.write(text)
                case .silence: return connection.waitForEnd()
                }
            }
        }
        self.server.withLock { $0 = server }
    }

    var url: String { server.withLock { $0?.url } ?? "" }

    /// The request lines so far.
    var lines: [String] { requests.withLock { $0.map(\.line) } }

    var lastRequest: TestConnection.Request? { requests.withLock(\.last) }

    func stop() {
        server.withLock { $0 }?.stop()
    }
}

extension TestConnection.Request {
    /// The value of a header field.
    func field(_ name: String) -> String? {
        head.split(separator: "\r\n").first { $0.lowercased().hasPrefix(name.lowercased() + ": ") }.map {
            String($0.dropFirst(name.count + 2))
        }
    }
}

extension ScriptedNode.Answer {
    static func json(_ body: String, status: String = "200 OK") -> Self {
        .respond(status, headers: ["Content-Type: application/json"], body: body)
    }

    static func created(_ message: Message) -> Self {
        .json(message.json, status: "201 Created")
    }

    /// Problem details as a node sends them.
    static func problem(
        _ status: Int,
        _ name: String,
        outcome: String? = nil,
        headers: [String] = [],
        members: String = ""
    )
        -> Self
    {
        let outcome = outcome.map { #","outcome":"\#($0)""# } ?? ""
        return .respond(
            "\(status) Problem",
            headers: ["Content-Type: application/problem+json"] + headers,
            body: """
                {"type":"/problems/\(name)","title":"Title of \(name)","status":\(status),"detail":"Detail."\
                ,"instance":"/messages"\(outcome)\(members)}
                """
        )
    }
}

extension Message {
    static func example(id: UInt64, content: String = "hello") -> Message {
        Message(
            id: id,
            sender: "alice",
            recipient: "bob",
            content: content,
            hlc: HybridTimestamp(rawValue: (1_795_000_000_000 + id) << 16)
        )
    }

    var json: String {
        """
        {"id":\(id),"sender":"\(sender)","recipient":"\(recipient)","content":"\(content)",\
        "timestamp":"\(timestamp)","hlc":"\(hlc)"}
        """
    }
}

/// Creates nodes and clients, and cleans them up after each test.
class TandemClientTestCase: XCTestCase {
    private var nodes: [ScriptedNode] = []
    private var clients: [TandemClient] = []

    var usesURLSession: Bool { false }

    override func tearDown() {
        for client in clients { client.close() }
        for node in nodes { node.stop() }
        (clients, nodes) = ([], [])
    }

    func node(_ script: @escaping @Sendable (Int, TestConnection.Request) -> ScriptedNode.Answer) throws -> ScriptedNode
    {
        let node = try ScriptedNode(script)
        nodes.append(node)
        return node
    }

    func client(
        _ urls: String...,
        configure: (inout TandemClient.Configuration) -> Void = { _ in }
    ) -> TandemClient {
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(10)
        configuration.pollInterval = .milliseconds(1)
        configure(&configuration)
        let client =
            usesURLSession
            ? TandemClient(urls: urls, configuration: configuration, session: .ephemeral)
            : TandemClient(urls: urls, configuration: configuration)
        clients.append(client)
        return client
    }

    /// A URL that refuses connections.
    func deadURL() throws -> String {
        let (descriptor, port) = try Socket.deadPort()
        addTeardownBlock { close(descriptor) }
        return "http://127.0.0.1:\(port)"
    }

    /// Expects a call to fail.
    func failure<Value>(
        file: StaticString = #filePath,
        line: UInt = #line,
        of call: () async throws(TandemError) -> Value
    ) async throws -> TandemError {
        do throws(TandemError) {
            _ = try await call()
        } catch {
            return error
        }
        XCTFail("the call succeeded", file: file, line: line)
        throw CancellationError()
    }
}
