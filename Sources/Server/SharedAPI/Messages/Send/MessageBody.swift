package import TandemBroker
import TandemCoding

/// The body of `POST /messages`: one message, or a batch that is stored atomically.
package struct MessageBody: Sendable {
    /// The messages as the log stores them, without timestamps and the idempotency key.
    package private(set) var payloads: [[UInt8]] = []
    package private(set) var payloadBytes = 0
    /// The `expires` and `deliver` of the messages that have either.
    private var times: [(index: Int, expires: Expiry?, deliver: Expiry?)] = []
    /// The `key` of each message. Either all of them have one, or none.
    package private(set) var keys: [String] = []
    /// Whether the response is an array. True for any batch, even one with a single message.
    package private(set) var isBatch = false
    /// Whether the messages are a field of another request, to which advice about `POST /messages` does not apply.
    private var isNested = false

    /// Whether the messages have `deliver`. Either all of them do, or none.
    package var isScheduled: Bool { times.first?.deliver != nil }

    var hasTimes: Bool { !times.isEmpty }

    /// Decodes the messages, which a plain write never needs.
    package func drafts() -> [Draft] {
        var drafts = payloads.map(Command.draft(ofOwn:))
        for time in times { drafts[time.index].deliver = time.deliver }
        return drafts
    }

    /// Keep one member more than there are fields, which is enough to find an unknown or repeated one.
    private static let membersMax = MessageFields.names.count + 1

    /// - Parameter body: already decompressed.
    /// - Throws: a problem that says what is wrong, and in which message.
    package init(_ body: [UInt8], format: BodyFormat, _ limits: MessageLimits) throws(Problem) {
        switch format {
        case .json, .undeclaredJSON: try addJSON(body, limits)
        case .jsonLines: try addFile(body, limits)
        case .form: try add(FormFields.urlEncoded(body, limit: Self.membersMax), limits)
        case .multipart(let boundary):
            try add(FormFields.multipart(body, boundary: boundary, limit: Self.membersMax), limits)
        case .content(let envelope, let isPlainText):
            try add(content: isPlainText ? body[...].withoutByteOrderMark : body[...], in: envelope, limits)
        case .contentLines(let envelope):
            isBatch = true
            for line in LineSequence(body) where !line.isBlank {
                try add(content: line, in: envelope, limits)
            }
        }
        try finish()
    }

    /// Parses the messages in a field of another JSON body.
    package init(nested source: ArraySlice<UInt8>, _ limits: MessageLimits) throws(Problem) {
        isNested = true
        try addJSON(Array(source), limits)
        try finish()
        guard keys.isEmpty else { throw .invalidField("key", "is allowed only in POST /messages; omit it") }
    }

    /// The problem for a message that has already expired. It does not apply to the retry of a stored write.
    ///
    /// - Parameter isNew: whether to check the message at an index.
    package func overdue(at now: Timestamp, where isNew: (Int) -> Bool = { _ in true }) -> Problem? {
        let first = times.first { time in
            time.expires.map { $0.moment(since: now) <= now && isNew(time.index) } ?? false
        }
        return first.map { locate(.invalidField("expires", PastExpiry.rule(at: now)), at: $0.index) }
    }

    func expiryProblem(at now: Timestamp) -> Problem { overdue(at: now) ?? .invalidField("expires", "is in the past") }

    /// A syntax error is reported first, then too many messages, and then the first invalid message.
    private mutating func addJSON(_ body: [UInt8], _ limits: MessageLimits) throws(Problem) {
        var count = 0
        var problems = [Problem]()
        try JSONDocument.read(body: body, example: MessageFields.example) { text throws(JSONSyntaxError) in
            var json = JSONScanner(text)
            isBatch = json.isAt("[")
            if isBatch {
                try json.array { json throws(JSONSyntaxError) in try addNext(&json, &count, &problems, limits) }
            } else {
                try addNext(&json, &count, &problems, limits)
            }
            try json.end()
        }
        guard count <= limits.batchMax else { throw Self.tooMany(limits.batchMax) }
        guard problems.isEmpty else { throw problems[0] }
    }

    /// After the first problem, this only counts messages and checks their syntax.
    private mutating func addNext(
        _ json: inout JSONScanner,
        _ count: inout Int,
        _ problems: inout [Problem],
        _ limits: MessageLimits
    ) throws(JSONSyntaxError) {
        count += 1
        guard problems.isEmpty else {
            _ = try json.value()
            return
        }
        var fields = MessageFields()
        try fields.read(from: &json)
        do throws(Problem) { try add(fields, limits) } catch { problems.append(error) }
    }

    private mutating func addFile(_ body: [UInt8], _ limits: MessageLimits) throws(Problem) {
        guard !body.isEmpty else { throw Problem(.emptyBody, "Each line must look like \(MessageFields.example).") }
        isBatch = true
        var file = MessageFile(membersMax: Self.membersMax, elementsMax: limits.batchMax)
        func addAll(_ records: [MessageFile.Record], through line: ArraySlice<UInt8>) throws(Problem) {
            for record in records {
                switch record.document {
                case .success(let document): try add(document, limits)
                case .failure(let error):
                    // Lines that were appended to a file may have another encoding than its start.
                    let source = String(validating: line, as: UTF8.self) == nil ? line : body[...]
                    let cause = JSONDocument.explanation(of: error, in: source)
                    throw Problem(
                        .malformedJSON,
                        "Line \(error.line) is not JSON: column \(error.column): \(cause)",
                        .init(position: payloads.count + 1)
                    )
                }
            }
        }
        for (index, line) in LineSequence(body).enumerated() {
            try addAll(file.read(line, number: index + 1), through: line)
        }
        try addAll(file.finish(), through: [])
    }

    private mutating func add(_ document: JSONDocument, _ limits: MessageLimits) throws(Problem) {
        if case .array(let elements, let count) = document {
            guard count > 0 else { throw Self.noMessage }
            guard count <= limits.batchMax else { throw Self.tooMany(limits.batchMax) }
            isBatch = true
            for element in elements { try add(element, limits) }
            return
        }
        let fields: MessageFields
        do {
            fields = try MessageFields(document)
        } catch {
            guard case .object(let members) = document else { throw problem(error, beside: []) }
            throw problem(error, beside: members.map(\.name))
        }
        try add(fields, limits)
    }

    private mutating func add(_ fields: borrowing MessageFields, _ limits: MessageLimits) throws(Problem) {
        let failure: Problem?
        do {
            failure = try fields.withDraft { append($0, limits) }
        } catch {
            throw problem(error, beside: fields.others)
        }
        if let failure { throw failure }
        if fields.key != nil || !keys.isEmpty { try add(key: fields.key) }
    }

    /// Adds the key of the last message.
    private mutating func add(key: String?) throws(Problem) {
        let index = payloads.count - 1
        guard let key, keys.count == index else { throw locate(.invalidField("key", Self.allOrNone), at: index) }
        guard !isScheduled else {
            throw locate(.invalidField("key", "is not allowed with deliver; use the header Idempotency-Key"), at: index)
        }
        keys.append(key)
    }

    private func finish() throws(Problem) {
        guard !payloads.isEmpty else { throw Self.noMessage }
        if !keys.isEmpty { try requireDifferentKeys() }
    }

    private func requireDifferentKeys() throws(Problem) {
        var indexes = [String: Int](minimumCapacity: keys.count)
        for (index, key) in keys.enumerated() {
            guard let earlier = indexes.updateValue(index, forKey: key) else { continue }
            let rule = "is the same as in message \(earlier + 1); each message needs its own"
            throw locate(.invalidField("key", rule), at: index)
        }
    }

    private func problem(_ invalid: MessageFields.Invalid, beside others: [String]) -> Problem {
        locate(isNested ? Problem(invalid) : Self.problemWithAdvice(invalid, beside: others), at: payloads.count)
    }

    private static func problemWithAdvice(_ invalid: MessageFields.Invalid, beside others: [String]) -> Problem {
        var problem = Problem(invalid)
        let field = problem.members.field ?? ""
        // A raw body would be stored without the parameter, so don't suggest one.
        for name in [field] + others {
            if let parameter = SendParameter(field: name) { return .invalidField(name, parameter.rule) }
        }
        let isMeantAsMessage =
            MessageFields.metadataNames.contains(field) || field == "from" || field == "to"
            || invalid == .severalRecipients
        if !isMeantAsMessage { problem.detail += " \(BodyFormat.advice)" }
        return problem
    }

    private mutating func add(
        content: ArraySlice<UInt8>,
        in envelope: Draft,
        _ limits: MessageLimits
    ) throws(Problem) {
        var draft = envelope
        do throws(Problem) {
            draft.content = try BodyText.string(content)
        } catch {
            throw locate(error, at: payloads.count)
        }
        if let failure = draft.withBytes({ append($0, limits) }) { throw failure }
    }

    /// Appends the draft, or returns the reason why it is rejected.
    private mutating func append(_ draft: DraftBytes, _ limits: MessageLimits) -> Problem? {
        guard payloads.count < limits.batchMax else { return Self.tooMany(limits.batchMax) }
        if let violation = limits.violation(of: draft) {
            return locate(Problem(violation, contentBytes: draft.content.count, of: limits), at: payloads.count)
        }
        let deliver = draft.deliver
        guard payloads.isEmpty || isScheduled == (deliver != nil) else {
            return locate(.invalidField("deliver", Self.allOrNone), at: payloads.count)
        }
        if draft.expires != nil || deliver != nil { times.append((payloads.count, draft.expires, deliver)) }
        let payload = Command.unstampedPayload(ofBytes: draft)
        payloadBytes += payload.count
        payloads.append(payload)
        return nil
    }

    /// Adds the position of the message to a problem in a batch.
    func locate(_ problem: Problem, at index: Int) -> Problem {
        guard isBatch else { return problem }
        var problem = problem
        problem.detail = "Message \(index + 1): \(problem.detail)"
        problem.members.position = index + 1
        return problem
    }

    private static let allOrNone = "must be in all messages of a request or in none; send two requests"
    private static let noMessage = Problem(.invalidBody, "The batch is empty: the body contains no messages.")

    private static func tooMany(_ limit: Int) -> Problem {
        Problem(
            .tooManyMessages,
            "The body has more than \(limit) messages. Send smaller batches, or raise --max-batch on every node.",
            .init(limit: limit)
        )
    }
}

extension Problem {
    init(_ violation: Draft.Violation, contentBytes: Int, of limits: MessageLimits) {
        let field = violation.field
        let detail = "The field \(field) \(violation.rule)."
        if field == "content", contentBytes > limits.contentBytesMax {
            let members = Members(field: field, limit: limits.contentBytesMax)
            self.init(.messageTooLarge, "\(detail) \(limits.contentRemedy)", members)
        } else {
            let limit = ["sender", "recipient"].contains(field) ? Draft.partyBytesMax : nil
            self.init(.invalidField, detail, Members(field: field, limit: limit))
        }
    }

    init(_ invalid: MessageFields.Invalid) {
        switch invalid {
        case .notAnObject: self = Problem(.invalidBody, invalid.description)
        case .field(let name, let rule): self = .invalidField(name, rule)
        }
    }
}
