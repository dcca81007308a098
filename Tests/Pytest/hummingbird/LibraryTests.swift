// These tests need the package traits, so they are built as a part of the example application.
import Logging
import ServiceLifecycle
import TandemClient
import TandemTesting
import Testing
import Tracing
import XCTest

private enum TraceParent: InstrumentationContextKey { typealias Value = String }

private struct Propagator: Instrument {
    func inject<Carrier, Inject: Injector>(
        _ context: InstrumentationContext,
        into carrier: inout Carrier,
        using injector: Inject
    ) where Inject.Carrier == Carrier {
        // Too large for the attributes.
        injector.inject(String(repeating: "b", count: 8192), forKey: "baggage", into: &carrier)
        if let parent = context[TraceParent.self] { injector.inject(parent, forKey: "traceparent", into: &carrier) }
    }

    func extract<Carrier, Extract: Extractor>(
        _ carrier: Carrier,
        into context: inout InstrumentationContext,
        using extractor: Extract
    ) where Extract.Carrier == Carrier {
        context[TraceParent.self] = extractor.extract(key: "traceparent", from: carrier)
    }
}

private struct ReadTrace: TandemJob { typealias Output = String? }

private func inTrace<Value>(_ parent: String, _ body: () async throws -> Value) async throws -> Value {
    var context = InstrumentationContext.topLevel
    context[TraceParent.self] = parent
    return try await InstrumentationContext.withValue(context) { try await body() }
}

@Test func traceReachesTheHandlerAndDoesNotBreakAKey() async throws {
    InstrumentationSystem.bootstrap(Propagator())
    try await withThrowawayCluster(nodes: 1) { cluster in
        let client = cluster.client()
        let queue = try await client.createQueue("jobs")
        let traced = try await inTrace("one") { try await queue.enqueue(ReadTrace()) }
        let first = try await inTrace("two") { try await queue.enqueue(ReadTrace(), idempotencyKey: "k") }
        let second = try await inTrace("three") { try await queue.enqueue(ReadTrace(), idempotencyKey: "k") }
        #expect(first.id == second.id)
        let message = try await inTrace("four") { try await client.send(from: "a", to: "b", value: [1]) }
        #expect(message.attributes == ["traceparent": "four"])

        var worker = TandemWorker(queue: queue, options: .init(untilEmpty: true))
        worker.register(ReadTrace.self) { _, _ in InstrumentationContext.current?[TraceParent.self] }
        try await inTrace("worker") { try await worker.run() }
        #expect(try await traced.result() == "one")
        #expect(try await first.result() == nil)

        try await retryWithTheKeyOfAnUnknownOutcome(in: cluster)
    }
}

private func retryWithTheKeyOfAnUnknownOutcome(in cluster: ThrowawayCluster) async throws {
    var configuration = TandemClient.Configuration()
    configuration.timeout = .seconds(2)
    let client = TandemClient(urls: cluster.urls, configuration: configuration)
    defer { client.close() }
    try cluster.pause("a")
    let error = await #expect(throws: TandemError.self) {
        try await inTrace("five") { try await client.send(from: "a", to: "retried", value: [1]) }
    }
    try cluster.resume("a")
    let key = try #require(error?.idempotencyKey)
    let sent = try await inTrace("six") {
        try await client.send(from: "a", to: "retried", value: [1], idempotencyKey: key)
    }
    #expect(sent.attributes == ["traceparent": "five"])
    #expect(try await client.messages(recipient: "retried").messages == [sent])
}

private struct UntypedService: Service {
    let queue: TandemConsumer
    let started: AsyncStream<Void>.Continuation

    func run() async throws {
        try await queue.work(.init(gracePeriod: .zero)) { _ in
            started.finish()
            try await Task.sleep(for: .seconds(600))
        }
    }
}

@MainActor @Test(.timeLimit(.minutes(1))) func untypedWorkerStopsWithItsServiceGroup() async throws {
    try await withThrowawayCluster(nodes: 1, secured: true) { cluster in
        let queue = try await cluster.client().createQueue("jobs")
        try await queue.enqueue(ReadTrace())
        let (start, started) = AsyncStream<Void>.makeStream()
        let group = ServiceGroup(services: [UntypedService(queue: queue, started: started)], logger: Logger(label: "t"))
        async let running: Void = group.run()
        for await _ in start {}
        await group.triggerGracefulShutdown()
        try await running
        #expect(try await queue.lease().map(\.attempt) == [1])
    }
}

private struct Subscriber: Service {
    let client: TandemClient
    let received: AsyncStream<Void>.Continuation

    func run() async throws {
        for try await _ in client.follow(recipient: "b") { received.finish() }
    }
}

@Test(.timeLimit(.minutes(1))) func subscriptionEndsWithItsServiceGroup() async throws {
    try await withThrowawayCluster(nodes: 1) { cluster in
        _ = try await cluster.client().send(from: "a", to: "b", content: "c")
        let (first, received) = AsyncStream<Void>.makeStream()
        let subscriber = Subscriber(client: cluster.client(), received: received)
        let group = ServiceGroup(services: [subscriber], logger: Logger(label: "t"))
        async let running: Void = group.run()
        for await _ in first {}
        await group.triggerGracefulShutdown()
        try await running
    }
}

/// test_shop.py sets this variable, and checks what the failing tests print.
private let failure = ProcessInfo.processInfo.environment["FAIL_BY"]

@Test func failsOnRequest() async throws {
    try await withThrowawayCluster(nodes: 1) { _ in
        #expect(failure != "assertion")
        if failure == "error" { throw TandemError(.rejected, "as requested") }
    }
}

final class FailureTests: XCTestCase {
    func testFailsOnRequest() async throws {
        try await withThrowawayCluster(nodes: 1) { _ in
            XCTAssertNotEqual(failure, "assertion")
            if failure == "error" { throw TandemError(.rejected, "as requested") }
        }
    }
}
