import HTTPTypes
import Logging
import TandemAPI
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica

/// Sends a `NodeLifecycle`'s requests over HTTP. Only the `LifecycleThread` uses it.
final class ServerLifecycleShell: LifecycleShell, ReplicaReporter {
    private typealias Completion = (Result<HTTPClientResponse, HTTPClientError>) throws -> Void

    /// The fields that a joining node needs from any response of `/members`, including problems.
    private struct MembersResponse: Decodable {
        var cluster: String?
        var member: BootstrapRequest.Member?
        var members: [BootstrapRequest.Member]?
        var detail: String?
    }

    let logger: Logger
    let newClusterID = ClusterID(high: .random(in: .min ... .max), low: .random(in: .min ... .max))
    private(set) var timer: (due: Instant, work: () throws -> Void)?
    private let node: NodeRuntime
    private var pending: [Int: Completion] = [:]
    private var lastRequest = 0
    private(set) lazy var lifecycle = NodeLifecycle(
        settings: node.configuration.replica,
        listed: node.configuration.members,
        joining: node.configuration.joining,
        directory: node.directory,
        shell: self
    )

    init(_ node: NodeRuntime, logger: Logger) { (self.node, self.logger) = (node, logger) }

    var inbox: Inbox<ThreadInput> { node.inbox }

    func publish(_ blocker: BootstrapBlocker) { inbox.send(.bootstrapProblems([blocker.problem])) }

    func startReplica(in cluster: FormedCluster) { inbox.send(.formed(cluster)) }

    func after(_ delay: Duration, _ work: @escaping () throws -> Void) {
        precondition(timer == nil, "the lifecycle runs one step at a time")
        timer = (now + delay, work)
    }

    func runTimer() throws {
        guard let (due, work) = timer, due <= now else { return }
        timer = nil
        try work()
    }

    func send(_ request: BootstrapRequest, to url: String, timeout: Duration, then: @escaping Handler<BootstrapReply>) {
        send {
            let body = try WireJSON.encode(request)
            return .toPeer(at: url, PeerPath.form, body, timeout: timeout)
        } then: {
            try then(WireJSON.reply(from: $0))
        }
    }

    func send(_ update: MemberUpdate, to url: String, then: @escaping (MemberReply) throws -> Void) {
        let change = MemberRequest(
            id: update.id.rawValue,
            kind: update.kind?.name,
            url: update.url,
            incarnation: update.incarnation?.rawValue.hexadecimal
        )
        send {
            Self.request(update.isRemoval ? .delete : .post, url, try WireJSON.coded(change))
        } then: { result in
            switch result {
            case .success(let response): try then(Self.reply(response.status, response.body))
            case .failure(let error): try then(.unreachable(error.message))
            }
        }
    }

    static func reply(_ status: HTTPResponse.Status, _ bytes: [UInt8]) -> MemberReply {
        let body = try? WireJSON.decoded(MembersResponse.self, from: bytes)
        if status.kind == .successful {
            guard let cluster = body?.cluster.flatMap(ClusterID.init), let member = body?.member?.member else {
                return .unavailable("invalid response: it lacks the cluster or the member")
            }
            return .member(of: cluster, member.kind)
        }
        let detail = body?.detail ?? "status \(status.code)"
        // Retry, because a backup that does not redirect may become the primary later.
        if status.kind == .serverError || status == .misdirectedRequest { return .unavailable(detail) }
        return .refused(detail)
    }

    func listMembers(at url: String, then: @escaping Handler<(cluster: ClusterID?, members: [Membership.Member])>) {
        send {
            Self.request(.get, url, [])
        } then: { result in
            let list = WireJSON.reply(from: result) { try WireJSON.decoded(MembersResponse.self, from: $0.body) }
            try then(list.map { ($0.cluster.flatMap(ClusterID.init), $0.members?.compactMap(\.member) ?? []) })
        }
    }

    private static func request(_ method: HTTPRequest.Method, _ url: String, _ body: [UInt8]) -> HTTPClientRequest {
        HTTPClientRequest(
            method: method,
            url: url + "/members",
            headers: body.isEmpty ? [:] : WireJSON.headers,
            body: body,
            timeout: .seconds(10),
            connectTimeout: HTTPClientRequest.peerConnectTimeout,
            responseBytesMax: 64 << 10,
            redirectsMax: 2,
            isRepeatable: true
        )
    }

    /// Keeps the completion on this thread. The HTTP client's thread gets only a request number.
    private func send(_ request: () throws -> HTTPClientRequest, then completion: @escaping Completion) {
        lastRequest += 1
        pending[lastRequest] = completion
        do {
            node.client.send(try request()) { [queue = node.lifecycle.queue, lastRequest] result in
                queue.send { try $0.pending.removeValue(forKey: lastRequest)?(result) }
            }
        } catch {
            report(.failed("can't encode a request to a peer: \(error)"))
        }
    }
}
