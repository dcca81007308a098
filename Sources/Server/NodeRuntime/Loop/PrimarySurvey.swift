import HTTPTypes
import Synchronization
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft

/// Asks the other members for their primary before a forced promotion. A node that is partitioned, or runs on a copied
/// data directory, may know of no primary even though the others have one.
struct PrimarySurvey: Sendable {
    let client: HTTPClient
    let cluster: ClusterID

    /// Long enough to connect to another continent. A member that misses it can't prevent the promotion.
    private static let timeout = Duration.seconds(2)

    /// The part of `/status` that matters here; every release has it.
    private struct Report: Decodable {
        struct Cluster: Decodable { var id: String? }
        struct Leader: Decodable { var id: String }

        var cluster: Cluster
        var leader: Leader?
    }

    /// The replies received so far.
    private struct Replies: Sendable {
        var missing: Int
        var reached = 0
        var leaders: [NodeID: Int] = [:]
    }

    /// Completes with the primary that a majority of the responding members report, or with nil if there is none.
    func ask(_ urls: [String], completion: @escaping @Sendable (NodeID?) -> Void) {
        guard !urls.isEmpty else { return completion(nil) }
        let answers = Mutex(Replies(missing: urls.count))
        for url in urls {
            let request = HTTPClientRequest(
                method: .get,
                url: url + "/status",
                timeout: Self.timeout,
                connectTimeout: Self.timeout,
                responseBytesMax: 1 << 20
            )
            client.send(request) { result in
                let report = (try? result.get()).flatMap { try? WireJSON.decoded(Report.self, from: $0.body) }
                let isOver = answers.withLock { answers in
                    answers.missing -= 1
                    if let report, report.cluster.id == cluster.description {
                        answers.reached += 1
                        if let leader = report.leader { answers.leaders[NodeID(leader.id), default: 0] += 1 }
                    }
                    return answers.missing == 0
                }
                guard isOver else { return }
                let (reached, leaders) = answers.withLock { ($0.reached, $0.leaders) }
                completion(leaders.first { $0.value > reached / 2 }?.key)
            }
        }
    }
}
