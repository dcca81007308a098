/// A JSON object in an RPC.
package protocol WireObject: WireValue {
    init(_ members: WireFieldReader) throws
    func write(to members: inout WireFieldWriter) throws
}

extension WireObject {
    package init(json: ArraySlice<UInt8>) throws { try self.init(try WireFieldReader(json)) }

    package init(json: ArraySlice<UInt8>, members: WireFieldReader?) throws {
        try self.init(members ?? WireFieldReader(json))
    }

    package func write(to json: inout [UInt8]) throws {
        var members = WireFieldWriter(after: &json)
        try write(to: &members)
        json = members.end()
    }
}

/// Writes the fields of a JSON object, omitting nil values.
package struct WireFieldWriter {
    private var json: [UInt8] = []
    private var separator = UInt8(ascii: "{")

    /// Takes the text over, so that it is not copied.
    fileprivate init(after text: inout [UInt8]) { swap(&json, &text) }

    mutating func write(_ name: String, _ value: (some WireValue)?) throws {
        guard let value else { return }
        json.append(separator)
        separator = UInt8(ascii: ",")
        json.append(.quote)
        json += name.utf8
        json.append(.quote)
        json.append(UInt8(ascii: ":"))
        try value.write(to: &json)
    }

    fileprivate consuming func end() -> [UInt8] {
        if separator == UInt8(ascii: "{") { json.append(separator) }
        json.append(UInt8(ascii: "}"))
        return json
    }
}

/// Decodes the fields of a JSON object on demand, ignoring unknown ones.
package struct WireFieldReader {
    private let json: ArraySlice<UInt8>
    /// The members of this object are at `own`, each followed by those of the objects in it.
    private let found: [WireFieldRange]
    private let own: Range<Int>

    /// Objects further inside are rare, and looked through when they are read.
    private static let depthMax = 4

    init(_ json: ArraySlice<UInt8>) throws {
        let (members, end) = try Self.first(in: json)
        guard Self.isBlank(json[end...]) else { throw WireFormatError(json, "one object") }
        self = members
    }

    /// Whether a text has nothing but spaces and line ends.
    static func isBlank(_ text: ArraySlice<UInt8>) -> Bool {
        var scan = WireScanner(text)
        return scan.isAtEnd
    }

    /// The members of the object that a text begins with, and where that ends.
    static func first(in json: ArraySlice<UInt8>) throws -> (WireFieldReader, end: Int) {
        var found: [WireFieldRange] = []
        found.reserveCapacity(32)
        var scan = WireScanner(json)
        try scan.object(&found, depthMax: depthMax)
        return (WireFieldReader(json, found, own: found.indices), scan.place)
    }

    private init(_ json: ArraySlice<UInt8>, _ found: [WireFieldRange], own: Range<Int>) {
        (self.json, self.found, self.own) = (json, found, own)
    }

    private func first(where isWanted: (WireFieldRange) throws -> Bool) rethrows -> WireFieldRange? {
        var place = own.lowerBound
        while place < own.upperBound {
            let member = found[place]
            if try isWanted(member) { return member }
            place = member.inside.upperBound
        }
        return nil
    }

    private func isNamed(_ member: WireFieldRange, _ name: String.UTF8View) -> Bool {
        var place = member.name.lowerBound
        for byte in name {
            place += 1
            if json[place] != byte { return false }
        }
        return true
    }

    /// Calls `body` with the name, in quotes, and the value of each member.
    func forEach(_ body: (_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) throws -> Void) rethrows {
        _ = try first { member in
            try body(json[member.name], json[member.value])
            return false
        }
    }

    /// The value of a member that need not be there.
    func optional<Value: WireValue>(_ name: String, as type: Value.Type = Value.self) throws -> Value? {
        let name = name.utf8
        guard let member = first(where: { $0.name.count == name.count + 2 && isNamed($0, name) }) else { return nil }
        let value = json[member.value]
        // Only null begins with this letter.
        if value.first == UInt8(ascii: "n") { return nil }
        let members = member.inside.isEmpty ? nil : WireFieldReader(value, found, own: member.inside)
        return try Value(json: value, members: members)
    }

    /// The value of a member that must be there.
    func required<Value: WireValue>(_ name: String, as type: Value.Type = Value.self) throws -> Value {
        guard let value: Value = try optional(name) else { throw WireFormatError(json, "a member \(name)") }
        return value
    }
}

/// The position of a field in a JSON text.
private struct WireFieldRange {
    /// With its quotes.
    var name: Range<Int>
    var value = 0..<0
    /// The places of the members inside the value, among all that were found.
    var inside = 0..<0
}

/// Finds the boundaries of values in a JSON text.
private struct WireScanner {
    private let json: ArraySlice<UInt8>
    private(set) var place: Int

    init(_ json: ArraySlice<UInt8>) {
        self.json = json
        place = json.startIndex
    }

    var isAtEnd: Bool {
        mutating get {
            skipSpace()
            return place == json.endIndex
        }
    }

    mutating func take(_ character: Unicode.Scalar) -> Bool {
        skipSpace()
        guard place < json.endIndex, json[place] == UInt8(ascii: character) else { return false }
        place += 1
        return true
    }

    mutating func require(_ character: Unicode.Scalar) throws {
        guard take(character) else { throw WireFormatError(json[place...], "\(character)") }
    }

    /// Passes an object, and notes its members and those of the objects in it, so that long texts are looked through
    /// only once.
    mutating func object(_ found: inout [WireFieldRange], depthMax: Int) throws {
        try require("{")
        if take("}") { return }
        repeat {
            let name = try value()
            guard json[name.lowerBound] == .quote else { throw WireFormatError(json[name], "a name") }
            try require(":")
            let number = found.count
            found.append(WireFieldRange(name: name))
            skipSpace()
            if depthMax > 0, place < json.endIndex, json[place] == UInt8(ascii: "{") {
                let start = place
                try object(&found, depthMax: depthMax - 1)
                found[number].value = start..<place
            } else {
                found[number].value = try value()
            }
            found[number].inside = number + 1..<found.count
        } while take(",")
        try require("}")
    }

    /// The next value of any kind. What is inside of it is not checked.
    mutating func value() throws -> Range<Int> {
        skipSpace()
        let start = place
        var depth = 0
        repeat {
            guard place < json.endIndex else { throw WireFormatError(json[start...], "a whole value") }
            switch json[place] {
            case .quote: try skipString()
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                depth += 1
                place += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                depth -= 1
                place += 1
            case _ where depth > 0: place += 1
            default: skipWord()
            }
        } while depth > 0
        guard depth == 0, place > start else { throw WireFormatError(json[start...], "a value") }
        return start..<place
    }

    private mutating func skipString() throws {
        place += 1
        while let end = json[place...].firstIndex(where: { $0 == .quote || $0 == .backslash }) {
            place = end + 1
            if json[end] == .quote { return }
            // Whatever is escaped does not end the string.
            place += 1
            guard place <= json.endIndex else { break }
        }
        throw WireFormatError(json.suffix(60), "the end of a string")
    }

    /// A number, true, false or null.
    private mutating func skipWord() {
        let delimiters = ",]} \t\r\n:".utf8
        while place < json.endIndex, !delimiters.contains(json[place]) { place += 1 }
    }

    private mutating func skipSpace() {
        while place < json.endIndex, [0x20, 0x09, 0x0A, 0x0D].contains(json[place]) { place += 1 }
    }
}

/// An object whose members are not known before, such as one for each node.
extension Dictionary: WireValue where Key == String, Value: WireValue {
    package init(json: ArraySlice<UInt8>) throws {
        self = [:]
        try WireFieldReader(json).forEach { name, value in self[try String(json: name)] = try Value(json: value) }
    }

    package func write(to json: inout [UInt8]) throws {
        json.append(UInt8(ascii: "{"))
        for (place, member) in sorted(by: { $0.key < $1.key }).enumerated() {
            if place > 0 { json.append(UInt8(ascii: ",")) }
            try member.key.write(to: &json)
            json.append(UInt8(ascii: ":"))
            try member.value.write(to: &json)
        }
        json.append(UInt8(ascii: "}"))
    }
}

extension [String]: WireValue {
    package init(json: ArraySlice<UInt8>) throws {
        self = []
        var scan = WireScanner(json)
        try scan.require("[")
        if scan.take("]") { return }
        repeat { append(try String(json: json[try scan.value()])) } while scan.take(",")
        try scan.require("]")
    }

    package func write(to json: inout [UInt8]) throws {
        json.append(UInt8(ascii: "["))
        for (place, text) in enumerated() {
            if place > 0 { json.append(UInt8(ascii: ",")) }
            try text.write(to: &json)
        }
        json.append(UInt8(ascii: "]"))
    }
}
