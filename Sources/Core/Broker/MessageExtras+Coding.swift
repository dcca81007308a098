import TandemCoding

// MARK: Stored encoding

extension MessageExtras {
    /// The tags of the payload's extensions: never change or reuse one. Tag 1 is the expiry, and 128 the idempotency
    /// key.
    package enum Tag: UInt8, CaseIterable {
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
        /// A list of `JobOrigin`. It needs no format, because a release that lacks a tag above 127 skips it.
        case earlierOrigins = 129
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
        if !fields.earlierOrigins.isEmpty {
            payload.appendExtension(.earlierOrigins) { $0.append(origins: fields.earlierOrigins) }
        }
    }

    mutating func read(_ tag: Tag, from reader: inout ByteReader) throws(ByteCodingError) {
        switch tag {
        case .json: fields.isJSON = true
        case .attributes:
            let stored = try reader.attributes()
            var attributes = [String: String](minimumCapacity: stored.count)
            for attribute in stored { attributes[attribute.name.text] = attribute.value.text }
            fields.attributes = attributes
        case .scheduled: fields.scheduled = try reader.number(bytes: 8)
        case .recurring: fields.recurring = try Occurrence(decoding: &reader)
        case .dead: fields.dead = try DeadLetter(decoding: &reader)
        case .deadScheduled: fields.dead?.scheduled = try reader.number(bytes: 8)
        case .earlierOrigins: fields.earlierOrigins = try reader.origins()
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

    /// Skips one attribute of that extension, and returns the range of its name and value with their lengths.
    @inline(__always) mutating func skipAttribute() throws(ByteCodingError) -> Range<Int> {
        let start = position
        try skip(lengthBytes: 2)
        try skip(lengthBytes: 2)
        return start..<position
    }
}

// MARK: JSON

extension [UInt8] {
    mutating func append(members extras: MessageExtras) {
        let fields = extras.fields
        if fields.isJSON {
            append(jsonKey: "contentType")
            append(json: Message.jsonType)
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
