import TandemBroker
package import TandemCoding

// The values in a `CompactFrame`. Integers are little-endian, strings and collections start with a 4-byte count, and an
// optional field starts with a byte that says whether it is present.

extension WireObject {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        var reader = CompactReader(bytes: bytes)
        self = .empty
        code(&reader)
        if let failure = reader.failure { throw failure }
        bytes.position = reader.bytes.position
    }

    package func write(compactTo bytes: inout [UInt8]) throws {
        var object = self
        var writer = CompactWriter()
        swap(&bytes, &writer.bytes)
        object.code(&writer)
        swap(&bytes, &writer.bytes)
        if let failure = writer.failure { throw failure }
    }
}

private struct CompactWriter: WireCoder {
    var isCompact: Bool { true }
    var bytes: [UInt8] = []
    var failure: (any Error)?

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value) {
        do { try value.write(compactTo: &bytes) } catch { failure = error }
    }

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?) {
        guard let value else { return bytes.append(0) }
        bytes.append(1)
        do { try value.write(compactTo: &bytes) } catch { failure = error }
    }
}

private struct CompactReader: WireCoder {
    var isCompact: Bool { true }
    var bytes: ByteReader
    var failure: ByteCodingError?

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value) {
        do { value = try Value(compact: &bytes) } catch { failure = failure ?? error }
    }

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?) {
        do { if try Bool(compact: &bytes) { value = try Value(compact: &bytes) } } catch { failure = failure ?? error }
    }
}

extension WireValue where Self: FixedWidthInteger {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        self.init(truncatingIfNeeded: try bytes.number(bytes: Self.bitWidth / 8))
    }

    package func write(compactTo bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt64(truncatingIfNeeded: self), bytes: Self.bitWidth / 8)
    }
}

extension Bool {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) { self = try bytes.number(bytes: 1) != 0 }
    package func write(compactTo bytes: inout [UInt8]) { bytes.append(self ? 1 : 0) }
}

extension String {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) { self = try bytes.text(lengthBytes: 4) }
    package func write(compactTo bytes: inout [UInt8]) { bytes.append(self, lengthBytes: 4) }
}

extension HybridTimestamp {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        self.init(rawValue: try UInt64(compact: &bytes))
    }

    package func write(compactTo bytes: inout [UInt8]) { bytes.append(littleEndian: rawValue) }
}

extension Array where Element: WireValue {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        self = []
        for _ in 0..<(try UInt32(compact: &bytes)) { append(try Element(compact: &bytes)) }
    }

    package func write(compactTo bytes: inout [UInt8]) throws {
        bytes.append(littleEndian: UInt32(count))
        for element in self { try element.write(compactTo: &bytes) }
    }
}

extension Dictionary where Key == String, Value: WireValue {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        self = [:]
        for _ in 0..<(try UInt32(compact: &bytes)) {
            let name = try String(compact: &bytes)
            self[name] = try Value(compact: &bytes)
        }
    }

    package func write(compactTo bytes: inout [UInt8]) throws {
        bytes.append(littleEndian: UInt32(count))
        for (name, value) in self {
            name.write(compactTo: &bytes)
            try value.write(compactTo: &bytes)
        }
    }
}

/// Infrequent values are embedded as JSON.
extension CodableWireValue {
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        let json = try [UInt8](compact: &bytes)
        do { self = try WireJSON.decoded(from: json) } catch { throw ByteCodingError("\(error)") }
    }

    package func write(compactTo bytes: inout [UInt8]) throws { try WireJSON.coded(self).write(compactTo: &bytes) }
}
