import Coding
import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import MessageQueries
import Messaging
import Node

/// Creates, inspects and removes recurring messages.
extension ClientHandler {
    /// A page ends once its recurring messages have this size. Escaping can make the JSON six times as large.
    private static let recurringPageBytes: Int = MessageQuery.usualBytesMax / 8

    /// `PUT` replaces the recurring message, and `PATCH` changes the given fields of an existing one.
    func setRecurring(_ call: RoutedRequest) throws(Problem) {
        let name = try call.name(of: "recurring message")
        let isPatch = call.exchange.request.method == .patch
        let example = isPatch ? #"{"paused":true}"# : RecurringBody.example
        let body = try RecurringBody(
            fields(of: call, RecurringBody.names, ignoring: RecurringBody.readOnlyNames, example: example),
            isPatch: isPatch,
            contentBytesMax: configuration.contentBytesMax
        )
        if let draft = body.draft, let denial = call.caller.denial(of: draft) { throw denial }
        try begin(call, isRepeatable: true) { [self] step in
            // The primary's zone data counts, because it computes the times.
            step.readOnPrimary { [self] snapshot in
                step.readSchedules { [self] _ in
                    Result { try RecurringUpdate(name, body, for: call, in: snapshot, handler: self) }
                } then: { update in
                    step.store(try update.get())
                }
            }
        }
    }

    func removeRecurring(_ call: RoutedRequest) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let request = RecurringRequest(try call.name(of: "recurring message"), .remove) { current in
            // Another user's recurring message is reported like a missing one.
            guard let current, call.caller.mayReplace(current) else { throw Problem(ConsumerError.noSuchRecurring) }
        }
        try begin(call) { $0.perform(.recurring(request), then: $0.respond(with:copies:)) }
    }

    func showRecurring(_ call: RoutedRequest) throws(Problem) {
        let name: ExactText = try call.name(of: "recurring message")
        let preview: Timestamp? = try call.query.one("from").map { text throws(Problem) in
            guard let time = Timestamp(lenient: text) else {
                throw Query.invalid("from", text, "a time such as 2027-03-28T00:00:00Z")
            }
            return time
        }
        try readConsumers(call) { step, snapshot in
            guard let recurring = snapshot.state.recurring[name], call.caller.maySee(recurring) else {
                throw Problem(ConsumerError.noSuchRecurring)
            }
            step.readSchedules { _ in
                [UInt8].object { step.describe(recurring, in: recurring.zone, after: preview, to: &$0) }
            } then: { json in
                step.respond { .json(text: json) }
            }
        }
    }

    func listRecurring(_ call: RoutedRequest) throws(Problem) {
        let (prefix, after) = (try call.query.one("prefix") ?? "", try call.query.one("after") ?? "")
        let limit: Int = try pageLimit(call)
        let previewBytes: Int? = try call.query.previewBytes
        try readConsumers(call) { [self] step, snapshot in
            step.reserve(MessageQuery.usualBytesMax, in: configuration.server.memory, for: .responses) { reservation in
                step.readSchedules { _ in
                    let found = snapshot.state.recurring.all(after: ExactText(after)).lazy.filter {
                        $0.name.text.utf8.starts(with: prefix.utf8) && call.caller.maySee($0)
                    }
                    let candidates = Array(found.prefix(limit + 1))
                    var bytes: Int = 0
                    let page: [Recurring] = candidates.prefix(limit).prefix { recurring in
                        defer { bytes += recurring.encodedSize }
                        return bytes < Self.recurringPageBytes
                    }.map { $0 }
                    return call.page(after: page.last?.name.text ?? after, more: candidates.count > page.count) {
                        $0.add("recurring", objects: page) { json, recurring in
                            step.describe(recurring, in: recurring.zone, previewBytes: previewBytes, to: &json)
                        }
                    }
                } then: { response in
                    step.respond { response.holding(reservation) }
                }
            }
        }
    }
}

extension Recurring {
    /// Nil if this node lacks the zone's data. It may block.
    fileprivate var zone: ZoneRules? { try? TimeZoneDatabase.system.load(definition.timetable.zoneName) }
}

extension ConsumerAttempt {
    private static let shownTimes: Int = 3

    fileprivate func store(_ update: RecurringUpdate) {
        let render: @Sendable (Recurring, HTTPResponse.Status) -> Response = { recurring, status in
            .json(text: .object { describe(recurring, in: update.zone, to: &$0) }, status: status)
        }
        switch update.effect {
        case .unchanged(let recurring): respond { render(recurring, .ok) }
        case .request(let request):
            perform(.recurring(request)) { result, copies in
                guard case .recurring(let recurring, let isNew) = result else {
                    preconditionFailure("setting a recurring message returns it")
                }
                respond { render(recurring, isNew ? .created : .ok).stored(copies: copies) }
            }
        }
    }

    fileprivate func describe(
        _ stored: Recurring,
        in zone: ZoneRules?,
        after start: Timestamp? = nil,
        previewBytes: Int? = nil,
        to json: inout [UInt8]
    ) {
        var recurring: Recurring = stored
        let definition: Recurring.Definition = recurring.definition
        // The primary records a revocation a little later, but obeys it at once.
        if stored.isRevoked(by: replica.revocations.list) { recurring.progress.state = .revoked }
        json.add("name", recurring.name.text)
        switch definition.timetable {
        case .cron(let expression, let zone):
            json.add("cron", expression.text)
            json.add("timeZone", zone)
        case .every(let interval): json.add("every", interval.shortForm)
        }
        json.add("paused", recurring.progress.state == .paused)
        json.append(jsonKey: "message")
        json.append(json: definition.draft, previewBytes: previewBytes, embeddingJSON: true)
        json.add("state", recurring.progress.state.name)
        json.add("next", recurring.upcoming(Self.shownTimes, now: now, after: start, in: zone).map(\.description))
        json.add("last", orNull: recurring.progress.last?.description)
        if let creator = definition.creator {
            json.add("creator", ["issuer": creator.issuer, "subject": creator.subject.text])
        }
    }
}
