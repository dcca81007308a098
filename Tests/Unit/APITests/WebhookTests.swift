import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import XCTest

@testable import TandemPush
@testable import TandemQueueAPI
@testable import TandemSharedAPI

final class WebhookTests: APITestCase {
    private let now = Timestamp(millisecondsSinceEpoch: 1_614_265_330_000)

    func testTheSignatureMatchesTheReferenceLibrary() throws {
        let key = try XCTUnwrap(PushSecret.key(of: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"))
        let body = Array(#"{"test": 2432232314}"#.utf8)
        let headers = Webhook.headers(id: "msg_p5jXN8AQM9LWM0D4loKWxJek", at: now, body: body, keys: [key, key])
        let signature = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
        XCTAssertEqual(headers[.webhookSignature], "\(signature) \(signature)")
        for secret in ["MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_c2hvcnQ=", "whsec_!"] {
            XCTAssertNil(PushSecret.key(of: secret))
        }
    }

    func testRetryAfterIsClampedBetweenOneSecondAndOneDay() {
        let cases: [String: Int?] = [
            "120": 120, "0": 1, "99999999": 86_400, "-1": nil, "soon": nil, "Thu, 25 Feb 2021 15:03:10 GMT": 60,
            "Fri, 25 Dec 2020 00:00:00 GMT": 1, "Thursday, 25-Feb-21 15:03:10 GMT": 60,
            "Sunday, 06-Nov-94 08:49:37 GMT": 1, "Thu Feb 25 15:03:10 2021": 60, "Mon Mar  1 00:00:00 2021": 86_400,
            "Tue, 30 Feb 2021 15:03:10 GMT": nil,
        ]
        for (text, seconds) in cases {
            XCTAssertEqual(Webhook.delay(retryAfter: text, now: now), seconds.map { .seconds($0) }, text)
        }
    }

    func testResponseExcerptMasksCredentialsEvenAtTheCut() {
        var push = ConsumerSettings.Push(url: "https://hooks.test", secrets: [])
        push.headers = ["authorization": "Basic YW5uOnBAc3M=", "x-key": "Bearer t0ken"]
        let padding = String(repeating: ".", count: 248)
        let excerpt: String = PushAttempt.excerpt(of: Array("p@ss\(padding)t0ken!".utf8), hiding: push.credentials)
        XCTAssertEqual(excerpt, "****\(padding)****")
    }

    func testProxyURLNeedsAPortAndHasEncodedCredentials() {
        XCTAssertEqual(PushProxy("http://ann:p@ss@proxy.test:3128")?.url, "http://ann:p%40ss@proxy.test:3128")
        for text in ["proxy.test:3128", "http://proxy.test", "socks5://proxy.test:1", "http://a:%@proxy.test:1"] {
            XCTAssertNil(PushProxy(text), text)
        }
    }

    func testPushOriginMatchesOnlyURLsWithTheSameSchemeHostAndPort() throws {
        let origin = try PushOrigin(parsing: "https://hooks.test/")
        for url in ["https://hooks.test", "HTTPS://Hooks.test:443/a?b=@c"] {
            XCTAssertEqual(PushOrigin(ofURL: url), origin, url)
        }
        let others = [
            "http://hooks.test", "https://hooks.test:444", "https://hooks.test.other.test", "hooks.test:443",
            "https://hooks.test@other.test", #"https://hooks.test\@other.test"#, "https://hooks.test/a\r\nb",
        ]
        for url in others { XCTAssertNotEqual(PushOrigin(ofURL: url), origin, url) }
    }

    func testPushToDisallowedOriginIsReportedAsProblem() async throws {
        var settings = ConsumerSettings()
        settings.push = .init(url: "https://hooks.test/private", secrets: ["whsec_x"])
        replica.update { $0.consumers.apply(.create("a\"\u{301}", settings)) }
        let (status, metrics) = try await (ask(.get, "/status").text, ask(.get, "/metrics").text)
        XCTAssertTrue(status.contains("Add --push-to https://hooks.test."), status)
        XCTAssertTrue(metrics.contains(#"tandem_problem{name="consumer-stuck"} 1"#))
        XCTAssertTrue(metrics.contains("tandem_consumer_position{consumer=\"a\\\"\u{301}\"} 0"))
    }
}
