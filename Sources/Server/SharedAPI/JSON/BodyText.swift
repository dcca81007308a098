import TandemCoding

/// Reads a request body as text.
enum BodyText {
    /// The bytes as a string, unchanged.
    static func string(_ bytes: ArraySlice<UInt8>) throws(Problem) -> String {
        guard let text = UTF8Text.decode(bytes) else { throw Problem(.invalidBody, advice(forNonUTF8: bytes)) }
        return text
    }

    static func advice(forNonUTF8 bytes: ArraySlice<UInt8>) -> String {
        if bytes.starts(with: [0x1F, 0x8B]) { return "The body is compressed: add Content-Encoding: gzip." }
        return "The body \(UTF8Text.refusal) Encode binary data as base64."
    }
}
