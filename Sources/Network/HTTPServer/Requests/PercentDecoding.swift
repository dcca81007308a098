import TandemCoding

/// Percent-decoding (RFC 3986 §2.1), stricter than usual: text that does not decode to UTF-8, or contains NUL, is
/// refused.
package enum PercentDecoding {
    /// Decodes one `name=value` of a query or a form.
    package static func field(_ bytes: ArraySlice<UInt8>) -> (name: String, value: String)? {
        let equals = bytes.firstIndex(of: UInt8(ascii: "=")) ?? bytes.endIndex
        guard let name = decode(bytes[..<equals], plusIsSpace: true),
            let value = decode(bytes[equals...].dropFirst(), plusIsSpace: true)
        else { return nil }
        return (name, value)
    }

    /// The decoded text; nil for an invalid escape, a NUL, or bytes that are not UTF-8.
    package static func decode(_ bytes: some Collection<UInt8>, plusIsSpace: Bool) -> String? {
        let isLiteral = bytes.allSatisfy { $0 != UInt8(ascii: "%") && $0 != UInt8(ascii: "+") }
        if isLiteral, let text = bytes.withContiguousStorageIfAvailable({ String(utf8: $0) }) { return text }
        var decoded: [UInt8] = []
        decoded.reserveCapacity(bytes.count)
        var iterator = bytes.makeIterator()
        while let byte = iterator.next() {
            switch byte {
            case UInt8(ascii: "%"):
                guard let high = iterator.next().flatMap(hexDigit), let low = iterator.next().flatMap(hexDigit),
                    high | low != 0
                else { return nil }
                decoded.append(high << 4 | low)
            case UInt8(ascii: "+") where plusIsSpace:
                decoded.append(UInt8(ascii: " "))
            default:
                decoded.append(byte)
            }
        }
        return decoded.withUnsafeBufferPointer { String(utf8: $0) }
    }

    private static func hexDigit(_ byte: UInt8) -> UInt8? {
        Character(Unicode.Scalar(byte)).hexDigitValue.map { UInt8($0) }
    }
}
