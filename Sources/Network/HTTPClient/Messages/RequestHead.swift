import HTTPTypes
import TandemCoding
import TandemHTTPTransport

/// Formats a request's header fields for libcurl.
enum RequestHead {
    /// Returns NUL-terminated "Name: value" lines.
    ///
    /// A line "Name:" without a value stops libcurl from adding that field: `Expect: 100-continue` would cost a round
    /// trip, and the others would send values that the caller did not set. An empty value is written "Name;".
    static func lines(for request: HTTPClientRequest, host: Substring?, sendsBody: Bool) -> [UInt8] {
        var lines: [UInt8] = []
        lines.reserveCapacity(256)
        var hasAccept = false
        var hasContentType = false
        for field in request.headers {
            let name = field.name
            if name == .contentLength || name == .transferEncoding || name == .expect { continue }
            hasAccept = hasAccept || name == .accept
            hasContentType = hasContentType || name == .contentType
            lines.append(name.rawName)
            lines.append(field.value.isEmpty ? ";" : ": ")
            lines.append(field.value)
            lines.append(0)
        }
        if let host { lines.append("Host: \(host)\0") }
        if !hasAccept { lines.append("Accept:\0") }
        if sendsBody {
            if !hasContentType { lines.append("Content-Type:\0") }
            lines.append("Expect:\0")
        }
        return lines
    }
}
