import TandemBroker
package import TandemCoding

/// A value in an RPC, as JSON or in a `CompactFrame`. Frequent values avoid `Codable`, which is ten times slower.
package protocol WireValue: Sendable {
    init(json: inout JSONScanner) throws(JSONSyntaxError)
    func write(to json: inout [UInt8]) throws
    init(compact bytes: inout ByteReader) throws(ByteCodingError)
    func write(compactTo bytes: inout [UInt8]) throws
}

/// A value of infrequent RPCs, coded with `Codable`.
package protocol CodableWireValue: WireValue, Codable {}

extension CodableWireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        let text = json.rest
        _ = try json.value()
        let bytes = Array(text[..<json.rest.startIndex])
        do { self = try WireJSON.decoded(from: bytes) } catch { throw json.error("\(error)") }
    }

    package func write(to json: inout [UInt8]) throws { json += try WireJSON.coded(self) }
}

extension String: WireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard case .string(let text) = try json.value() else { throw json.error("a string was expected") }
        self = text
    }

    package func write(to json: inout [UInt8]) { json.append(json: self) }
}

extension WireValue where Self: FixedWidthInteger {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard case .number(let text) = try json.value(), let number = Self(text, radix: 10) else {
            throw json.error("an integer from \(Self.min) to \(Self.max) was expected")
        }
        self = number
    }

    package func write(to json: inout [UInt8]) { json.append(String(self)) }
}

extension Int64: WireValue {}
extension UInt64: WireValue {}
extension UInt32: WireValue {}
extension UInt8: WireValue {}
extension Int: WireValue {}

extension Bool: WireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard case .boolean(let value) = try json.value() else { throw json.error("a boolean was expected") }
        self = value
    }

    package func write(to json: inout [UInt8]) { json.append(description) }
}

extension HybridTimestamp: WireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        guard let time = Self(try String(json: &json)) else { throw json.error("invalid hybrid timestamp") }
        self = time
    }

    package func write(to json: inout [UInt8]) { json.append(json: description) }
}

extension Dictionary: WireValue where Key == String, Value: WireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        self = [:]
        try json.object { json, name throws(JSONSyntaxError) in self[name] = try Value(json: &json) }
    }

    package func write(to json: inout [UInt8]) throws {
        json.append(UInt8(ascii: "{"))
        for (name, value) in sorted(by: { $0.key < $1.key }) {
            json.append(jsonKey: name)
            try value.write(to: &json)
        }
        json.append(UInt8(ascii: "}"))
    }
}

extension Array: WireValue where Element: WireValue {
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        self = []
        try json.array { json throws(JSONSyntaxError) in append(try Element(json: &json)) }
    }

    package func write(to json: inout [UInt8]) throws {
        json.append(UInt8(ascii: "["))
        for (index, element) in enumerated() {
            if index > 0 { json.append(UInt8(ascii: ",")) }
            try element.write(to: &json)
        }
        json.append(UInt8(ascii: "]"))
    }
}
