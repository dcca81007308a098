import HTTPTypes
import Synchronization
import TandemHTTPTransport

/// Moves requests away from a node that hangs, long before their own timeouts.
///
/// A slow response alone proves nothing, so the monitor asks a silent node for `/livez`. A client that gets responses
/// makes no such request, and neither does one that waits for nothing.
final class HangMonitor: Sendable {
    /// A request that waits for a node.
    struct Watch {
        fileprivate let monitor: HangMonitor
        fileprivate let node: String
        fileprivate let id: ObjectIdentifier

        func end(hasResponded: Bool) {
            monitor.watched.withLock { watched in
                watched[node]?.waiting[id] = nil
                if hasResponded { watched[node]?.silentSince = .now }
            }
        }
    }

    private struct Node {
        var waiting: [ObjectIdentifier: CancellationToken] = [:]
        var silentSince = ContinuousClock.now
    }

    private enum Health {
        case responds
        case silent
        /// The connection failed. Requests notice that by themselves.
        case unreachable
    }

    private static let checkTimeout = Duration.seconds(1)

    private let nodes: Nodes
    private let http: any ClientTransport
    private let interval: Duration
    /// A worker's handlers can occupy every thread of the shared pool.
    private let executor = WorkerExecutor()
    /// Each entry has a task, which removes it once nothing waits.
    private let watched = Mutex<[String: Node]>([:])

    /// Returns nil if the checks are off, or if there is no other node to move to.
    init?(nodes: Nodes, http: any ClientTransport, interval: Duration?) {
        guard let interval, nodes.listed.count > 1 else { return nil }
        self.nodes = nodes
        self.http = http
        self.interval = min(max(interval, CallPlan.firstPause), .seconds(3600))
    }

    /// Cancels the token if the node hangs before the watch ends.
    func watch(_ node: String, for cancellation: CancellationToken) -> Watch {
        let id = ObjectIdentifier(cancellation)
        let isNew = watched.withLock { watched in
            let isNew = watched[node] == nil
            if watched[node]?.waiting.isEmpty == true { watched[node]?.silentSince = .now }
            watched[node, default: Node()].waiting[id] = cancellation
            return isNew
        }
        if isNew { _ = executor.start { await self.monitor(node) } }
        return Watch(monitor: self, node: node, id: id)
    }

    private func monitor(_ node: String) async {
        while let silentSince = silence(of: node) {
            let remaining = silentSince + interval - .now
            if remaining > .zero {
                _ = await executor.sleep(for: remaining)
                continue
            }
            // If no node responds, the network or this process is slow, and moving would not help.
            let alternative = await health(of: node) == .silent ? await responsiveNode(besides: node) : nil
            let abandoned = watched.withLock { watched -> [CancellationToken]? in
                defer { watched[node]?.silentSince = .now }
                guard let state = watched[node], state.silentSince == silentSince else { return nil }
                return Array(state.waiting.values)
            }
            guard let alternative, let abandoned else { continue }
            nodes.replace(node, with: alternative)
            for cancellation in abandoned { cancellation.cancel() }
        }
    }

    /// When the node's silence began. Forgets the node and returns nil if nothing waits for it.
    private func silence(of node: String) -> ContinuousClock.Instant? {
        watched.withLock { watched in
            if watched[node]?.waiting.isEmpty == true { watched[node] = nil }
            return watched[node]?.silentSince
        }
    }

    private func responsiveNode(besides suspect: String) async -> String? {
        await withTaskGroup(of: String?.self) { group in
            for node in nodes.listed where node != suspect {
                group.addTask { await self.health(of: node) == .responds ? node : nil }
            }
            defer { group.cancelAll() }
            for await case let node? in group { return node }
            return nil
        }
    }

    private func health(of node: String) async -> Health {
        var request = HTTPClientRequest(url: node + "/livez", timeout: Self.checkTimeout)
        request.headers[.userAgent] = TandemClient.userAgent
        request.bypassesQueue = true
        do throws(HTTPClientError) {
            _ = try await http.send(request, cancellation: CancellationToken())
            return .responds
        } catch {
            return error.code == .timedOut ? .silent : .unreachable
        }
    }
}
