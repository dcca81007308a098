import Foundation
import HTTPTypes
import Synchronization
import TandemHTTPClient
import TandemHTTPTransport

/// Clients that each send one message at a time until they are stopped.
///
/// A client retries on the next node if a message was rejected or could not be sent. It does not retry after an unknown
/// outcome, which could store a duplicate.
final class Load: Sendable {
    let ledger = Ledger()
    private let urls: Mutex<[String]>
    private let http = HTTPClient(name: "load", connectionsPerHostMax: 1024)
    private let isStopped = Atomic(false)
    private let clients: Mutex<[Task<Void, any Error>]> = Mutex([])
    private let run = UUID().uuidString.prefix(8)
    private let patience: Duration

    /// - Parameters:
    ///   - urls: the nodes, in the order that clients try them. Each client starts at a different one.
    ///   - count: the number of clients.
    ///   - patience: the timeout for one request. It doubles after each unknown outcome until a write succeeds, because
    ///     a busy machine may need longer.
    init(on urls: [String], clients count: Int = 8, patience: Duration = .seconds(8)) {
        self.urls = Mutex(urls)
        self.patience = patience
        let tasks = (0..<count).map { number in Task { try await send(as: number) } }
        clients.withLock { $0 = tasks }
    }

    /// Adds a node for the clients to use.
    func add(_ url: String) {
        urls.withLock { $0.append(url) }
    }

    /// Lets every client finish its current message. One that no node accepts in time counts as rejected.
    func stop() async throws {
        isStopped.store(true, ordering: .releasing)
        for client in clients.withLock({ $0 }) { try await client.value }
        http.close()
    }

    /// Waits for `count` more acknowledgements.
    func waitForAcknowledgements(_ count: Int = 50, within time: Duration = .seconds(30)) async throws {
        let start = ContinuousClock.now
        while !ledger.hasAcknowledgements(after: start, count: count) {
            guard ContinuousClock.now < start + time else {
                throw LoadError(description: "\(count) messages were not acknowledged within \(time): \(summary)")
            }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// The count of each response, and the latency of the slowest message, including retries.
    var summary: String {
        let entries = ledger.entries
        let answers = entries.answers.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        return answers.joined(separator: ", ") + "; slowest \(entries.slowest.inMilliseconds) ms, "
            + "\(entries.refused.count) failed, \(entries.unknown.count) unknown"
    }

    /// A client's state between messages.
    private struct Client {
        /// The index of its current node.
        var node: Int
        var patience: Duration
    }

    private static let patienceMax = Duration.seconds(8)

    private func send(as number: Int) async throws {
        var client = Client(node: number, patience: patience)
        var sequence = 0
        while !isStopped.load(ordering: .acquiring) {
            sequence += 1
            let draft = Draft(sender: "client-\(number)", recipient: "all", content: "\(run)-\(number)-\(sequence)")
            try await send(draft, as: &client)
        }
    }

    /// Sends a message until it is acknowledged or its outcome is unknown.
    private func send(_ draft: Draft, as client: inout Client) async throws {
        let start = ContinuousClock.now
        while true {
            let url = urls.withLock { [node = client.node] in $0[node % $0.count] }
            let answer = try await deliver(draft, to: url, within: client.patience)
            switch answer {
            case .acknowledged(let receipt):
                client.patience = patience
                return ledger.acknowledge(receipt, after: ContinuousClock.now - start)
            case .unknown(let said):
                client.patience = min(client.patience * 2, Self.patienceMax)
                ledger.leaveUnknown(draft.content, answer: said, from: url)
            case .refused(let said): ledger.refuse(draft.content, answer: said)
            }
            client.node += 1
            // Rejections are immediate, so pause to avoid a busy loop.
            try await Task.sleep(for: .milliseconds(2))
            guard case .refused = answer else { return }
            if isStopped.load(ordering: .acquiring), ContinuousClock.now - start > patience { return }
        }
    }

    private struct Draft: Encodable {
        var sender: String
        var recipient: String
        var content: String
    }

    private struct Problem: Decodable {
        var type: String
        var outcome: String?
    }

    private enum Answer {
        case acknowledged(Ledger.Receipt)
        case refused(String)
        case unknown(String)
    }

    /// Sends once.
    private func deliver(_ draft: Draft, to url: String, within patience: Duration) async throws -> Answer {
        let request = HTTPClientRequest(
            method: .post,
            url: url + "/messages",
            headers: [.contentType: "application/json"],
            body: Array(try JSONEncoder().encode(draft)),
            timeout: patience,
            connectTimeout: .seconds(1)
        )
        let response: HTTPClientResponse
        do {
            response = try await http.send(request)
        } catch {
            return error.mayHaveBeenReceived ? .unknown("\(error.code)") : .refused("\(error.code), not sent")
        }
        if response.status == .created {
            return .acknowledged(try JSONDecoder().decode(Ledger.Receipt.self, from: Data(response.body)))
        }
        let problem = try JSONDecoder().decode(Problem.self, from: Data(response.body))
        let answer = "\(response.status.code) \(problem.type.split(separator: "/").last ?? "")"
        switch problem.outcome {
        case "not-accepted": return .refused(answer)
        case "unknown": return .unknown(answer)
        default:
            throw LoadError(
                description: "a write's problem without an outcome: \(String(decoding: response.body, as: UTF8.self))"
            )
        }
    }
}

struct LoadError: Error, CustomStringConvertible {
    var description: String
}
