package import TandemRaft

/// The violation of a rule.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    package enum Rule: String, CaseIterable, Sendable {
        // Rules for nodes.
        case oneLeaderATerm, oneVoteATerm, termGoesBack, commitGoesBack
        case logMatching, leaderCompleteness
        case committedWithoutQuorum, acknowledgedWithoutCopies, appliedBeforeDisk, promisedBeforeDisk
        case writesOutOfOrder, durableThingsLost, storageDiffers, damageServed, campaignsDamaged, forgetfulNodeHeard
        case originalThrownOut
        case witnessAhead, witnessActs, witnessPayload, witnessAwaited, committedWithoutBackup, backupMisjudged
        // Rules for the membership.
        case electedWithoutQuorum, membershipDiffers, changeTooSoon, operatorMisled
        case successorUnfit, wronglyPromoted
        case appliedDifferently, brokersDiffer, timestampGoesBack
        case nodeHalts, healthyNodeExits, nodeCannotStart
        // Rules for responses to clients.
        case idGivenTwice, acknowledgedMessageMissing, acknowledgedMessageMoved, messageTwice
        case refusedMessageAppears, unknownMessageTwice, batchTorn, stampDiffers, keyForgotten
        case realTimeOrder, readIsNoPrefix, staleRead, conditionIgnored, wronglyRefused
        // Rules for consumers.
        case leasedTwice, leasedAfterAck, leaseNotAllowed, messageSkipped, notStoredOnce, workerMisled, consumerStalls
        case expiredEarly, deliveredEarly, attemptMiscounted, deadLetterWrong, leasingInconsistent
        case expiredLeaseSent, jobWithheld
        // Rules for retention.
        case removedWrongly, survivorChanged, removedReappears, gapUnreported, onlyCopyCut, diskNotFreed, notErased
        case retentionInconsistent, noRest
        // Rules while the fault of a minority lasts.
        case minorityStopsWrites, minorityStopsTrims
        // Rules for the end of a run.
        case noProgress, noConvergence, roleMissing, needlessElection
    }

    package var rule: Rule
    package var time: Instant
    package var explanation: String

    package init(_ rule: Rule, at time: Instant, _ explanation: String) {
        self.rule = rule
        self.time = time
        self.explanation = explanation
    }

    package var description: String { "\(rule.rawValue) at \(time.nanoseconds / 1_000_000) ms: \(explanation)" }
}
