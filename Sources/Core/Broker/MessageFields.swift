package import TandemCoding

/// The fields of one message as a sender wrote them: in JSON, a form or a URL.
package struct MessageFields: Equatable {
    private enum Text: Equatable {
        /// A range of `source`, used instead of a string to avoid an allocation.
        case plain(Range<Int>)
        case decoded(String)
        /// Valid UTF-8, which a string would validate and copy again.
        indirect case bytes(ArraySlice<UInt8>)
    }

    private var source: [UInt8] = []
    private var senderText: Text?
    private var recipientText: Text?
    private var contentText: Text?
    package var expires: Expiry?
    /// Whether a time of day without a zone is in UTC, instead of an error. For messages that are already stored.
    package var assumesUTC = false
    private var extras = MessageExtras()
    private var contentType: String?
    /// The message's own idempotency key. It is no part of a draft.
    package private(set) var key: String?
    private var seen = MessageFieldSet()
    private var invalid: Invalid?
    /// The names of the skipped fields, in their order: the unknown ones, or the first few after an invalid one.
    package private(set) var others: [String] = []

    package var sender: String? {
        get { string(senderText) }
        set { senderText = newValue.map(Text.decoded) }
    }

    package var recipient: String? {
        get { string(recipientText) }
        set { recipientText = newValue.map(Text.decoded) }
    }

    package var content: String? {
        get { string(contentText) }
        set { contentText = newValue.map(Text.decoded) }
    }

    package static let names = MessageField.allCases.map(\.name)
    /// The optional fields that don't describe the content.
    package static let metadataNames = MessageField.allCases.filter(\.isMetadata).map(\.name)
    /// The optional fields that a form can set. It leaves them empty to omit them.
    package static let optionalTextNames = MessageField.allCases.filter(\.isOptionalText).map(\.name)
    /// The fields that the server adds to a stored message.
    package static let serverNames = ["id", "timestamp", "hlc", "scheduled", "recurring", "dead"]
    package static let example = #"{"sender":"alice","recipient":"bob","content":"hello"}"#
    /// The maximum nesting depth of content. Responses add a few levels, and some JSON parsers stop at 64.
    private static let contentDepthMax = 56

    package indirect enum Invalid: Error, Equatable, CustomStringConvertible {
        case notAnObject(kind: String)
        /// `rule` completes a sentence that starts with the field's name.
        case field(String, rule: String)

        package static var severalRecipients: Invalid {
            .field("recipient", rule: "must be a string, not an array; send a batch with one message for each name")
        }

        package var description: String {
            switch self {
            case .notAnObject(let kind): "This is \(kind); a message is an object such as \(MessageFields.example)."
            case .field(let name, let rule): "The field \(name.excerpt) \(rule)."
            }
        }
    }

    /// - Parameter isPartial: set if the caller supplies defaults and ignores unknown fields. A null sender or
    ///   recipient then counts as absent, and `key` as unknown. Otherwise, unknown fields are errors.
    package init(_ document: JSONDocument, isPartial: Bool = false) throws(Invalid) {
        guard case .object(let members) = document else { throw .notAnObject(kind: document.kind) }
        for member in members { try set(member.name, to: member.value, isPartial: isPartial) }
        try parseContent()
    }

    package init() {}

    /// Reads the next value as a message, without building a document. An invalid value is still consumed completely;
    /// `withDraft` reports the error.
    package mutating func read(from json: inout JSONScanner) throws(JSONSyntaxError) {
        guard json.isAt("{") else {
            invalid = .notAnObject(kind: try json.value().kind)
            return
        }
        source = json.bytes
        try json.members { json throws(JSONSyntaxError) in
            if json.take(source: #""sender":"#) {
                if let text = plainText(in: &json, .sender) { senderText = text } else { try read("sender", &json) }
            } else if json.take(source: #""recipient":"#) {
                if let text = plainText(in: &json, .recipient) {
                    recipientText = text
                } else {
                    try read("recipient", &json)
                }
            } else if json.take(source: #""content":"#) {
                if let text = plainText(in: &json, .content) { contentText = text } else { try readContent(&json) }
            } else {
                try read(json.memberName(), &json)
            }
        }
        guard case .none = invalid, contentType != nil else { return }
        do throws(Invalid) { try parseContent() } catch { invalid = error }
    }

    private mutating func plainText(in json: inout JSONScanner, _ field: MessageField) -> Text? {
        guard !seen.contains(field), let range = json.plainString() else { return nil }
        seen.insert(field)
        return .plain(range)
    }

    /// Reads strings, arrays and objects as bytes, because they can be large.
    private mutating func readContent(_ json: inout JSONScanner) throws(JSONSyntaxError) {
        let isText = json.isAt("\"")
        guard case .none = invalid, !seen.contains(.content), isText || json.isAt("{") || json.isAt("[") else {
            return try read("content", &json)
        }
        seen.insert(.content)
        if isText {
            contentText = .bytes(try json.stringBytes())
            return
        }
        let (text, depth) = try json.compactValue()
        contentText = .bytes(text)
        extras.fields.isJSON = true
        if depth > Self.contentDepthMax {
            invalid = .field("content", rule: "has more than \(Self.contentDepthMax) levels; send it as a string")
        }
    }

    private mutating func read(_ name: String, _ json: inout JSONScanner) throws(JSONSyntaxError) {
        let value = try json.value()
        guard case .none = invalid else {
            if others.count < Self.names.count { others.append(name) }
            return
        }
        do throws(Invalid) { try set(name, to: value, isPartial: false) } catch { invalid = error }
    }

    private mutating func set(_ name: String, to value: JSONDocument.Value, isPartial: Bool) throws(Invalid) {
        func once(_ field: MessageField) throws(Invalid) -> JSONDocument.Value {
            guard !seen.contains(field) else { throw .field(name, rule: "is given twice") }
            seen.insert(field)
            return value
        }
        func text(_ field: MessageField, isNullable: Bool) throws(Invalid) -> String? {
            if case .string(let text) = try once(field) { return text }
            guard isNullable, value == .null else { throw .field(name, rule: "must be a string, not \(value.kind)") }
            return nil
        }
        func time(_ field: MessageField) throws(Invalid) -> String? {
            try text(field, isNullable: true).map { assumesUTC && Timestamp.lacksZone($0) ? $0 + "Z" : $0 }
        }
        switch name {
        case "sender": sender = try text(.sender, isNullable: isPartial)
        case "recipient":
            if case .array = value { throw .severalRecipients }
            recipient = try text(.recipient, isNullable: isPartial)
        case "content": try setContent(once(.content))
        case "expires":
            if let time = try time(.expires) { expires = try Self.expiry(time) }
        case "contentType": contentType = try text(.contentType, isNullable: true)
        case "attributes": extras.fields.attributes = try Self.attributes(once(.attributes))
        case "deliver": extras.fields.deliver = try time(.deliver).map(Self.delivery)
        case "group": extras.fields.group = try text(.group, isNullable: true)
        case "priority": extras.fields.priority = try Self.priority(of: once(.priority))
        case "key" where !isPartial: key = try text(.key, isNullable: true).map(Self.key)
        case _ where isPartial: others.append(name)
        // A serializer writes these for a class that it also uses for responses.
        case _ where value == .null && (Self.serverNames.contains(name) || name == "contentBytes"): break
        case _ where Self.serverNames.contains(name):
            throw .field(name, rule: "is set by the server; omit it")
        case "from", "to":
            throw .field(name, rule: "is not a field of a message; use sender and recipient instead of from and to")
        default:
            let known = Self.names.joined(separator: ", ")
            throw .field(name, rule: "is not a field of a message; the fields are \(known)")
        }
    }

    private mutating func setContent(_ value: JSONDocument.Value) throws(Invalid) {
        switch value {
        case .string, .markedText:
            content = value.freeText
            return
        case .null: throw .field("content", rule: "must be a string or another JSON value, not null")
        case .number(let text): content = text
        case .boolean(let flag): content = String(flag)
        case .array(let source), .object(let source): try replaceContent(parsing: source)
        }
        extras.fields.isJSON = true
    }

    /// Parses JSON content that is given as a string, as it is in responses and exports.
    private mutating func parseContent() throws(Invalid) {
        guard let type = contentType else { return }
        guard type == Message.jsonType else {
            throw .field("contentType", rule: "must be \"\(Message.jsonType)\"; omit it for text")
        }
        guard let contentText, !extras.fields.isJSON else { return }
        try replaceContent(parsing: withBytes(contentText) { Array($0) }[...].withoutByteOrderMark)
    }

    private mutating func replaceContent(parsing source: ArraySlice<UInt8>) throws(Invalid) {
        var scanner = JSONScanner(Array(source))
        seen.remove(.content)
        do throws(JSONSyntaxError) {
            try readContent(&scanner)
            try scanner.end()
        } catch {
            throw .field("content", rule: "is not valid JSON: \(error)")
        }
        if let invalid { throw invalid }
    }

    /// - Throws: if a field is invalid or missing, or if `key` is set, which the draft would lose.
    package func draft() throws(Invalid) -> Draft {
        guard key == nil else { throw .field("key", rule: "is not allowed here; omit it") }
        return try withDraft { bytes in
            let (sender, recipient) = (String(repairing: bytes.sender), String(repairing: bytes.recipient))
            var draft = Draft(sender: sender, recipient: recipient, content: String(repairing: bytes.content))
            draft.expires = expires
            draft.extras = extras
            return draft
        }
    }

    /// Like `draft()`, but creates no strings, and leaves `key` to the caller.
    @inline(__always) package func withDraft<Result>(_ body: (DraftBytes) -> Result) throws(Invalid) -> Result {
        if let invalid { throw invalid }
        guard let senderText, let recipientText, let contentText else {
            let name = senderText == nil ? "sender" : recipientText == nil ? "recipient" : "content"
            throw .field(name, rule: "is missing; it must be a string")
        }
        return withBytes(senderText) { sender in
            withBytes(recipientText) { recipient in
                withBytes(contentText) {
                    body(
                        DraftBytes(sender: sender, recipient: recipient, content: $0, expires: expires, extras: extras)
                    )
                }
            }
        }
    }

    private func string(_ text: Text?) -> String? { text.map { withBytes($0) { String(repairing: $0) } } }

    @inline(__always) private func withBytes<Result>(_ text: Text, _ body: (UnsafeBufferPointer<UInt8>) -> Result)
        -> Result
    {
        switch text {
        case .plain(let range): source.withUnsafeBufferPointer { body($0.extracting(range)) }
        case .decoded(let string): string.withBytes(body)
        case .bytes(let bytes): bytes.withUnsafeBufferPointer(body)
        }
    }

    private static func attributes(_ value: JSONDocument.Value) throws(Invalid) -> [String: String] {
        if value == .null { return [:] }
        let document: JSONDocument?
        do {
            // Parse at most one attribute beyond the limit, which is enough for `Draft.violation` to report it.
            document = try value.nested(membersMax: MessageExtras.attributesMax + 1)
        } catch {
            throw .field("attributes", rule: "is invalid: \(error.reason)")
        }
        guard case .object(let members) = document else {
            throw .field("attributes", rule: #"must be an object such as {"trace":"4bf9"}, not \#(value.kind)"#)
        }
        return try attributes(members)
    }

    /// Parses attributes that are written as `name=value`, in a URL or on the command line.
    package static func attributes(pairs: [String]) throws(Invalid) -> [String: String] {
        let members = try pairs.map { pair throws(Invalid) in
            let parts = pair.unicodeScalars.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { throw .field("attributes", rule: "needs each entry as name=value") }
            return JSONDocument.Member(name: String(parts[0]), value: .string(String(parts[1])))
        }
        return try attributes(members)
    }

    private static func attributes(_ members: [JSONDocument.Member]) throws(Invalid) -> [String: String] {
        // Growing would hash each name again, which is slow if it has many combining marks.
        var attributes = [String: String](minimumCapacity: members.count)
        for member in members {
            // Hashing a long name is slow, so this can't wait for `Draft.violation`.
            if member.name.utf8.count > Draft.partyBytesMax, let rule = Draft.partyViolation(member.name) {
                throw .field("attributes", rule: "has a name that \(rule)")
            }
            guard let text = member.value.freeText else {
                throw .field("attributes", rule: "has \(member.value.kind) as \(member.name.excerpt); use a string")
            }
            guard attributes.updateValue(text, forKey: member.name) == nil else {
                throw .field("attributes", rule: "has the name \(member.name.excerpt) twice")
            }
        }
        return attributes
    }
}

extension Draft {
    /// The optional fields as URL parameters, for a request with a raw body.
    package enum Parameter: String, CaseIterable {
        case expires, deliver, attribute, group, priority

        package var isRepeatable: Bool { self == .attribute }
    }

    package mutating func set(_ parameter: Parameter, to values: [String]) throws(MessageFields.Invalid) {
        guard let value = values.first else { return }
        switch parameter {
        case .expires: expires = try MessageFields.expiry(value)
        case .deliver: extras.fields.deliver = try MessageFields.delivery(value)
        case .attribute: extras.fields.attributes = try MessageFields.attributes(pairs: values)
        case .group: extras.fields.group = value
        case .priority: extras.fields.priority = try MessageFields.priority(value)
        }
    }
}
