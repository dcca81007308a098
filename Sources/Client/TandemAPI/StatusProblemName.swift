/// The name of a problem or notice in `/status`. `/problems/NAME` explains it.
package enum StatusProblemName: String, CaseIterable, Sendable {
    case certificateExpiring = "certificate-expiring"
    case cleaningPaused = "cleaning-paused"
    case clockOff = "clock-off"
    case connectionsFull = "connections-full"
    case consumerStuck = "consumer-stuck"
    case credentialsUnreadable = "credentials-unreadable"
    case degraded
    case differentMembers = "different-members"
    case diskFilling = "disk-filling"
    case diskFull = "disk-full"
    case diskSlow = "disk-slow"
    case diskStalled = "disk-stalled"
    case erasureOverdue = "erasure-overdue"
    case formatHeld = "format-held"
    case forming
    case historyDiffers = "history-differs"
    case hookKeyAsymmetric = "hook-key-asymmetric"
    case indexing
    case joining
    case keepHoldsLog = "keep-holds-log"
    case learnerWaiting = "learner-waiting"
    case memberDistant = "member-distant"
    case memberStalled = "member-stalled"
    case memberUnreachable = "member-unreachable"
    case mixedVersions = "mixed-versions"
    case noFaultTolerance = "no-fault-tolerance"
    case noPrimary = "no-primary"
    case noReserve = "no-reserve"
    case notAMember = "not-a-member"
    case oldSecretInUse = "old-secret-in-use"
    case overloaded
    case promotedApart = "promoted-apart"
    case promoting
    case providerUnavailable = "provider-unavailable"
    case recipientFull = "recipient-full"
    case recurringBlocked = "recurring-blocked"
    case repairing
    case replicationBlocked = "replication-blocked"
    case rulesPaused = "rules-paused"
    case secretDiffers = "secret-differs"
    case stateFilling = "state-filling"
    case stateFull = "state-full"
    case subjectRefused = "subject-refused"
    case unhandledRemoved = "unhandled-removed"

    /// Whether `/status` lists it in `notices`. Scripts and alerts treat a node with any `problems` as unhealthy.
    package var isNotice: Bool {
        [
            .formatHeld, .keepHoldsLog, .learnerWaiting, .memberDistant, .noFaultTolerance, .oldSecretInUse,
            .recipientFull, .recurringBlocked, .rulesPaused, .subjectRefused,
        ].contains(self)
    }
}
