import HTTPTypes
import TandemBroker
import TandemCoding
import TandemConsumers
package import TandemHTTPServer
import TandemSecurity
import TandemSharedAPI

extension Response {
    static var noContent: Response { Response(status: .noContent) }

    package func stored(copies: Int) -> Response {
        var response = self
        if copies > 0 { response.headers[.durability] = "fsync; copies=\(copies)" }
        return response
    }

    /// The response to a request that has created or replaced a resource.
    static func resource(isNew: Bool, _ members: (inout [UInt8]) -> Void) -> Response {
        .object(status: isNew ? .created : .ok, members)
    }
}

extension [UInt8] {
    mutating func add(_ consumer: Consumer, pushes: PushHistory.Latest? = nil, for caller: Caller) {
        add(consumer.settings, of: consumer.name)
        if let push = consumer.settings.push { add(push, pushes, isAdmin: caller.has(.admin)) }
        add("after", consumer.after)
        add("gap", consumer.gap)
        if consumer.isDraining { add("draining", true) }
        for (state, count) in consumer.counts.byState { add(state.name, count) }
    }

    mutating func add(_ push: ConsumerSettings.Push, _ latest: PushHistory.Latest?, isAdmin: Bool) {
        addObject("push") { json in
            // Show only the origin to non-admins, because the path of a webhook URL often contains a credential.
            json.add("url", isAdmin ? push.url : PushOrigin(ofURL: push.url)?.description ?? "")
            if push.sendsContent { json.add("body", "content") }
            if let rate = push.rate { json.add("rate", rate) }
            for case (let name, let attempt?) in [("lastSuccess", latest?.success), ("lastFailure", latest?.failure)] {
                json.addObject(name) { attempt.describe(to: &$0, withResponse: isAdmin) }
            }
        }
    }

    mutating func add(_ backlog: Backlog, pushes: PushHistory.Latest? = nil, check: AttentionCheck, for caller: Caller)
    {
        add(backlog.consumer, pushes: pushes, for: caller)
        add("unread", backlog.unread)
        if backlog.isLowerBound { add("unreadIsLowerBound", true) }
        add("backlog", backlog.count)
        add("backlogAgeSeconds", backlog.ageSeconds)
        var totals = check.snapshot.departures(of: backlog.consumer.name)
        totals.expired = Swift.max(totals.expired, backlog.expired)
        add(totals, evenIfZero: backlog.consumer.settings.keep)
        add("attention", check.reasons(for: backlog).map(\.rawValue))
    }

    private mutating func add(_ totals: Departures, evenIfZero: Bool) {
        let counts: KeyValuePairs<String, UInt64> = [
            "expired": totals.expired, "expiredDead": totals.expiredDead, "deleted": totals.deleted,
            "dropped": totals.dropped, "discarded": totals.discarded, "skipped": totals.skipped,
            "collapsed": totals.collapsed,
        ]
        guard evenIfZero || !totals.isEmpty else { return }
        addObject("totals") { json in
            for (name, count) in counts { json.add(name, count) }
            guard totals.moved > 0 || totals.movedLost > 0 else { return }
            json.add("moved", totals.moved)
            json.add("movedLost", totals.movedLost)
        }
    }

    mutating func add(_ open: OpenMessage, sent: Timestamp, withReason: Bool) {
        add("state", open.state.name)
        add("attempt", open.attempt)
        add("until", orNull: open.state == .dead ? nil : open.until.description)
        if withReason { add("reason", orNull: open.visibleReason) }
        // Older dead letters are stored without their time.
        let hasTimeOfDeath = open.state == .dead && open.until >= sent
        add("deadSince", hasTimeOfDeath ? open.until.description : nil)
        add("started", open.started?.description)
        add("worker", open.worker)
    }

    mutating func add(message: Message, previewBytes: Int?) {
        append(jsonKey: "message")
        append(json: message, previewBytes: previewBytes, embeddingJSON: true)
    }

    mutating func add(_ scheduled: ScheduledDraft) {
        add("scheduled", scheduled.number)
        add("due", scheduled.due.description)
    }
}

extension OpenMessage.State {
    var name: String {
        switch self {
        case .leased: "leased"
        case .waiting: "waiting"
        case .dead: "dead"
        }
    }
}

extension OpenCounts {
    var byState: [(OpenMessage.State, Int)] { [(.leased, leased), (.waiting, waiting), (.dead, dead)] }
}
