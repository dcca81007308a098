import TandemCoding

extension Timestamp {
    /// Parses RFC 3339. The seconds, the time of day and the offset are optional; the default offset is UTC.
    ///
    /// Times before 1970 become the epoch. A leap second becomes the second after it, as in POSIX.
    package init?(lenient text: String) {
        var parser = TimeParser(rest: Array(text.utf8)[...])
        guard let days = parser.date(), let time = parser.rest.isEmpty ? 0 : parser.time(), parser.rest.isEmpty else {
            return nil
        }
        self.init(millisecondsSinceEpoch: UInt64(max(0, days * 86_400_000 + time)))
        guard self <= .latest else { return nil }
    }

    /// Like `init(lenient:)`, but a time of day needs an offset, because without one it is usually a local time.
    package init?(unambiguous text: String) {
        guard !Self.lacksZone(text) else { return nil }
        self.init(lenient: text)
    }

    /// Whether the text is a date and a time of day without an offset.
    package static func lacksZone(_ text: String) -> Bool { Timestamp(lenient: text + "Z") != nil }

    /// Completes a sentence that starts with the name of a value that lacks a zone.
    package static let zoneRule: String =
        "has a time of day without a time zone; add its offset, as in 2026-12-18T09:30:00+01:00, or Z for UTC"
}

private struct TimeParser {
    var rest: ArraySlice<UInt8>

    /// Days since the epoch; negative before it.
    mutating func date() -> Int? {
        guard let year = number(digits: 4, in: 0...9999), skip("-"), let month = number(in: 1...12), skip("-"),
            let day = number(in: 1...31)
        else { return nil }
        // Shift by a multiple of 400 years, the calendar's cycle, because `CivilDate` starts in 1970.
        let shifted = CivilDate(year: year + 2000, month: month, day: day)
        guard CivilDate(daysSinceEpoch: shifted.daysSinceEpoch) == shifted else { return nil }
        return shifted.daysSinceEpoch - CivilDate(year: 1970 + 2000, month: 1, day: 1).daysSinceEpoch
    }

    /// Milliseconds since midnight UTC of the date. The offset can move them into an adjacent day.
    mutating func time() -> Int? {
        guard skip("Tt "), let hour = number(in: 0...23), skip(":"), let minute = number(in: 0...59),
            let milliseconds = skip(":") ? seconds() : 0, let offset = offsetMinutes()
        else { return nil }
        let minutes = hour * 60 + minute - offset
        // Only the last minute of a UTC day can have a leap second.
        guard milliseconds < 60_000 || (minutes + 1).isMultiple(of: 24 * 60) else { return nil }
        return minutes * 60_000 + milliseconds
    }

    /// The seconds and their fraction, in milliseconds.
    private mutating func seconds() -> Int? {
        guard let second = number(in: 0...60) else { return nil }
        var (milliseconds, weight) = (second * 1000, 1000)
        guard skip(".") else { return milliseconds }
        while let digit = digit() {
            weight /= 10
            milliseconds += digit * weight
        }
        return weight < 1000 ? milliseconds : nil
    }

    private mutating func offsetMinutes() -> Int? {
        if rest.isEmpty || skip("Zz") { return 0 }
        let sign = rest.first == UInt8(ascii: "-") ? -1 : 1
        // Accept a space for "+", as in an unescaped URL. The minutes are optional, because PostgreSQL omits them.
        guard skip("+- "), let hours = number(in: 0...23),
            let minutes = skip(":") || !rest.isEmpty ? number(in: 0...59) : 0
        else { return nil }
        return sign * (hours * 60 + minutes)
    }

    /// Skips the next byte if it is one of `characters`.
    private mutating func skip(_ characters: String) -> Bool {
        guard let byte = rest.first, characters.utf8.contains(byte) else { return false }
        rest = rest.dropFirst()
        return true
    }

    private mutating func digit() -> Int? {
        guard let byte = rest.first, byte &- UInt8(ascii: "0") < 10 else { return nil }
        rest = rest.dropFirst()
        return Int(byte - UInt8(ascii: "0"))
    }

    private mutating func number(digits: Int = 2, in range: ClosedRange<Int>) -> Int? {
        var value = 0
        for _ in 0..<digits {
            guard let digit = digit() else { return nil }
            value = value * 10 + digit
        }
        return range.contains(value) ? value : nil
    }
}
