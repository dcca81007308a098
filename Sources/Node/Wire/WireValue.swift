import FoundationEssentials
import Messaging
import Replica

/// A JSON value in an RPC. Frequent values are coded by hand, because `Codable` is ten times slower; the others conform
/// to `CodableWireValue`.
package protocol WireValue: Sendable {
    /// Reads a value; `json` is its text, without spaces around it.
    init(json: ArraySlice<UInt8>) throws
    /// The same; `members` are those of the value if it is an object and they are known already.
    init(json: ArraySlice<UInt8>, members: WireFieldReader?) throws
    func write(to json: inout [UInt8]) throws
}

extension WireValue {
    package init(json: ArraySlice<UInt8>, members: WireFieldReader?) throws { try self.init(json: json) }
}

/// A value of infrequent RPCs, coded with `Codable`.
package protocol CodableWireValue: WireValue, Codable {}

extension CodableWireValue {
    package init(json: ArraySlice<UInt8>) throws { self = try WireJSON.decoded(Self.self, from: Array(json)) }

    package func write(to json: inout [UInt8]) throws { json += try WireJSON.coded(self) }
}

/// An RPC or reply is malformed.
struct WireFormatError: Error, CustomStringConvertible {
    var description: String

    init(_ json: ArraySlice<UInt8>, _ expected: String) {
        description = "\(expected) was expected, not \(String(decoding: json.prefix(60), as: UTF8.self))"
    }
}

/// Bytes that are encoded as a base64 string.
package struct Base64Bytes: WireValue, Hashable {
    package var bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    package init(json: ArraySlice<UInt8>) throws {
        let text = json.dropFirst().dropLast()
        // Other encoders may escape slashes.
        let data = try Data(base64Encoded: Data(text)) ?? Data(base64Encoded: try String(json: json))
        guard let data, json.first == .quote else { throw WireFormatError(json, "base64") }
        bytes = Array(data)
    }

    package func write(to json: inout [UInt8]) {
        json.append(.quote)
        json += Data(bytes).base64EncodedData()
        json.append(.quote)
    }
}

extension String: WireValue {
    package init(json: ArraySlice<UInt8>) throws {
        var (allBits, hasEscape) = (UInt8(0), false)
        for byte in json {
            allBits |= byte
            hasEscape = hasEscape || byte == .backslash
        }
        if hasEscape {
            self = try WireJSON.decoded([String].self, from: [UInt8(ascii: "[")] + json + [UInt8(ascii: "]")])[0]
            return
        }
        let inside = json.dropFirst().dropLast()
        // ASCII is valid as it is.
        let text = allBits < 0x80 ? String(decoding: inside, as: UTF8.self) : String(validating: inside, as: UTF8.self)
        guard json.first == .quote, let text else { throw WireFormatError(json, "a string") }
        self = text
    }

    package func write(to json: inout [UInt8]) throws {
        guard utf8.allSatisfy({ $0 >= 0x20 && $0 != .quote && $0 != .backslash }) else {
            json += try WireJSON.coded([self]).dropFirst().dropLast()
            return
        }
        json.append(.quote)
        json += utf8
        json.append(.quote)
    }
}

extension WireValue where Self: FixedWidthInteger {
    package init(json: ArraySlice<UInt8>) throws {
        guard let number = Self(decimal: json) else { throw WireFormatError(json, "a whole number") }
        self = number
    }

    /// Reads digits, and a minus before them; nil for anything else that Swift would read, such as +7 and 007.
    private init?(decimal text: ArraySlice<UInt8>) {
        let isNegative = text.first == UInt8(ascii: "-")
        let digits = isNegative ? text.dropFirst() : text
        guard let first = digits.first, first != UInt8(ascii: "0") || text.count == 1 else { return nil }
        self = 0
        for digit in digits {
            let value = digit &- UInt8(ascii: "0")
            let (tens, isTooLong) = multipliedReportingOverflow(by: 10)
            let (sum, isTooFar) =
                isNegative ? tens.subtractingReportingOverflow(Self(value)) : tens.addingReportingOverflow(Self(value))
            guard value < 10, !isTooLong, !isTooFar else { return nil }
            self = sum
        }
    }

    package func write(to json: inout [UInt8]) { json += String(self).utf8 }
}

extension Int64: WireValue {}
extension UInt64: WireValue {}
extension UInt32: WireValue {}
extension UInt8: WireValue {}
extension Int: WireValue {}

extension Bool: WireValue {
    package init(json: ArraySlice<UInt8>) throws {
        guard let value = Bool(String(decoding: json, as: UTF8.self)) else {
            throw WireFormatError(json, "true or false")
        }
        self = value
    }

    package func write(to json: inout [UInt8]) { json += (self ? "true" : "false").utf8 }
}

extension HybridTimestamp: WireValue {
    package init(json: ArraySlice<UInt8>) throws {
        guard let reading = HybridTimestamp(try String(json: json)) else {
            throw WireFormatError(json, "a clock reading")
        }
        self = reading
    }

    package func write(to json: inout [UInt8]) throws { try description.write(to: &json) }
}

extension UInt8 {
    static let quote = UInt8(ascii: "\"")
    static let backslash = UInt8(ascii: "\\")
}
