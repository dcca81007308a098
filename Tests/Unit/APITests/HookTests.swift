import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemRaft
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

/// Incoming webhooks on a node with a secret. No request to a hook has a token.
final class HookTests: SecuredTestCase {
    /// The example in GitHub's "Validating webhook deliveries".
    private static let secret: String = "It's a Secret to Everybody"
    private static let body: String = "Hello, World!"
    private static let signed: HTTPFields = [
        .name("X-Hub-Signature-256"): "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
    ]
    private static let delivery: HTTPFields =
        signed + [.name("X-GitHub-Delivery"): "d1", .name("X-GitHub-Event"): "push"]

    private var stored: [Message] { replica.read(\.messages) }

    /// Decides `PUT /hooks/NAME` as the primary would, and returns its outcome.
    @discardableResult
    private func set(
        _ fields: String,
        name: ExactText = "h",
        to recipient: String = "jobs",
        as caller: HTTPFields? = nil
    )
        throws -> String
    {
        let body = Array(#"{"recipient":"\#(recipient)",\#(fields)}"#.utf8)
        let headers: HTTPFields = try caller ?? staff(.admin)
        let exchange = try exchange(.put, "/hooks/\(name.text)", Self.json + headers, bytes: body)
        guard exchange.response == nil else { return exchange.outcome }
        guard case .hook(_, _, let update)? = replica.read(\.consumers.requests.last) else { return "no change" }
        let complete = try XCTUnwrap(replica.read(\.consumers.unanswered.last))
        switch Result(catching: { try update(replica.recentConsumers.state.hooks[name]) }) {
        case .failure(let error): complete(.failure(.updateRejected(UpdateRejection(error))))
        case .success(nil): return "removed"
        case .success(let hook?):
            replica.update { $0.consumers.apply(.defineHook(hook)) }
            complete(.success(.hook(hook, isNew: false), copies: 2))
        }
        XCTAssertFalse(exchange.text.contains(Self.secret))
        return exchange.outcome
    }

    private func setGitHub(_ name: ExactText = "h") throws {
        XCTAssertEqual(try set(#""provider":"github","secrets":["old","\#(Self.secret)"]"#, name: name), "200")
    }

    private func deliver(_ headers: HTTPFields, _ body: String = body, to name: String = "h") throws -> FakeExchange {
        try exchange(.post, "/hooks/\(name)", headers, bytes: Array(body.utf8))
    }

    private func digest(_ text: String, key: String = secret) -> [UInt8] {
        Crypto.hmac(Array(text.utf8), key: Array(key.utf8))
    }

    func testGitHubsExampleIsStoredOnceForEachHookAndDelivery() throws {
        try setGitHub()
        try setGitHub("other")
        XCTAssertTrue(try deliver(Self.delivery).text.hasPrefix(#"{"id":1,"duplicate":false}"#))
        XCTAssertTrue(try deliver(Self.delivery).text.hasPrefix(#"{"id":1,"duplicate":true}"#))
        XCTAssertEqual(try deliver(Self.delivery, to: "other").outcome, "200")
        XCTAssertEqual(try deliver(Self.signed).outcome, "200")
        XCTAssertEqual(stored.map(\.sender), ["h", "other", "h"])
        XCTAssertEqual(stored.first?.content, Self.body)
        XCTAssertEqual(stored.first?.attributes, ["event": "push", "delivery": "d1"])
        try assertMetric(#"hook_requests_total{hook="h",result="duplicate"} 1"#)
    }

    func testWrongSignatureStoresNothingAndIsShownOnTheHook() async throws {
        try setGitHub()
        try setGitHub("quiet")
        XCTAssertEqual(try deliver(Self.delivery, "Hello, World?").outcome, "signature-invalid")
        XCTAssertEqual(try deliver([.name("X-Hub-Signature-256"): "sha256="]).outcome, "signature-invalid")
        XCTAssertEqual(try deliver(staff(.admin)).outcome, "signature-invalid")
        XCTAssertEqual(try deliver(Self.delivery, to: "missing").outcome, "no-such-hook")
        XCTAssertEqual(stored, [])
        let list: String = try await ask(.get, "/hooks?only=rejecting", staff(.admin)).text
        XCTAssertTrue(list.contains(#""rejected":3"#) && list.contains("X-Hub-Signature-256 is missing"), list)
        XCTAssertFalse(list.contains("quiet") || list.contains(Self.secret), list)
        XCTAssertEqual(try deliver(Self.delivery).outcome, "200")
        XCTAssertTrue(try get("/hooks?only=rejecting", staff(.admin)).text.contains(#""hooks":[]"#))
    }

    func testStripeSignatureLastsFiveMinutesAndTheTopLevelIDDetectsDuplicates() throws {
        try set(#""provider":"stripe","secrets":["\#(Self.secret)"]"#)
        let event = #"{"data":{"id":"ch_1","type":"card"}, "id":"evt_1","type":"charge.succeeded"}"#
        func send(at time: UInt64, scheme: String = "v1") throws -> String {
            let signature: String = Crypto.hex(digest("\(time).\(event)"))
            return try deliver([.name("Stripe-Signature"): "t=\(time),v1=00,\(scheme)=\(signature)"], event).outcome
        }
        for time in [Self.now - 301, Self.now + 301, .max] { XCTAssertEqual(try send(at: time), "signature-invalid") }
        XCTAssertEqual(try send(at: Self.now, scheme: "v0"), "signature-invalid")
        for time in [Self.now - 300, Self.now + 300] { XCTAssertEqual(try send(at: time), "200") }
        XCTAssertEqual(stored.map(\.content), [event])
        XCTAssertEqual(stored.first?.attributes, ["type": "charge.succeeded"])
    }

    func testSlackAnswersTheChallengeAndStoresARetriedEventOnce() throws {
        try set(#""provider":"slack","secrets":["\#(Self.secret)"]"#)
        guard case .hook(_, .slack?, _)? = replica.read(\.consumers.requests.last) else { return XCTFail("no format") }
        func send(_ body: String, at time: UInt64 = Self.now, key: String = Self.secret) throws -> FakeExchange {
            let signature = "v0=" + Crypto.hex(digest("v0:\(time):\(body)", key: key))
            return try deliver(
                [.name("X-Slack-Signature"): signature, .name("X-Slack-Request-Timestamp"): "\(time)"],
                body
            )
        }
        let check = #"{"token":"t","challenge":"3eZbrw","type":"url_verification"}"#
        XCTAssertEqual(try send(check).text, "3eZbrw")
        XCTAssertEqual(try send(check, key: "other").outcome, "signature-invalid")
        let event = #"{"type":"event_callback","event":{"type":"app_mention"},"event_id":"Ev1","challenge":"x"}"#
        for time in [Self.now - 301, Self.now + 301] {
            XCTAssertEqual(try send(event, at: time).outcome, "signature-invalid")
        }
        for time in [Self.now - 300, Self.now + 300] { XCTAssertEqual(try send(event, at: time).outcome, "200") }
        XCTAssertEqual(stored.map(\.attributes), [["type": "event_callback", "event": "app_mention"]])
        for time in [Self.now, Self.now, Self.now + 1] { XCTAssertEqual(try send("command=%2Fa", at: time).text, "") }
        for form in ["ssl_check=1&token=t", "token=t&ssl_check=1"] {
            XCTAssertEqual(try deliver([:], form).outcome, "200")
        }
        XCTAssertEqual(try deliver([:], #"{"text":"&ssl_check=1&"}"#).outcome, "signature-invalid")
        XCTAssertEqual(stored.map(\.content), [event, "command=%2Fa", "command=%2Fa"])
    }

    /// The example in Slack's "Verifying requests from Slack".
    func testSlacksExampleIsAccepted() throws {
        setClock(1_531_420_618)
        let hook = Hook(name: "h", recipient: "jobs", provider: .slack, secrets: ["8f742231b10e8888abcd99yyyzzz85a5"])
        replica.update { $0.consumers.apply(.defineHook(hook)) }
        let body: String =
            "token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow&channel_id=G8PSS9T3V"
            + "&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner&command=%2Fwebhook-collect&text="
            + "&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands%2FT1DC2JH3J%2F397700885554"
            + "%2F96rGlfmibIGlgcZRskXaIFfN&trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c"
        let headers: HTTPFields = [
            .name("X-Slack-Request-Timestamp"): "1531420618",
            .name("X-Slack-Signature"): "v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503",
        ]
        XCTAssertEqual(try deliver(headers, body).outcome, "200")
        XCTAssertEqual(stored.map(\.content), [body])
    }

    func testGitLabNeedsTheExactTokenWhichIsNeverStored() throws {
        let fields = #""provider":"gitlab","secrets":["old","Token"]"#
        XCTAssertEqual(try set(fields + #","headers":["x-gitlab-token"]"#), "invalid-field")
        XCTAssertEqual(try set(fields.replacing("old", with: "ü")), "invalid-field")
        XCTAssertEqual(try set(fields), "200")
        func send(_ token: String?, key: String) throws -> String {
            var headers: HTTPFields = [
                .idempotencyKey: key, .name("X-Gitlab-Event"): "Push Hook", .name("X-Gitlab-Event-UUID"): "shared",
            ]
            headers[.name("X-Gitlab-Token")] = token
            return try deliver(headers).outcome
        }
        for token in [nil, "", "token", "Toke", "Tokens"] {
            XCTAssertEqual(try send(token, key: "0"), "signature-invalid")
        }
        for (token, key) in [("Token", "1"), ("old", "1"), ("old", "2")] {
            XCTAssertEqual(try send(token, key: key), "200")
        }
        XCTAssertEqual(stored.map(\.attributes), ["1", "2"].map { ["event": "Push Hook", "delivery": $0] })
    }

    func testStandardWebhooksExampleIsAcceptedOnlyWithItsID() throws {
        setClock(1_614_265_330)
        let hook = Hook(
            name: "h",
            recipient: "jobs",
            provider: .standard,
            secrets: ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"]
        )
        replica.update { $0.consumers.apply(.defineHook(hook)) }
        let headers: HTTPFields = [
            .webhookTimestamp: "1614265330",
            .webhookSignature: "v1,AAAA v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
        ]
        let body = #"{"test": 2432232314}"#
        XCTAssertEqual(try deliver(headers + [.webhookID: "msg_other"], body).outcome, "signature-invalid")
        XCTAssertEqual(try deliver(headers + [.webhookID: "msg_p5jXN8AQM9LWM0D4loKWxJek"], body).outcome, "200")
        XCTAssertEqual(stored.map(\.attributes), [["id": "msg_p5jXN8AQM9LWM0D4loKWxJek"]])
    }

    func testSecretsWorkAsProvidersShowThemWithEitherSetOfHeaders() throws {
        let key = [UInt8](repeating: 0xFB, count: 16)
        let encoded = Data(key).base64EncodedString()
        let bare = encoded.replacing("=", with: "")
        let forms = [
            "whsec_\(encoded)", encoded, "whsec_\(bare)", "v1,whsec_\(encoded)", "\u{FEFF} whsec_\(bare)\\r\\n",
            bare.replacing("+", with: "-").replacing("/", with: "_"),
        ]
        let undecoded = ["polar_whs_abc", "whsec_\(bare)"].map { ($0, Array($0.utf8)) }
        for (number, (secret, key)) in (forms.map { ($0, key) } + undecoded).enumerated() {
            XCTAssertEqual(try set(#""provider":"standard","secrets":["\#(secret)"]"#), "200", secret)
            let signature = Data(Crypto.hmac(Array("m\(number).\(Self.now).\(Self.body)".utf8), key: key))
            for (prefix, isDuplicate) in [("svix", false), ("webhook", true)] {
                let headers: HTTPFields = [
                    .name("\(prefix)-id"): "m\(number)", .name("\(prefix)-timestamp"): "\(Self.now)",
                    .name("\(prefix)-signature"): "v1,\(signature.base64EncodedString())",
                ]
                XCTAssertTrue(try deliver(headers).text.contains(#""duplicate":\#(isDuplicate)"#), secret)
            }
        }
    }

    func testSecretWithAFinalLineBreakWorksWithAndWithoutIt() throws {
        try set(#""provider":"github","secrets":["\#(Self.secret)\n"]"#)
        let outcomes = try [Self.secret, Self.secret + "\n", "other"].map { key in
            try deliver([.name("X-Hub-Signature-256"): "sha256=" + Crypto.hex(digest(Self.body, key: key))]).outcome
        }
        XCTAssertEqual(outcomes, ["200", "200", "signature-invalid"])
        XCTAssertEqual(try set(#""provider":"github","secrets":["\n"]"#), "invalid-field")
    }

    func testQueryOfTheURLIsIgnored() throws {
        try setGitHub()
        XCTAssertEqual(try deliver(Self.delivery, to: "h?source=shop&copies=9&wait=x").outcome, "200")
    }

    func testWebhookThatIsRefusedBeforeItsHandlerIsCounted() throws {
        try setGitHub()
        _ = router.admit(Request(method: .post, target: "/hooks/h?a=b", path: "/hooks/h", transport: .plain))
        XCTAssertTrue(try get("/hooks/h", staff(.admin)).text.contains(#""rejected":1"#))
    }

    func testHMACHookKeepsTheBodyAndOnlyTheNamedHeaders() throws {
        try set(
            #""provider":"hmac","secrets":["\#(Self.secret)"],"signatureHeader":"X-Sig","encoding":"base64","#
                + #""prefix":"v=","idHeader":"X-Id","headers":["X-Topic"]"#
        )
        let body = "\u{FEFF}{\"a\": 1.0}\r\n{}\n"
        let headers: HTTPFields = [
            .name("X-Sig"): "v=" + Data(digest(body)).base64EncodedString(), .name("X-Id"): "1",
            .name("x-topic"): "paid",
            .contentType: "application/x-ndjson", .cookie: "a=b",
        ]
        for _ in 1...2 { XCTAssertEqual(try deliver(headers, body).outcome, "200") }
        XCTAssertEqual(stored.map { Array($0.content.utf8) }, [Array(body.utf8)])
        XCTAssertEqual(stored.first?.attributes, ["x-topic": "paid", "content-type": "application/x-ndjson"])
    }

    func testSignedBodyThatCannotBeStoredIsRejectedWithItsCause() throws {
        configuration.contentBytesMax = 4
        try setGitHub()
        XCTAssertEqual(try deliver(Self.delivery).outcome, "message-too-large")
        let signature: String = "sha256=" + Crypto.hex(Crypto.hmac([0xFF], key: Array(Self.secret.utf8)))
        let binary = try exchange(.post, "/hooks/h", [.name("X-Hub-Signature-256"): signature], bytes: [0xFF])
        XCTAssertEqual(binary.outcome, "invalid-body")
        XCTAssertTrue(try get("/hooks/h", staff(.admin)).text.contains("not UTF-8"))
    }

    func testInvalidSettingsAreRefusedAndOmittedSecretsAreKept() throws {
        let invalid: [String] = [
            #""provider":"github""#, #""provider":"other","secrets":["a"]"#, #""provider":"github","secrets":[""]"#,
            #""provider":"standard","secrets":["a"]"#, #""provider":"hmac","secrets":["a"]"#,
            #""provider":"github","secrets":["a"],"prefix":"x""#,
            #""provider":"github","secrets":["a"],"headers":["authorization"]"#,
            #""provider":"github","secrets":["a"],"headers":["Cookie"]"#,
        ]
        for fields in invalid { XCTAssertEqual(try set(fields), "invalid-field", fields) }
        try setGitHub()
        XCTAssertEqual(try set(#""provider":"github","sender":"ci""#), "200")
        XCTAssertEqual(try deliver(Self.delivery).outcome, "200")
        XCTAssertEqual(stored.map(\.sender), ["ci"])
    }

    func testConfinedApplicationManagesOnlyHooksInsideItsPrefix() throws {
        try setGitHub("bank.in")
        try setGitHub("shop.foreign")
        let fields = #""provider":"github","secrets":["a"]"#
        XCTAssertEqual(try set(fields, name: "shop.in", to: "shop.jobs"), "200")
        let application: HTTPFields = try user("app") {
            ($0.prefix, $0.scopes) = ("shop.", [.send(nil), .receive(nil)])
        }
        func put(_ name: String, to recipient: String, as caller: HTTPFields) throws -> String {
            let body = #"{"recipient":"\#(recipient)","provider":"github","secrets":["a"]}"#
            return try exchange(.put, "/hooks/\(name)", Self.json + caller, bytes: Array(body.utf8)).outcome
        }
        XCTAssertEqual(try put("shop.new", to: "shop.jobs", as: application), "waiting")
        XCTAssertEqual(try put("shop.new", to: "bank.jobs", as: application), "scope-missing")
        XCTAssertEqual(try put("bank.in", to: "shop.jobs", as: application), "scope-missing")
        XCTAssertEqual(try put("bob", to: "bob", as: user("bob")), "scope-missing")
        XCTAssertEqual(try exchange(.delete, "/hooks/bank.in", application).outcome, "scope-missing")
        let list: String = try get("/hooks", application).text
        XCTAssertTrue(list.contains("shop.in") && !list.contains("bank.in") && !list.contains("shop.foreign"), list)
        XCTAssertEqual(try get("/hooks/shop.foreign", application).outcome, "no-such-hook")
        XCTAssertEqual(try set(fields, name: "shop.foreign", to: "shop.jobs", as: application), "no-such-hook")
    }

    /// Sets the hook `shop.in` with a confined token.
    private func setConfined(_ change: (inout TokenClaims) -> Void = { _ in }) throws {
        let application: HTTPFields = try user("app") {
            ($0.prefix, $0.scopes) = ("shop.", [.send(nil), .receive(nil)])
            change(&$0)
        }
        let fields = #""provider":"github","secrets":["\#(Self.secret)"]"#
        XCTAssertEqual(try set(fields, name: "shop.in", to: "shop.jobs", as: application), "200")
    }

    /// The name of the limit that a webhook exceeds, or its outcome.
    private func limit(_ headers: HTTPFields = signed, to name: String = "shop.in") throws -> String {
        let exchange: FakeExchange = try deliver(headers, to: name)
        return exchange.response?.headers[.rateLimit].map { String($0.split(separator: "\"")[0]) } ?? exchange.outcome
    }

    func testWebhooksOfAConfinedApplicationCountTowardsItsRateButForgeriesDoNot() throws {
        configuration.subjectLimits.rate = 1
        try setConfined()
        try setGitHub()
        for _ in 1...12 { XCTAssertEqual(try limit([:]), "signature-invalid") }
        let outcomes: [String] = try (1...30).map { _ in try limit() }
        XCTAssertEqual([outcomes[0], outcomes[29]], ["200", "rate"])
        XCTAssertEqual(try limit(to: "h"), "200")
        try setConfined { ($0.subject, $0.rate) = ("busy", 1000) }
        XCTAssertEqual(Set(try (1...30).map { _ in try limit() }), ["200"])
    }

    func testWebhooksOfAConfinedApplicationCountTowardsItsAllowances() throws {
        configuration.subjectLimits.quotasPerSubject[.keys] = 1
        try setConfined { $0.quotas[.stored] = 300 }
        let outcomes: [String] = try [Self.delivery, Self.delivery, Self.signed, Self.signed].map { try limit($0) }
        XCTAssertEqual(outcomes, ["200", "keys", "200", "stored"])
        XCTAssertEqual(stored.count, 2)
        XCTAssertTrue(try get("/hooks/shop.in", staff(.admin)).text.contains("daily allowance of 300 stored bytes"))
    }

    func testRevocationStopsAHookUntilItIsSetAgain() throws {
        try setConfined()
        revoke("app")
        XCTAssertEqual([try limit(), try limit([:])], ["token-revoked", "signature-invalid"])
        XCTAssertEqual(stored, [])
        let shown: String = try get("/hooks/shop.in", staff(.admin)).text
        XCTAssertTrue(shown.contains(#""creator":{"issuer":"shop","subject":"app"},"revoked":true"#), shown)
        try setConfined { $0.issuedAt += 1 }
        XCTAssertEqual(try limit(), "200")
    }

    func testFloodOfForgeriesIsLimitedWhileRealWebhooksPass() throws {
        try setGitHub()
        let large = [UInt8](repeating: 0, count: 6 << 20)
        XCTAssertEqual(try exchange(.post, "/hooks/h", bytes: large).outcome, "message-too-large")
        XCTAssertEqual(try deliver([:]).outcome, "rate-limited")
        XCTAssertEqual(try deliver(Self.delivery).outcome, "200")
    }

    func testUnverifiedBodiesShareASixteenthOfTheMemory() throws {
        func reserve() throws -> MemoryReservation? {
            let head = Request(method: .post, target: "/hooks/h", path: "/hooks/h", transport: .tls)
            guard case .accept(let owner as any MemoryOwner) = router.admit(head) else { return nil }
            let memory: MemoryBudget = configuration.server.memory
            return memory.reserve(memory.limit / 20, for: .requests, share: owner.memoryShare)
        }
        let first: MemoryReservation = try XCTUnwrap(reserve())
        try withExtendedLifetime(first) { XCTAssertNil(try reserve()) }
    }

    func testBackupWithoutTheHookForwardsItsHeadersAndRefundsTheRate() throws {
        configuration.notPrimaryMode = .redirect
        replica.follow(Primary(id: "b", url: "http://127.0.0.1:12346"))
        for _ in 1...3 {
            primaryResponds(.ok)
            let large = [UInt8](repeating: 0, count: 6 << 20)
            XCTAssertEqual(
                try exchange(.post, "/hooks/h", Self.delivery + [.cookie: "a=b"], bytes: large).outcome,
                "200"
            )
        }
        let forwarded: HTTPFields = try XCTUnwrap(sender.sent.last).headers
        for field in Self.delivery { XCTAssertEqual(forwarded[field.name], field.value) }
        XCTAssertNil(forwarded[.cookie])
    }

    func testRawBodyKeepsNamedHeadersButNeverCredentials() throws {
        let target = "/messages?sender=bob&recipient=jobs&header="
        let headers: HTTPFields = try user("bob") + Self.delivery
        XCTAssertEqual(try post(target + "X-GitHub-Event&header=X-Absent", headers).outcome, "201")
        XCTAssertEqual(stored.map(\.attributes), [["x-github-event": "push"]])
        for name in ["Authorization", "cookie", "a%20b"] {
            XCTAssertEqual(try post(target + name, headers).outcome, "invalid-parameter")
        }
    }
}
