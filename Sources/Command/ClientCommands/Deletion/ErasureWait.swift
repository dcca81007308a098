import TandemBroker
import TandemClient
import TandemCommandSupport

/// Waits until every data node has erased what was deleted.
struct ErasureWait {
    private let survey: ClusterSurvey
    private let client: TandemClient
    private let limit: Duration

    private static let pause: Duration = .seconds(1)
    private static let nodeTimeout: Duration = .seconds(5)

    /// - Throws: unless the cluster has `eraseWithin`.
    init(_ cluster: ClientOptions, using client: TandemClient) async throws {
        guard case .within(let limit)? = try await client.retention().erasure else {
            throw CommandFailure(
                status: .refused,
                message: "--wait needs a deadline for erasure, so nothing was deleted. Set one, for example with: "
                    + "tandem retention set --erase-within 24h"
            )
        }
        survey = try cluster.survey()
        self.client = client
        self.limit = limit
    }

    /// - Parameter subject: what is erased, for the output.
    func wait(through index: UInt64, for subject: String) async throws {
        let deadline = ContinuousClock.now + limit
        let status = try await client.status()
        let end = Expiry.after(limit).moment(since: status.clock.hlc.timestamp)
        StandardError.write("Waiting for every data node to erase \(subject), for at most \(limit.text), until \(end).")
        var progress = NodeErasures(index: index, first: status)
        while true {
            let isLastRound = deadline <= .now
            progress.update(with: await survey.reports(within: Self.nodeTimeout).compactMap(\.status))
            let late = progress.lateNodes
            guard !late.isEmpty else { return try StandardOutput.print("Every data node has erased \(subject).") }
            guard !isLastRound else {
                throw CommandFailure(
                    status: .uncertain,
                    message: "These nodes have not confirmed the erasure within \(limit.text): "
                        + "\(late.joined(separator: ", ")). Check them with tandem status, and run the command again."
                )
            }
            try await Task.sleep(for: Self.pause)
        }
    }
}

/// Which data nodes have confirmed an erasure. A node that does not respond has not.
private struct NodeErasures {
    private let index: UInt64
    /// The status with the latest list of members.
    private var latest: ClusterStatus
    private var finished: Set<String> = []

    init(index: UInt64, first: ClusterStatus) {
        self.index = index
        latest = first
    }

    mutating func update(with statuses: [ClusterStatus]) {
        // Another cluster may listen on a default address.
        for status in statuses where status.cluster.id == latest.cluster.id {
            if status.appliedIndex > latest.appliedIndex { latest = status }
            if status.storage.erasedThrough ?? 0 >= index { finished.insert(status.node.id) }
        }
    }

    var lateNodes: [String] {
        let names = latest.members.filter { $0.kind != "witness" }.map(\.id)
        return names.isEmpty ? [latest.node.id] : names.filter { !finished.contains($0) }
    }
}
