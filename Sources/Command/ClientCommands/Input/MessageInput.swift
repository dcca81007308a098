import TandemBroker
import TandemClient
import TandemCoding
import TandemCommandSupport
import TandemSharedAPI

/// Turns the lines of standard input into messages. Does no I/O.
struct MessageInput {
    typealias Item = (line: TextLines.Line, message: Result<OutgoingMessage, CommandFailure>)

    /// Input that is complete, but not yet returned.
    private enum Unread {
        case item(Item)
        case document(JSONDocument, at: TextLines.Line)
        case array(ArrayElements, at: TextLines.Line)
    }

    private let isJSON: Bool
    private let defaults: (sender: String?, recipient: String?, expires: Expiry?)
    /// Whether the command has `--copies`.
    private let hasCopies: Bool
    private var file = MessageFile(membersMax: .max, elementsMax: 0)
    /// In reverse order.
    private var unread: [Unread] = []
    private var reportedFields: Set<String> = []
    /// For the caller to print and remove.
    var warnings: [String] = []

    private static let warningsMax = 10

    /// What other systems call the fields that decide where, when and in which order a message is delivered. The names
    /// are in lower case, without separators.
    private static let synonyms: [String: Set<String>] = [
        "sender": ["sender", "from"],
        "recipient": ["recipient", "recipients", "receiver", "to"],
        "deliver": [
            "deliver", "deliverat", "deliverafter", "deliverin", "delay", "delayms", "delayseconds", "runat", "sendat",
            "scheduleat", "scheduledat", "notbefore", "eta", "countdown",
        ],
        "expires": ["expires", "expire", "expiry", "expiration", "expiresat", "expiresin", "ttl", "timetolive"],
        "group": ["group", "groupid", "messagegroupid", "orderingkey"],
        "priority": ["priority"],
    ]

    /// What a message loses with a field that only the server can set. Such fields are skipped, so that
    /// `tandem receive --json | tandem send --json` works.
    private static let losses: [String: String] = [
        "dead": "the new message is not a dead letter, and can't be redriven to its original recipient",
        "recurring": "the new message has no planned time",
        "timestamp": "the new message gets the current time. To keep the old one in an attribute, pipe the input "
            + "through jq -c '.attributes.sent = (.timestamp | tostring) | del(.timestamp)'",
    ]

    init(isJSON: Bool, sender: String?, recipient: String?, expires: Expiry?, hasCopies: Bool = false) {
        self.isJSON = isJSON
        self.hasCopies = hasCopies
        defaults = (sender, recipient, expires)
    }

    /// Adds lines, whose messages `next` then returns.
    ///
    /// - Parameter lines: nil at the end of the input.
    mutating func add(_ lines: [TextLines.Line]?) {
        let added = lines?.flatMap { values(of: $0) } ?? file.finish().map(Self.value(of:))
        unread.insert(contentsOf: added.reversed(), at: 0)
    }

    /// Returns the next message that the lines so far complete.
    mutating func next() -> Item? {
        switch unread.popLast() {
        case nil: return nil
        case .item(let item): return item
        case .document(let document, let line): return item(document, at: line)
        case .array(var elements, var line):
            guard let element = elements.next() else {
                return line.element == nil ? Self.refusal("the array has no messages", at: line) : next()
            }
            line.element = (line.element ?? 0) + 1
            unread.append(.array(elements, at: line))
            switch element {
            case .success(let document): return item(document, at: line)
            case .failure(let error): return Self.refusal(error.reason, at: line)
            }
        }
    }

    /// Whether an unfinished JSON value is too large to keep reading.
    var isOverfull: Bool { file.pendingBytes > StandardInput.lineBytesMax }

    private mutating func values(of line: TextLines.Line) -> [Unread] {
        guard let text = line.text else {
            // Also fail the JSON value that contains this line. The line may name the recipient, and without it the
            // message would go to the default recipient.
            return file.finish().map(Self.value(of:)) + [.item((line, .failure(line.failure)))]
        }
        if file.pendingBytes == 0, text.allSatisfy(\.isWhitespace) { return [] }
        guard isJSON else { return [.document(.object([.init(name: "content", value: .string(text))]), at: line)] }
        return file.read(Array(text.utf8)[...], number: line.number).map(Self.value(of:))
    }

    private static func value(of record: MessageFile.Record) -> Unread {
        let line = TextLines.Line(number: record.line, text: "")
        switch record.document {
        case .failure(let error):
            let place = error.line == record.line ? "column \(error.column): \(error.reason)" : "\(error)"
            return .item(refusal("invalid JSON at \(place)", at: line))
        case .success(.other(.array(let source))): return .array(ArrayElements(validated: source), at: line)
        case .success(let document): return .document(document, at: line)
        }
    }

    private mutating func item(_ document: JSONDocument, at line: TextLines.Line) -> Item {
        do throws(MessageFields.Invalid) {
            var fields = try MessageFields(document, isPartial: true)
            if !fields.others.isEmpty, case .object(let members) = document {
                let given = members.filter { $0.value != .null }.map(\.name)
                for name in fields.others { try skip(name, among: given, at: line) }
            }
            fields.sender = fields.sender ?? defaults.sender
            fields.recipient = fields.recipient ?? defaults.recipient
            fields.expires = fields.expires ?? defaults.expires
            return (line, .success(OutgoingMessage(try fields.draft())))
        } catch {
            return Self.refusal(error.description, at: line)
        }
    }

    /// Warns once about an ignored field. A synonym of a missing field is an error instead, because the message would
    /// be delivered with that field's default. So is a parameter that the message would lose.
    ///
    /// - Parameter given: the names of the message's fields that are not null.
    private mutating func skip(_ name: String, among given: [String], at line: TextLines.Line)
        throws(MessageFields.Invalid)
    {
        if MessageFields.serverNames.contains(name) {
            guard let loss = Self.losses[name], given.contains(name) else { return }
            return warnOnce(about: name, "\(line.location): only the server can set the field \"\(name)\"; \(loss)")
        }
        // In other brokers' exports, `key` names a partition or an entity. Deduplicating by it would lose messages.
        guard name != "key" else {
            let advice = "to store nothing twice, use --idempotency-key"
            return warnOnce(about: name, "\(line.location): ignoring the field \"key\"; \(advice)")
        }
        if let parameter = SendParameter(field: name), given.contains(name), let advice = advice(for: parameter) {
            throw .field(name, rule: "is not a field of a message; \(advice)")
        }
        let key = name.excerpt.lowercased().filter(\.isLetter)
        if let field = Self.synonyms.first(where: { $0.value.contains(key) })?.key {
            if given.contains(name), !given.contains(field) { throw .field(name, rule: "is unknown: use \"\(field)\"") }
        }
        warnOnce(
            about: name,
            "\(line.location): ignoring the unknown field \"\(PlainText.line(name.excerpt))\"; the fields are "
                + MessageFields.names.filter { $0 != "key" }.joined(separator: ", ")
        )
    }

    /// How to pass a parameter to the command; nil if it has one already.
    private func advice(for parameter: SendParameter) -> String? {
        switch parameter {
        case .ifLast: "run tandem send --from SENDER --to RECIPIENT --if-last ID -- TEXT for this message"
        case .copies: hasCopies ? nil : "add --copies COUNT, which applies to all messages"
        }
    }

    private mutating func warnOnce(about name: String, _ warning: @autoclosure () -> String) {
        let hasSpace = reportedFields.count < Self.warningsMax || Self.losses[name] != nil
        if hasSpace, reportedFields.insert(name).inserted { warnings.append(warning()) }
    }

    private static func refusal(_ message: String, at line: TextLines.Line) -> Item {
        (line, .failure(CommandFailure(status: .refused, message: PlainText.line(message))))
    }
}
