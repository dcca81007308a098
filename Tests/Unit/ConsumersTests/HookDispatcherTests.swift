import TandemBroker
import XCTest

@testable import TandemConsumers

final class HookDispatcherTests: XCTestCase {
    private var state = ConsumerState()

    private func makeDispatcher(revoking subject: ExactText? = nil) -> ConsumerDispatcher {
        var environment = ConsumerDispatcher.Environment(
            stamp: { .zero },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: .latest,
            sweepInterval: .seconds(1)
        )
        environment.isRevoked = { $0.subject == subject }
        let dispatcher = ConsumerDispatcher(state, environment: environment)
        dispatcher.begin(at: Timestamp(millisecondsSinceEpoch: 1))
        return dispatcher
    }

    @discardableResult
    private func commit(_ dispatcher: ConsumerDispatcher) throws -> ConsumerBatch {
        let batch: ConsumerBatch = try XCTUnwrap(dispatcher.takeBatch())
        for payload in batch.payloads { state.apply(try ConsumerRecord(body: RecordPayload.body(of: payload)), at: 1) }
        return batch
    }

    /// Decides and applies a request, and returns its error.
    private func decide(_ request: ConsumerRequest) throws -> ConsumerError? {
        let dispatcher: ConsumerDispatcher = makeDispatcher()
        _ = dispatcher.decide(request, for: 1)
        let batch: ConsumerBatch = try commit(dispatcher)
        guard case .failure(let error) = batch.replies.first?.result else { return nil }
        return error
    }

    private func set(_ name: ExactText, _ provider: Hook.Provider = .github) throws -> ConsumerError? {
        try decide(.hook(name) { _ in Hook(name: name, recipient: "jobs", provider: provider, secrets: ["a", "b"]) })
    }

    func testHooksOfEveryProviderSurviveEncodingAndRemovalFreesTheirSpace() throws {
        let providers: [Hook.Provider] = [
            .github, .gitlab, .slack, .stripe, .standard, .hmac(.init(signatureHeader: "S")),
            .hmac(.init(signatureHeader: "S", prefix: "v=", isBase64: true, idHeader: "I")),
        ]
        let names: [ExactText] = providers.indices.map { ExactText("\($0)") }
        for (name, provider) in zip(names, providers) { XCTAssertNil(try set(name, provider)) }
        XCTAssertGreaterThanOrEqual(state.encodedSize, state.encoded.count)
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]).hooks.all().map(\.provider), providers)
        for name in names { XCTAssertNil(try decide(.hook(name) { _ in nil })) }
        XCTAssertEqual(state, ConsumerState())
    }

    func testSweepsRecordARevocationOnceAndTheOwnerSurvivesEncoding() throws {
        var hooks: [Hook] = (100...250).map { number in
            var hook = Hook(name: ExactText("a/\(number)"), recipient: "a/jobs", provider: .github, secrets: ["a"])
            hook.owner = Hook.Owner(Creator(issuer: "shop", subject: "\(number)", issuedAt: 7), prefix: "a/")
            return hook
        }
        hooks[0].owner?.keysPerDay = 1
        hooks[1].owner?.storedPerDay = .max
        hooks[2].owner?.rate = 3
        for hook in hooks { state.apply(.defineHook(hook), at: 1) }
        let dispatcher: ConsumerDispatcher = makeDispatcher(revoking: "250")
        func sweepAll() {
            for _ in 1...2 {
                dispatcher.sweep()
                if dispatcher.idleTime == .zero { dispatcher.advance() }
            }
        }
        sweepAll()
        try commit(dispatcher)
        hooks[150].owner?.wasRevoked = true
        XCTAssertEqual(Array(try ConsumerState(decoding: state.encoded[...]).hooks.all()), hooks)
        XCTAssertEqual(state.hooks["a/250"]?.isRevoked(by: RevocationList()), true)
        sweepAll()
        XCTAssertNil(dispatcher.idleTime)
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

    func testPushOptionsSurviveEncoding() throws {
        var settings = ConsumerSettings(recipient: "jobs")
        settings.push = ConsumerSettings.Push(url: "http://a", secrets: [])
        XCTAssertNotNil(try decide(.consumer("jobs", .put(settings))))
        settings.push?.headers = ["authorization": "Bearer a", "x": ""]
        settings.push?.sendsContent = true
        settings.push?.rate = 7
        XCTAssertNil(try decide(.consumer("jobs", .put(settings))))
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...])["jobs"]?.settings, settings)
    }
}
