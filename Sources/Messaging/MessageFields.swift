package import Coding

/// The fields of one message as a sender wrote them: in JSON, a form or a URL.
package struct MessageFields: Equatable {
    package var sender: String?
    package var recipient: String?
    package var content: String?
    package var expires: Expiry?
    /// The names of all other fields, in their order.
    package private(set) var others: [String] = []

    package static let names = ["sender", "recipient", "content", "expires"]
    /// The additional fields of a stored message.
    package static let serverNames = ["id", "timestamp", "hlc"]
    package static let example = #"{"sender":"alice","recipient":"bob","content":"hello"}"#

    package enum Invalid: Error, Equatable, CustomStringConvertible {
        case notAnObject(kind: String)
        /// `rule` completes a sentence that starts with the field's name.
        case field(String, rule: String)

        package var description: String {
            switch self {
            case .notAnObject(let kind): "This is \(kind); a message is an object such as \(MessageFields.example)."
            case .field(let name, let rule): "The field \(name.excerpt) \(rule)."
            }
        }
    }

    /// - Parameter isPartial: whether the caller has defaults and skips `others`. If so, a null sender or recipient
    ///   counts as absent; if not, unknown fields are errors.
    package init(_ document: JSONDocument, isPartial: Bool = false) throws(Invalid) {
        guard case .object(let members) = document else { throw .notAnObject(kind: document.kind) }
        var seen: UInt8 = 0
        func text(_ member: JSONDocument.Member, bit: UInt8, isNullable: Bool) throws(Invalid) -> String? {
            guard seen & bit == 0 else { throw .field(member.name, rule: "is given twice") }
            seen |= bit
            if case .string(let text) = member.value { return text }
            guard isNullable, member.value == .null else { throw Self.notAString(member) }
            return nil
        }
        for member in members {
            switch member.name {
            case "sender": sender = try text(member, bit: 1, isNullable: isPartial)
            case "recipient": recipient = try text(member, bit: 2, isNullable: isPartial)
            case "content": content = try text(member, bit: 4, isNullable: false)
            case "expires":
                if let time = try text(member, bit: 8, isNullable: true) { expires = try Self.expiry(time) }
            case let name where isPartial: others.append(name)
            case let name where Self.serverNames.contains(name):
                throw .field(name, rule: "is set by the server; omit it")
            case let name:
                let known = Self.names.joined(separator: ", ")
                throw .field(name, rule: "is not a field of a message; the fields are \(known)")
            }
        }
    }

    /// - Throws: if a required field is missing.
    package func draft() throws(Invalid) -> Draft {
        guard let sender, let recipient, let content else {
            let name = sender == nil ? "sender" : recipient == nil ? "recipient" : "content"
            throw .field(name, rule: "is missing; it must be a string")
        }
        return Draft(sender: sender, recipient: recipient, content: content, expires: expires)
    }

    package static func expiry(_ text: String) throws(Invalid) -> Expiry {
        guard let expiry = Expiry(lenient: text) else {
            throw .field(
                "expires",
                rule: "must be a duration such as \"10m\", \"2h\" or \"7d\" (ten years at most), "
                    + "or a time such as \"2026-12-18T09:30:00Z\""
            )
        }
        // Go and .NET write an unset time as the year 1. An import must not skip such messages as expired.
        if case .at(let moment) = expiry, moment.millisecondsSinceEpoch == 0, !text.hasPrefix("1970") {
            throw .field("expires", rule: "is in the past, before 1970; omit it if the message never expires")
        }
        return expiry
    }

    private static func notAString(_ member: JSONDocument.Member) -> Invalid {
        let isNested = member.name == "content" && (member.value == .object || member.value == .array)
        let advice = isNested ? "; serialize JSON into a string, and encode binary data as base64" : ""
        return .field(member.name, rule: "must be a string, not \(member.value.kind)\(advice)")
    }
}
