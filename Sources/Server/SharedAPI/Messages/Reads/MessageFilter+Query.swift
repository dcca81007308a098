package import TandemBroker
import TandemCoding
import TandemHTTPTransport

// The query parameters that filter messages.
extension MessageFilter {
    package static let parameterNames = ["recipient", "recipientPrefix", "attribute", "sender", "participant"]

    /// Leaves space in a URL for the other parameters of a `next` link.
    private static let queryBytesMax: Int = 7000

    /// - Throws: a problem that names the parameter, if the filter is invalid.
    init(_ query: Query) throws(Problem) {
        self.init(sender: try Self.party("sender", query))
        let names = query.all("recipient")
        for name in names { try Self.requireName(name, in: "recipient") }
        let distinct = names.count > 1 ? Set(names.map { ExactText($0) }).sorted() : []
        if distinct.count > 1 { recipients = distinct } else { recipient = names.first.map { ExactText($0) } }
        recipientPrefix = try query.one("recipientPrefix").map { ExactText($0) }
        try setParticipants(query.all("participant"))
        for pair in query.all("attribute") {
            guard let separator = pair.utf8.firstIndex(of: UInt8(ascii: "=")) else {
                throw Self.invalid("attribute", "is \(pair.excerpt); write it as attribute=NAME=VALUE")
            }
            let name = ExactText(String(decoding: pair.utf8[..<separator], as: UTF8.self))
            let value = ExactText(String(decoding: pair.utf8[separator...].dropFirst(), as: UTF8.self))
            if match[name]?.contains(value) != true { match[name, default: []].append(value) }
        }
        guard !recipients.isEmpty || recipientPrefix != nil || !match.isEmpty else { return }
        if recipientPrefix != nil, !names.isEmpty {
            throw Self.invalid("recipientPrefix", "can't be combined with recipient; use only one of them")
        }
        if let violation {
            let parameter = ["recipients": "recipient", "match": "attribute"][violation.field]
            throw Self.invalid(parameter ?? violation.field, violation.rule)
        }
        try requireFitsInURL()
    }

    private mutating func setParticipants(_ names: [String]) throws(Problem) {
        guard !names.isEmpty else { return }
        for name in names { try Self.requireName(name, in: "participant") }
        guard names.count <= 2 else {
            throw Self.invalid("participant", "has \(names.count) names; use one or two, or a recipient for a group")
        }
        guard sender == nil else {
            throw Self.invalid("participant", "can't be combined with sender; repeat it for the other name")
        }
        guard names.count == 1 || !restrictsRecipients else {
            let rule = "has two names; use only one together with recipient or recipientPrefix"
            throw Self.invalid("participant", rule)
        }
        let sorted = names.map { ExactText($0) }.sorted()
        if sorted.count == 2, sorted[0] == sorted[1] {
            // The conversation of a name with itself has only one direction.
            sender = sorted[0]
            recipient = sorted[0]
        } else {
            participants = sorted
        }
    }

    package static func party(_ name: String, _ query: Query) throws(Problem) -> String? {
        guard let party = try query.one(name) else { return nil }
        try requireName(party, in: name)
        return party
    }

    private static func requireName(_ name: String, in parameter: String) throws(Problem) {
        guard let rule = Draft.partyViolation(name) else { return }
        throw Problem(.invalidParameter, "The parameter \(parameter) \(rule).", .init(parameter: parameter))
    }

    private static func invalid(_ parameter: String, _ rule: String) -> Problem {
        Problem(.invalidFilter, "The parameter \(parameter) \(rule).", .init(parameter: parameter))
    }

    /// Checks that links to other pages can repeat the filter.
    package func requireFitsInURL() throws(Problem) {
        let advice =
            isUnion
            ? "Use fewer recipients, or recipientPrefix."
            : "Use a simpler filter, or lease the messages from a consumer."
        if let name = match.keys.first(where: { $0.text.utf8.contains(UInt8(ascii: "=")) }) {
            throw Problem(.invalidFilter, "A URL can't filter by \(name.text.excerpt), which contains =. \(advice)")
        }
        // The HTTP server counts each parameter after the first 100 as 64 more bytes.
        let count = match.values.reduce(recipients.count + participants.count) { $0 + $1.count }
        var query: [UInt8] = []
        appendQuery(to: &query)
        let size = query.count + 64 * max(0, count - 100)
        guard size > Self.queryBytesMax else { return }
        throw Problem(
            .invalidFilter,
            "The filter takes \(size) bytes in a URL; the limit is \(Self.queryBytesMax). \(advice)"
        )
    }

    /// Appends the parameters for links to other pages.
    func appendQuery(to query: inout [UInt8]) {
        if let recipient { query.appendParameter("recipient=", recipient.text) }
        for name in recipients { query.appendParameter("recipient=", name.text) }
        if let recipientPrefix { query.appendParameter("recipientPrefix=", recipientPrefix.text) }
        if let sender { query.appendParameter("sender=", sender.text) }
        for name in participants { query.appendParameter("participant=", name.text) }
        guard !match.isEmpty else { return }
        for (name, values) in sortedMatch {
            for value in values {
                query.append("attribute=")
                query.append(contentsOf: name.text.percentEncoded().utf8)
                query.appendParameter("=", value.text)
            }
        }
    }
}

extension [UInt8] {
    /// Appends `start`, the encoded value and an ampersand.
    mutating func appendParameter(_ start: String, _ value: String) {
        append(start)
        value.percentEncoded().withBytes { append(bytes: $0) }
        append(UInt8(ascii: "&"))
    }

    mutating func appendParameter(_ start: String, _ value: UInt64) {
        append(start)
        append(decimal: value)
        append(UInt8(ascii: "&"))
    }
}
