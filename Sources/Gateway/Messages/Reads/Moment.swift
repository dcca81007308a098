import MessageQueries
import Messaging

/// Times and durations in the parameters of a URL.
extension Query {
    /// A whole number with its unit, such as `20s` or `500ms`. A number alone means seconds.
    func duration(_ name: String, atMost limit: Duration) throws(Problem) -> Duration? {
        guard let text = try one(name) else { return nil }
        guard let duration = Duration(text), duration <= limit else {
            throw Self.invalid(name, text, "a number of seconds such as 20s, at most \(limit.components.seconds)s")
        }
        return duration
    }

    /// A moment (RFC 3339), a day, or how long ago: `10m`, `2h`, `7d`.
    func startTime(_ name: String) throws(Problem) -> StartTime? {
        guard let text = try one(name) else { return nil }
        guard let time = StartTime(lenient: text) else { throw Self.invalid(name, text, StartTime.forms) }
        return time
    }
}

extension Duration {
    /// Reads a whole number with its unit; seconds if there is none.
    init?(_ text: String) { self.init(shortForm: text.last?.isNumber == true ? text + "s" : text) }
}
