import HTTPTypes
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemSharedAPI

/// A verified webhook, as the log stores it.
struct HookEvent: Sendable {
    let hook: Hook
    let payload: [UInt8]
    /// The same for a redelivery; nil if the request has no id.
    let key: IdempotencyKey?
    /// The text with which to answer Slack's check of the URL. Such a request is not stored.
    let challenge: String?

    init(verifying request: Request, for hook: Hook, now: Timestamp, limits: MessageLimits) throws(Problem) {
        // Check the size first, which limits the work for an unverified request.
        guard request.body.count <= limits.contentBytesMax else {
            throw .webhookTooLarge(limit: limits.contentBytesMax)
        }
        try HookSignature.verify(request, for: hook, now: now)
        guard let content = String(validating: request.body, as: UTF8.self) else {
            throw Problem(.invalidBody, "The body is not UTF-8. Make the provider send uncompressed text.")
        }
        var draft = Draft(sender: hook.sender.text, recipient: hook.recipient.text, content: content)
        draft.attributes = KeptHeaders.attributes(["content-type"] + hook.headers, of: request)
        let (id, attributes, challenge) = Self.identify(request, content, hook.provider)
        draft.attributes.merge(attributes.compactMapValues { $0 }) { $1 }
        if let violation = limits.violation(of: draft) {
            throw .invalidField(violation.field, violation.rule)
        }
        self.hook = hook
        payload = Command.unstampedPayload(of: draft)
        key = id.flatMap { $0.isEmpty ? nil : IdempotencyKey($0, for: hook.name, scope: IdempotencyKey.hookScope) }
        self.challenge = challenge
    }

    func receipt(id: UInt64, isDuplicate: Bool) -> Response {
        // Slack shows the response to a command to its user.
        guard hook.provider != .slack else { return .text("") }
        return .object {
            $0.add("id", id)
            $0.add("duplicate", isDuplicate)
        }
    }

    private static func identify(_ request: Request, _ content: String, _ provider: Hook.Provider)
        -> (id: String?, attributes: [String: String?], challenge: String?)
    {
        switch provider {
        case .github:
            let id = request.header(named: "X-GitHub-Delivery")
            return (id, ["delivery": id, "event": request.header(named: "X-GitHub-Event")], nil)
        case .gitlab:
            // `X-Gitlab-Event-UUID` is no id: a webhook that another one has caused shares it.
            let id = request.header(.webhookID) ?? request.header(.idempotencyKey)
            return (id, ["delivery": id, "event": request.header(named: "X-Gitlab-Event")], nil)
        case .slack:
            let body = members(["type", "event_id", "event", "challenge"], in: request.body)
            let type = body["type"]?.text
            var event: String?
            if case .object(let source)? = body["event"] { event = members(["type"], in: Array(source))["type"]?.text }
            // Commands and interactions have no id, so what is signed identifies them.
            let id =
                body["event_id"]?.text ?? "\(request.header(named: HookSignature.slackTimeHeader) ?? ""):\(content)"
            return (id, ["type": type, "event": event], type == "url_verification" ? body["challenge"]?.text : nil)
        case .stripe:
            let body = members(["id", "type"], in: request.body)
            return (body["id"]?.text, ["type": body["type"]?.text], nil)
        case .standard:
            let id = request.header(named: request.standardHeader("id"))
            return (id, ["id": id], nil)
        case .hmac(let hmac): return (hmac.idHeader.flatMap(request.header(named:)), [:], nil)
        }
    }

    /// Top-level members of a JSON object. Any other body has none, and is stored all the same.
    private static func members(_ names: [String], in body: [UInt8]) -> [String: JSONDocument.Value] {
        var found: [String: JSONDocument.Value] = [:]
        var scanner = JSONScanner(body)
        // A provider that shortens a user's text can cut an emoji in half.
        scanner.repairsSurrogates = true
        guard scanner.isAt("{") else { return [:] }
        do throws(JSONSyntaxError) {
            try scanner.object { scanner, name throws(JSONSyntaxError) in
                let value = try scanner.value()
                if names.contains(name) { found[name] = value }
            }
        } catch {
            return [:]
        }
        return found
    }
}

extension Hook {
    /// Whether this is the unsigned form with which Slack checks a server's certificate. It is not stored.
    func isCertificateCheck(_ request: Request) -> Bool {
        // A JSON event could contain the same bytes in a user's text. In a form, that text is percent-encoded.
        guard provider == .slack, request.body.count <= 256, !request.body.contains(UInt8(ascii: "{")) else {
            return false
        }
        return request.body.split(separator: UInt8(ascii: "&")).contains { $0.elementsEqual("ssl_check=1".utf8) }
    }
}

extension Problem {
    static func webhookTooLarge(limit: Int) -> Problem {
        let detail = "The body is larger than \(limit) bytes. Raise --max-message on every node."
        return Problem(.messageTooLarge, detail, .init(limit: limit))
    }
}
