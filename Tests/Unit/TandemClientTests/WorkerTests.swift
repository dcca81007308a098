import Foundation
import Messaging
import SocketTestSupport
import Synchronization
import TandemClient
import TestSelection
import XCTest

/// The worker against responses in an order that a real cluster produces only by chance.
final class WorkerTests: TandemClientTestCase {
    private typealias Answer = ScriptedNode.Answer

    /// Collects texts from several threads.
    private final class Record: Sendable {
        private let texts = Mutex<[String]>([])

        var all: [String] { texts.withLock { $0 } }

        /// Returns how often the text has been added.
        @discardableResult
        func add(_ text: String) -> Int {
            texts.withLock { texts in
                texts.append(text)
                return texts.count { $0 == text }
            }
        }

        func wait(for text: String) {
            let deadline = ContinuousClock.now + .seconds(30)
            while !all.contains(text), .now < deadline { usleep(2000) }
            XCTAssertTrue(all.contains(text), "\(text) is not in \(all)")
        }

        func event(_ text: String) async {
            await withCheckedContinuation { continuation in
                Thread.detachNewThread {
                    self.wait(for: text)
                    continuation.resume()
                }
            }
        }
    }

    /// Requests such as `lease` and `ack L1`.
    private let requests = Record()
    private let events = Record()
    /// How many messages each ack asked for.
    private let nexts = Record()

    private static func delivery(_ lease: String) -> Answer { deliveries([lease: 7]) }

    /// - Parameter ids: the message id for each lease.
    private static func deliveries(_ ids: KeyValuePairs<String, UInt64>) -> Answer {
        let objects = ids.map { lease, id in
            let message = Message.example(id: id)
            return #"{"lease":"\#(lease)","attempt":1,"until":"\#(message.timestamp)","message":\#(message.json)}"#
        }
        return .json(#"{"deliveries":[\#(objects.joined(separator: ","))]}"#)
    }

    /// Starts a worker.
    ///
    /// - Parameter script: gets a request and how often it has been made. If it returns nil, the request succeeds.
    private func startWorker(
        slots: Int = 2,
        tokens: TokenProvider? = nil,
        script: @escaping @Sendable (String, Int) -> Answer?,
        handler: @escaping @Sendable (TandemConsumer.Delivery) async throws -> Void
    ) throws -> Task<Void, any Error> {
        let node = try node { [requests, nexts] _, request in
            let action = request.line.firstMatch(of: #/jobs/(\w+)/#).map { String($0.1) } ?? "status"
            let body = String(decoding: request.body, as: UTF8.self)
            let name = action + body.matches(of: #/L\d/#).map { " \($0.0)" }.sorted().joined()
            if action == "ack" { nexts.add(body.firstMatch(of: #/"max":(\d+)/#).map { String($0.1) } ?? "none") }
            if let answer = script(name, requests.add(name)) { return answer }
            switch action {
            case "status":
                return .json(
                    #"{"name":"jobs","lease":"1s","ordered":false,"keep":false,"paused":false,"after":0,"#
                        + #""leased":0,"waiting":0,"dead":0,"gap":false}"#
                )
            case "lease":
                usleep(20_000)
                return .json(#"{"deliveries":[]}"#)
            case "extend": return .json(#"{"until":"2026-01-01T00:00:00.000Z"}"#)
            case "ack" where body.contains("next"): return .json(#"{"deliveries":[]}"#)
            default: return .respond("204 No Content")
            }
        }
        let jobs = client(node.url) { $0.tokenProvider = tokens }.consumer("jobs")
        let options = TandemConsumer.WorkOptions(concurrency: slots) { [events] error, _ in events.add("\(error)") }
        return Task { try await jobs.work(options, handler: handler) }
    }

    /// Stops the worker after a request, and returns the requests that ended leases.
    private func stop(_ worker: Task<Void, any Error>, after request: String) async throws -> [String] {
        await requests.event(request)
        worker.cancel()
        try await worker.value
        return requests.all.filter { $0.contains(#/^(ack|nack|release)/#) }
    }

    func testRunningJobContinuesWithANewLeaseAfterItsOldLeaseIsRejected() async throws {
        let worker = try startWorker { [requests] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.delivery("L1")
            case ("lease", 2):
                requests.wait(for: "extend L1")
                // The delay lets the rejection overtake this response. The result must be the same in either order.
                usleep(100_000)
                return Self.delivery("L2")
            case ("extend L1", _): return .problem(409, "lease-lost")
            default: return nil
            }
        } handler: { [requests, events] _ in
            events.add("started")
            await requests.event("extend L2")
            try Task.checkCancellation()
        }
        let outcomes = try await stop(worker, after: "ack L2")
        XCTAssertEqual(outcomes, ["ack L2"])
        XCTAssertEqual(events.all, ["started"])
    }

    func testNegativeDelayIsReportedAsZero() async throws {
        let node = try node { [requests] _, request in
            if request.line.contains("/lease") { return Self.delivery("L1") }
            let body = String(decoding: request.body, as: UTF8.self)
            if let delay = body.firstMatch(of: #/"delay":"(.*?)"/#) { requests.add(String(delay.1)) }
            return .respond("204 No Content")
        }
        let jobs = client(node.url).consumer("jobs")
        let deliveries = try await jobs.lease()
        for delay: Duration in [.seconds(-5), .seconds(5)] {
            try await jobs.release(deliveries, delay: delay)
            try await jobs.nack(deliveries, delay: delay)
        }
        XCTAssertEqual(requests.all, ["0s", "0s", "5s", "5s"])
    }

    func testFinishedJobIsAcknowledgedWithItsNewLeaseInsteadOfRunningAgain() async throws {
        let worker = try startWorker { [requests] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.delivery("L1")
            case ("lease", 2):
                requests.wait(for: "ack L1")
                return Self.delivery("L2")
            case ("ack L1", _): return .problem(409, "lease-lost")
            default: return nil
            }
        } handler: { [events] _ in
            events.add("started")
        }
        let outcomes = try await stop(worker, after: "ack L2")
        XCTAssertEqual(outcomes, ["ack L1", "ack L2"])
        XCTAssertEqual(events.all, ["started"])
    }

    func testJobRunsAgainIfItIsRedeliveredBeforeItsNackIsAnswered() async throws {
        let worker = try startWorker { [requests] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.delivery("L1")
            case ("lease", 2):
                requests.wait(for: "nack L1")
                return Self.delivery("L2")
            case ("nack L1", _):
                requests.wait(for: "extend L2")
                return nil
            default: return nil
            }
        } handler: { delivery in
            if delivery.lease == "L1" { throw TandemConsumer.Failure("failed") }
        }
        let outcomes = try await stop(worker, after: "ack L2")
        XCTAssertEqual(outcomes, ["nack L1", "ack L2"])
    }

    func testNackIsRetriedAfterATemporaryRejection() async throws {
        let worker = try startWorker { [events] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.delivery("L1")
            // The client does not retry a 507 within a call.
            case ("nack L1", 1): return .problem(507, "disk-full", outcome: "not-accepted")
            case ("nack L1", 2):
                events.add("reported")
                return nil
            default: return nil
            }
        } handler: { _ in
            throw TandemConsumer.Failure("failed")
        }
        await events.event("reported")
        let outcomes = try await stop(worker, after: "nack L1")
        XCTAssertEqual(outcomes, ["nack L1", "nack L1"])
    }

    func testLeaseThatArrivesDuringShutdownIsReleasedWithoutRunning() async throws {
        let worker = try startWorker { [events] request, _ in
            guard request == "lease" else { return nil }
            events.wait(for: "cancelled")
            usleep(300_000)
            return Self.delivery("L1")
        } handler: { _ in
            XCTFail("the handler ran")
        }
        await requests.event("lease")
        worker.cancel()
        events.add("cancelled")
        let outcomes = try await stop(worker, after: "release L1")
        XCTAssertEqual(outcomes, ["release L1"])
    }

    func testBusyWorkerGetsItsNextJobFromTheAck() async throws {
        let worker = try startWorker(slots: 1) { request, count in
            switch (request, count) {
            case ("lease", 1): Self.deliveries(["L1": 1])
            case ("ack L1", _): Self.deliveries(["L2": 2])
            default: nil
            }
        } handler: { _ in
        }
        _ = try await stop(worker, after: "ack L2")
        XCTAssertEqual(
            requests.all.filter { !$0.hasPrefix("extend") }.prefix(4),
            ["status", "lease", "ack L1", "ack L2"]
        )
    }

    func testJobsThatFinishDuringAnAckShareTheNextOneAndSurviveEachOthersLostLeases() async throws {
        let worker = try startWorker(slots: 3) { [events] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.deliveries(["L1": 1, "L2": 2, "L3": 3])
            case ("ack L1", _):
                for lease in ["L2", "L3"] { events.wait(for: "finished \(lease)") }
                // The worker can't be observed between a handler's end and its ack.
                usleep(300_000)
                return nil
            case ("ack L2 L3", _): return .problem(409, "lease-lost", members: #","leases":["L2"]"#)
            default: return nil
            }
        } handler: { [requests, events] delivery in
            if delivery.lease != "L1" { await requests.event("ack L1") }
            events.add("finished \(delivery.lease)")
        }
        let outcomes = try await stop(worker, after: "ack L3")
        XCTAssertEqual(outcomes, ["ack L1", "ack L2 L3", "ack L3"])
        XCTAssertEqual(nexts.all, ["1", "2", "1"])
    }

    func testNextJobIsReleasedIfItArrivesDuringShutdown() async throws {
        let worker = try startWorker(slots: 1) { [events] request, count in
            switch (request, count) {
            case ("lease", 1): return Self.deliveries(["L1": 1])
            case ("ack L1", _):
                events.wait(for: "cancelled")
                usleep(300_000)
                return Self.deliveries(["L2": 2])
            default: return nil
            }
        } handler: {
            XCTAssertEqual($0.lease, "L1")
        }
        await requests.event("ack L1")
        worker.cancel()
        events.add("cancelled")
        try await worker.value
        XCTAssertEqual(requests.all.last, "release L2")
    }

    func testNackOmitsItsDetailAfterAProxyRejectsItsSize() async throws {
        let worker = try startWorker { request, count in
            switch (request, count) {
            case ("lease", 1): Self.delivery("L1")
            case ("nack L1", 1): .problem(413, "body-too-large")
            default: nil
            }
        } handler: { _ in
            throw TandemConsumer.Failure("failed", detail: "trace")
        }
        let outcomes = try await stop(worker, after: "nack L1")
        XCTAssertEqual(outcomes, ["nack L1", "nack L1"])
    }

    func testHandlerThatIgnoresItsCancellationLosesItsSlot() async throws {
        try skipUnlessExhaustive()
        let worker = try startWorker(slots: 1) { request, count in
            switch (request, count) {
            case ("lease", 1): Self.deliveries(["L1": 1])
            case ("extend L1", _): .problem(409, "lease-lost")
            case ("lease", 2): Self.deliveries(["L2": 2])
            default: nil
            }
        } handler: { [requests] delivery in
            if delivery.lease == "L1" { await requests.event("ack L2") }
        }
        let outcomes = try await stop(worker, after: "ack L2")
        XCTAssertEqual(outcomes, ["ack L2"])
    }

    func testExtensionRenewsItsTokenWhileHandlersBlockEveryThread() async throws {
        try skipUnlessExhaustive()
        let extended = DispatchGroup()
        extended.enter()
        let deadline = DispatchTime.now() + 20
        let block: @Sendable () -> DispatchTimeoutResult = { extended.wait(timeout: deadline) }
        let worker = try startWorker(slots: 1, tokens: TokenProvider { "token" }) { [events] request, count in
            if request == "lease", count == 1 { return Self.delivery("L1") }
            guard request == "extend L1", events.all.contains("blocking") else { return nil }
            let attempt = events.add("extension")
            if attempt == 2 { extended.leave() }
            return attempt == 1 ? .problem(401, "token-expired") : nil
        } handler: { [events] _ in
            await withTaskGroup(of: DispatchTimeoutResult.self) { group in
                // The pool slowly adds threads while others are blocked.
                for _ in 1...1000 { group.addTask { block() } }
                events.add("blocking")
                let first = await group.next()
                XCTAssertEqual(first, .success, "the worker did not extend the lease")
            }
        }
        let outcomes = try await stop(worker, after: "ack L1")
        XCTAssertEqual(outcomes, ["ack L1"])
    }
}
