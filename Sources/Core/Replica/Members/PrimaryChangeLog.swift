import TandemRaft

/// Decides which changes of the primary are logged.
///
/// A backup that hears its primary, but can't connect to it, loses and finds it with every forwarded request.
struct PrimaryChangeLog {
    /// The minimum time between two logged losses of one primary in one term.
    static let repeatInterval = Duration.seconds(10)

    /// The last primary that this node knew.
    private var known: (primary: NodeID, term: Term)?
    /// When the loss of `known` was last logged.
    private var lossLoggedAt: Instant?
    /// Whether the last line says that there is no primary. The primary's return must then be logged too.
    private var showsNone = false

    /// - Parameter primary: nil if this node has lost its primary.
    /// - Returns: whether to log the change.
    mutating func record(_ primary: NodeID?, in term: Term, now: Instant) -> Bool {
        guard let primary else {
            let isRecent = lossLoggedAt.map { now.since($0) < Self.repeatInterval } ?? false
            if isRecent, term == known?.term { return false }
            lossLoggedAt = now
            showsNone = true
            return true
        }
        let isNew = primary != known?.primary || term != known?.term
        if isNew {
            known = (primary, term)
            lossLoggedAt = nil
        }
        let endsLoggedLoss = exchange(&showsNone, with: false)
        return isNew || endsLoggedLoss
    }
}
