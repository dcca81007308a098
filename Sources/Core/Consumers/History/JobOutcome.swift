/// How a message has left a consumer. The raw values are stored on disk, and the names appear in the API.
package enum JobOutcome: UInt8, Sendable {
    case unknown = 0
    case acked = 1
    case expired = 2
    case deleted = 3
    case dropped = 4
    case discarded = 5
    case skipped = 6
    case collapsed = 7
    case moved = 8
    /// Dropped by a lease, while the message is still stored. The API reports `dropped`. Since format 7.
    case beyondLimit = 9

    /// Whether the message itself is gone, so that no seek delivers it again.
    var endsMessage: Bool { self == .expired || self == .deleted || self == .dropped }
}
