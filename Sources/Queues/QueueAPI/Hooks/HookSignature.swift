import FoundationEssentials
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemSecurity
import TandemSharedAPI

/// The HMAC-SHA256 signatures in a provider's request. Its errors quote nothing from the request.
struct HookSignature {
    /// The text that is signed before the body.
    private let preamble: String
    /// A provider sends several while it rotates its secret.
    private let candidates: [Substring]
    private let isBase64: Bool
    /// In seconds since 1970, if the provider signs one.
    private let time: String?
    /// Whether the candidate is the secret itself, and nothing is signed.
    private var isToken = false
}

extension HookSignature {
    static let gitLabTokenHeader: String = "X-Gitlab-Token"
    static let slackTimeHeader: String = "X-Slack-Request-Timestamp"
    private static let toleranceSeconds: UInt64 = 300

    /// Throws unless one of the hook's secrets has signed the request, and its time is close to `now`.
    static func verify(_ request: Request, for hook: Hook, now: Timestamp) throws(Problem) {
        let signature = try HookSignature(request, hook.provider)
        let signed = Array(signature.preamble.utf8) + request.body
        guard hook.secrets.flatMap(hook.provider.keys).contains(where: { signature.matches(signed, key: $0) }) else {
            let detail =
                signature.isToken
                ? "The header \(gitLabTokenHeader) is not a secret of the hook."
                : "The signature does not match the body and a secret of the hook."
            throw Problem(.signatureInvalid, detail)
        }
        guard let time = signature.time else { return }
        guard let seconds = UInt64(decimalDigits: time) else {
            throw Problem(.signatureInvalid, "The signature's time is not a number of seconds.")
        }
        let distance = max(seconds, now.seconds) - min(seconds, now.seconds)
        guard distance <= toleranceSeconds else {
            let direction = seconds < now.seconds ? "past" : "future"
            let detail =
                "The signature's time is \(distance) s in the \(direction); the limit is \(toleranceSeconds) s. "
                + "Sign the request again, or correct the clocks."
            throw Problem(.signatureInvalid, detail)
        }
    }

    private init(_ request: Request, _ provider: Hook.Provider) throws(Problem) {
        switch provider {
        case .github: try self.init(request, Hook.HMAC(signatureHeader: "X-Hub-Signature-256", prefix: "sha256="))
        case .hmac(let hmac): try self.init(request, hmac)
        case .gitlab:
            let token = try request.required(Self.gitLabTokenHeader)
            self.init(preamble: "", candidates: [token[...]], isBase64: false, time: nil, isToken: true)
        case .slack:
            let candidates = [try request.required("X-Slack-Signature")[...]].values(after: "v0=")
            let time = try request.required(Self.slackTimeHeader)
            self.init(preamble: "v0:\(time):", candidates: candidates, isBase64: false, time: time)
        case .stripe:
            let items: [Substring] = try request.required("Stripe-Signature").split { $0 == "," || $0 == " " }
            let time = String(items.values(after: "t=").first ?? "")
            self.init(preamble: "\(time).", candidates: items.values(after: "v1="), isBase64: false, time: time)
        case .standard:
            let items = try request.required(request.standardHeader("signature")).split(separator: " ")
            let id = try request.required(request.standardHeader("id"))
            let time = try request.required(request.standardHeader("timestamp"))
            self.init(preamble: "\(id).\(time).", candidates: items.values(after: "v1,"), isBase64: true, time: time)
        }
    }

    private init(_ request: Request, _ hmac: Hook.HMAC) throws(Problem) {
        let candidates = [try request.required(hmac.signatureHeader)[...]].values(after: hmac.prefix)
        guard !candidates.isEmpty else {
            throw Problem(.signatureInvalid, "The header \(hmac.signatureHeader) must start with \(hmac.prefix).")
        }
        self.init(preamble: "", candidates: candidates, isBase64: hmac.isBase64, time: nil)
    }

    private func matches(_ signed: [UInt8], key: [UInt8]) -> Bool {
        if isToken {
            // Compare digests, so that the time does not reveal the secret's length either.
            return candidates.contains { Crypto.constantTimeEqual(Crypto.sha256(Array($0.utf8)), Crypto.sha256(key)) }
        }
        let digest = Crypto.hmac(signed, key: key)
        let expected = Array((isBase64 ? Data(digest).base64EncodedString() : Crypto.hex(digest)).utf8)
        return candidates.contains {
            Crypto.constantTimeEqual(Array((isBase64 ? String($0) : $0.lowercased()).utf8), expected)
        }
    }
}

extension Request {
    func header(named name: String) -> String? { HTTPField.Name(name).flatMap { header($0) } }

    /// The name of a header of Standard Webhooks. Providers that send through Svix use another prefix.
    func standardHeader(_ suffix: String) -> String {
        let isSvix = header(named: "webhook-signature") == nil && header(named: "svix-signature") != nil
        return (isSvix ? "svix-" : "webhook-") + suffix
    }

    fileprivate func required(_ name: String) throws(Problem) -> String {
        guard let value = header(named: name) else {
            throw Problem(.signatureInvalid, "The header \(name) is missing. Set a secret at the provider.")
        }
        return value
    }
}

extension [Substring] {
    fileprivate func values(after prefix: String) -> [Substring] {
        filter { $0.hasPrefix(prefix) }.map { $0.dropFirst(prefix.count) }
    }
}
