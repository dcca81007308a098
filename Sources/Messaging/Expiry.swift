import Coding

/// How long a message is good for. Afterwards nobody is given it, and it is soon removed.
public enum Expiry: Hashable, Sendable {
    /// For this long after the primary took the message.
    case after(Duration)
    case at(Timestamp)

    /// Reads `10m`, or a time as people write it; nil for anything else.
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
    /// `10m`, or a time as `Timestamp` writes it.
    public var description: String {
        switch self {
        case .after(let duration): duration.shortForm
        case .at(let moment): moment.description
        }
    }

    /// Reads what `description` writes, and other whole units, such as `90s`.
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
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let expiry = Expiry(text) else {
            throw DecodingError.dataCorruptedError(
                in: container,
                debugDescription: "neither a duration such as 10m nor an RFC 3339 UTC time with milliseconds: \(text)"
            )
        }
        self = expiry
    }

    /// Writes the same.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

/// The bytes of an expiry in a command: form (1 byte; 0 = a moment, 1 = so long after the clock reading), milliseconds
/// (8 bytes).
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
    /// Later moments than can be written count as the latest one.
    mutating func expiry() throws(ByteCodingError) -> Expiry {
        let form = try number(bytes: 1)
        let milliseconds = min(try number(bytes: 8), Timestamp.latest.millisecondsSinceEpoch)
        guard form <= 1 else { throw ByteCodingError("unsupported expiry type \(form)") }
        return form == 0
            ? .at(Timestamp(millisecondsSinceEpoch: milliseconds)) : .after(.milliseconds(Int64(milliseconds)))
    }
}
