import TandemBroker

/// Times and durations in the parameters of a URL.
extension Query {
    /// A duration such as `20s` or `1.5s`. A number alone means seconds.
    package func duration(_ name: String, atMost limit: Duration) throws(Problem) -> Duration? {
        guard let text = try one(name) else { return nil }
        guard let duration = Duration(text), duration <= limit else {
            throw Self.invalid(name, text, "a duration such as 20s or 1.5s, at most \(limit.components.seconds)s")
        }
        return duration
    }

    /// A time (RFC 3339), a date, or an age such as `10m`, `2h` or `7d`.
    func startTime(_ name: String) throws(Problem) -> StartTime? {
        guard let text = try one(name) else { return nil }
        if let time = StartTime(lenient: text) { return time }
        guard Timestamp.lacksZone(text) else { throw Self.invalid(name, text, StartTime.forms) }
        throw Problem(.invalidParameter, "The parameter \(name) \(Timestamp.zoneRule).", .init(parameter: name))
    }

    /// Refuses a date, an age or a Unix time with a fraction in place of an id, and names the parameter for times.
    func refuseTimesAsIDs() throws(Problem) {
        for (name, alternative) in [("after", "since"), ("before", "until")] {
            guard let text = try one(name), text.first?.isNumber == true, UInt64(text) == nil else { continue }
            throw Self.invalid(name, text, "a number that is a message id. For a time, use \(alternative)")
        }
    }
}

extension Problem {
    /// The error for a `before` that is a Unix time; nil if it may be an id, or a large number that means "no bound".
    static func unixTime(asBefore id: UInt64, in view: LogView, now: Timestamp) -> Problem? {
        let year: UInt64 = 365 * 86_400
        let seconds = now.millisecondsSinceEpoch / 1000
        // The lower limit keeps small numbers out even if the clock is not set.
        let start = max(seconds, 50 * year) - 10 * year
        let recent = start...(start + 11 * year)
        // A log whose own ids have reached that size makes such a number an ordinary bound.
        guard view.isUnassigned(id / 2), recent.contains(id) || recent.contains(id / 1000) else { return nil }
        return Query.invalid("before", "\(id)", "a message id, not a Unix time. For a time, use until")
    }
}

extension Duration {
    /// Parses a duration, or a number of seconds without any unit.
    init?(_ text: String) { self.init(shortForm: text.contains(where: \.isLetter) ? text : text + "s") }
}
