import HTTPClient
import HTTPTypes
import Raft

/// B18: a node that lost its data directory comes back as another member with the same name, so the old one must be
/// removed.
extension JoinClient {
    private struct Members: Decodable {
        struct Member: Decodable {
            var id: String
            var incarnation: String
            var url: String
        }

        var members: [Member]
    }

    private struct Status: Decodable {
        struct Node: Decodable { var incarnation: String }

        var node: Node
    }

    /// The state of an existing member that has this node's name.
    enum NameConflict {
        /// There is none.
        case gone
        /// It is not removed yet, for this reason.
        case stays(String)
        /// It answers at this URL, so this node can't be the same after a loss.
        case lives(at: String)
    }

    private struct Removal: Encodable {
        var id: String
        /// The incarnation to remove. A member that has taken its place meanwhile stays.
        var incarnation: String
    }

    /// Has the cluster remove the member with this node's name, if there is one and it does not answer.
    func removeSameNameMember() -> NameConflict {
        do {
            let response = try client.exchange(request(.get)).get()
            guard response.status == .ok else {
                return .stays("the member list request returned status \(response.status.code)")
            }
            let members = try WireJSON.decoded(Members.self, from: response.body).members
            let incarnation = own.incarnation.rawValue.hexadecimal
            let former = members.first { $0.id == own.id.rawValue && $0.incarnation != incarnation }
            guard let former else { return .gone }
            if isAlive(former) { return .lives(at: former.url) }
            let removal = Removal(id: former.id, incarnation: former.incarnation)
            let answer = try client.exchange(request(.delete, try WireJSON.coded(removal))).get()
            guard answer.status.kind == .successful else {
                let detail = (try? WireJSON.decoded(Problem.self, from: answer.body))?.detail
                return .stays(
                    "Can't remove the existing member with this node's name: \(detail ?? "\(answer.status.code)") If "
                        + "the cluster has lost quorum, promote a surviving node first."
                )
            }
            return .gone
        } catch let error as HTTPClientError {
            return .stays(error.message)
        } catch {
            return .stays("invalid response: \(error)")
        }
    }

    /// Whether a member answers at its address, and is the one that the cluster means.
    private func isAlive(_ member: Members.Member) -> Bool {
        let question = HTTPClientRequest(
            method: .get,
            url: member.url + "/status",
            timeout: .seconds(3),
            connectTimeout: .seconds(2),
            responseBytesMax: 1 << 20
        )
        guard let answer = try? client.exchange(question).get(), answer.status == .ok,
            let status = try? WireJSON.decoded(Status.self, from: answer.body)
        else { return false }
        return status.node.incarnation == member.incarnation
    }
}
