package import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemReplica
package import TandemSharedAPI
import TandemThreads

extension ReplicaLog {
    package typealias ViewCompletion = @Sendable (Result<LogView, ReadFailure>) -> Void

    package var source: any MessageSource { replica }

    package func beginRead(_ read: LogRead, completion: @escaping ViewCompletion) {
        let status = replica.readStatus
        guard !status.historyDiffers else { return read.exchange.refuse(.historyDiffers) }
        // A witness has no messages, so it can't serve even a stale read.
        let holdsMessages = !status.isWitness
        switch read.target {
        case .list(let selection):
            let isStale = selection.consistency == .stale && holdsMessages
            begin(
                read,
                isStale: isStale,
                minimumID: selection.minimumID ?? 0,
                wait: selection.effectiveWait,
                completion
            )
        case .stream where read.stream?.selection.consistency == .stale && holdsMessages:
            // Only committed entries count: the rest of the log may be replaced.
            let status = replica.status
            completion(
                status.isRestored ? .success(status.staleView(through: status.commitIndex)) : .failure(.repairing)
            )
        case .stream: beginStream(read, holdUntil: .now + configuration.hold, completion)
        // Deletion by retention is final, so any node can report it.
        case .message(let id, _, _) where id > 0 && id <= status.forgottenThrough:
            completion(.success(replica.status.staleView()))
        case .message(_, let consistency, _): begin(read, isStale: consistency == .stale && holdsMessages, completion)
        }
    }

    /// Even a stream with a known position needs a read barrier, because this node may lack later deletions.
    private func beginStream(_ read: LogRead, holdUntil: MonotonicInstant, _ completion: @escaping ViewCompletion) {
        replica.read(hold: max(.zero, holdUntil - .now)) { [self] outcome in
            let status = replica.status
            switch outcome {
            case .readable(let index): completion(.success(ReadStatus(status).view(through: index)))
            case .notAccepted(.overloaded): completion(.failure(.overloaded))
            // There is a primary, but this node is far behind it.
            case .notAccepted(.notPrimary):
                replica.whenApplied(status.appliedIndex + 1, within: max(.zero, holdUntil - .now)) { [self] isApplied in
                    guard isApplied, MonotonicInstant.now < holdUntil else { return completion(.failure(.catchingUp)) }
                    beginStream(read, holdUntil: holdUntil, completion)
                }
            case .notAccepted where read.stream?.reconnectsOnlyAfterEnd == true:
                read.exchange.respond(StreamFormat.retryLater)
            case .notAccepted(let reason): relay.settle(readBarrier(read, minimumID: 0, completion), after: reason)
            }
        }
    }

    private func begin(
        _ read: LogRead,
        isStale: Bool,
        minimumID: UInt64 = 0,
        wait: Duration? = nil,
        _ completion: @escaping ViewCompletion
    ) {
        let pending = readBarrier(read, minimumID: minimumID, wait: wait ?? .zero, completion)
        guard isStale else { return pending.attempt(pending) }
        whenApplied(minimumID, pending) { [self] in
            let status = replica.status
            // Use at least `minimumID`, because the published status may lag slightly behind it.
            let view = status.staleView(through: max(status.appliedIndex, minimumID))
            completion(status.isRestored ? .success(view) : .failure(.repairing))
        }
    }

    /// The default, linearizable read. Its `attempt` waits until this node has applied every acknowledged write.
    private func readBarrier(
        _ read: LogRead,
        minimumID: UInt64,
        wait: Duration = .zero,
        _ completion: @escaping ViewCompletion
    ) -> PendingRequest {
        PendingRequest(read.exchange, configuration: configuration, wait: wait, begun: read.begun) { [self] pending in
            replica.read(hold: pending.hold) { [self] outcome in
                switch outcome {
                case .notAccepted(let reason): relay.settle(pending, after: reason)
                case .readable(let index):
                    whenApplied(minimumID > index ? minimumID : 0, pending) { [self] in
                        var view = replica.readStatus.view(through: max(index, minimumID))
                        view.latestAtArrival = pending.latestAtArrival
                        completion(.success(view))
                    }
                }
            }
        }.readingMessages()
    }

    private func whenApplied(_ index: UInt64, _ pending: PendingRequest, then body: @escaping @Sendable () -> Void) {
        guard index > 0 else { return body() }
        replica.whenApplied(index, within: pending.hold) { isApplied in
            if isApplied { return body() }
            let detail = "The node has not applied entry \(index) yet. Retry, or use another node."
            pending.exchange.refuse(Problem(.notCaughtUp, detail, .init(parameter: "min_id")))
        }
    }
}

extension ReadStatus {
    fileprivate func view(through index: UInt64, _ consistency: ConsistencyReport = .linearizable) -> LogView {
        var view = LogView(
            through: index,
            consistency: consistency,
            forgottenThrough: forgottenThrough,
            firstID: firstID
        )
        (view.epoch, view.fork) = (epoch, fork)
        view.compactedThrough = compactedThrough
        return view
    }
}

extension ReplicaStatus {
    fileprivate func staleView(through index: UInt64? = nil) -> LogView {
        let consistency = ConsistencyReport.stale(applied: appliedIndex, age: sinceLeaderContactMilliseconds)
        return ReadStatus(self).view(through: index ?? appliedIndex, consistency)
    }
}

extension Problem {
    static let historyDiffers = Problem(
        .historyDiffers,
        "This node's log may have diverged from the cluster's. See /status."
    )
}
