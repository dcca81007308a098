import HTTPTypes
import TandemBroker
import TandemCoding
import TandemSecurity

@testable import TandemHTTPServer
@testable import TandemSharedAPI

/// The first bytes of a connection: a TLS ClientHello, or an HTTP request with its target, headers and body.
struct HTTPTarget: FuzzTarget {
    private let limits: APIConfiguration

    init() {
        // Short inputs must be able to exceed the limits.
        var server = HTTPServerConfiguration()
        (server.urlBytesMax, server.headerBytesMax, server.headersMax) = (200, 300, 8)
        limits = APIConfiguration(server: server, advertisedURL: "http://localhost", version: "fuzz")
    }

    var seeds: [[UInt8]] {
        let form = ["sender", "recipient", "content"]
            .map { "--b\r\nContent-Disposition: form-data; name=\"\($0)\"\r\n\r\nx\r\n" }.joined()
        let post = "POST /messages HTTP/1.1\r\nContent-Type:"
        let requests = [
            "GET /messages?recipient=b%C3%B6+b&after=7&limit=10&access_token=a.b.c HTTP/1.1\r\nHost: [::1]:80\r\n\r\n",
            "GET http://localhost/%6d?since=2030-01-01T00:00:00Z HTTP/1.0\nAccept: text/*;q=0.5, */*\nOrigin: a\n\n",
            "GET /?order=desc&before=9 HTTP/1.1\nLast-Event-ID: 7.1\nAuthorization: Basic YTpi\n\n",
            "GET /?since=10m HTTP/1.1\nAuthorization: Bearer a.b.c\nPrefer: return=minimal, wait=5\n\n",
            "POST /?sender=a&recipient=b&expires=1h HTTP/1.1\nIdempotency-Key: \"k\"\nContent-Length: 2\n\nhi",
            "\(post) application/json; charset=\"utf-8\"\r\n\r\n[\(MessageFields.example)]",
            "\(post) application/x-ndjson\r\n\r\n\(MessageFields.example)\n",
            "\(post) application/x-www-form-urlencoded\r\n\r\nsender=a&recipient=b&content=%21",
            "\(post) multipart/form-data; boundary=b\r\n\r\n\(form)--b--\r\n",
            "PUT / HTTP/1.1\n\n" + #"{"lease":"1m","rate":"5/s","labels":{"a":"b"},"match":{"a":["b"]}}"#,
        ]
        return requests.map { Array($0.utf8) } + [clientHello]
    }

    private var clientHello: [UInt8] {
        func sized(_ bytes: [UInt8]) -> [UInt8] { [0, UInt8(bytes.count)] + bytes }
        let name = sized([0] + sized(Array(TLSName.peer.utf8)))
        var hello = [UInt8](repeating: 3, count: 34)  // Version and random bytes.
        hello += [0, 0, 2, 0x13, 1, 1, 0]  // Session, cipher suites and compression.
        hello += sized([0, 0] + sized(name))
        return [TLSSession.firstByte, 3, 1] + sized([1, 0] + sized(hello))
    }

    func text(in input: [UInt8]) -> ArraySlice<UInt8>? { input[...] }

    func parse(_ input: [UInt8]) throws {
        if input.first == TLSSession.firstByte {
            guard TLSSession.serverName(inHello: input[...]) == TLSName.peer else { throw Rejected() }
            return
        }
        let request = try request(input)
        _ = try? request.token()
        _ = try? IdempotencyKey.read(from: request, scope: "")
        _ = MediaType.choose(among: [MediaType.json, MediaType.lines], for: request)
        for field in request.headers {
            switch field.name.canonicalName {
            case "host": try? HostPolicy(names: []).check(field.value)
            case "last-event-id": _ = EventID(field.value)
            case "prefer": _ = Preferences(field.value)
            default: break
            }
        }
        let route = Route(.get, "/", needs: .receive, query: request.query.map(\.name)) { _ in }
        let query = try Query(request.query, for: route)
        if request.method == .get {
            _ = try MessageSelection(query, limitMax: 1000, now: Timestamp(millisecondsSinceEpoch: 1_800_000_000_000))
        } else if request.method == .put {
            _ = try SettingsPatch(JSONFields(body: request.body, names: SettingsPatch.fieldNames, example: "{}"))
        } else {
            _ = try MessageBody(request.body, format: BodyFormat(request, query), limits.messageLimits).drafts()
        }
    }

    /// Splits the input, as libmicrohttpd does in the server.
    private func request(_ input: [UInt8]) throws -> Request {
        let peek = RequestPeek(input.prefix(RequestPeek.bytesMax(limits.server)), limits: limits.server)
        guard case .head(let summary) = peek else { throw Rejected() }
        var lines = LineSequence(input).drop(while: \.isEmpty).makeIterator()
        guard let raw = lines.next()?.split(separator: 0x20).dropFirst().first else { throw Rejected() }
        let target = try RequestTarget(Array(raw))
        precondition(!target.path.utf8.contains(0), "the path contains NUL")
        var headers = HTTPFields()
        while let line = lines.next(), !line.isEmpty {
            guard let name = HTTPField.Name(String(decoding: line.prefix { $0 != 0x3A }, as: UTF8.self)) else { break }
            headers.append(HTTPField(name: name, value: try HeaderLine(line).value))
        }
        return Request(
            method: HTTPRequest.Method(summary.method) ?? .post,
            target: target.raw,
            path: target.path,
            query: target.query,
            headers: headers,
            body: Array(input[(lines.next()?.startIndex ?? input.endIndex)...])
        )
    }
}
