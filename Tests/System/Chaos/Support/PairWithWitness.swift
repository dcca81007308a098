import Foundation
import HTTPTypes
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// Helpers for tests of a pair with a witness.
extension ThrowawayCluster {
    /// The voter that is not the current primary.
    func backup() async throws -> String {
        let primary = try await primary()
        guard let backup = voters.first(where: { $0 != primary }) else {
            throw LoadError(description: "\(voters) has no backup")
        }
        return backup
    }

    /// A node's status. Closes its client immediately, because tests call this often.
    private func status(of node: String) async throws -> ClusterStatus {
        let client = TandemClient(urls: [url(of: node)])
        defer { client.close() }
        return try await client.status()
    }

    /// Waits until a starting node reports its status.
    func waitForAnswer(from node: String, within time: Duration = .seconds(30)) async throws -> ClusterStatus {
        let deadline = ContinuousClock.now + time
        while true {
            do {
                return try await status(of: node)
            } catch {
                guard ContinuousClock.now < deadline else { throw error }
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }

    /// Waits until a node's status meets the condition.
    func waitUntil(
        _ node: String,
        within time: Duration = .seconds(30),
        _ condition: (ClusterStatus) -> Bool
    ) async throws {
        let deadline = ContinuousClock.now + time
        var last: ClusterStatus
        repeat {
            last = try await waitForAnswer(from: node)
            if condition(last) { return }
            try await Task.sleep(for: .milliseconds(5))
        } while ContinuousClock.now < deadline
        throw LoadError(description: "\(node) is not as expected within \(time): \(last)")
    }

    /// Waits for a primary that is not degraded. Leadership is checked in the same status, because a node that was
    /// paused may still report outdated state.
    func primaryWithItsBackup(within time: Duration = .seconds(30)) async throws -> String {
        let deadline = ContinuousClock.now + time
        while ContinuousClock.now < deadline {
            let primary = try await primary()
            let status = try await status(of: primary)
            if status.state == "leader", status.degraded == false { return primary }
            try await Task.sleep(for: .milliseconds(5))
        }
        throw LoadError(description: "no primary has its backup within \(time)")
    }

    /// Waits until the primary reports the given `degraded` value, and returns its status.
    @discardableResult
    func waitUntil(degraded: Bool, within time: Duration = .seconds(30)) async throws -> ClusterStatus {
        let deadline = ContinuousClock.now + time
        var last: ClusterStatus?
        while ContinuousClock.now < deadline {
            let status = try await status(of: primary())
            if status.state == "leader", status.degraded == degraded { return status }
            last = status
            try await Task.sleep(for: .milliseconds(5))
        }
        throw LoadError(
            description: "degraded is not \(degraded) within \(time): \(last.map { "\($0)" } ?? "no status")"
        )
    }
}

/// A client that exposes the details of each response.
final class AttentiveClient: Sendable {
    /// The response to a write.
    struct Answer {
        var status: Int
        /// The number of copies in `Durability`; nil if the message was not stored.
        var copies: Int?
        var problem: [String: String]
        var took: Duration
    }

    private let http = HTTPClient(name: "attentive")

    deinit { http.close() }

    func send(_ content: String, to url: String, query: String = "") async throws -> Answer {
        let start = ContinuousClock.now
        let body = try JSONEncoder().encode(["sender": "attentive", "recipient": "all", "content": content])
        let response = try await http.send(
            HTTPClientRequest(
                method: .post,
                url: url + "/messages" + query,
                headers: [.contentType: "application/json"],
                body: Array(body),
                timeout: .seconds(30)
            )
        )
        let took = ContinuousClock.now - start
        let object = try JSONSerialization.jsonObject(with: Data(response.body)) as? [String: Any] ?? [:]
        let durability = HTTPField.Name("Durability").flatMap { response.headers[$0] }
        return Answer(
            status: response.status.code,
            copies: durability?.firstMatch(of: /copies=(\d+)/).flatMap { Int($0.1) },
            problem: response.status == .created ? [:] : object.compactMapValues { $0 as? String },
            took: took
        )
    }
}
