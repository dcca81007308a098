import TandemCoding

/// When a message expires. An expired message is not delivered, and is removed later.
public enum Expiry: Hashable, Sendable {
    /// This long after the primary accepted the message, or after a scheduled or recurring message was due.
    case after(Duration)
    case at(Timestamp)

    /// Parses a duration such as `10m`, or a time in lenient RFC 3339; nil for anything else.
    package init?(lenient text: String) {
        if let duration = Duration(shortForm: text), duration > .zero {
            self = .after(duration)
        } else if let moment = Timestamp(lenient: text) {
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

/// The encoding of an expiry in a command: form (1 byte; 0 = an absolute time, 1 = relative to the message's
/// timestamp), milliseconds (8 bytes).
extension Expiry {
    static let byteCount = 9

    func append(to payload: inout [UInt8]) {
        switch self {
        case .at(let moment):
            payload.append(littleEndian: 0, bytes: 1)
            payload.append(littleEndian: moment.millisecondsSinceEpoch, bytes: 8)
        case .after(let duration):
            payload.append(littleEndian: 1, bytes: 1)
            payload.append(littleEndian: UInt64(max(duration, .zero) / .milliseconds(1)), bytes: 8)
        }
    }
}

extension ByteReader {
    /// Times after `Timestamp.latest` are clamped to it.
    mutating func expiry() throws(ByteCodingError) -> Expiry {
        let form = try number(bytes: 1)
        let milliseconds = min(try number(bytes: 8), Timestamp.latest.millisecondsSinceEpoch)
        guard form <= 1 else { throw ByteCodingError("unsupported expiry type \(form)") }
        return form == 0
            ? .at(Timestamp(millisecondsSinceEpoch: milliseconds)) : .after(.milliseconds(Int64(milliseconds)))
    }
}
