import TandemBroker
import TandemCoding

/// Checks that a request body is UTF-8. If not, the error names the likely encoding.
enum BodyText {
    static let cutAdvice = "If the text was shortened, it may have been cut inside a character, such as an emoji."

    /// Removes the byte order mark that some programs put before UTF-8 (RFC 8259 §8.1).
    ///
    /// - Parameter type: the type of problem to throw for UTF-16 and UTF-32.
    static func bytes(of body: [UInt8], otherwise type: ProblemType) throws(Problem) -> [UInt8] {
        guard WideEncoding(startOf: body) == nil else { throw Problem(type, advice(forNonUTF8: body[...])) }
        return body.first == 0xEF ? Array(body[...].withoutByteOrderMark) : body
    }

    /// The bytes as a string, unchanged.
    static func string(_ bytes: ArraySlice<UInt8>) throws(Problem) -> String {
        // Check for ASCII saved as UTF-16, which is also valid UTF-8 but has a zero in every second byte.
        let start = bytes.prefix(16)
        let isWide = start.count >= 4 && start.count { $0 == 0 } * 2 >= start.count
        guard !isWide || WideEncoding(startOf: start) == nil, let text = String(validating: bytes, as: UTF8.self) else {
            throw Problem(.invalidBody, advice(forNonUTF8: bytes))
        }
        return text
    }

    static func advice(forNonUTF8 bytes: ArraySlice<UInt8>) -> String {
        if bytes.starts(with: [0x1F, 0x8B]) { return "The body is compressed: add Content-Encoding: gzip." }
        let binary = "Encode binary data as base64."
        guard let encoding = WideEncoding(startOf: bytes) else {
            return "The body is not UTF-8. If it is text in an encoding such as Windows-1252, save it as UTF-8. "
                + "\(cutAdvice) \(binary)"
        }
        return "The body is \(encoding.rawValue). Save it as UTF-8 (in PowerShell: Out-File -Encoding utf8). \(binary)"
    }
}
