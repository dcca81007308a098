import TandemCoding

extension [UInt8] {
    /// - Parameter embeddingJSON: writes JSON content as a value. Released clients only accept a string.
    package mutating func append(json message: Message, embeddingJSON: Bool = false) {
        message.sender.withBytes { sender in
            message.recipient.withBytes { appendStart(id: message.id, sender: sender, recipient: $0) }
        }
        if embeddingJSON, message.isJSON { append(compactJSON: message.content) } else { append(json: message.content) }
        if !message.extras.isEmpty { append(members: message.extras) }
        appendEnd(timestamp: message.timestamp, hlc: message.hlc, expires: message.expires)
    }

    /// Appends the JSON of a stored message, given its payload from `Command.unstampedPayload`.
    package mutating func append(jsonOfOwn payload: [UInt8], id: UInt64, hlc: HybridTimestamp) {
        guard let layout = try? MessageLayout(payload) else { preconditionFailure("the payload is not a message") }
        payload.withUnsafeBufferPointer { bytes in
            appendStart(id: id, sender: bytes.extracting(layout.sender), recipient: bytes.extracting(layout.recipient))
            append(UInt8(ascii: "\""))
            append(escaping: bytes.extracting(layout.content))
            append(UInt8(ascii: "\""))
        }
        if layout.content.upperBound == payload.count || (try? Command.hasOptionalFields(payload)) == false {
            return appendEnd(timestamp: hlc.timestamp, hlc: hlc, expires: nil)
        }
        let message = Message(Command.draft(ofOwn: layout.removingContent(from: payload)), id: id, hlc: hlc)
        append(members: message.extras)
        appendEnd(timestamp: message.timestamp, hlc: hlc, expires: message.expires)
    }

    private mutating func appendStart(
        id: UInt64,
        sender: UnsafeBufferPointer<UInt8>,
        recipient: UnsafeBufferPointer<UInt8>
    ) {
        append(atMost: 80 + 6 * (sender.count + recipient.count)) { json in
            json.write("{\"id\":")
            json.write(decimal: id)
            json.write(",\"sender\":\"")
            json.write(escaping: sender)
            json.write("\",\"recipient\":\"")
            json.write(escaping: recipient)
            json.write("\",\"content\":")
        }
    }

    private mutating func appendEnd(timestamp: Timestamp, hlc: HybridTimestamp, expires: Timestamp?) {
        append(atMost: 128) { json in
            json.write(",\"timestamp\":\"")
            timestamp.write(to: &json)
            json.write("\",\"hlc\":\"")
            hlc.write(to: &json)
            if let expires {
                json.write("\",\"expires\":\"")
                expires.write(to: &json)
            }
            json.write("\"}")
        }
    }

    package mutating func append(json draft: Draft, key: String? = nil, embeddingJSON: Bool = false) {
        append("{\"sender\":")
        append(json: draft.sender)
        append(",\"recipient\":")
        append(json: draft.recipient)
        append(",\"content\":")
        if embeddingJSON, draft.extras.fields.isJSON {
            append(compactJSON: draft.content)
        } else {
            append(json: draft.content)
        }
        if !draft.extras.isEmpty { append(members: draft.extras) }
        if let expires = draft.expires {
            append(",\"expires\":")
            append(json: expires.description)
        }
        if let key {
            append(",\"key\":")
            append(json: key)
        }
        append("}")
    }
}
