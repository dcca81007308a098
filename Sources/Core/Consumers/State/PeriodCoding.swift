import Messaging
import TandemCoding

// A period is a flag for whether it has a filter, and then a nameless consumer at `through` with that filter.

extension [UInt8] {
    mutating func append(periods: [MessageFilter.Period]) {
        append(list: periods) { bytes, period in
            var settings = ConsumerSettings.omitted
            settings.filter = period.filter ?? MessageFilter()
            bytes.append(flag: period.filter != nil)
            bytes.append(consumer: Consumer(name: "", created: .zero, settings: settings, after: period.through))
        }
    }
}

extension ByteReader {
    mutating func periods() throws(ByteCodingError) -> [MessageFilter.Period] {
        var periods: [MessageFilter.Period] = []
        for _ in try items() {
            let (hasFilter, stored) = try (flag(), consumer())
            periods.append(MessageFilter.Period(hasFilter ? stored.settings.filter : nil, through: stored.after))
        }
        return periods
    }
}

extension [MessageFilter.Period] {
    var encodedSize: Int {
        var bytes: [UInt8] = []
        bytes.append(periods: self)
        return bytes.count
    }
}
