import HTTPServer
import Logging
import Messaging
import Node
import Raft
import Replica

/// Gives messages: `GET /messages`.
extension ClientHandler {
    func receive(_ call: RoutedRequest) throws(Problem) {
        var selection = try MessageSelection(call.query, limitMax: configuration.listLimitMax, now: replica.time)
        let form = try form(of: selection, call.exchange.request)
        if form.endless != nil { try selection.requireEndless() }
        selection.comesAsLines = form.mediaType == MediaType.lines
        if let name = try MessageFilter.party("consumer", call.query) {
            return try receive(selection, of: name, as: form.endless, for: call)
        }
        try call.caller.requireRead(to: selection.filter.recipient, from: selection.filter.sender)
        try requireSameHistory()
        let resumed = try lastEventID(call)
        let staysOpen = form.endless != nil || selection.wait != nil
        let exchange = try authorizer?.guardRead(call, staysOpen: staysOpen) ?? call.exchange
        if let endless = form.endless {
            if replica.status.kind == .witness { return forwardChunks(after: resumed, as: endless, to: exchange) }
            return follow(selection, after: resumed, as: endless, for: exchange)
        }
        let wait = selection.effectiveWait ?? .zero
        park(exchange, longer: wait)
        let pending = PendingRequest(exchange, configuration: configuration, wait: wait) { [self, selection] in
            list(selection, for: $0)
        }
        pending.attempt(pending)
    }

    func list(_ selection: MessageSelection, for pending: PendingRequest) {
        // A witness has no messages, so an answer of its own would be wrong, not stale.
        if selection.consistency == .stale, replica.status.kind != .witness {
            receiveStale(selection, for: pending)
        } else {
            receiveLinearizable(selection, for: pending)
        }
    }

    private func form(
        of selection: MessageSelection,
        _ request: Request
    ) throws(Problem) -> (mediaType: String, endless: StreamFormat?) {
        // A witness of an earlier release passes a client's request on, and can only pass a page back.
        let mayStream = !request.isForwarded || request.header(.acceptsChunks) != nil
        let types =
            selection.isFollowed
            ? [MediaType.lines, MediaType.events]
            : [MediaType.json, MediaType.lines] + (mayStream ? [MediaType.events] : [])
        switch try MediaType.choose(among: types, for: request) {
        case MediaType.events: return (MediaType.events, .events)
        case let type where !selection.isFollowed: return (type, nil)
        case let type: return (type, selection.reportsPositions ? .linesWithPositions : .lines)
        }
    }

    private func receiveLinearizable(_ selection: MessageSelection, for pending: PendingRequest) {
        replica.read(hold: pending.hold) { [self] outcome in
            switch outcome {
            case .notAccepted(let reason): relay.settle(pending, after: reason)
            case .readable(let index):
                if case .after(let id) = selection.start, id > max(index, selection.minimumID ?? 0) {
                    return pending.exchange.refuse(.neverGiven(id, replica.status))
                }
                guard let minimumID = selection.minimumID, minimumID > index else {
                    return page(selection, through: index, .linearizable, for: pending)
                }
                whenApplied(minimumID, pending) { [self] in
                    page(selection, through: minimumID, .linearizable, for: pending)
                }
            }
        }
    }

    private func receiveStale(_ selection: MessageSelection, for pending: PendingRequest) {
        whenApplied(selection.minimumID ?? 0, pending) { [self] in
            let status = replica.status
            guard status.isRestored else { return refuse(pending.exchange, .repairing) }
            // The status may be a moment older than what was waited for.
            let through = max(status.appliedIndex, selection.minimumID ?? 0)
            page(selection, through: through, .stale(status), for: pending)
        }
    }

    private func whenApplied(_ index: UInt64, _ pending: PendingRequest, then body: @escaping @Sendable () -> Void) {
        guard index > 0 else { return body() }
        replica.whenApplied(index, within: pending.hold) { isApplied in
            if isApplied { return body() }
            pending.exchange.refuse(
                Problem(
                    .notCaughtUp,
                    "The node has not applied entry \(index) yet. Retry, or use another node.",
                    .init(parameter: "min_id")
                )
            )
        }
    }

    private func page(
        _ selection: MessageSelection,
        through index: UInt64,
        _ consistency: ConsistencyReport,
        for pending: PendingRequest,
        isPlaceFound: Bool = false,
        granted: MemoryReservation? = nil
    ) {
        if case .since(let moment) = selection.start {
            return replica.place(before: moment, through: index) { [self] result in
                switch result {
                case .success(let place):
                    var selection = selection
                    // Links to other pages are valid only if `after` is less than `before`.
                    selection.start = .after(min(place, (selection.before ?? .max) - 1))
                    page(selection, through: index, consistency, for: pending, isPlaceFound: true)
                case .failure(let failure): refuse(pending.exchange, failure)
                }
            }
        }
        replica.page(selection.query(through: index, listLimit: configuration.listLimit)) { [self] result in
            switch result {
            case .success(let page):
                // Only a client that had come so far misses what was removed.
                if let last = page.forgottenThrough, selection.missesMessages, !isPlaceFound {
                    let detail = "Messages up to \(last) are no longer kept. Resume with after=\(last)."
                    return pending.exchange.refuse(.noLongerKept(detail, replica.status))
                }
                if let limit = selection.effectiveWait, page.messages.isEmpty, !page.more {
                    return wait(
                        selection,
                        after: page,
                        consistency,
                        until: pending.begun + limit,
                        for: pending.exchange
                    )
                }
                respond(to: pending.exchange, with: page.messages, granted: granted) {
                    MessageList(page, of: selection).response(consistency)
                } readAgain: {
                    self.page(
                        selection,
                        through: index,
                        consistency,
                        for: pending,
                        isPlaceFound: isPlaceFound,
                        granted: $0
                    )
                }
            case .failure(let failure): refuse(pending.exchange, failure)
            }
        }
    }

    /// Refuses reads while this node's messages may differ from the others'.
    func requireSameHistory() throws(Problem) {
        guard replica.status.historyDiffers else { return }
        throw Problem(.historyDiffers, "This node's log may have diverged from the cluster's. See /status.")
    }

    /// Answers a read that failed on this node.
    func refuse(_ exchange: any Responder, _ failure: ReadFailure) {
        switch failure {
        case .overloaded: exchange.refuse(Problem(.overloaded, "Too many reads are queued on this node. Retry later."))
        case .repairing:
            exchange.refuse(Problem(.repairing, "This node is repairing corrupt data. Retry, or use another node."))
        case .indexing:
            let detail = "This node is rebuilding its message index. Retry, or use another node."
            exchange.refuse(Problem(.indexing, detail))
        case .expired: exchange.refuse(.noLongerKept("The message has expired or was deleted.", replica.status))
        case .storage(let reason):
            logger.error("failed to read messages for a client", metadata: ["reason": "\(reason)"])
            exchange.refuse(Problem(.storageFailure, "This node failed to read its disk. Use another node."))
        }
    }
}

extension ReplicaStatus {
    /// Where a client goes on whose last message was lost. After an operator has let a node go on alone, everybody has
    /// the same messages up to the fork.
    var lastCertain: UInt64 { max(forgottenThrough, epoch > 0 ? fork : 0) }
}

extension Problem {
    /// An id that a client had from messages that were lost since, or from another cluster. New messages get such ids
    /// again, so a client that waited for greater ones would miss them.
    static func neverGiven(_ id: UInt64, _ status: ReplicaStatus) -> Problem {
        let detail =
            "Id \(id) is beyond the end of the log: the message was lost, or belongs to another cluster. Resume with "
            + "after=\(status.lastCertain)."
        return Problem(.noLongerKept, detail, .init(firstId: status.lastCertain + 1))
    }

    static func noLongerKept(_ detail: String, _ status: ReplicaStatus) -> Problem {
        Problem(.noLongerKept, detail, .init(firstId: status.firstID))
    }
}
