import APITestSupport
import HTTPTypes
import TandemAPI
import TandemCoding
import TandemHTTPServer
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// `GET /metrics`.
final class MetricsTests: APITestCase {
    private func samples() async throws -> [String: Double] {
        let reply = try await ask(.get, "/metrics")
        XCTAssertEqual(reply.status, 200)
        XCTAssertEqual(reply.header("Content-Type"), "text/plain; version=0.0.4; charset=utf-8")
        var samples: [String: Double] = [:]
        for line in reply.text.split(separator: "\n") where !line.hasPrefix("#") {
            let place = try XCTUnwrap(line.lastIndex(of: " "))
            samples[String(line[..<place])] = try XCTUnwrap(Double(line[line.index(after: place)...]), "\(line)")
        }
        return samples
    }

    func testRequestsAreCountedByRouteAndStatus() async throws {
        _ = try await send()
        _ = try await send()
        _ = try await ask(.post, "/messages", Self.json, "{")
        _ = try await ask(.get, "/messages/1")
        _ = try await ask(.get, "/messages/99")
        _ = try await ask(.get, "/status?pretty&pretty")
        let samples = try await samples()
        func count(_ method: String, _ path: String, _ status: Int) -> Double? {
            samples["tandem_http_requests_total{method=\"\(method)\",path=\"\(path)\",status=\"\(status)\"}"]
        }
        XCTAssertEqual(count("POST", "/messages", 201), 2)
        XCTAssertEqual(count("POST", "/messages", 400), 1)
        XCTAssertEqual(count("GET", "/messages/{id}", 200), 1)
        XCTAssertEqual(count("GET", "/messages/{id}", 404), 1)
        XCTAssertEqual(count("GET", "/status", 400), 1)
        let name = "tandem_http_request_duration_seconds"
        XCTAssertEqual(samples["\(name)_count{method=\"POST\",path=\"/messages\"}"], 3)
        XCTAssertEqual(samples["\(name)_bucket{method=\"POST\",path=\"/messages\",le=\"+Inf\"}"], 3)
        XCTAssertGreaterThan(try XCTUnwrap(samples["\(name)_sum{method=\"POST\",path=\"/messages\"}"]), 0)
    }

    func testLongPollsDoNotCountAsSlowReads() async throws {
        _ = try await send()
        for query in ["", "?wait=0s", "?wait=2s"] { _ = try await ask(.get, "/messages\(query)") }
        let samples = try await samples()
        let labels = #"method="GET",path="/messages""#
        XCTAssertEqual(samples["tandem_http_request_duration_seconds_count{\(labels)}"], 2)
        XCTAssertEqual(samples["tandem_http_long_poll_duration_seconds_count{\(labels)}"], 1)
        XCTAssertEqual(samples["tandem_http_requests_total{\(labels),status=\"200\"}"], 3)
    }

    func testProcessMetricsDescribeThisProcess() async throws {
        let pipes = (0..<50).map { _ in Pipe() }
        defer { withExtendedLifetime(pipes) {} }
        let samples = try await samples()
        func value(_ name: String) throws -> Double { try XCTUnwrap(samples["process_\(name)"], name) }
        XCTAssertGreaterThan(try value("open_fds"), 100)
        XCTAssertGreaterThan(try value("max_fds"), try value("open_fds"))
        XCTAssertGreaterThan(try value("resident_memory_bytes"), 5_000_000)
        XCTAssertGreaterThan(try value("virtual_memory_bytes"), try value("resident_memory_bytes"))
        XCTAssertLessThanOrEqual(try value("cpu_seconds_total"), Double(clock()) / 1_000_000 + 0.1)
        XCTAssertEqual(try value("start_time_seconds"), Date().timeIntervalSince1970, accuracy: 86_400)
    }

    func testMetricsReflectNodeStatus() async throws {
        replica.update { state in
            state.status.problems = [.init(name: .degraded, detail: "The backup is out.")]
            state.status.members[1].lagEntries = 17
            state.status.members[1].clockOffsetMilliseconds = -2.5
            state.status.metrics.leaderChanges = 3
            state.status.metrics.heldRequests = 2
            (state.status.longestTurn, state.status.slowTurnCount) = (.milliseconds(250), 4)
            for time in [1, 3, 7000] { state.status.metrics.commits.add(.milliseconds(time)) }
        }
        let samples = try await samples()
        XCTAssertEqual(samples["tandem_problem{name=\"degraded\"}"], 1)
        XCTAssertEqual(samples["tandem_problem{name=\"clock-off\"}"], 0)
        XCTAssertEqual(samples["tandem_member_lag_entries{member=\"b\"}"], 17)
        XCTAssertEqual(samples["tandem_member_clock_offset_seconds{member=\"b\"}"], -0.0025)
        XCTAssertEqual(samples["tandem_primary"], 1)
        XCTAssertEqual(samples["tandem_longest_turn_seconds"], 0.25)
        XCTAssertEqual(samples["tandem_slow_turns_total"], 4)
        XCTAssertEqual(samples["tandem_leader_changes_total"], 3)
        XCTAssertEqual(samples["tandem_waiting_requests{for=\"primary\"}"], 2)
        XCTAssertEqual(samples["tandem_commit_duration_seconds_bucket{le=\"0.001\"}"], 1)
        XCTAssertEqual(samples["tandem_commit_duration_seconds_bucket{le=\"0.005\"}"], 2)
        XCTAssertEqual(samples["tandem_commit_duration_seconds_bucket{le=\"5.0\"}"], 2)
        XCTAssertEqual(samples["tandem_commit_duration_seconds_count"], 3)
        XCTAssertEqual(samples["tandem_commit_duration_seconds_sum"], 7.004)
    }
}
