/* Forced promotion, and what the other nodes do when they hear from the promoted one. */

hidden byte kept;
hidden byte isLossy;

/* MembershipHistory.takesAllVoters */
#define needsAllVoters(log, knowsChange) \
    (takesAll(entry[log].voters) && (takesAll(entry[log].formerVoters) || knowsChange || !RULE(CHECK_FORMER_VOTERS)))

/* RaftNode.refusal(of:). Operators never both remove and promote a node. */
#define mayPromote(n) \
    (epochCount <= promotionsMax && contains(entry[node[n].log].members & ~removed, n) && !isJoining(n))
/* RaftNode.mayLackAfter. The operator accepts the loss that the node reports. */
#define mayLack(n, knowsChange) \
    (!needsAllVoters(node[n].log, knowsChange) && RULE(REPORT_LOSS) \
        || !isDataVoter(node[n].log, n) && RULE(REPORT_LEARNER_LOSS))

#define failedToCommit(l, e) (entry[e].term == leadership[l].term && (e) > leadership[l].commit)

/* RaftNode.lastRecoverable: a former leader leaves out the entries that it failed to commit. */
inline leaveOutFailedEntries(n) {
    for (i : 0 .. leadershipCount - 1) {
        do
        :: leadership[i].leader == n && latest(i).epoch == node[n].epoch && failedToCommit(i, kept) ->
            kept = entry[kept].previous
        :: else -> break
        od
    }
}

/*
 * RaftNode.promote, IDSkip.perform. The node sends nothing until the new epoch is durable, so this is one step. After a
 * restart, it knows neither the commit index nor that it has led.
 */
inline promote(n, hasRestarted) {
    isLossy = mayLack(n, (!hasRestarted && isChangeCommitted(node[n].log)));
    printf("%c is promoted; loss accepted: %d\n", name(n), isLossy);
    kept = node[n].log;
    if
    :: isLossy && !hasRestarted -> leaveOutFailedEntries(n)
    :: else
    fi;
    promoted = promoted | only(n);
    epoch[epochCount].parent = node[n].epoch;
    epoch[epochCount].fork = node[n].log;
    epoch[epochCount].start = entryCount;
    epoch[epochCount].isLossAccepted = isLossy;
    epoch[epochCount].isMarked =
        (isDataVoter(node[n].log, n) -> isLossy && RULE(LOSS_PROVES_NOTHING) : RULE(LEARNER_PROVES_NOTHING));
    node[n].epoch = epochCount;
    node[n].term++;
    becomeLeader(n);
    /* Membership.left(to:epoch:) */
    appendMembership(current);
    entry[e].members = without(entry[e].members, WITNESS);
    entry[e].voters = only(n);
    entry[e].epoch = epochCount;
    entry[e].previous = kept;
    entry[e].path = entry[kept].path | only(e);
    /* IDSkip.target follows the clock, which is far ahead of every log. */
    entry[e].id = (isLossy && RULE(SKIP_IDS) -> epochCount * ENTRIES : entry[e].id);
    epochCount++;
    sync(current)
}

#define theirs(l) epoch[latest(l).epoch]

/*
 * RaftNode.didCommitsNeedPromotedNode. The node also compares its commit index with the fork. That proves nothing,
 * because uncommitted entries can make the promoted node's log arbitrarily long.
 */
#define didCommitsNeedPromotedNode(n, l) \
    (needsAllVoters(node[n].log, isChangeCommitted(node[n].log)) && !theirs(l).isMarked)
/* RaftNode.store for entries, and RaftNode.hasAllAcknowledgedEntries for the snapshot of a promotion with loss */
#define forkCovers(n, l) \
    (theirs(l).isLossAccepted -> isUpToDate(theirs(l).fork, node[n].log) : holds(theirs(l).fork, node[n].log))
/* RaftNode.mayAccept(_:from:in:). A node that may not join stops with a `Divergence`. */
#define mayJoin(n, l) \
    ((theirs(l).parent == node[n].epoch || !RULE(JOIN_ONLY_CHILD) && latest(l).epoch > 0) \
        && (forkCovers(n, l) || didCommitsNeedPromotedNode(n, l) || !RULE(KEEP_ACKNOWLEDGED_TAIL)))

/* RaftNode.join */
inline join(n, l) {
    printf("%c joins epoch %d\n", name(n), latest(l).epoch);
    becomeFollower(n);
    node[n].epoch = latest(l).epoch;
    if
    :: holds(node[n].log, theirs(l).fork) -> store(n, theirs(l).fork)
    :: else
    fi
}
