import HTTPTypes
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemCron
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import TandemSecurity
import TandemSharedAPI

/// Creates, inspects, runs and removes recurring messages.
struct RecurringHandler: QueueRouteHandler {
    private static let shownTimes = 3

    let queues: QueueContext

    /// `PUT` replaces the recurring message, and `PATCH` changes the given fields of an existing one.
    func set(_ call: RoutedRequest) throws(Problem) {
        let request = call.setting(try call.name(of: Recurring.kind))
        let change = try RecurringBody(
            body(of: call, for: .recurring),
            of: request,
            limits: configuration.messageLimits
        )
        try queues.serve(call, isRepeatable: true) { step in
            // The primary's zone data counts, because it computes the times.
            let snapshot = try await step.snapshotOnPrimary()
            // A `Result` keeps a rejection from being reported as a failed read.
            let update = try await step.reader.readSchedules { _ in
                Result { try RecurringUpdate(change, in: snapshot, node: node) }
            }.get()
            switch update.effect {
            case .unchanged(let recurring): return .object { describe(recurring, in: update.zone, to: &$0) }
            case .request(let request):
                let (defined, copies) = try await step.commit(request)
                let response = Response.resource(isNew: defined.isNew) {
                    describe(defined.resource, in: update.zone, to: &$0)
                }
                return response.stored(copies: copies)
            }
        }
    }

    func remove(_ call: RoutedRequest) throws(Problem) {
        let name = try call.name(of: Recurring.kind)
        let request = call.caller.request(removingRecurring: name)
        try queues.begin(call) { $0.respond(to: .ignoringResult(of: request)) { .noContent } }
    }

    /// Stores an occurrence as an ordinary write, which leaves the recurring message as it is.
    func run(_ call: RoutedRequest) throws(Problem) {
        let name = try call.name(of: Recurring.kind)
        _ = try messages.fields(of: call, [], example: nil)
        let key = try IdempotencyKey.read(from: call.exchange.request, scope: call.caller.token?.owner ?? "")
            .flatMap { IdempotencyKey($0.text, for: name, scope: $0.scope) }
        try queues.serve(call, isRepeatable: key != nil) { step in
            let current = try await step.snapshotOnPrimary().state.recurring[name]
            guard let recurring = current, recurring.isControlled(by: call.caller) else { throw Recurring.missing }
            if let denial = call.caller.denial(of: recurring.definition.envelope) { throw denial }
            guard !recurring.isRevoked(by: replica.revocations.list) else {
                throw Problem.invalidField("creator", "is revoked; first set the recurring message with a valid token")
            }
            let now = step.now
            let payload = recurring.definition.payload(of: Occurrence(name: name.text, due: now), expiringFrom: now)
            try authorizer?.charge(occurrenceBytes: payload.count, hasKey: key != nil, to: call.caller)
            let payloads = Command.adding(key, to: [payload])
            let stored: StoredWrite = try await awaiting { done in
                let proposal = MessageProposal(payloads, key: key, copies: step.copies)
                node.log.store(proposal, for: step.pending, then: { done($0) })
            }
            var response = Response.object(status: .created) { $0.add("id", stored.ids.lowerBound) }
            response.headers[.location] = "/messages/\(stored.ids.lowerBound)"
            if stored.firstStamp == nil { response.headers[.idempotencyReplayed] = "true" }
            return response.stored(copies: stored.copies)
        }
    }

    func show(_ call: RoutedRequest) throws(Problem) {
        let name = try call.name(of: Recurring.kind)
        let preview = try call.query.one("from").map { text throws(Problem) in
            guard let time = Timestamp(lenient: text) else {
                throw Query.invalid("from", text, "a time such as 2027-03-28T00:00:00Z")
            }
            return time
        }
        try queues.serve(call) { step in
            let recurring = try await Recurring.visible(step.snapshot().state.recurring[name], to: call.caller)
            return try await step.reader.readSchedules { _ in
                .object { describe(recurring, in: recurring.zone, after: preview, to: &$0) }
            }
        }
    }

    func list(_ call: RoutedRequest) throws(Problem) {
        let listing = try ResourceListing(call, messages)
        let previewBytes = try call.query.previewBytes
        try queues.serve(call) { step in
            let table = try await step.snapshot().state.recurring
            let reservation = try await step.reserve()
            let response = try await step.reader.readSchedules { _ in
                listing.page(of: table.all(after: listing.after)) { json, page in
                    json.add("recurring", objects: page) {
                        describe($1, in: $1.zone, previewBytes: previewBytes, to: &$0)
                    }
                }
            }
            return response.holding(reservation)
        }
    }

    private func describe(
        _ stored: Recurring,
        in zone: ZoneRules?,
        after start: Timestamp? = nil,
        previewBytes: Int? = nil,
        to json: inout [UInt8]
    ) {
        var recurring = stored
        let definition = recurring.definition
        // The primary records a revocation a little later, but obeys it at once.
        if stored.isRevoked(by: replica.revocations.list) { recurring.progress.state = .revoked }
        json.add("name", recurring.name.text)
        json.add(definition.timetable)
        json.add("paused", recurring.progress.state == .paused)
        json.append(jsonKey: "message")
        json.append(json: definition.draft, previewBytes: previewBytes, embeddingJSON: true)
        json.add("state", recurring.progress.state.name)
        let upcoming = recurring.upcoming(Self.shownTimes, now: replica.time, after: start, in: zone)
        json.add("next", upcoming.map(\.description))
        json.add("last", orNull: recurring.progress.last?.description)
        if let creator = definition.creator { json.add(creator) }
    }
}

extension [UInt8] {
    mutating func add(_ timetable: Timetable) {
        switch timetable {
        case .cron(let expression, let zone):
            add("cron", expression.text)
            add("timeZone", zone)
        case .every(let interval): add("every", interval.shortForm)
        }
    }
}

extension Recurring {
    /// Nil if this node lacks the zone's data. It may block.
    fileprivate var zone: ZoneRules? { try? TimeZoneDatabase.system.load(definition.timetable.zoneName) }
}
