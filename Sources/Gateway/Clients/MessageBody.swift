import Coding
import Messaging

/// The body of `POST /messages`: one message, or a batch that is stored atomically.
struct MessageBody: Sendable {
    private(set) var drafts: [Draft] = []
    /// Whether the response is an array. It is for a batch, even of one message.
    private(set) var isBatch = false

    /// Whether the messages have `deliver`. Either all of them do, or none.
    var isScheduled: Bool { drafts[0].deliver != nil }

    /// With more members than fields, one is unknown or repeated, so there is no need to keep the rest.
    private static let membersMax = MessageFields.names.count + 1

    /// - Parameter body: already decompressed.
    /// - Throws: a problem that says what is wrong, and in which message.
    init(_ body: [UInt8], format: BodyFormat, _ limits: GatewayConfiguration) throws(Problem) {
        switch format {
        case .json:
            let document = try JSONDocument(
                body: body,
                membersMax: Self.membersMax,
                elementsMax: limits.batchMax,
                example: MessageFields.example
            )
            try add(document, limits)
        case .jsonLines: try addFile(body, limits)
        case .form: try add(FormFields.urlEncoded(body, limit: Self.membersMax), limits)
        case .multipart(let boundary):
            try add(FormFields.multipart(body, boundary: boundary, limit: Self.membersMax), limits)
        case .content(let envelope, let isPlainText):
            try add(content: isPlainText ? body[...].withoutByteOrderMark : body[...], in: envelope, limits)
        case .contentLines(let envelope):
            isBatch = true
            for line in LineSequence(try BodyText.bytes(of: body, otherwise: .invalidBody)) where !line.isBlank {
                try add(content: line, in: envelope, limits)
            }
        }
        guard !drafts.isEmpty else { throw Self.noMessage }
    }

    /// The problem to report if a message has already expired, unless the request is a retry of a stored one.
    func overdue(at now: Timestamp) -> Problem? {
        guard let index = drafts.firstIndex(where: { $0.expires.map { $0.moment(since: now) <= now } ?? false }) else {
            return nil
        }
        // Released versions of `tandem send` look for the words "in the past".
        return locate(.invalidField("expires", "is in the past"), at: index)
    }

    private mutating func addFile(_ body: [UInt8], _ limits: GatewayConfiguration) throws(Problem) {
        guard !body.isEmpty else { throw Problem(.emptyBody, "Each line must look like \(MessageFields.example).") }
        isBatch = true
        var file = MessageFile(membersMax: Self.membersMax, elementsMax: limits.batchMax)
        func addAll(_ records: [MessageFile.Record]) throws(Problem) {
            for record in records {
                switch record.document {
                case .success(let document): try add(document, limits)
                case .failure(let error):
                    let advice = JSONDocument.advice(forMalformed: body).map { " \($0)" } ?? ""
                    throw Problem(
                        .malformedJSON,
                        "Line \(error.line) is not JSON: column \(error.column): \(error.reason).\(advice)",
                        .init(position: drafts.count + 1)
                    )
                }
            }
        }
        for (index, line) in LineSequence(try BodyText.bytes(of: body, otherwise: .malformedJSON)).enumerated() {
            try addAll(file.read(line, number: index + 1))
        }
        try addAll(file.finish())
    }

    private mutating func add(_ document: JSONDocument, _ limits: GatewayConfiguration) throws(Problem) {
        if case .array(let elements, let count) = document {
            guard count > 0 else { throw Self.noMessage }
            guard count <= limits.batchMax else { throw Self.tooMany(limits.batchMax) }
            isBatch = true
            for element in elements { try add(element, limits) }
            return
        }
        let draft: Draft
        do throws(MessageFields.Invalid) {
            draft = try MessageFields(document).draft()
        } catch {
            var problem = Problem(error)
            if !["expires", "deliver", "attributes"].contains(problem.members.field) {
                problem.detail += " \(BodyFormat.advice)"
            }
            throw locate(problem, at: drafts.count)
        }
        try append(draft, limits)
    }

    private mutating func add(
        content: ArraySlice<UInt8>,
        in envelope: Draft,
        _ limits: GatewayConfiguration
    ) throws(Problem) {
        var draft = envelope
        do throws(Problem) {
            draft.content = try BodyText.string(content)
        } catch {
            throw locate(error, at: drafts.count)
        }
        try append(draft, limits)
    }

    private mutating func append(_ draft: Draft, _ limits: GatewayConfiguration) throws(Problem) {
        guard drafts.count < limits.batchMax else { throw Self.tooMany(limits.batchMax) }
        if let violation = draft.violation(contentBytesMax: limits.contentBytesMax) {
            let isContent = violation.field == "content"
            let otherLimit = violation.field == "attributes" ? nil : Draft.partyBytesMax
            let problem = Problem(
                isContent ? .messageTooLarge : .invalidField,
                "The field \(violation.field) \(violation.rule).",
                .init(field: violation.field, limit: isContent ? limits.contentBytesMax : otherLimit)
            )
            throw locate(problem, at: drafts.count)
        }
        guard drafts.isEmpty || isScheduled == (draft.deliver != nil) else {
            let rule = "must be in all messages of a request or in none; send two requests"
            throw locate(.invalidField("deliver", rule), at: drafts.count)
        }
        drafts.append(draft)
    }

    /// Adds the position of the message to a problem in a batch.
    private func locate(_ problem: Problem, at index: Int) -> Problem {
        guard isBatch else { return problem }
        var problem = problem
        problem.detail = "Message \(index + 1): \(problem.detail)"
        problem.members.position = index + 1
        return problem
    }

    private static let noMessage = Problem(.invalidBody, "The body contains no messages, or an empty array.")

    private static func tooMany(_ limit: Int) -> Problem {
        Problem(
            .tooManyMessages,
            "The body has more than \(limit) messages. Send smaller batches, or raise --max-batch on every node.",
            .init(limit: limit)
        )
    }
}

extension Problem {
    init(_ invalid: MessageFields.Invalid) {
        switch invalid {
        case .notAnObject: self = Problem(.invalidBody, invalid.description)
        case .field(let name, let rule): self = .invalidField(name, rule)
        }
    }
}
