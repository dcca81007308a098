import FoundationEssentials
import HTTPTypes
import TandemConsumers
import TandemSharedAPI

/// The `push` in the body of `PUT` or `PATCH /consumers/{name}`. Its errors quote neither the URL nor a header's value.
struct PushPatch: Sendable {
    private typealias Push = ConsumerSettings.Push

    // Nil leaves a setting as it is.
    private var url: String?
    private let secrets: [String]?
    private let headers: [String: String]?
    private var sendsContent: Bool?
    private var rate: Int??
    /// The `Authorization` header for the credentials in the URL. It is stored instead of them.
    private var authorization: String?

    static let names: [String] = ["url", "secrets", "headers", "body", "rate"]
    static let readOnlyNames: [String] = ["lastSuccess", "lastFailure"]

    private static let authorizationName: String = HTTPField.Name.authorization.canonicalName
    private static let signingHeaders: [HTTPField.Name] = [.webhookID, .webhookTimestamp, .webhookSignature]

    /// - Parameter origins: nil allows any origin.
    init(_ fields: JSONFields, isPatch: Bool, origins: Set<PushOrigin>?) throws(Problem) {
        secrets = try fields.list("secrets", count: Push.secretsCount, of: PushSecret.rule) {
            $0.text.flatMap { PushSecret.key(of: $0) == nil ? nil : $0 }
        }
        let setsHeaders = isPatch ? fields.mentions("headers") : fields["headers"] != nil
        headers = setsHeaders ? try Self.headers(in: fields) : nil
        if fields.mentions("rate") { rate = .some(try fields.number("rate", in: Push.rates)) }
        if fields.mentions("body") {
            sendsContent =
                try fields.value("body", #""message" or "content""#) {
                    $0.text.flatMap { ["message": false, "content": true][$0] }
                } ?? false
        }
        guard let text = try fields.string("url") else { return }
        guard let parts = URLWithUser(text), let origin = PushOrigin(ofURL: parts.url) else {
            throw .invalidField("push.url", "must be a percent-encoded http or https URL")
        }
        guard origins?.contains(origin) != false else {
            throw .invalidField("push.url", "is not allowed; start every node with --push-to \(origin)")
        }
        url = parts.url
        authorization = parts.user.map { "Basic " + Data("\($0.name):\($0.password)".utf8).base64EncodedString() }
        guard authorization == nil || headers?[Self.authorizationName] == nil else {
            throw .invalidField("push.url", "has a user name, but push.headers has Authorization; remove one of them")
        }
    }

    private static func headers(in fields: JSONFields) throws(Problem) -> [String: String] {
        var headers: [String: String] = [:]
        for (text, value) in try fields.object("headers", limit: Push.headersMax)?.strings() ?? [:] {
            guard let name = HTTPField.Name(text) else {
                throw .invalidField("push.headers", #"has an invalid name; use the form {"Authorization":"Bearer …"}"#)
            }
            guard !name.isHopByHop, !signingHeaders.contains(name) else {
                throw .invalidField("push.headers", "can't have \(name), which Tandem or the connection determines")
            }
            guard value.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
                throw .invalidField(
                    "push.headers",
                    "has a line break or other non-printable or non-ASCII text in \(name)"
                )
            }
            guard headers.updateValue(value, forKey: name.canonicalName) == nil else {
                throw .invalidField("push.headers", "has \(name) twice")
            }
        }
        return headers
    }

    /// A missing URL stays empty, which `ConsumerSettings.validate` rejects.
    ///
    /// - Parameter current: has the secrets and headers to keep. A client can't read them, so it can't repeat them.
    func applied(to base: ConsumerSettings.Push?, keepingCredentialsOf current: ConsumerSettings.Push?) throws(Problem)
        -> ConsumerSettings.Push
    {
        var push: Push = base ?? Push(url: "", secrets: [])
        push.url = url ?? push.url
        push.sendsContent = sendsContent ?? push.sendsContent
        if let rate { push.rate = rate }
        push.secrets = secrets ?? current?.secrets ?? []
        push.headers = headers ?? current?.headers ?? [:]
        let keepsHeaders =
            headers == nil && push.headers.keys.contains { authorization == nil || $0 != Self.authorizationName }
        let changesOrigin =
            url != nil && PushOrigin(ofURL: push.url) != current.flatMap { PushOrigin(ofURL: $0.url) }
        if keepsHeaders, changesOrigin {
            throw .invalidField("push.headers", "must be given again for another origin; {} removes them")
        }
        // Basic credentials usually come from the URL, so setting other headers must not drop them.
        if let headers, !headers.isEmpty, headers[Self.authorizationName] == nil, !changesOrigin,
            let stored = current?.headers[Self.authorizationName], stored.hasPrefix("Basic ")
        {
            push.headers[Self.authorizationName] = stored
        }
        if push.headers[Self.authorizationName] == "" { push.headers[Self.authorizationName] = nil }
        if let authorization { push.headers[Self.authorizationName] = authorization }
        return push
    }
}
