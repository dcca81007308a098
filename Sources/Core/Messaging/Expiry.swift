/// When a message expires. An expired message is not delivered, and is removed later.
public enum Expiry: Hashable, Sendable {
    /// This long after the primary accepted the message, or after a scheduled or recurring message was due.
    case after(Duration)
    case at(Timestamp)

    /// Parses a duration such as `10m`, a date, or a time with its offset; nil for anything else.
    package init?(lenient text: String) {
        if let duration = Duration(shortForm: text), duration > .zero {
            self = .after(duration)
        } else if let moment = Timestamp(unambiguous: text) {
            self = .at(moment)
        } else {
            return nil
        }
    }

    /// When a message with this timestamp expires.
    package func moment(since timestamp: Timestamp) -> Timestamp {
        switch self {
        case .after(let duration):
            let milliseconds = timestamp.millisecondsSinceEpoch + UInt64(max(duration, .zero) / .milliseconds(1))
            return min(Timestamp(millisecondsSinceEpoch: milliseconds), .latest)
        case .at(let moment): return moment
        }
    }
}

extension Expiry: LosslessStringConvertible {
    /// A duration such as `10m`, or a time in the format of `Timestamp`.
    public var description: String {
        switch self {
        case .after(let duration): duration.shortForm
        case .at(let moment): moment.description
        }
    }

    /// Parses the format of `description`. A duration may use any unit, such as `90s`.
    public init?(_ description: String) {
        if let duration = Duration(shortForm: description), duration > .zero {
            self = .after(duration)
        } else if let moment = Timestamp(description) {
            self = .at(moment)
        } else {
            return nil
        }
    }
}

extension Expiry: Codable {
    /// Reads a duration such as `10m`, or a time.
    public init(from decoder: any Decoder) throws {
        let reason = "neither a duration such as 10m nor an RFC 3339 UTC time with milliseconds"
        try self.init(decoding: decoder, otherwise: reason)
    }

    /// Encodes `description` as a string.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
