import Coding
import Consumers
import HTTPAPI
import Messaging

/// The body of `PUT /recurring/NAME`.
struct RecurringBody: Sendable {
    let timetable: Timetable
    let draft: Draft
    let isPaused: Bool

    static let names: [String] = ["cron", "timeZone", "every", "paused", "message"]
    /// These are ignored, so that the response of `GET` is a valid body.
    static let readOnlyNames: [String] = ["name", "state", "next", "last", "creator"]
    static let example: String = #"{"cron":"30 2 * * *","message":\#(MessageFields.example)}"#

    init(_ body: JSONFields, contentBytesMax: Int) throws(Problem) {
        let fields: JSONFields = body.omittingNulls
        timetable = try Self.timetable(in: fields)
        draft = try Self.draft(in: fields, contentBytesMax: min(contentBytesMax, RecurringLimits.contentBytesMax))
        isPaused = try fields.flag("paused")
    }

    private static func timetable(in fields: JSONFields) throws(Problem) -> Timetable {
        let zone: String? = try fields.string("timeZone")
        switch (try fields.string("cron"), try fields.duration("every", in: Timetable.intervals)) {
        case (let text?, nil):
            do { return .cron(try CronExpression(text), zone: zone ?? ZoneRules.utcName) } catch {
                throw Problem(error)
            }
        case (nil, let interval?):
            guard zone == nil else { throw .invalidField("timeZone", "requires cron; an interval has no local time") }
            return .every(interval)
        case (nil, nil):
            throw .invalidField("cron", #"is missing; give cron such as "30 2 * * *", or every such as "30s""#)
        case (_?, _?): throw .invalidField("every", "can't be combined with cron; give one of them")
        }
    }

    private static func draft(in fields: JSONFields, contentBytesMax: Int) throws(Problem) -> Draft {
        guard case .object(let source)? = fields["message"] else {
            throw .invalidField("message", "must be an object such as \(MessageFields.example)")
        }
        let body = try MessageBody(nested: source, MessageBody.Limits(batchMax: 1, contentBytesMax: contentBytesMax))
        guard !body.isScheduled else {
            throw .invalidField("deliver", "is not allowed in a recurring message; omit it")
        }
        return body.drafts()[0]
    }
}
