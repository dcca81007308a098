package import TandemCoding
package import TandemRaft

/// A random 64-bit identifier. JSON encodes it as a hexadecimal string, because many parsers would round it.
package struct WireID: WireNumber, Hashable {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard let number = UInt64(try String(json: &json), radix: 16) else {
            throw json.error("1 to 16 hexadecimal digits were expected")
        }
        rawValue = number
    }

    package func write(to json: inout [UInt8]) { json.append(json: rawValue.hexadecimal) }
}

/// A type that wraps an integer, and by default is encoded as that integer.
package protocol WireNumber: WireValue {
    associatedtype Number: WireValue
    var rawValue: Number { get }
    init(_ rawValue: Number)
}

extension WireNumber {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) { self.init(try Number(json: &json)) }
    package init(compact bytes: inout ByteReader) throws(ByteCodingError) { self.init(try Number(compact: &bytes)) }
    package func write(to json: inout [UInt8]) throws { try rawValue.write(to: &json) }
    package func write(compactTo bytes: inout [UInt8]) throws { try rawValue.write(compactTo: &bytes) }
}

extension Term: WireNumber {}
extension LogIndex: WireNumber {}
extension ChainValue: WireNumber {}

extension ClusterID: WirePlaceholder {
    package static var empty: Self { Self(high: 0, low: 0) }

    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard let id = Self(try String(json: &json)) else { throw json.error("32 hexadecimal digits were expected") }
        self = id
    }

    package init(compact bytes: inout ByteReader) throws(ByteCodingError) {
        self.init(high: try UInt64(compact: &bytes), low: try UInt64(compact: &bytes))
    }

    package func write(to json: inout [UInt8]) { json.append(json: description) }

    package func write(compactTo bytes: inout [UInt8]) {
        bytes.append(littleEndian: high)
        bytes.append(littleEndian: low)
    }
}

extension MemberIdentity: WireObject {
    package static var empty: Self { Self(id: "", incarnation: 0) }

    package mutating func code(_ field: inout some WireCoder) {
        var number = WireID(incarnation.rawValue)
        field("id", &id.rawValue)
        field("incarnation", &number)
        incarnation.rawValue = number.rawValue
    }
}
