package import TandemCoding

/// A value that has a placeholder for the decoder to overwrite.
package protocol WirePlaceholder: WireValue {
    static var empty: Self { get }
}

/// An object in an RPC. One list of fields serves both encoding and decoding, so the two cannot diverge.
package protocol WireObject: WirePlaceholder {
    /// Passes each field to the coder, always in the same order.
    mutating func code(_ field: inout some WireCoder)
}

/// Encodes or decodes the fields of an object. An optional field is omitted if nil; any other field is required.
package protocol WireCoder {
    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value)
    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?)
    /// Whether fields are identified by their order, so that none can be added.
    var isCompact: Bool { get }
}

extension WireCoder {
    package var isCompact: Bool { false }
}

extension WireObject {
    /// Skips unknown fields, which a newer release may send.
    package init(json: inout JSONScanner) throws(JSONSyntaxError) {
        var object = Self.empty
        var seen: UInt64 = 0
        try json.object { json, name throws(JSONSyntaxError) in
            var reader = FieldReader(json: json, wanted: name)
            object.code(&reader)
            if let failure = reader.failure { throw failure }
            json = reader.json
            if reader.isDone { seen |= reader.bit } else { _ = try json.value() }
        }
        var check = MissingFieldCheck(seen: seen)
        object.code(&check)
        if let name = check.missing { throw json.error("the field \(name) is missing") }
        self = object
    }

    package func write(to json: inout [UInt8]) throws {
        var object = self
        var writer = FieldWriter()
        json.append(UInt8(ascii: "{"))
        // Swapping avoids a copy of the buffer.
        swap(&json, &writer.json)
        object.code(&writer)
        swap(&json, &writer.json)
        json.append(UInt8(ascii: "}"))
        if let failure = writer.failure { throw failure }
    }
}

private struct FieldWriter: WireCoder {
    var json: [UInt8] = []
    var failure: (any Error)?

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value) {
        json.append(jsonKey: name)
        do { try value.write(to: &json) } catch { failure = error }
    }

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?) {
        if var value { self(name, &value) }
    }
}

/// Decodes the next value into the field named `wanted`.
private struct FieldReader: WireCoder {
    var json: JSONScanner
    let wanted: String
    /// A bit that identifies the field by its position in the object's list.
    var bit: UInt64 = 1
    var isDone = false
    var failure: JSONSyntaxError?

    @inline(__always) mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value) {
        do { if matches(name) { value = try Value(json: &json) } } catch { failure = error }
    }

    @inline(__always) mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?) {
        do { if matches(name), try !json.skipNull() { value = try Value(json: &json) } } catch { failure = error }
    }

    @inline(__always) private mutating func matches(_ name: String) -> Bool {
        if isDone { return false }
        isDone = name.utf8.count == wanted.utf8.count && name == wanted
        if !isDone { bit <<= 1 }
        return isDone
    }
}

private struct MissingFieldCheck: WireCoder {
    var seen: UInt64
    var missing: String?

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value) {
        if seen & 1 == 0 { missing = name }
        seen >>= 1
    }

    mutating func callAsFunction<Value: WireValue>(_ name: String, _ value: inout Value?) { seen >>= 1 }
}
