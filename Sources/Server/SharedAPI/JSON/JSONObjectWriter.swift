import TandemCoding

/// Writes the members of a JSON object.
extension [UInt8] {
    package static func object(_ members: (inout [UInt8]) -> Void) -> [UInt8] {
        var json: [UInt8] = []
        json.appendObject(members)
        return json
    }

    package mutating func appendObject(_ members: (inout [UInt8]) -> Void) {
        append(UInt8(ascii: "{"))
        members(&self)
        append(UInt8(ascii: "}"))
    }

    package mutating func addObject(_ name: String, _ members: (inout [UInt8]) -> Void) {
        append(jsonKey: name)
        appendObject(members)
    }

    /// Omits the member if `text` is nil.
    package mutating func add(_ name: String, _ text: String?) {
        guard let text else { return }
        append(jsonKey: name)
        append(json: text)
    }

    package mutating func add(_ name: String, orNull text: String?) {
        append(jsonKey: name)
        if let text { append(json: text) } else { append("null") }
    }

    package mutating func add(_ name: String, _ number: some BinaryInteger) {
        append(jsonKey: name)
        append(decimal: UInt64(number))
    }

    package mutating func add(_ name: String, _ flag: Bool) {
        append(jsonKey: name)
        append(flag ? "true" : "false")
    }

    /// Omits the member if `strings` is empty.
    package mutating func add(_ name: String, _ strings: [String: String]) {
        guard !strings.isEmpty else { return }
        addObject(name) { json in
            for (key, value) in strings.sorted(by: { $0.key < $1.key }) { json.add(key, value) }
        }
    }

    package mutating func add(_ name: String, _ strings: [String]) {
        append(jsonKey: name)
        appendArray(strings) { $0.append(json: $1) }
    }

    package mutating func add(_ name: String, encoding value: some Encodable) {
        append(jsonKey: name)
        append(contentsOf: JSONText.bytes(of: value))
    }

    package mutating func add<Item>(_ name: String, objects: [Item], _ members: (inout [UInt8], Item) -> Void) {
        append(jsonKey: name)
        appendArray(objects) { json, item in json.appendObject { members(&$0, item) } }
    }

    package mutating func appendArray<Item>(_ items: [Item], _ element: (inout [UInt8], Item) -> Void) {
        append(UInt8(ascii: "["))
        for index in items.indices {
            if index > 0 { append(UInt8(ascii: ",")) }
            element(&self, items[index])
        }
        append(UInt8(ascii: "]"))
    }
}
