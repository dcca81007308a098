import TandemCoding

/// A cron expression with five fields, as in crontab(5). Times are in seconds since 1970.
package struct CronExpression: Hashable, Sendable {
    private struct Field {
        let name: String
        let range: ClosedRange<Int>
        /// The names of the values, from the lowest one.
        var names: [String] = []

        static let minute = Field(name: "minute", range: 0...59)
        static let hour = Field(name: "hour", range: 0...23)
        static let day = Field(name: "day of the month", range: 1...31)
        static let month = Field(
            name: "month",
            range: 1...12,
            names: [
                "JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE", "JULY", "AUGUST", "SEPTEMBER", "OCTOBER",
                "NOVEMBER", "DECEMBER",
            ]
        )
        /// Both 0 and 7 are Sunday.
        static let weekday = Field(
            name: "day of the week",
            range: 0...7,
            names: ["SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY", "SUNDAY"]
        )

        var isDay: Bool { name == Self.day.name || name == Self.weekday.name }

        /// The text with `*` for `?`, and with three letters for each full name.
        func standardized(_ text: Substring) -> Substring {
            guard text != "?" || !isDay else { return "*" }
            var result = ""
            var rest = text
            while !rest.isEmpty {
                let word = rest.prefix(max(1, rest.prefix(while: \.isLetter).count))
                result += names.contains(word.uppercased()) ? word.prefix(3) : word
                rest = rest.dropFirst(word.count)
            }
            return result[...]
        }
    }

    /// A day that is given by its position in the month.
    fileprivate enum RelativeDay {
        /// `L` and `LW`, as the day of the month.
        case last, lastWorkday
        /// `FRI#2`, as the day of the week.
        case weekday(Int, ordinal: Int)
        /// `5L`, as the day of the week.
        case lastWeekday(Int)

        static let ordinals: ClosedRange<Int> = 1...5

        /// It is above the bits of the field's plain values.
        var bit: Int {
            switch self {
            case .last: 32
            case .lastWorkday: 33
            case .weekday(let weekday, let ordinal): 8 * ordinal + weekday % 7
            case .lastWeekday(let weekday): 48 + weekday % 7
            }
        }
    }

    /// The normalized expression, which is stored.
    package let text: String
    // Each field has one bit for each of its values. The day fields also have those of `RelativeDay`.
    private let minutes: UInt64
    private let hours: UInt64
    private let days: UInt64
    private let months: UInt64
    private let weekdays: UInt64
    /// If neither day field starts with `*`, a day needs to match only one of them.
    private let matchesEitherDay: Bool

    private static let bytesMax: Int = 512
    private static let secondsPerDay: Int = 86_400
    /// The rarest day, 29 February on one day of the week, recurs within 40 years.
    private static let searchedDays: Int = 41 * 366
    /// More than any clock change.
    private static let shiftMax: Int = 2 * secondsPerDay
    private static let macros: KeyValuePairs<String, String> = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]

    // MARK: Parsing

    package init(_ text: String) throws(CronError) {
        guard text.utf8.count <= Self.bytesMax else { throw CronError("is longer than \(Self.bytesMax) bytes") }
        let given = try Self.fields(of: text)
        let fields = zip([Field.minute, .hour, .day, .month, .weekday], given).map { $0.standardized($1) }
        self.text = fields == given ? text : fields.joined(separator: " ")
        minutes = try Self.values(fields[0], of: .minute)
        hours = try Self.values(fields[1], of: .hour)
        days = try Self.values(fields[2], of: .day)
        months = try Self.values(fields[3], of: .month)
        let week = try Self.values(fields[4], of: .weekday)
        weekdays = week | (week.has(7) ? 1 : 0)
        matchesEitherDay = !fields[2].hasPrefix("*") && !fields[4].hasPrefix("*")
        guard firstLocalTime(from: 0) != nil else {
            throw CronError("never fires, because none of its months has such a day")
        }
    }

    private static func fields(of text: String) throws(CronError) -> [Substring] {
        let words: [Substring] = text.split(whereSeparator: \.isWhitespace)
        if words.count == 1, words[0].hasPrefix("@") {
            guard let macro = macros.first(where: { $0.key == words[0].lowercased() }) else {
                throw CronError("is not one of \(macros.map(\.key).joined(separator: ", "))")
            }
            return macro.value.split(separator: " ")
        }
        if let first = words.first, first.hasPrefix("CRON_TZ=") || first.hasPrefix("TZ=") {
            let zone = String(first.drop { $0 != "=" }.dropFirst()).excerpt
            throw CronError("starts with a time zone; remove it, and give \"\(zone)\" as timeZone (--time-zone)")
        }
        guard words.count == 5 else {
            let advice =
                words.count > 5
                ? "remove any seconds from the start, and any year or command from the end; name the days of the "
                    + "week, because other schedulers number them differently"
                : "for an interval such as 30s, use every"
            throw CronError(
                "must have 5 fields (minute, hour, day of the month, month, day of the week), such as "
                    + "\"30 2 * * MON-FRI\", but has \(words.count); \(advice)"
            )
        }
        return words
    }

    private static func values(_ list: Substring, of field: Field) throws(CronError) -> UInt64 {
        var bits: UInt64 = 0
        for item in list.split(separator: ",", omittingEmptySubsequences: false) {
            if let day = try relativeDay(item, of: field) {
                bits |= 1 << day.bit
                continue
            }
            let parts: [Substring] = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            let hasStep = parts.count == 2
            guard let step = hasStep ? number(parts[1]) : 1, (1...field.range.count).contains(step) else {
                throw CronError(
                    "has \"\(String(item).excerpt)\" as the \(field.name); a step must be from 1 to "
                        + "\(field.range.count), so use every for a longer interval"
                )
            }
            let range = try range(parts[0], of: field, hasStep: hasStep)
            for value in stride(from: range.lowerBound, through: range.upperBound, by: step) { bits |= 1 << value }
        }
        return bits
    }

    /// Nil unless the field is one of the day fields, and the item has `L` or `#`.
    private static func relativeDay(_ item: Substring, of field: Field) throws(CronError) -> RelativeDay? {
        let text = item.uppercased()
        guard field.isDay, text.contains("L") || text.contains("#") else { return nil }
        let cause = "has \"\(String(item).excerpt)\" as the \(field.name); "
        if field.name == Field.day.name {
            if text == "L" { return .last }
            if text == "LW" { return .lastWorkday }
            throw CronError(cause + "use L for the last day, or LW for the last one from Monday to Friday")
        }
        let parts: [Substring] = text.split(separator: "#", omittingEmptySubsequences: false)
        if text.hasSuffix("L"), let weekday = try? value(text.dropLast(), of: field) { return .lastWeekday(weekday) }
        if parts.count == 2, let weekday = try? value(parts[0], of: field), let ordinal = number(parts[1]),
            RelativeDay.ordinals.contains(ordinal)
        {
            return .weekday(weekday, ordinal: ordinal)
        }
        throw CronError(cause + "use one day, such as 5L for the last Friday, or FRI#1 to FRI#5 for the first to fifth")
    }

    private static func range(_ text: Substring, of field: Field, hasStep: Bool) throws(CronError)
        -> ClosedRange<Int>
    {
        guard text != "*" else { return field.range }
        let ends: [Substring] = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        let first = try value(ends[0], of: field)
        guard ends.count == 2 else { return first...(hasStep ? field.range.upperBound : first) }
        var last = try value(ends[1], of: field)
        // FRI-SUN ends with the second Sunday.
        if last < first, last == 0, field.range == Field.weekday.range { last = 7 }
        guard first <= last else {
            throw CronError(
                "has the descending range \"\(String(text).excerpt)\" as the \(field.name); list two ranges"
            )
        }
        return first...last
    }

    private static func value(_ text: Substring, of field: Field) throws(CronError) -> Int {
        if let value = number(text), field.range.contains(value) { return value }
        if let position = field.names.firstIndex(where: { $0.prefix(3) == text.uppercased() }) {
            return field.range.lowerBound + position
        }
        let names = field.names.isEmpty ? "" : ", or a name such as \(field.names[1].prefix(3))"
        let bounds = "\(field.range.lowerBound) to \(field.range.upperBound)"
        throw CronError("has \"\(String(text).excerpt)\" as the \(field.name); use * or \(bounds)\(names)")
    }

    private static func number(_ text: Substring) -> Int? { text.allSatisfy(\.isNumber) ? Int(text) : nil }

    /// Whether it has `L` or `#`.
    private var hasRelativeDays: Bool {
        days >> Field.day.range.upperBound > 1 || weekdays >> Field.weekday.range.upperBound > 1
    }

    /// How often it fires on a matching day without a clock change.
    package var timesPerDay: Int { minutes.nonzeroBitCount * hours.nonzeroBitCount }

    // MARK: Searching

    /// The first time after `time` at which the expression fires.
    ///
    /// A local time that a clock change skips fires at the change, and one that it repeats fires only the first time.
    /// An expression for every hour names no time of day, so it keeps its rhythm through a change instead.
    package func next(after time: Int, in zone: ZoneRules) -> Int? {
        let namesTimeOfDay = hours.nonzeroBitCount < Field.hour.range.count
        var earliest = time + 1
        while true {
            let period = zone.period(at: earliest)
            var local = earliest + period.offset
            if namesTimeOfDay, let start = period.start {
                // The local time that the clocks had reached before they changed.
                let reached = start + zone.period(at: start - 1).offset
                local = earliest == start ? reached : max(local, reached)
            }
            guard let match = firstLocalTime(from: max(local, 0)) else { return nil }
            let candidate = max(match - period.offset, earliest)
            guard let end = period.end, candidate >= end else { return candidate }
            // Skip the periods before a distant match, unless the next change may repeat local times before `local`.
            earliest = end - earliest > Self.shiftMax ? max(end, candidate - Self.shiftMax) : end
        }
    }

    /// The first matching minute that starts at `local` or later.
    private func firstLocalTime(from local: Int) -> Int? {
        var (day, minute) = ((local + 59) / 60).quotientAndRemainder(dividingBy: 24 * 60)
        let lastDay = day + Self.searchedDays
        while day <= lastDay {
            let date = CivilDate(daysSinceEpoch: day)
            if !months.has(date.month) {
                day = date.startOfNextMonth.daysSinceEpoch
            } else if matches(date), let found = firstMinuteOfDay(from: minute) {
                return day * Self.secondsPerDay + found * 60
            } else {
                day += 1
            }
            minute = 0
        }
        return nil
    }

    private func matches(_ date: CivilDate) -> Bool {
        let weekday = date.weekday
        var (isDay, isWeekday) = (days.has(date.day), weekdays.has(weekday))
        if hasRelativeDays {
            let daysLeft = date.startOfNextMonth.daysSinceEpoch - date.daysSinceEpoch - 1
            let isLastWorkday = weekday == 5 ? daysLeft <= 2 : daysLeft == 0 && (1...4).contains(weekday)
            if daysLeft == 0, days.has(.last) { isDay = true }
            if isLastWorkday, days.has(.lastWorkday) { isDay = true }
            if weekdays.has(.weekday(weekday, ordinal: (date.day + 6) / 7)) { isWeekday = true }
            if daysLeft < 7, weekdays.has(.lastWeekday(weekday)) { isWeekday = true }
        }
        return matchesEitherDay ? isDay || isWeekday : isDay && isWeekday
    }

    private func firstMinuteOfDay(from start: Int) -> Int? {
        let (hour, minute) = start.quotientAndRemainder(dividingBy: 60)
        if hours.has(hour), let found = minutes.firstBit(from: minute) { return hour * 60 + found }
        return hours.firstBit(from: hour + 1).map { $0 * 60 + minutes.trailingZeroBitCount }
    }
}

extension UInt64 {
    fileprivate func has(_ bit: Int) -> Bool { self >> bit & 1 == 1 }

    fileprivate func has(_ day: CronExpression.RelativeDay) -> Bool { has(day.bit) }

    fileprivate func firstBit(from bit: Int) -> Int? {
        self >> bit == 0 ? nil : bit + (self >> bit).trailingZeroBitCount
    }
}

extension CivilDate {
    /// 0 is Sunday. 1970 began on a Thursday.
    var weekday: Int { (daysSinceEpoch % 7 + 7 + 4) % 7 }

    var startOfNextMonth: CivilDate { CivilDate(year: year + month / 12, month: month % 12 + 1, day: 1) }
}
