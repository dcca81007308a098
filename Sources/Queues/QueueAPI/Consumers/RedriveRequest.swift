import TandemAPI
import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// The body of `POST /consumers/{name}/redrive`.
struct RedriveRequest: Sendable {
    static let names: [String] = ["ids", "state", "group", "reason", "discard", "moved", "toAll"]

    let ids: [UInt64]?
    let selection: FailureSelection
    let discard: Bool
    let isMoved: Bool
    /// Whether other queues may get the moved dead letters too.
    let toAll: Bool

    init(_ fields: JSONFields) throws(Problem) {
        ids = try fields.list("ids", count: 1...ConsumerLimits.batchMax, of: "message ids") { $0.messageID }
        discard = try fields.flag("discard")
        isMoved = try fields.flag("moved")
        toAll = try fields.flag("toAll")
        guard isMoved || !toAll else {
            throw .invalidField("toAll", "requires moved; any other redrive concerns only its own queue")
        }
        selection = try FailureSelection(fields, states: [.dead, .waiting])
        guard selection.state != .waiting || !(discard || isMoved) else {
            throw .invalidField("state", "must be dead with discard or moved; cancel waiting jobs first")
        }
        // A null selector usually comes from an empty list or an unset variable, and discarding can't be undone.
        let discardsAll = discard && ids == nil && selection.selectsAll
        if discardsAll, let name = ["ids", "group", "reason"].first(where: fields.mentions) {
            throw .invalidField(name, "is null; give a value, or omit the field to discard all dead letters")
        }
        guard ids == nil || (selection.selectsAll && selection.state == nil) else {
            throw .invalidField("ids", "can't be combined with state, group or reason; select messages in one way")
        }
    }

    /// The ways in which the redrive may not do what its user expects.
    func notices(for consumer: Consumer, in snapshot: ConsumerSnapshot) -> [SetupPreview.Notice] {
        guard !isMoved, selection.state != .waiting, consumer.counts.dead > 0 else { return [] }
        var notices: [SetupPreview.Notice] = []
        let unsearchable = snapshot.deadWithoutReason(of: consumer.name)
        if selection.needsReason, unsearchable > 0 {
            let detail =
                "A reason can't select the \(unsearchable) oldest dead letters, because a queue remembers only the "
                + "latest \(ConsumerLimits.detailedDeadLetters) reasons. Select them by ID or group, or select all."
            notices.append(SetupPreview.Notice("reasons-forgotten", detail))
        }
        if consumer.settings.collapse, !discard {
            let detail =
                "The queue has collapse, but a dead letter runs with its old content even after a newer job of its "
                + "group. If the latest content must win, discard it and send the job again."
            notices.append(SetupPreview.Notice("outdated-content", detail))
        }
        return notices
    }
}

extension ConsumerSnapshot {
    /// What a redrive of all moved dead letters searches: the consumer's `deadTo`, and those that it had earlier.
    func deadLetterRecipients(of consumer: Consumer) throws(Problem) -> [ExactText] {
        var recipients = Set(movedCounts[consumer.name, default: [:]].keys)
        if let current = consumer.settings.deadTo { recipients.insert(current) }
        if recipients.isEmpty { throw .invalidField("moved", "requires ids, because the consumer has no deadTo") }
        return recipients.sorted()
    }
}
