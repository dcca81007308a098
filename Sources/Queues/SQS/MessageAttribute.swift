import FoundationEssentials
import TandemCoding
import TandemSecurity
import TandemSharedAPI

/// A typed attribute of an SQS message. Tandem stores a plain string as it is, and other types as `Number:42`.
struct MessageAttribute: Sendable {
    let name: String
    let type: String
    /// In base64 if the type is binary.
    let value: String

    private static let typeBytesMax = 256

    private var isBinary: Bool { type.hasPrefix("Binary") }
    private var valueField: String { isBinary ? "BinaryValue" : "StringValue" }
    private var bytes: [UInt8] { isBinary ? Array(Data(base64Encoded: value) ?? Data()) : Array(value.utf8) }

    /// What counts toward the size of the message.
    var size: Int { name.utf8.count + type.utf8.count + bytes.count }

    var stored: String { type == "String" && Self.parse(name, typed: value) == nil ? value : "\(type):\(value)" }

    static func restore(_ name: String, from stored: String) -> MessageAttribute {
        parse(name, typed: stored) ?? MessageAttribute(name: name, type: "String", value: stored)
    }

    private static func parse(_ name: String, typed text: String) -> MessageAttribute? {
        let parts = text.unicodeScalars.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, Substring(parts[0]).utf8.count <= typeBytesMax else { return nil }
        let attribute = MessageAttribute(name: name, type: String(parts[0]), value: String(parts[1]))
        return attribute.valueViolation == nil ? attribute : nil
    }

    /// Reads and validates the attributes in a field of a request.
    static func read(_ field: String, of fields: JSONFields) throws -> [MessageAttribute] {
        guard let map = try fields.object(field, limit: 10) else { return [] }
        return try map.names.map { name in
            let lists = ["StringListValues", "BinaryListValues"]
            let entry = try map.object(name, names: ["DataType", "StringValue", "BinaryValue"] + lists)
            for list in lists where try entry?.strings(list).isEmpty == false { throw SQSError.unsupported(list) }
            let type = try entry?.string("DataType") ?? ""
            let value = try entry?.freeText(type.hasPrefix("Binary") ? "BinaryValue" : "StringValue") ?? ""
            let attribute = MessageAttribute(name: name, type: type, value: value)
            let isAmbiguous = entry?["StringValue"] != nil && entry?["BinaryValue"] != nil
            if let rule = isAmbiguous ? "has two values" : attribute.nameViolation ?? attribute.valueViolation {
                throw SQSError(.invalidParameterValue, "The message attribute \(name.excerpt) \(rule).")
            }
            return attribute
        }
    }

    private var nameViolation: String? {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 256, parts.allSatisfy({ String($0).isIdentifier(maxLength: 256) }) else {
            return "needs a name of up to 256 letters, digits, hyphens and underscores, with single periods in between"
        }
        return parts.count > 1 && ["aws", "amazon"].contains(parts[0].lowercased()) ? "has a reserved prefix" : nil
    }

    private var valueViolation: String? {
        let base = type.prefix { $0 != "." }
        guard ["String", "Number", "Binary"].contains(base), type.utf8.count <= Self.typeBytesMax,
            !type.utf8.contains(UInt8(ascii: ":"))
        else {
            return "needs the DataType String, Number or Binary, with an optional .label that has no colon"
        }
        guard !bytes.isEmpty, value.isXMLText else { return "needs a valid, non-empty \(valueField)" }
        guard base == "Number" else { return nil }
        let isDecimal = value.utf8.allSatisfy("0123456789+-.eE".utf8.contains)
        return isDecimal && Double(value).map { abs($0) <= 1e126 } == true ? nil : "is not a number up to 1e126"
    }

    func write(to json: inout [UInt8]) {
        json.addObject(name) { json in
            json.add("DataType", type)
            json.add(valueField, value)
        }
    }

    /// The checksum that SDKs verify; nil without attributes.
    static func md5(of attributes: [MessageAttribute]) -> String? {
        guard !attributes.isEmpty else { return nil }
        var encoded: [UInt8] = []
        func add(_ bytes: some Collection<UInt8>) {
            withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { encoded += $0 }
            encoded += bytes
        }
        for attribute in attributes.sorted(by: { $0.name < $1.name }) {
            add(attribute.name.utf8)
            add(attribute.type.utf8)
            encoded.append(attribute.isBinary ? 2 : 1)
            add(attribute.bytes)
        }
        return Crypto.hex(Crypto.md5(encoded))
    }
}
