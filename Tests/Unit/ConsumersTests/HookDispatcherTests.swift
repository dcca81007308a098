import Messaging
import XCTest

@testable import Consumers

final class HookDispatcherTests: XCTestCase {
    private var state = ConsumerState()

    /// Decides and applies a request, and returns its error.
    private func decide(_ request: ConsumerRequest, inFourthFormat: Bool = true) throws -> ConsumerError? {
        let environment = ConsumerDispatcher.Environment(
            stamp: { .zero },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: .latest,
            sweepInterval: .seconds(1)
        )
        let dispatcher = ConsumerDispatcher(state, environment: environment)
        dispatcher.writesFourthFormat = inFourthFormat
        dispatcher.begin(at: Timestamp(millisecondsSinceEpoch: 1))
        _ = dispatcher.decide(request, for: 1)
        let batch: ConsumerBatch = try XCTUnwrap(dispatcher.takeBatch())
        for payload in batch.payloads { state.apply(try ConsumerRecord(body: RecordPayload.body(of: payload)), at: 1) }
        guard case .failure(let error) = batch.replies.first?.result else { return nil }
        return error
    }

    private func set(_ name: ExactText, _ provider: Hook.Provider = .github) throws -> ConsumerError? {
        try decide(.hook(name) { _ in Hook(name: name, recipient: "jobs", provider: provider, secrets: ["a", "b"]) })
    }

    func testHooksOfEveryProviderSurviveEncodingAndRemovalFreesTheirSpace() throws {
        let providers: [Hook.Provider] = [
            .github, .stripe, .standard, .hmac(.init(signatureHeader: "S")),
            .hmac(.init(signatureHeader: "S", prefix: "v=", isBase64: true, idHeader: "I")),
        ]
        let names: [ExactText] = providers.indices.map { ExactText("\($0)") }
        for (name, provider) in zip(names, providers) { XCTAssertNil(try set(name, provider)) }
        XCTAssertGreaterThanOrEqual(state.encodedSize, state.encoded.count)
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]).hooks.all().map(\.provider), providers)
        for name in names { XCTAssertNil(try decide(.hook(name) { _ in nil })) }
        XCTAssertEqual(state, ConsumerState())
    }

    func testAtTheLimitOnlyExistingHooksCanBeSet() throws {
        for number in 0..<Hook.countMax {
            state.apply(
                .defineHook(Hook(name: ExactText("\(number)"), recipient: "a", provider: .github, secrets: [])),
                at: 1
            )
        }
        XCTAssertEqual(try set("new"), .invalid(field: "name", rule: "exceeds the limit of 10000 hooks; remove one"))
        XCTAssertNil(try set("0"))
    }

    func testPushOptionsRequireFormat4AndSurviveEncoding() throws {
        var settings = ConsumerSettings(recipient: "jobs")
        settings.push = ConsumerSettings.Push(url: "http://a", secrets: [])
        XCTAssertNotNil(try decide(.consumer("jobs", .put(settings))))
        settings.push?.headers = ["authorization": "Bearer a", "x": ""]
        settings.push?.sendsContent = true
        settings.push?.rate = 7
        XCTAssertEqual(
            try decide(.consumer("jobs", .put(settings)), inFourthFormat: false),
            .invalid(field: "push.headers", rule: "requires data format 4; upgrade every node")
        )
        XCTAssertNil(try decide(.consumer("jobs", .put(settings))))
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...])["jobs"]?.settings, settings)
    }
}
