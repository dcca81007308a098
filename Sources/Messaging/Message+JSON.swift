import Coding

extension [UInt8] {
    /// Members in the order of the documentation: id, sender, recipient, content, timestamp, hlc, expires.
    package mutating func append(json message: Message) {
        append("{\"id\":")
        append(decimal: message.id)
        append(",\"sender\":")
        append(json: message.sender)
        append(",\"recipient\":")
        append(json: message.recipient)
        append(",\"content\":")
        append(json: message.content)
        append(",\"timestamp\":\"")
        append(contentsOf: message.timestamp.description.utf8)
        append("\",\"hlc\":\"")
        append(contentsOf: message.hlc.description.utf8)
        if let moment = message.expires {
            append("\",\"expires\":\"")
            append(contentsOf: moment.description.utf8)
        }
        append("\"}")
    }

    package mutating func append(json draft: Draft) {
        append("{\"sender\":")
        append(json: draft.sender)
        append(",\"recipient\":")
        append(json: draft.recipient)
        append(",\"content\":")
        append(json: draft.content)
        if let expires = draft.expires {
            append(",\"expires\":")
            append(json: expires.description)
        }
        append("}")
    }
}
