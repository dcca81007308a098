import Coding

extension [UInt8] {
    /// - Parameter embeddingJSON: writes JSON content as a value. Released clients only accept a string.
    package mutating func append(json message: Message, embeddingJSON: Bool = false) {
        append("{\"id\":")
        append(decimal: message.id)
        append(",\"sender\":\"")
        append(jsonCharacters: message.sender)
        append("\",\"recipient\":\"")
        append(jsonCharacters: message.recipient)
        append("\",\"content\":")
        if embeddingJSON, message.isJSON { append(compactJSON: message.content) } else { append(json: message.content) }
        if !message.extras.isEmpty { append(members: message.extras) }
        append(",\"timestamp\":\"")
        message.timestamp.write(to: &self)
        append("\",\"hlc\":\"")
        append(hexadecimal: message.hlc.rawValue)
        if let moment = message.expires {
            append("\",\"expires\":\"")
            moment.write(to: &self)
        }
        append("\"}")
    }

    package mutating func append(json draft: Draft, embeddingJSON: Bool = false) {
        append("{\"sender\":")
        append(json: draft.sender)
        append(",\"recipient\":")
        append(json: draft.recipient)
        append(",\"content\":")
        if embeddingJSON, draft.isJSON { append(compactJSON: draft.content) } else { append(json: draft.content) }
        if !draft.extras.isEmpty { append(members: draft.extras) }
        if let expires = draft.expires {
            append(",\"expires\":")
            append(json: expires.description)
        }
        append("}")
    }

    private mutating func append(members extras: MessageExtras) {
        let fields = extras.fields
        if fields.isJSON {
            append(jsonKey: "contentType")
            append(json: MessageFields.jsonType)
        }
        if !fields.attributes.isEmpty {
            append(jsonKey: "attributes")
            append("{")
            for (name, value) in extras.sortedAttributes {
                append(jsonKey: name)
                append(json: value)
            }
            append("}")
        }
        if let scheduled = fields.scheduled {
            append(jsonKey: "scheduled")
            append(decimal: scheduled)
        }
        if let deliver = fields.deliver {
            append(jsonKey: "deliver")
            append(json: deliver.description)
        }
    }
}
