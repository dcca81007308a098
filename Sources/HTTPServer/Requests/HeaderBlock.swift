import Coding
import HTTPTypes

/// A request's headers as the C wall packed them: for each, two 16-bit little-endian lengths, the name and the value.
/// They stay packed because most handlers need only one or two.
struct HeaderBlock: Sendable {
    private let packed: [UInt8]
    /// A bit for the length of each name, modulo 64. It rules out most absent headers without a search.
    private var nameLengths: UInt64 = 0

    init(packed: [UInt8]) {
        self.packed = packed
        var next = 0
        while let entry = entry(at: next) {
            nameLengths |= 1 &<< UInt64(entry.name.count)
            next = entry.value.upperBound
        }
    }

    /// Packs headers in the same form as the C wall.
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
        nameLengths & 1 &<< UInt64(name.canonicalName.utf8.count) == 0 ? nil : joinedValues(name.canonicalName)
    }

    @inline(never) private func joinedValues(_ name: String) -> String? {
        var value: String?
        forEachValue(of: name) { bytes in
            let line = String(repairing: bytes)
            value = value.map { "\($0), \(line)" } ?? line
        }
        return value
    }

    func has(_ name: HTTPField.Name, equalTo value: String) -> Bool {
        var (count, isEqual) = (0, false)
        forEachValue(of: name.canonicalName) { bytes in
            count += 1
            isEqual = value.withBytes { $0.hasSameBytes(as: bytes) }
        }
        return count == 1 && isEqual
    }

    @inline(__always) private func forEachValue(of name: String, _ body: (UnsafeBufferPointer<UInt8>) -> Void) {
        name.withBytes { wanted in
            packed.withUnsafeBufferPointer { bytes in
                var next = 0
                while let entry = entry(at: next) {
                    if entry.name.count == wanted.count,
                        wanted.indices.allSatisfy({ Self.lowercased(bytes[entry.name.lowerBound &+ $0]) == wanted[$0] })
                    {
                        body(bytes.extracting(entry.value))
                    }
                    next = entry.value.upperBound
                }
            }
        }
    }

    var fields: HTTPFields {
        var fields = HTTPFields()
        var next = 0
        while let entry = entry(at: next) {
            let name = String(decoding: packed[entry.name], as: UTF8.self)
            if let name = HTTPField.Name(name) {
                fields.append(HTTPField(name: name, value: String(decoding: packed[entry.value], as: UTF8.self)))
            }
            next = entry.value.upperBound
        }
        return fields
    }

    private func entry(at offset: Int) -> (name: Range<Int>, value: Range<Int>)? {
        guard offset < packed.count else { return nil }
        let nameStart = offset + 4
        let nameEnd = nameStart + Int(packed[offset]) + Int(packed[offset + 1]) << 8
        let valueEnd = nameEnd + Int(packed[offset + 2]) + Int(packed[offset + 3]) << 8
        precondition(
            valueEnd <= packed.count,
            "header block of \(packed.count) bytes ends inside the entry at \(offset)"
        )
        return (nameStart..<nameEnd, nameEnd..<valueEnd)
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 {
        byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
    }
}
