import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI

/// Selects failed or open messages by their state, their group, and a text in their reason.
struct FailureSelection: Sendable {
    let state: OpenMessage.State?
    /// The empty name stands for the messages without a group.
    private let group: ExactText?
    /// In lower case.
    private let reason: String?

    private static let reasonRule = "a part of the reason; omit it to select any reason"

    init(_ query: Query) throws(Problem) {
        let word = try query.one("state")
        let states = OpenMessage.State.allCases
        state = states.first { $0.name == word }
        if let word, state == nil { throw Query.invalid("state", word, "one of", states.map(\.name)) }
        group = try query.one("group").map { ExactText($0) }
        reason = try query.one("reason")?.lowercased()
        if reason == "" { throw Query.invalid("reason", "", Self.reasonRule) }
    }

    init(_ fields: JSONFields, states: [OpenMessage.State]) throws(Problem) {
        state = try fields.value("state", states.map(\.name).joined(separator: " or ")) { value in
            states.first { $0.name == value.text }
        }
        group = try fields.string("group").map { ExactText($0) }
        reason = try fields.string("reason")?.lowercased()
        // An unset variable in a script must not discard every dead letter.
        if reason == "" { throw .invalidField("reason", "must be \(Self.reasonRule)") }
    }

    /// Whether it selects all messages in its state.
    var selectsAll: Bool { group == nil && reason == nil }
    var needsReason: Bool { reason != nil }

    /// The dead letters that the search can't check, because they have lost their reason.
    func unsearchableCount(of name: ExactText, in snapshot: ConsumerSnapshot) -> Int {
        needsReason && (state ?? .dead) == .dead ? snapshot.deadWithoutReason(of: name) : 0
    }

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
        guard let reason else { return true }
        // The search would read all of a long pattern for each message. Normalizing shrinks a text at most threefold.
        guard reason.utf8.count <= 3 * ConsumerLimits.reasonBytesMax else { return false }
        return text?.lowercased().contains(reason) ?? false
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
    /// If false, a message is read only to learn its group, or whether it is visible.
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
            if isMatch == true, !needsVisibleJob {
                page.found.append((open, nil))
                continue
            }
            readsLeft -= 1
            guard let message = try await read(open.id, step) else { continue }
            bytesLeft -= message.contentBytes
            guard selection.matches(group: message.lane.group, reason: open.visibleReason) else { continue }
            page.found.append((open, returnsMessages ? message : nil))
        }
        page.more = (candidates.last?.id ?? 0) > page.last
        return page
    }

    /// An operation also applies to a job that a limit hides, unless its count would reveal the job's error.
    private var needsVisibleJob: Bool { returnsMessages || selection.needsReason }

    private func read(_ id: UInt64, _ step: ConsumerAttempt) async throws -> Message? {
        if needsVisibleJob { return try await step.reader.visibleJob(id, of: name) }
        return try await step.reader.messages([id])[0]
    }
}

extension FailureSelection {
    /// Performs an operation on the selected messages, by default dead ones, and returns the sum of its counts.
    ///
    /// It commits one page at a time, and continues after the request's deadline.
    func perform(on consumer: Consumer, _ step: ConsumerAttempt, _ operation: ([UInt64]) -> TypedOperation<Int>)
        async throws -> (count: Int, copies: Int)
    {
        try step.caller.require(operation([]).untyped, on: consumer.settings)
        let search = OpenSearch(name: consumer.name, state: state ?? .dead, selection: self, returnsMessages: false)
        var page = OpenSearch.Page(last: 0, more: true)
        var total = (count: 0, copies: 0)
        while page.more {
            // Use the latest state, because a job may have been retried, and have failed for another reason.
            let snapshot = try await step.staleSnapshot()
            page = try await search.page(after: page.last, limit: ConsumerLimits.batchMax, in: snapshot, step)
            guard !page.found.isEmpty else { continue }
            let next = operation(page.found.map(\.open.id))
            let done = try await step.commit(next.on(consumer.name, visible: step.caller.usableConsumers))
            total = (total.count + done.value, done.copies)
        }
        return total
    }
}
