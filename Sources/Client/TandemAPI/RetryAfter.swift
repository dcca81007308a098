package import Messaging

/// Parses the header `Retry-After` (RFC 9110 §10.2.3).
package enum RetryAfter {
    private static let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")

    /// The seconds to wait from `now`, or nil if the text is neither a number nor a date. A past date gives 0.
    package static func seconds(in text: String, now: Timestamp) -> UInt64? {
        if let seconds = UInt64(text) { return seconds }
        guard let end = time(httpDate: text)?.millisecondsSinceEpoch else { return nil }
        let start = now.millisecondsSinceEpoch
        return max(end, start) / 1000 - start / 1000
    }

    /// Parses `Sun, 06 Nov 1994 08:49:37 GMT`, and the older forms `Sunday, 06-Nov-94 08:49:37 GMT` and
    /// `Sun Nov  6 08:49:37 1994` (RFC 9110 §5.6.7). Foundation has a parser only for the first, and only on the newest
    /// Apple systems.
    package static func time(httpDate: String) -> Timestamp? {
        let words = httpDate.split { " ,-".contains($0) }
        switch words.count {
        case 6: return time(year: words[3], month: words[2], day: words[1], clock: words[4])
        case 5: return time(year: words[4], month: words[1], day: words[2], clock: words[3])
        default: return nil
        }
    }

    private static func time(year: Substring, month: Substring, day: Substring, clock: Substring) -> Timestamp? {
        guard let monthIndex = months.firstIndex(of: month) else { return nil }
        let century = year.count != 2 ? "" : year < "70" ? "20" : "19"
        let paddedMonth = "0\(monthIndex + 1)".suffix(2)
        let paddedDay = day.count == 1 ? "0\(day)" : String(day)
        return Timestamp(lenient: "\(century)\(year)-\(paddedMonth)-\(paddedDay)T\(clock)")
    }
}
