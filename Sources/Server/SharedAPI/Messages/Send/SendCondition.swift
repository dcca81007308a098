package import TandemBroker
import TandemMessageQueries
package import TandemThreads

/// The parameter `ifLast`: the ID that the recipient's last message must have, or 0 if it must have none.
package final class SendCondition: Sendable {
    /// The IDs among which to look for the last message.
    package struct Range: Sendable {
        var after: UInt64
        var through: UInt64
        /// If greater than `through`, the range includes the entries up to this one that are applied by then.
        var latestThrough: UInt64

        package init(after: UInt64, through: UInt64) {
            self.after = after
            self.through = through
            latestThrough = through
        }

        /// The range of a linearizable list, whose read barrier has returned `index`.
        package init(afterBarrierAt index: UInt64) {
            self.init(after: 0, through: index)
            latestThrough = .max
        }
    }

    static let parameter: String = SendParameter.ifLast.rawValue

    package let recipient: ExactText
    package let lastID: UInt64
    private let caller: Caller
    private let handler: MessageHandler

    /// Nil if the request has no condition.
    ///
    /// - Throws: a problem if the body can't have a condition, or if the caller may not read its recipient.
    static func parse(_ call: RoutedRequest, body: MessageBody, handler: MessageHandler) throws(Problem)
        -> SendCondition?
    {
        guard let lastID = try call.query.number(parameter, in: 0...UInt64(Int64.max)) else { return nil }
        guard !body.isScheduled else { throw .invalidField("deliver", "can't be combined with \(parameter)") }
        guard let name = body.payloads.first.flatMap(Command.recipient) else {
            preconditionFailure("invalid own payload")
        }
        if let other = body.payloads.firstIndex(where: { Command.recipient(of: $0) != name }) {
            let problem = Problem.invalidField("recipient", "must be the same in all messages with \(parameter)")
            throw body.locate(problem, at: other)
        }
        let recipient = ExactText(String(decoding: name, as: UTF8.self))
        // Both a 201 and a 409 reveal the last ID.
        try call.caller.requireRead(MessageFilter(recipient: recipient.text))
        return SendCondition(recipient: recipient, lastID: lastID, caller: call.caller, handler: handler)
    }

    private init(recipient: ExactText, lastID: UInt64, caller: Caller, handler: MessageHandler) {
        self.recipient = recipient
        self.lastID = lastID
        self.caller = caller
        self.handler = handler
    }

    /// The refusal of a send whose recipient has this last ID instead.
    package func problem(lastID actual: UInt64) -> Problem {
        let found: String = actual == 0 ? "The recipient has no messages" : "The recipient's last message is \(actual)"
        var problem = Problem(.lastDiffers, "\(found), but \(Self.parameter) is \(lastID).")
        problem.members.lastId = actual
        return problem
    }

    /// Finds the ID that `GET /messages?recipient=R&order=desc&limit=1` would return within the range, or 0.
    package func findLast(
        in range: Range,
        until deadline: MonotonicInstant,
        completion: @escaping @Sendable (Result<UInt64, Problem>) -> Void
    ) {
        readPage(in: range) { [self] result in
            guard case .success(let page) = result, page.firstID == nil, page.more else {
                return completion(result.map { $0.firstID ?? 0 })
            }
            // The page is empty because it has used up its budget for scanning.
            guard MonotonicInstant.now < deadline else { return completion(.failure(.conditionUnchecked)) }
            let rest = Range(after: range.after, through: page.scannedThrough - 1)
            findLast(in: rest, until: deadline, completion: completion)
        }
    }

    private func readPage(in range: Range, completion: @escaping @Sendable (Result<QueryResult, Problem>) -> Void) {
        let read: @Sendable (ReadPermits?) -> Void = { [self] permit in
            handler.source.page(query(in: range)) { [self] result in
                permit?.release()
                completion(result.mapError { handler.problem(for: $0) })
            }
        }
        guard let authorizer = handler.authorizer else { return read(nil) }
        authorizer.withPermit(of: caller, read: read) { completion(.failure($0)) }
    }

    private func query(in range: Range) -> MessageQuery {
        let filter = MessageFilter(recipient: recipient.text)
        var query = MessageQuery(filter, after: range.after, through: range.through, order: .descending, limit: 1)
        query.latestThrough = range.latestThrough
        query.excess = .hidden
        query.allowsEncoded = true
        return query
    }
}

extension Problem {
    package static let conditionUnchecked = Problem(
        .overloaded,
        "The primary could not check \(SendCondition.parameter) in time. Retry with backoff."
    )
}
