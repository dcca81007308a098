import TandemCoding

/// The fields that most messages lack, with their rules and encodings. They share one allocation, so a plain message
/// pays only for a nil pointer.
package struct MessageExtras: Equatable, Sendable {
    /// `Draft` exposes these fields as its own properties.
    package struct Fields: Equatable, Sendable {
        /// Whether `content` is the compact text of a JSON object, array, number or boolean.
        package var isJSON = false
        /// The sender's metadata.
        package var attributes: [String: String] = [:]
        /// The key within which consumers keep the order, and between which they take turns.
        package var group: String?
        /// Consumers deliver higher priorities first. Nil means `LaneKey.usualPriority`.
        package var priority: Int?
        /// See `Message.scheduled`.
        package var scheduled: UInt64?
        /// When the draft should become a message; nil means immediately. The payload does not include it.
        package var deliver: Expiry?
        /// Set if the draft is the copy of a dead letter.
        package var dead: DeadLetter?
        /// Set if a recurring message stored the draft. A dead letter keeps it, because its handler needs the time.
        package var recurring: Occurrence?
    }

    private final class Box: Sendable {
        let fields: Fields

        init(_ fields: Fields) { self.fields = fields }
    }

    private var box: Box?

    var isEmpty: Bool { box == nil }

    var fields: Fields {
        get { box?.fields ?? Fields() }
        set { box = newValue == Fields() ? nil : Box(newValue) }
    }

    /// Reads `deliver` without copying the other fields, because every write checks it.
    var deliver: Expiry? { box?.fields.deliver }

    var lane: LaneKey {
        guard let box else { return .plain }
        let priority = box.fields.priority.map { UInt8(clamping: $0) } ?? LaneKey.usualPriority
        return LaneKey(group: ExactText(box.fields.group ?? ""), priority: priority)
    }

    var attributeBytes: Int { box?.fields.attributes.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } ?? 0 }

    /// Sorted by the bytes of their names, so that every node encodes them identically.
    var sortedAttributes: [Envelope.Attribute] { box.map { Envelope.Attribute.sorted($0.fields.attributes) } ?? [] }

    package static func == (left: Self, right: Self) -> Bool {
        left.box === right.box
            || left.fields == right.fields && left.sortedAttributes == right.sortedAttributes && left.lane == right.lane
    }
}

// MARK: Rules

extension MessageExtras {
    static let attributeBytesMax = 8 << 10
    static let attributesMax = 32
    static let priorityRule: String = "must be a whole number from 0 (lowest) to 9 (highest); the default is 4"

    /// The first rule that the fields break, if any.
    var violation: Draft.Violation? {
        if let rule = fields.group.flatMap(Draft.partyViolation) { return .init(field: "group", rule: rule) }
        if let priority = fields.priority, !LaneKey.priorities.contains(priority) {
            return .init(field: "priority", rule: Self.priorityRule)
        }
        return attributeViolation.map { .init(field: "attributes", rule: $0) }
    }

    private var attributeViolation: String? {
        if fields.attributes.count > Self.attributesMax { return "has more than \(Self.attributesMax) entries" }
        if attributeBytes > Self.attributeBytesMax {
            return "is larger than \(Self.attributeBytesMax) bytes; move large values into the content"
        }
        return sortedAttributes.compactMap { Draft.partyViolation($0.name.text) }.first.map { "has a name that \($0)" }
    }
}

// MARK: Stored encoding

extension MessageExtras {
    /// The tags of the payload's extensions: never change or reuse one. Tag 1 is the expiry, and 128 the idempotency
    /// key.
    enum Tag: UInt8 {
        /// The extension has no value.
        case json = 2
        /// A count (1 byte), then each name and value as a length (2 bytes) and UTF-8.
        case attributes = 3
        /// 8 bytes.
        case scheduled = 4
        /// Encoded by `DeadLetter`. Written since the fourth format.
        case dead = 5
        /// A length (2 bytes) and UTF-8. Written since the fourth format.
        case group = 6
        /// 1 byte. Written since the fourth format.
        case priority = 7
        /// Encoded by `Occurrence`. Written since the fourth format.
        case recurring = 8
        /// `DeadLetter.scheduled`, in 8 bytes. It follows `dead`. Written since the sixth format.
        case deadScheduled = 9

        static let ofThirdFormat: ClosedRange<UInt8> = json.rawValue...scheduled.rawValue
        /// The tags of the fourth format that a client can set.
        static let ofFourthFormat: ClosedRange<UInt8> = group.rawValue...priority.rawValue
    }

    func append(to payload: inout [UInt8]) {
        let fields = fields
        if fields.isJSON { payload.appendExtension(.json) { _ in } }
        if !fields.attributes.isEmpty {
            payload.appendExtension(.attributes) { bytes in
                bytes.append(UInt8(fields.attributes.count))
                for attribute in sortedAttributes {
                    bytes.append(attribute.name.text, lengthBytes: 2)
                    bytes.append(attribute.value.text, lengthBytes: 2)
                }
            }
        }
        if let id = fields.scheduled { Command.markScheduled(&payload, as: id) }
        if let dead = fields.dead { payload.appendExtension(.dead) { $0 += dead.encoded } }
        if let id = fields.dead?.scheduled { payload.appendExtension(.deadScheduled) { $0.append(littleEndian: id) } }
        if let group = fields.group { payload.appendExtension(.group) { $0.append(group, lengthBytes: 2) } }
        if let priority = fields.priority { payload.appendExtension(.priority) { $0.append(UInt8(priority)) } }
        if let occurrence = fields.recurring { Command.mark(&payload, as: occurrence) }
    }

    mutating func read(_ tag: Tag, from reader: inout ByteReader) throws(ByteCodingError) {
        switch tag {
        case .json: fields.isJSON = true
        case .attributes:
            let pairs = try reader.attributes().map { ($0.name.text, $0.value.text) }
            fields.attributes = Dictionary(pairs) { $1 }
        case .scheduled: fields.scheduled = try reader.number(bytes: 8)
        case .recurring: fields.recurring = try Occurrence(decoding: &reader)
        case .dead: fields.dead = try DeadLetter(decoding: &reader)
        case .deadScheduled: fields.dead?.scheduled = try reader.number(bytes: 8)
        case .group: fields.group = try reader.text(lengthBytes: 2)
        case .priority: fields.priority = Int(try reader.number(bytes: 1))
        }
    }
}

extension ByteReader {
    /// Reads the value of the extension `attributes`.
    mutating func attributes() throws(ByteCodingError) -> [Envelope.Attribute] {
        var attributes: [Envelope.Attribute] = []
        for _ in 0..<(try number(bytes: 1)) {
            let name = ExactText(try text(lengthBytes: 2))
            attributes.append(Envelope.Attribute(name: name, value: ExactText(try text(lengthBytes: 2))))
        }
        return attributes
    }
}

// MARK: JSON

extension [UInt8] {
    mutating func append(members extras: MessageExtras) {
        let fields = extras.fields
        if fields.isJSON {
            append(jsonKey: "contentType")
            append(json: MessageFields.jsonType)
        }
        if !fields.attributes.isEmpty {
            append(jsonKey: "attributes")
            append("{")
            for attribute in extras.sortedAttributes {
                append(jsonKey: attribute.name.text)
                append(json: attribute.value.text)
            }
            append("}")
        }
        if let group = fields.group {
            append(jsonKey: "group")
            append(json: group)
        }
        if let priority = fields.priority {
            append(jsonKey: "priority")
            append(String(priority))
        }
        if let scheduled = fields.scheduled {
            append(jsonKey: "scheduled")
            append(decimal: scheduled)
        }
        if let occurrence = fields.recurring {
            append(jsonKey: "recurring")
            occurrence.appendJSON(to: &self)
        }
        if let dead = fields.dead {
            append(jsonKey: "dead")
            dead.appendJSON(to: &self)
        }
        if let deliver = fields.deliver {
            append(jsonKey: "deliver")
            append(json: deliver.description)
        }
    }
}
