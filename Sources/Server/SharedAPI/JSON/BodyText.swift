import TandemCoding

/// Reads a request body as text.
enum BodyText {
    /// The bytes as a string, unchanged.
    static func string(_ bytes: ArraySlice<UInt8>) throws(Problem) -> String {
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw Problem(.invalidBody, "The body \(defect(of: bytes))")
        }
        return text
    }

    /// Why bytes that are not text are refused. It follows the name of the input.
    static func defect(of bytes: ArraySlice<UInt8>) -> String {
        if bytes.starts(with: [0x1F, 0x8B]) { return "is compressed: add Content-Encoding: gzip." }
        return "\(UTF8Text.refusal) Encode binary data as base64."
    }
}
