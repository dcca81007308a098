import Consumers
import HTTPAPI
import MessageQueries
import Messaging

/// Selects failed or open messages by their group, and by a text in their reason.
struct FailureSelection: Sendable {
    /// The empty name stands for the messages without a group.
    private let group: ExactText?
    /// In lower case.
    private let reason: String?

    private static let reasonRule = "a part of the reason; omit it to select any reason"

    init(_ query: Query) throws(Problem) {
        group = try query.one("group").map { ExactText($0) }
        reason = try query.one("reason")?.lowercased()
        if reason == "" { throw Query.invalid("reason", "", Self.reasonRule) }
    }

    init(_ fields: JSONFields) throws(Problem) {
        group = try fields.string("group").map { ExactText($0) }
        reason = try fields.string("reason")?.lowercased()
        // An unset variable in a script must not discard every dead letter.
        if reason == "" { throw .invalidField("reason", "must be \(Self.reasonRule)") }
    }

    var selectsAll: Bool { group == nil && reason == nil }
    var needsReason: Bool { reason != nil }

    func matches(group candidate: ExactText, reason text: String?) -> Bool {
        (group ?? candidate) == candidate && matches(reason: text)
    }

    /// Nil if only the message can tell, because a packed dead letter looks like one without a group.
    fileprivate func matches(_ open: OpenMessage) -> Bool? {
        guard group != nil, open.lane.group.text.isEmpty else {
            return matches(group: open.lane.group, reason: open.visibleReason)
        }
        return matches(reason: open.visibleReason) ? nil : false
    }

    private func matches(reason text: String?) -> Bool {
        reason.map { text?.lowercased().contains($0) ?? false } ?? true
    }
}

/// Finds a consumer's open messages, with a bounded amount of work for each page.
struct OpenSearch: Sendable {
    struct Page {
        var found: [(open: OpenMessage, message: Message?)] = []
        /// The last id that was checked.
        var last: UInt64
        var more = false
    }

    private static let checkedMax: Int = 10_000

    let name: ExactText
    let state: OpenMessage.State?
    let selection: FailureSelection
    /// If false, a message is read only to learn its group.
    let returnsMessages: Bool

    func page(after: UInt64, limit: Int, in snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) async throws -> Page {
        let count = selection.selectsAll ? limit : Self.checkedMax
        let candidates = snapshot.open(name, state: state, after: after, limit: count + 1)
        var page = Page(last: after)
        var readsLeft = max(limit, ConsumerLimits.batchMax)
        var bytesLeft = MessageQuery.usualBytesMax
        for open in candidates.prefix(count) {
            guard page.found.count < limit, readsLeft > 0, bytesLeft > 0 else { break }
            page.last = open.id
            let isMatch = selection.matches(open)
            guard isMatch != false else { continue }
            if isMatch == true, !returnsMessages {
                page.found.append((open, nil))
                continue
            }
            readsLeft -= 1
            guard let message = try await step.reader.messages([open.id])[0] else { continue }
            bytesLeft -= message.contentBytes
            guard selection.matches(group: message.lane.group, reason: open.visibleReason) else { continue }
            page.found.append((open, returnsMessages ? message : nil))
        }
        page.more = (candidates.last?.id ?? 0) > page.last
        return page
    }
}
