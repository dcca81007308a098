import TandemCoding

/// How a lease ran out without a reply from its worker, which may therefore still be running and resume it.
///
/// The raw values are stored on disk, as bits of an open message's state.
package enum LeaseExpiry: UInt8, CaseIterable, Sendable {
    /// The lease counts as a failed attempt.
    case counted = 0x10
    /// An outage may have kept the job from its worker, so the lease does not count.
    case interrupted = 0x20

    /// The text that users see. Formats before the seventh store only this, and released clients compare it.
    var reason: String {
        switch self {
        case .counted: "lease expired"
        case .interrupted: "lease expired after an outage; not counted as an attempt"
        }
    }

    init?(legacyReason: String?) {
        guard let legacyReason, !legacyReason.hasTooManyMarks,
            let expiry = Self.allCases.first(where: { $0.reason == legacyReason })
        else { return nil }
        self = expiry
    }
}
