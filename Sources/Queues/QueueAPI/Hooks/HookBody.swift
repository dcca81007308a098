import TandemBroker
import TandemCoding
import TandemConsumers
import TandemSharedAPI

/// Decides `PUT /hooks/NAME`.
struct HookBody: Sendable {
    private let request: SetRequest
    /// Its secrets are empty if the body has none.
    let requested: Hook

    private static let hmacNames: [String] = ["signatureHeader", "encoding", "prefix", "idHeader"]
    static let names: [String] = ["recipient", "provider", "secrets", "sender", "headers"] + hmacNames
    private static let nameBytesMax: Int = 64

    init(_ fields: JSONFields, of request: SetRequest) throws(Problem) {
        guard let recipient = try fields.party("recipient") else {
            throw .invalidField("recipient", "is missing; it names the queue that gets the webhooks")
        }
        let secrets = try fields.list("secrets", count: 1...2, of: "strings of 1 to 255 bytes") {
            $0.text.flatMap { (1...255).contains($0.utf8.count) ? $0 : nil }
        }
        var hook = Hook(
            name: request.name,
            recipient: recipient,
            provider: try Self.provider(in: fields),
            secrets: secrets ?? []
        )
        hook.sender = try fields.party("sender") ?? request.name
        hook.headers =
            try fields.list("headers", count: 0...16, of: "strings, each \(KeptHeaders.rule)", Self.header) ?? []
        let tokenHeader = HookSignature.gitLabTokenHeader
        if hook.provider == .gitlab, hook.headers.contains(where: { $0.lowercased() == tokenHeader.lowercased() }) {
            throw .invalidField("headers", "must not have \(tokenHeader), which would store the secret in messages")
        }
        requested = hook
        self.request = request
    }

    func update(in snapshot: ConsumerSnapshot) throws(Problem) -> TypedRequest<Defined<Hook>> {
        try request.caller.requireDefinition(of: requested, in: snapshot)
        return .setHook(requested.name, provider: requested.provider) { current in
            if current != nil { try Hook.requireRemoval(of: current, by: request.caller) }
            try request.checkPreconditions(on: current)
            return try hook(replacing: current, owner: request.caller.hookOwner)
        }
    }

    /// The new hook. It has the current secrets unless the body has some.
    func hook(replacing current: Hook?, owner: Hook.Owner?) throws(Problem) -> Hook {
        var hook = requested
        hook.owner = owner
        if hook.secrets.isEmpty { hook.secrets = current?.secrets ?? [] }
        guard !hook.secrets.isEmpty else {
            throw .invalidField("secrets", "is missing; a new hook needs the secret with which the provider signs")
        }
        if let rule = hook.secrets.compactMap(hook.provider.violation).first { throw .invalidField("secrets", rule) }
        return hook
    }

    private static func provider(in fields: JSONFields) throws(Problem) -> Hook.Provider {
        let name = try fields.string("provider")
        if name == "hmac" { return .hmac(try hmac(in: fields)) }
        let providers: [Hook.Provider] = [.github, .gitlab, .slack, .stripe, .standard]
        guard let provider = providers.first(where: { $0.name == name }) else {
            throw .invalidField("provider", "must be \(providers.map(\.name).joined(separator: ", ")) or hmac")
        }
        if let field = hmacNames.first(where: { fields[$0] != nil }) {
            throw .invalidField(field, "requires the provider hmac")
        }
        return provider
    }

    private static func hmac(in fields: JSONFields) throws(Problem) -> Hook.HMAC {
        guard let signatureHeader = try fields.value("signatureHeader", KeptHeaders.rule, header) else {
            throw .invalidField("signatureHeader", "is missing; it names the header that has the signature")
        }
        let prefix = try fields.value("prefix", "a string of at most \(nameBytesMax) bytes") {
            $0.text.flatMap { $0.utf8.count <= nameBytesMax ? $0 : nil }
        }
        let isBase64 = try fields.value("encoding", "hex or base64") {
            $0.text.flatMap { ["hex": false, "base64": true][$0] }
        }
        return Hook.HMAC(
            signatureHeader: signatureHeader,
            prefix: prefix ?? "",
            isBase64: isBase64 ?? false,
            idHeader: try fields.value("idHeader", KeptHeaders.rule, header)
        )
    }

    private static func header(_ value: JSONDocument.Value) -> String? {
        value.text.flatMap { $0.utf8.count <= nameBytesMax && KeptHeaders.name($0) != nil ? $0 : nil }
    }
}

extension Hook.Provider {
    var name: String {
        switch self {
        case .github: "github"
        case .gitlab: "gitlab"
        case .slack: "slack"
        case .stripe: "stripe"
        case .standard: "standard"
        case .hmac: "hmac"
        }
    }
}
