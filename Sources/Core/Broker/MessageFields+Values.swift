import TandemCoding

/// Parsers for times, priorities and keys.
extension MessageFields {
    package static func expiry(_ text: String) throws(Invalid) -> Expiry {
        guard let expiry = Expiry(lenient: text) else {
            if Timestamp.lacksZone(text) { throw .field("expires", rule: Timestamp.zoneRule) }
            throw .field(
                "expires",
                rule: "must be a duration such as \"10m\", \"2h\" or \"7d\" (ten years at most), "
                    + "or a time such as \"2026-12-18T09:30:00Z\""
            )
        }
        // Reject the year 1, which Go and .NET write for an unset time. An import would skip such messages as expired.
        if case .at(let moment) = expiry, moment.millisecondsSinceEpoch == 0, !text.hasPrefix("1970") {
            throw .field("expires", rule: "is in the past, before 1970; omit it if the message never expires")
        }
        return expiry
    }

    package static func priority(_ text: String) throws(Invalid) -> Int {
        guard let priority = Int(text), LaneKey.priorities.contains(priority) else {
            throw .field("priority", rule: MessageExtras.priorityRule)
        }
        return priority
    }

    /// Accepts a number in a string too, because forms have only strings.
    static func priority(of value: JSONDocument.Value) throws(Invalid) -> Int? {
        if case .string(let text) = value { return try priority(text) }
        return value == .null ? nil : try priority(value.wholeNumber.map { String($0) } ?? "")
    }

    static func key(_ text: String) throws(Invalid) -> String {
        guard IdempotencyKey(text) != nil else {
            throw .field("key", rule: "must have 1 to \(IdempotencyKey.bytesMax) printable ASCII characters")
        }
        return text
    }

    /// Parses `deliver`. A delay of zero or a past time is due immediately.
    package static func delivery(_ text: String) throws(Invalid) -> Expiry {
        if let delay = Duration(shortForm: text), delay <= Draft.deliveryDelayMax { return .after(delay) }
        if let time = Timestamp(unambiguous: text) { return .at(time) }
        if Timestamp.lacksZone(text) { throw .field("deliver", rule: Timestamp.zoneRule) }
        throw .field(
            "deliver",
            rule: #"must be a delay such as "10m" or "2h" (365d at most), or a time such as "2026-12-18T09:30:00Z""#
        )
    }
}
