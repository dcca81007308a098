package import TandemBroker

/// An endpoint that stores a provider's signed webhooks as messages. Since format 4.
package struct Hook: RevocableResource, Hashable {
    /// How requests are signed.
    package enum Provider: Hashable, Sendable {
        case github
        case stripe
        case standard
        case hmac(HMAC)
        // Format 5 added these.
        case slack
        /// It sends the secret itself instead of a signature.
        case gitlab
    }

    /// A header that has the HMAC-SHA256 of the body.
    package struct HMAC: Hashable, Sendable {
        package var signatureHeader: String
        /// The text before the signature, such as `sha256=`.
        package var prefix: String
        /// Whether the signature is in base64 instead of hexadecimal.
        package var isBase64: Bool
        /// The header that is the same in a redelivery.
        package var idHeader: String?

        package init(signatureHeader: String, prefix: String = "", isBase64: Bool = false, idHeader: String? = nil) {
            self.signatureHeader = signatureHeader
            self.prefix = prefix
            self.isBase64 = isBase64
            self.idHeader = idHeader
        }
    }

    /// The confined token that last set the hook. Its subject pays for the hook's messages.
    package struct Owner: Hashable, Sendable {
        package let creator: Creator
        package let prefix: ExactText
        // The token's claims, which replace a node's defaults.
        package var rate: UInt64?
        package var storedPerDay: Int?
        package var keysPerDay: Int?
        package var wasRevoked: Bool = false

        package init(_ creator: Creator, prefix: ExactText) {
            self.creator = creator
            self.prefix = prefix
        }
    }

    package static let countMax: Int = 10_000

    package let name: ExactText
    package var sender: ExactText
    package var recipient: ExactText
    package var provider: Provider
    package var secrets: [String]
    /// More request headers to keep as attributes.
    package var headers: [String] = []
    /// Nil for an operator's hook.
    package var owner: Owner?

    package var creator: Creator? { owner?.creator }
    package var wasRevoked: Bool { owner?.wasRevoked == true }

    /// The sender is the hook's name.
    package init(name: ExactText, recipient: ExactText, provider: Provider, secrets: [String]) {
        self.name = name
        sender = name
        self.recipient = recipient
        self.provider = provider
        self.secrets = secrets
    }
}

package typealias HookTable = ResourceTable<Hook>
