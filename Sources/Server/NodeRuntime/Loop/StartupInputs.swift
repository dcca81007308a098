import TandemRaft
import TandemReplica
import TandemStorage

/// Handles inputs that arrive before the cluster is bootstrapped or the log is repaired.
struct StartupInputs {
    private let published: PublishedStatus
    private let directory: DataDirectory
    private let heldMax: Int
    private var held: [ThreadInput] = []
    /// The rejection for client requests whose hold time expires.
    private var reason = NotAccepted.forming

    init(published: PublishedStatus, directory: DataDirectory, heldMax: Int) {
        self.published = published
        self.directory = directory
        self.heldMax = heldMax
    }

    /// The result of waiting.
    enum End {
        case formed(FormedCluster)
        /// The log is intact.
        case whole
        case stopped
        case failed(String)
    }

    /// Waits until the cluster exists.
    mutating func waitForCluster(_ inbox: Inbox<ThreadInput>) -> End { wait(inbox) }

    /// Waits until the log is repaired. With a corrupt log, this node can't tell what it has acknowledged, so it stays
    /// out of the cluster.
    mutating func waitForRepair(of cluster: ClusterID, _ inbox: Inbox<ThreadInput>) -> End {
        reason = .repairing
        if let failure = publishReadableLog() { return failure }
        published.update { status in
            status.role = .follower
            status.clusterID = cluster
        }
        return wait(inbox)
    }

    /// Operators choose a survivor by its epoch and the end of its log, and a corrupt log can still be the longest.
    ///
    /// - Returns: nil, unless the membership can't be decoded.
    private func publishReadableLog() -> End? {
        let membership: Membership
        do {
            membership = try directory.readableMembership() ?? .empty
        } catch {
            return .failed("the replica can't start: \(error)")
        }
        let last = directory.log.summary.last
        published.update { status in
            status.lastIndex = last.index.rawValue
            status.lastTerm = last.term.rawValue
            status.epoch = membership.epoch.number
            status.fork = membership.epoch.fork.rawValue
            status.members = membership.members.map {
                ReplicaStatus.Member(id: $0.id, incarnation: $0.incarnation, url: $0.url, kind: $0.kind)
            }
        }
        return nil
    }

    /// Holds each client request until its deadline, and rejects peer RPCs.
    private mutating func wait(_ inbox: Inbox<ThreadInput>) -> End {
        var inputs: [ThreadInput] = []
        while true {
            inbox.receive(into: &inputs, until: held.compactMap(\.deadline).min())
            for (position, input) in inputs.enumerated() {
                let rest = inputs[(position + 1)...]
                switch input {
                case .formed(let cluster):
                    held += rest
                    return .formed(cluster)
                case .stop:
                    for input in held + rest { input.refuse(.stopping) }
                    return .stopped
                case .bootstrapProblems(let problems): published.update { $0.problems = problems }
                case .replica(.health(let health)):
                    // A partial repair can make a later membership readable.
                    if let failure = publishReadableLog() { return failure }
                    published.update { status in
                        status.health = health
                        status.problems = [health.problem].compactMap { $0 }
                    }
                    guard health.isIntact else { continue }
                    held += rest
                    return .whole
                case .replica(.failed(let reason)): return .failed(reason)
                case .replica:
                    guard input.deadline != nil else {
                        input.refuse(reason)
                        continue
                    }
                    if held.count < heldMax { held.append(input) } else { input.refuse(.overloaded) }
                }
            }
            inputs.removeAll(keepingCapacity: true)
            let now = Clocks.monotonic()
            held.removeAll { input in
                guard let deadline = input.deadline, deadline <= now else { return false }
                input.refuse(reason)
                return true
            }
        }
    }

    /// Returns the held inputs, including those that arrived in the same batch as `.formed`.
    mutating func takeHeld() -> [ThreadInput] {
        defer { held = [] }
        return held
    }
}

extension ThreadInput {
    /// How long a client is willing to wait, as a deadline.
    fileprivate var deadline: Instant? {
        switch self {
        case .replica(.write(let write)): write.holdUntil
        case .replica(.read(let read)): read.holdUntil
        case .replica(.consumers(.call(let call))): call.holdUntil
        case .replica(.whenApplied(let waiter)): waiter.until
        case .replica(.awaitPrimary(let waiter)): waiter.until
        default: nil
        }
    }

    fileprivate func refuse(_ reason: NotAccepted) {
        switch self {
        case .replica(.write(let write)): write.completion(.notAccepted(reason))
        case .replica(.read(let read)): read.completion(.notAccepted(reason))
        case .replica(.whenApplied(let waiter)): waiter.completion(false)
        case .replica(.awaitPrimary(let waiter)): waiter.completion(nil)
        case .replica(.consumers(.call(let call))): call.completion(.notAccepted(reason))
        case .replica(.consumers(.inspect(let completion))): completion(nil)
        case .replica(.consumers(.countWaiters(_, let completion))): completion(0)
        case .replica(.consumers(.withdrawn(_, let completion))): completion(false)
        case .replica(.transfer(_, let completion)): completion(.notAccepted(reason))
        case .replica(.change(_, let completion)): completion(.notAccepted(reason))
        case .replica(.promote(_, let completion)): completion(.notAccepted(reason))
        case .replica(.retain(_, let completion)), .replica(.revoke(_, let completion)):
            completion(.notAccepted(reason))
        case .replica(.inboundRPC(let request)):
            request.respond(.unavailable("this node is not ready: \(reason)"))
        default: break
        }
    }
}
