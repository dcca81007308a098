package import TandemBroker

/// A row of `ConsumerSettings.table`.
package struct ConsumerSetting: Sendable {
    package typealias Property<Value> = any WritableKeyPath<ConsumerSettings, Value> & Sendable

    /// The type of a setting, its property, and its valid values.
    package enum Kind: Sendable {
        /// An optional sender or recipient.
        case name(Property<ExactText?>)
        /// A list of recipients, which is unset if empty.
        case names(Property<[ExactText]>)
        case match
        /// Only true is stored, so the default must be false. Without `showsFalse`, responses omit false too.
        case flag(Property<Bool>, showsFalse: Bool = true)
        case number(Property<Int>, ClosedRange<Int>)
        case optionalNumber(Property<Int?>, ClosedRange<Int>)
        /// A number of bytes, which a request may also give with a unit.
        case size(Property<Int?>, ClosedRange<Int>)
        case duration(Property<Duration>, ClosedRange<Duration>)
        case optionalDuration(Property<Duration?>, ClosedRange<Duration>)
        case durations(Property<[Duration]>, ClosedRange<Duration>, count: ClosedRange<Int>)
        case rate(Property<LeaseRate?>)
        case labels
        case push
    }

    /// The name in the HTTP API.
    package let name: String
    /// Identifies the setting in the stored encoding.
    let tag: UInt8
    package let kind: Kind

    init(_ name: String, tag: UInt8, _ kind: Kind) {
        self.name = name
        self.tag = tag
        self.kind = kind
    }

    func validate(in settings: ConsumerSettings) throws(ConsumerError) {
        typealias Limits = ConsumerLimits
        switch kind {
        case .name(let property): try Limits.requireName(settings[keyPath: property], name)
        // The filter is validated as a whole, and a rate is always valid.
        case .flag, .names, .match, .rate: break
        case .optionalNumber(let property, let range), .size(let property, let range):
            if let number = settings[keyPath: property] { try Limits.require(number, in: range, name) }
        case .number(let property, let range): try Limits.require(settings[keyPath: property], in: range, name)
        case .duration(let property, let range): try require(settings[keyPath: property], in: range)
        case .optionalDuration(let property, let range):
            if let duration = settings[keyPath: property] { try require(duration, in: range) }
        case .durations(let property, let range, let count):
            try Limits.require(settings[keyPath: property].count, in: count, name, of: "items")
            for duration in settings[keyPath: property] { try require(duration, in: range) }
        case .labels:
            try Limits.require(settings.labels.count, in: 0...Limits.labelsMax, name, of: "items")
            try Limits.require(settings.labelBytes, in: 0...Limits.labelBytesMax, name, of: "bytes")
        case .push:
            guard let push = settings.push else { return }
            try Limits.require(push.url.utf8.count, in: 1...Limits.urlBytesMax, "push.url", of: "bytes")
            try Limits.require(push.secrets.count, in: ConsumerSettings.Push.secretsCount, "push.secrets", of: "items")
            for secret in push.secrets {
                try Limits.require(secret.utf8.count, in: 1...255, "push.secrets", of: "bytes each")
            }
            if push.secrets.isEmpty, push.headers.isEmpty {
                throw .invalid(field: "push.secrets", rule: "is missing; a receiver needs secrets or headers to trust")
            }
            typealias Push = ConsumerSettings.Push
            try Limits.require(push.headers.count, in: 0...Push.headersMax, "push.headers", of: "items")
            try Limits.require(push.headerBytes, in: 0...Push.headerBytesMax, "push.headers", of: "bytes")
            if let rate = push.rate { try Limits.require(rate, in: Push.rates, "push.rate") }
        }
    }

    private func require(_ duration: Duration, in range: ClosedRange<Duration>) throws(ConsumerError) {
        guard !range.contains(duration) else { return }
        throw .invalid(field: name, rule: "must be from \(range.lowerBound.shortForm) to \(range.upperBound.shortForm)")
    }
}
