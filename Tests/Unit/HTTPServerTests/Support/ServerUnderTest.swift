import HTTPTypes
import Logging
import Synchronization
import TandemHTTPServer
import TandemSecurity
import XCTest

/// A server on a free port that records the requests that reach its handler. It stops when the test ends.
final class ServerUnderTest: Sendable {
    let server: HTTPServer
    let port: UInt16
    private let usesTLS: Bool
    let handled: Log<String>
    let closedTags: Log<String>

    init(
        _ test: XCTestCase,
        configure: (inout HTTPServerConfiguration) -> Void,
        handler: @escaping @Sendable (Exchange) -> Void = echo
    ) throws {
        var configuration = HTTPServerConfiguration()
        configuration.peerPaths = ["/replicate"]
        configuration.isStream = { _, accept in accept.contains("text/event-stream") }
        usesTLS = test is any OverTLS
        if usesTLS { configuration.credentials = try test.makeCredentials(.generate(), allowsInsecure: true) }
        configure(&configuration)
        let (handled, closedTags) = (Log<String>(), Log<String>())
        server = HTTPServer(
            configuration: configuration,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            handler: { exchange in
                handled.append("\(exchange.request.method) \(exchange.request.path)")
                handler(exchange)
            },
            connectionClosed: { closedTags.append($0) },
            refusal: ServerUnderTest.render
        )
        (self.handled, self.closedTags) = (handled, closedTags)
        port = try server.start()
        test.addTeardownBlock { [server] in server.stop() }
    }

    /// With the default limits.
    convenience init(_ test: XCTestCase, handler: @escaping @Sendable (Exchange) -> Void = echo) throws {
        try self.init(test, configure: { _ in }, handler: handler)
    }

    func connect() throws -> RawClient { try RawClient(port: port, tls: usesTLS ? RawTLS.Options() : nil) }

    /// Waits until a metric has this value, and fails the test after 20 s.
    func wait(
        for value: Int,
        of what: String,
        file: StaticString = #filePath,
        line: UInt = #line,
        _ metric: (HTTPServerMetrics) -> Int
    ) {
        let limit = ContinuousClock.now + .seconds(20)
        while metric(server.metrics) != value {
            guard ContinuousClock.now < limit else {
                return XCTFail("\(what) is \(metric(server.metrics)), not \(value)", file: file, line: line)
            }
            usleep(1000)
        }
    }

    /// Responds immediately with the request's method, path, query and body.
    @Sendable static func echo(_ exchange: Exchange) {
        let request = exchange.request
        let query = request.query.map { " \($0.name)=\($0.value)" }.joined()
        exchange.respond(
            .text("\(request.method) \(request.path)\(query) \(String(decoding: request.body, as: UTF8.self))")
        )
    }

    private static func render(_ refusal: Refusal, _: RequestSummary?) -> Response {
        let status: HTTPResponse.Status =
            switch refusal {
            case .badRequest: .badRequest
            case .headersTooLarge: .requestHeaderFieldsTooLarge
            case .urlTooLong: .uriTooLong
            case .bodyTooLarge: .contentTooLarge
            case .unsupportedTransferEncoding: .notImplemented
            case .unsupportedVersion: .httpVersionNotSupported
            case .lengthRequired: .lengthRequired
            case .requestTimeout: .requestTimeout
            case .answerTimeout: .gatewayTimeout
            case .tooManyConnections, .overloaded, .draining: .serviceUnavailable
            }
        return .text(refusal.name, status: status)
    }
}

extension HTTPServerMetrics {
    var memoryInUse: Int { memoryUsed.values.reduce(0, +) }
}

extension Response {
    static func text(_ text: String, status: HTTPResponse.Status = .ok) -> Response {
        Response(status: status, headers: [.contentType: "text/plain"], body: Array(text.utf8))
    }
}

/// A thread-safe list of events.
final class Log<Element: Sendable>: Sendable {
    private let elements = Mutex<[Element]>([])

    func append(_ element: Element) { elements.withLock { $0.append(element) } }
    var all: [Element] { elements.withLock { $0 } }

    /// Waits until there are at least `count` elements, and fails the test after 20 s.
    func wait(for count: Int, file: StaticString = #filePath, line: UInt = #line) {
        let limit = ContinuousClock.now + .seconds(20)
        while all.count < count {
            guard ContinuousClock.now < limit else {
                return XCTFail("\(all.count) of \(count): \(all)", file: file, line: line)
            }
            usleep(1000)
        }
    }
}

/// Streams that a handler started, for the test's thread to write to.
typealias Streams = Log<ResponseStream>

/// Exchanges that a handler parked, for the test's thread to respond to.
typealias Parked = Log<Exchange>
