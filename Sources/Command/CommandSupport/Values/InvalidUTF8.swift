/// The input is not valid UTF-8.
package struct InvalidUTF8: Error, Equatable {
    /// The probable encoding, by the name that iconv uses.
    package var encoding: String

    /// The most common encoding of text that is neither UTF-8 nor UTF-16. It includes Latin-1.
    package static let western = "WINDOWS-1252"

    package init(encoding: String) { self.encoding = encoding }

    package var explanation: String {
        let kind = encoding == Self.western ? "probably \(encoding), unless it was cut inside a character" : encoding
        return "not UTF-8 (\(kind)). Convert it with iconv -f \(encoding) -t UTF-8"
    }
}
