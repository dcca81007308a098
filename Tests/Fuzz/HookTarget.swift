import FoundationEssentials
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemSecurity
import TandemSharedAPI

@testable import TandemQueueAPI

/// A webhook's signature header, time, id and body, separated by line feeds. Every kind of hook gets it twice: as a
/// forgery, and with each `$` in the signature header replaced by a valid signature.
struct HookTarget: FuzzTarget {
    private static let key: [UInt8] = Array("unknown to the fuzzer, and long".utf8)
    private static let now = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private static let providers: [Hook.Provider] = [
        .github, .gitlab, .slack, .stripe, .standard,
        .hmac(Hook.HMAC(signatureHeader: "Signature", prefix: "v=", isBase64: true, idHeader: "webhook-id")),
    ]

    var seeds: [[UInt8]] {
        let body =
            #"{"data":{"id":"ch_1"},"id":"evt_1","event":{"type":"a","text":"\ud83d"},"type":"charge.succeeded"}"#
        return ["sha256=$", "t=1800000000,v1=00,v1=$", "v1,AAAA v1,$", "v=$", "v0=$", "$"].map {
            Array("\($0)\n1800000000\nmsg_1\n\(body)".utf8)
        }
    }

    func text(in input: [UInt8]) -> ArraySlice<UInt8>? {
        input.split(separator: 0x0A, maxSplits: 3, omittingEmptySubsequences: false).dropFirst(3).first
    }

    func parse(_ input: [UInt8]) throws {
        let parts = input.split(separator: 0x0A, maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4 else { throw Rejected() }
        let texts: [String] = parts.prefix(3).map { String(decoding: $0, as: UTF8.self) }
        let (header, time, id, body) = (texts[0], texts[1], texts[2], Array(parts[3]))
        var isAccepted: Bool = false
        for provider in Self.providers {
            // The fuzzer can copy a signature from a comparison, so a forgery goes to a hook with another key.
            let forged: HookEvent? = event(provider, key: Self.randomKey(), header, time: time, id: id, body: body)
            precondition(forged == nil, "a forged signature was accepted")
            let signed: String = header.replacing("$", with: signature(provider, time: time, id: id, body: body))
            guard let event = event(provider, key: Self.key, signed, time: time, id: id, body: body) else { continue }
            precondition(Array(Command.draft(ofOwn: event.payload).content.utf8) == body, "the body was changed")
            isAccepted = true
        }
        guard isAccepted else { throw Rejected() }
    }

    private static func randomKey() -> [UInt8] { Array("\(UInt128.random(in: .max / 2 ... .max))".utf8) }

    private func signature(_ provider: Hook.Provider, time: String, id: String, body: [UInt8]) -> String {
        func digest(after preamble: String) -> [UInt8] { Crypto.hmac(Array(preamble.utf8) + body, key: Self.key) }
        switch provider {
        case .github: return Crypto.hex(digest(after: ""))
        case .gitlab: return String(decoding: Self.key, as: UTF8.self)
        case .slack: return Crypto.hex(digest(after: "v0:\(time):"))
        case .stripe: return Crypto.hex(digest(after: "\(time)."))
        case .standard: return Data(digest(after: "\(id).\(time).")).base64EncodedString()
        case .hmac: return Data(digest(after: "")).base64EncodedString()
        }
    }

    private func event(
        _ provider: Hook.Provider,
        key: [UInt8],
        _ signature: String,
        time: String,
        id: String,
        body: [UInt8]
    ) -> HookEvent? {
        let values: [String: String] = [
            "X-Hub-Signature-256": signature, "Stripe-Signature": signature, "webhook-signature": signature,
            "Signature": signature, "webhook-timestamp": time, "webhook-id": id, "X-GitHub-Delivery": id,
            "X-GitHub-Event": id, "Content-Type": id, "X-Gitlab-Token": signature, "X-Slack-Signature": signature,
            "X-Slack-Request-Timestamp": time,
        ]
        var headers = HTTPFields()
        for case (let name?, let value) in values.map({ (HTTPField.Name($0.key), $0.value) }) { headers[name] = value }
        let request = Request(method: .post, target: "/hooks/h", path: "/hooks/h", headers: headers, body: body)
        let secret: String =
            provider == .standard ? "whsec_" + Data(key).base64EncodedString() : String(decoding: key, as: UTF8.self)
        let hook = Hook(name: "h", recipient: "jobs", provider: provider, secrets: [secret])
        let limits = MessageLimits(batchMax: 1, contentBytesMax: 1 << 20)
        return try? HookEvent(verifying: request, for: hook, now: Self.now, limits: limits)
    }
}
