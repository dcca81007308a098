package import TandemBroker
import TandemCoding

/// An element of the claim `to`: a name, or `{"prefix":"TEXT"}`.
///
/// A prefix is an object because any text can be a name.
package enum AllowedRecipient: Equatable, Sendable {
    case name(ExactText)
    case prefix(ExactText)

    /// Nil if the value has neither form.
    init?(_ value: JSONDocument.Value) {
        if let name = value.asString {
            self = .name(ExactText(name))
        } else if let members = value.members?.values, members.count == 1, let prefix = members["prefix"]?.asString {
            self = .prefix(ExactText(prefix))
        } else {
            return nil
        }
    }

    var text: String {
        switch self {
        case .name(let text), .prefix(let text): text.text
        }
    }

    func includes(_ recipient: ExactText) -> Bool {
        switch self {
        case .name(let name): recipient == name
        case .prefix(let prefix): recipient.hasPrefix(prefix)
        }
    }

    func append(to json: inout [UInt8]) {
        guard case .prefix = self else { return json.append(json: text) }
        json.append("{\"prefix\":")
        json.append(json: text)
        json.append("}")
    }
}
