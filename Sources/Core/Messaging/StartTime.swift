/// The time from which to read messages.
public enum StartTime: Hashable, Sendable, CustomStringConvertible {
    /// This long before the request, by the cluster's clock.
    case ago(Duration)
    /// A fixed time, which may be in the future.
    case at(Timestamp)

    /// The accepted forms, for error messages.
    package static let forms =
        "a time such as 2026-12-18T09:30:00Z, a UTC date such as 2026-12-18, or an age such as 10m, 2h or 7d"

    /// Parses one of `forms`.
    package init?(lenient text: String) {
        guard let time = Duration(shortForm: text).map(Self.ago) ?? Timestamp(unambiguous: text).map(Self.at) else {
            return nil
        }
        self = time
    }

    /// The value of the `since` parameter: a duration such as `10m`, or an RFC 3339 time.
    public var description: String {
        switch self {
        case .ago(let duration): duration.shortForm
        case .at(let time): time.description
        }
    }

    /// The time, unless it is relative.
    package var fixed: Timestamp? { if case .at(let time) = self { time } else { nil } }

    /// Whether the message is older than a fixed start time. Always false for a relative start time.
    package func excludes(_ message: Message) -> Bool { fixed.map { message.timestamp < $0 } ?? false }

    package func resolved(at now: Timestamp) -> Timestamp {
        switch self {
        case .at(let time): return time
        case .ago(let duration):
            let now = now.millisecondsSinceEpoch
            return Timestamp(millisecondsSinceEpoch: now - min(now, UInt64(duration / .milliseconds(1))))
        }
    }
}
