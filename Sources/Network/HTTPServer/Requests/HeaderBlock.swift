import HTTPTypes
import TandemCoding

/// A request's headers as packed by the C shim: for each, two 16-bit little-endian lengths, the name and the value.
/// They stay packed because most handlers need only one or two.
struct HeaderBlock: Sendable {
    private let packed: [UInt8]
    /// A bit set of the name lengths, modulo 64. It rules out most absent headers without a search.
    private var nameLengths: UInt64 = 0

    init(packed: [UInt8]) {
        self.packed = packed
        packed.withUnsafeBufferPointer { Self.forEachEntry(in: $0) { name, _ in nameLengths |= 1 &<< name.count } }
    }

    /// Packs headers in the same format as the C shim.
    init(_ fields: HTTPFields) {
        var packed: [UInt8] = []
        for field in fields {
            let (name, value) = (Array(field.name.rawName.utf8), Array(field.value.utf8))
            for count in [name.count, value.count] {
                packed += [UInt8(truncatingIfNeeded: count), UInt8(truncatingIfNeeded: count >> 8)]
            }
            packed += name + value
        }
        self.init(packed: packed)
    }

    /// The values of all lines with this name, as one list (RFC 9110 §5.3).
    @inline(__always) func value(_ name: HTTPField.Name) -> String? {
        nameLengths & 1 &<< name.canonicalName.utf8.count == 0 ? nil : joinedValues(name)
    }

    @inline(never) private func joinedValues(_ name: HTTPField.Name) -> String? {
        var value: String?
        forEachValue(of: name) { value = Self.appending($0, to: value) }
        return value
    }

    @inline(never) private static func appending(_ bytes: UnsafeBufferPointer<UInt8>, to list: String?) -> String {
        guard let list else { return String(repairing: bytes) }
        return "\(list), \(String(repairing: bytes))"
    }

    func hasInvalidUTF8(in name: HTTPField.Name) -> Bool {
        var isInvalid: Bool = false
        forEachValue(of: name) { isInvalid = isInvalid || String(utf8: $0) == nil }
        return isInvalid
    }

    /// Passes the header's value to `body` without copying. Returns nil unless exactly one line has this name.
    @inline(__always) func withValue<Result>(_ name: HTTPField.Name, _ body: (UnsafeBufferPointer<UInt8>) -> Result?)
        -> Result?
    {
        var count = 0
        var result = Result?.none
        forEachValue(of: name) { bytes in
            count &+= 1
            result = body(bytes)
        }
        return count == 1 ? result : nil
    }

    /// The memory that the headers take in the library. It copies cookies to parse them.
    var libraryBytes: Int {
        var bytes = packed.count
        packed.withUnsafeBufferPointer { Self.forEachEntry(in: $0) { _, _ in bytes += MHDConnection.fieldBytes } }
        forEachValue(of: .cookie) { cookies in
            let count = cookies.count { $0 == UInt8(ascii: ";") } + 1
            bytes += cookies.count + count * MHDConnection.fieldBytes
        }
        return bytes
    }

    var fields: HTTPFields {
        var fields = HTTPFields()
        packed.withUnsafeBufferPointer { bytes in
            Self.forEachEntry(in: bytes) { name, value in
                guard let name = HTTPField.Name(String(repairing: name)) else { return }
                fields.append(HTTPField(name: name, value: String(repairing: value)))
            }
        }
        return fields
    }

    @inline(__always) private func forEachValue(of name: HTTPField.Name, _ body: (UnsafeBufferPointer<UInt8>) -> Void) {
        name.canonicalName.withBytes { wanted in
            packed.withUnsafeBufferPointer { bytes in
                Self.forEachEntry(in: bytes) { name, value in
                    // Ignoring bit 0x20 makes this case-insensitive. Among token characters, it conflates only ^ with
                    // ~.
                    if name.hasSameBytes(as: wanted, ignoring: 0x20) { body(value) }
                }
            }
        }
    }

    @inline(__always) private static func forEachEntry(
        in packed: UnsafeBufferPointer<UInt8>,
        _ body: (_ name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>) -> Void
    ) {
        guard var next = packed.baseAddress else { return }
        let end = next + packed.count
        while next < end {
            let name = UnsafeBufferPointer(start: next + 4, count: Int(next[0]) | Int(next[1]) << 8)
            let value = UnsafeBufferPointer(start: next + 4 + name.count, count: Int(next[2]) | Int(next[3]) << 8)
            next += 4 &+ name.count &+ value.count
            precondition(next <= end, "a header block ends inside an entry")
            body(name, value)
        }
    }
}
