import TandemAPI
import TandemRaft

/// Distinguishes a catch-up from lag under write load.
///
/// A catch-up begins when the node starts, or hears from a primary after an absence. It ends when the node is ready.
struct CatchUpDetector {
    private var isCatchingUp = true
    private var lastContact: Instant?
    /// The last commit index that a primary reported. It remains the goal while the node waits for another primary.
    private var lastPrimaryCommit: UInt64 = 0

    /// A failover is usually shorter than this.
    private static let absenceMin = Duration.seconds(3)

    /// Sets `catchUpGoal` if the node has yet to apply entries of a catch-up.
    ///
    /// - Parameters:
    ///   - primaryCommit: the commit index that the primary reported; zero unless this node follows one.
    ///   - contact: when this node last heard from a primary, or was the primary.
    mutating func update(_ status: inout ReplicaStatus, primaryCommit: UInt64, contact: Instant?) {
        if let contact {
            if let lastContact, contact.since(lastContact) >= Self.absenceMin { isCatchingUp = true }
            lastContact = max(contact, lastContact ?? contact)
        }
        if status.isReady { isCatchingUp = false }
        // A removed or diverged node has no primary either, but it does not report that, and will never catch up.
        let awaitsPrimary = status.problems.contains { $0.name == .noPrimary }
        if !awaitsPrimary { lastPrimaryCommit = primaryCommit }
        let goal = max(lastPrimaryCommit, status.commitIndex)
        status.catchUpGoal = isCatchingUp && status.appliedIndex < goal ? goal : nil
    }
}

extension ReplicaStatus {
    package static let missingCarriesWarning: String =
        "This node has not finished catching up from a snapshot, so it may lack acknowledged messages with any id. "
        + "A backup file may have them, even an older one."

    /// Adds to `no-primary` that this node's catch-up from a snapshot was interrupted.
    mutating func warnAgainstPromotionIfIncomplete() {
        guard lacksCarries, let position = problems.firstIndex(where: { $0.name == .noPrimary }) else { return }
        problems[position].detail += " " + Self.missingCarriesWarning
    }
}
