import FoundationEssentials
import HTTPClient
import HTTPTypes
package import Raft

/// The parameters with which a node joins a cluster.
package struct JoinRequest: Hashable, Sendable {
    /// The address of any node of that cluster.
    package var url: String
    /// A future voter begins as a learner, and becomes a voter once it has caught up.
    package var kind: Membership.Member.Kind
    /// Whether this node has lost its data directory, so that the member with its name is removed first.
    package var replacesSameName: Bool

    package init(url: String, kind: Membership.Member.Kind, replacesSameName: Bool = false) {
        self.url = url
        self.kind = kind
        self.replacesSameName = replacesSameName
    }
}

/// Asks a cluster to add this node, through `POST /members`.
struct JoinClient: Sendable {
    /// The cluster's response to a join request.
    enum Outcome {
        /// This node is a member of this cluster, of this kind.
        case member(of: ClusterID, Membership.Member.Kind)
        /// Not possible now: ask again.
        case later(String)
        /// The cluster can't be reached: ask again.
        case unreachable(String)
        /// The present members leave no room for this one: beside a witness there are two voters, and one has to go
        /// first.
        case notYet(String)
        /// Refused. Asking again is useless unless an operator does something.
        case refused(String)

        /// Whether nobody has decided about this node.
        var isFromNoPrimary: Bool {
            switch self {
            case .later, .unreachable: true
            case .member, .notYet, .refused: false
            }
        }
    }

    let joinRequest: JoinRequest
    let own: MemberIdentity
    /// The address of this node.
    let url: String
    let client: HTTPClient

    /// Longer than a node takes to answer.
    private static let timeout = Duration.seconds(10)

    /// The body of `POST /members`.
    private struct RequestBody: Encodable {
        var id: String
        var kind: String?
        var url: String?
        var incarnation: String
    }

    private struct Taken: Decodable {
        struct Member: Decodable { var kind: String }

        var cluster: String?
        var member: Member
    }

    struct Problem: Decodable {
        var detail: String
        var type: String?

        /// The path by which released nodes name this problem.
        static let membershipRefused = "/problems/membership-refused"
    }

    /// Waits for the answer.
    ///
    /// - Parameter isNew: whether this node may be added. If not, it only asks to change its kind: a member that was
    ///   removed never adds itself again.
    func ask(isNew: Bool) -> Outcome {
        // A new node names no kind, and so becomes a learner. The question may be repeated after a lost answer: "voter"
        // would then wait for a node that can't catch up yet, and "learner" would take a vote it has got meanwhile.
        let kind = isNew && joinRequest.kind != .witness ? nil : joinRequest.kind
        let question = RequestBody(
            id: own.id.rawValue,
            kind: kind?.name,
            url: isNew ? url : nil,
            incarnation: own.incarnation.rawValue.hexadecimal
        )
        do {
            switch client.exchange(request(.post, try WireJSON.coded(question))) {
            case .success(let response): return try answer(response)
            case .failure(let error): return .unreachable(error.message)
            }
        } catch {
            return .later("invalid response: \(error)")
        }
    }

    /// The cluster of the node that is asked; nil if it does not say.
    func cluster() -> ClusterID? {
        struct Members: Decodable { var cluster: String? }

        guard let response = try? client.exchange(request(.get)).get(), response.status == .ok else { return nil }
        return (try? WireJSON.decoded(Members.self, from: response.body))?.cluster.flatMap(ClusterID.init)
    }

    func request(_ method: HTTPRequest.Method, _ body: [UInt8] = []) -> HTTPClientRequest {
        HTTPClientRequest(
            method: method,
            url: joinRequest.url + "/members",
            headers: body.isEmpty ? [:] : WireJSON.headers,
            body: body,
            timeout: Self.timeout,
            connectTimeout: .seconds(2),
            responseBytesMax: 64 << 10,
            redirectsMax: 2,
            // Asking twice has the effect of asking once.
            isRepeatable: true
        )
    }

    private func answer(_ response: HTTPClientResponse) throws -> Outcome {
        if response.status.kind == .successful {
            let taken = try WireJSON.decoded(Taken.self, from: response.body)
            guard let cluster = taken.cluster.flatMap(ClusterID.init),
                let kind = Membership.Member.Kind(name: taken.member.kind)
            else { throw WireJSON.Incomplete() }
            return .member(of: cluster, kind)
        }
        let problem = try? WireJSON.decoded(Problem.self, from: response.body)
        let detail = problem?.detail ?? "status \(response.status.code)"
        if problem?.type == Problem.membershipRefused { return .notYet(detail) }
        // A node that is not the primary, and does not redirect, may become the primary later, or know it.
        let isToAskAgain = response.status.kind == .serverError || response.status == .misdirectedRequest
        return isToAskAgain ? .later(detail) : .refused(detail)
    }
}
