public import Messaging

#if canImport(FoundationEssentials)
    public import FoundationEssentials
#else
    public import Foundation
#endif

extension Timestamp {
    /// Rounds a date to the nearest millisecond, and clamps it to the years 1970 to 9999.
    public init(_ date: Date) {
        let milliseconds = (date.timeIntervalSince1970 * 1000).rounded()
        let latest = Double(Timestamp.latest.millisecondsSinceEpoch)
        self.init(millisecondsSinceEpoch: milliseconds > 0 ? UInt64(min(milliseconds, latest)) : 0)
    }
}

extension Date {
    /// Creates the date of a timestamp.
    public init(_ timestamp: Timestamp) {
        self.init(timeIntervalSince1970: Double(timestamp.millisecondsSinceEpoch) / 1000)
    }
}

// Foundation's ISO 8601 style drops fractions of a millisecond, so a date would not equal its decoded copy.
extension Date {
    /// The calendar repeats every 400 years. Shifting by such cycles lets `Timestamp` handle dates before 1970.
    private static let cycleSeconds: Double = 146_097 * 86_400

    /// Parses the same forms as the server, but keeps the entire fraction.
    init?(rfc3339 text: String) {
        guard text.first?.isNumber == true, let year = Int(text.prefix(4)),
            let shifted = Timestamp(lenient: "\(2000 + year % 400)\(text.dropFirst(4))")
        else { return nil }
        let cycles = Double(year / 400 - 2000 / 400)
        let seconds = Double(shifted.millisecondsSinceEpoch / 1000) + cycles * Self.cycleSeconds
        self.init(seconds: seconds, digits: text.drop { $0 != "." }.dropFirst().prefix { $0.isNumber })
    }

    private init(seconds: Double, digits: Substring) {
        let fraction = Double("0.\(digits)") ?? 0
        if digits.count <= 6 {
            // Such a date usually comes from a Unix time, so round it the same way.
            self.init(timeIntervalSince1970: seconds + fraction)
        } else {
            self.init(timeIntervalSinceReferenceDate: seconds - Self.timeIntervalBetween1970AndReferenceDate + fraction)
        }
    }

    /// UTC with 3, 6 or 9 decimals: the fewest that keep the value. Nil outside the years 0 to 9999.
    var rfc3339: String? {
        let floor = timeIntervalSinceReferenceDate.rounded(.down)
        let seconds = floor + Self.timeIntervalBetween1970AndReferenceDate
        let cycles = (seconds / Self.cycleSeconds).rounded(.down)
        guard abs(cycles) < 10_000 / 400 else { return nil }
        let shifted = Timestamp(millisecondsSinceEpoch: UInt64(seconds - cycles * Self.cycleSeconds) * 1000).description
        guard let year = Int(shifted.prefix(4)).map({ $0 + 400 * Int(cycles) }), 0...9999 ~= year else { return nil }
        var digits: Substring = ""
        for scale in [1e3, 1e6, 1e9] {
            let fraction = min(((timeIntervalSinceReferenceDate - floor) * scale).rounded(), scale - 1)
            digits = String(Int(scale + fraction)).dropFirst()
            if Date(seconds: seconds, digits: digits) == self { break }
        }
        return "\(String(10_000 + year).dropFirst())\(shifted.dropFirst(4).prefix { $0 != "." }).\(digits)Z"
    }
}
