/*
 * What nodes and operators do. Each action is one atomic step, and names the Swift function that it stands for.
 *
 * No action is ever obliged to happen. That covers timeouts, lost messages, and nodes that are down or lost. A crash
 * needs no action either: a node that is elected again continues from its disk, without what it had not synced.
 *
 * `RULE(NAME)` is true, unless the check removes that rule to show that the properties need it.
 */

hidden byte i, e, set, newTerm, current;

/* MARK: The log */

/* RaftNode.becomeFollower */
inline becomeFollower(n) {
    if
    :: node[n].leading != NOBODY ->
        /* Forget what no longer matters, so that equivalent states are equal. */
        for (i : 0 .. NODES - 1) { leadership[node[n].leading].match[i] = 0 }
        leadership[node[n].leading].isBackupInSync = false;
        leadership[node[n].leading].backupGoal = 0;
        leadership[node[n].leading].termStart = 0;
        node[n].leading = NOBODY
    :: else
    fi
}

/* RaftNode.truncateLog, RaftNode.appendToLog */
inline store(n, newLog) {
    /* PROPERTY: to follow a promoted node, no node deletes an entry that it may have helped to commit. */
    assert(!isJoining(n) || (entry[node[n].log].path & ~entry[newLog].path & countedIn(node[n].log)) == 0);
    node[n].log = newLog
}

/* RaftLog.append. The entry is only in the leader's memory. */
inline append(l) {
    e = entryCount;
    entryCount++;
    entry[e].id = latest(l).id + 1;
    entry[e].previous = leadership[l].log;
    entry[e].term = leadership[l].term;
    entry[e].path = latest(l).path | only(e);
    entry[e].epoch = latest(l).epoch;
    entry[e].members = latest(l).members;
    entry[e].voters = latest(l).voters;
    entry[e].change = latest(l).change;
    entry[e].formerVoters = latest(l).formerVoters;
    leadership[l].log = e
}

/* RaftNode.appendMembership. The caller then sets the members of `entry[e]`. */
inline appendMembership(l) {
    append(l);
    entry[e].formerVoters = entry[e].voters;
    entry[e].change = e
}

/* MARK: Commits */

/* RaftNode.endOfAllVoters */
inline withholdRelaxation(l) {
    if
    :: (takesAll(latest(l).formerVoters) && !isChangeCommitted(leadership[l].log)
        && (count(latest(l).formerVoters) > 1 || RULE(WITHHOLD_SECOND_VOTER))
        && latest(l).change != epoch[latest(l).epoch].start
        && contains(latest(l).formerVoters, leadership[l].leader)) ->
        leadership[l].withheld = latest(l).change
    :: else -> leadership[l].withheld = 0
    fi
}

/* The former voters that could be promoted */
#define formerPair(l) (without(latest(l).formerVoters, WITNESS) & latest(l).members)
#define hasAcknowledged(l, n) (leadership[l].match[n] >= e)
#define isStored(l, n) holds(node[n].log, e)

/* QuorumRelaxation.isKnown */
inline releaseRelaxation(l) {
    e = leadership[l].withheld;
    set = nodesWhere(hasAcknowledged, l);
    if
    :: !RULE(LEADER_STORES_RELAXATION) -> set = set | only(leadership[l].leader)
    :: else
    fi;
    if
    :: (formerPair(l) & ~set) == 0 || without(set & ~formerPair(l), leadership[l].leader) != 0 ->
        leadership[l].withheld = 0
    :: else
    fi
}

/*
 * RaftNode.advanceLeaderCommit. While the backup is in sync, it has all that the witness has, so any majority is as
 * good as both voters.
 */
inline advanceCommit(l) {
    releaseRelaxation(l);
    for (e : leadership[l].commit + 1 .. leadership[l].log) {
        set = nodesWhere(hasAcknowledged, l);
        if
        :: (holds(leadership[l].log, e) && isQuorum(set, latest(l).voters)
            && (entry[e].term == leadership[l].term || !RULE(COMMIT_OWN_TERM))
            /* RaftNode.isOnFormerVoters */
            && (leadership[l].withheld == 0 || (formerPair(l) & ~set) == 0 || !RULE(COMMIT_ON_FORMER_PAIR))) ->
            printf("%c commits entry %d\n", name(leadership[l].leader), e);
            /* PROPERTY: the copies that a commit counts still exist, and one of them has the message. */
            assert(isQuorum(nodesWhere(isStored, l), latest(l).voters));
            assert(without(nodesWhere(isStored, l), WITNESS) != 0);
            leadership[l].commit = e;
            countedIn(e) = countedIn(e) | only(e);
            committedIn(e) = committedIn(e) | entry[e].path
        :: else
        fi
    }
}

/* MARK: The witness */

#define lesser(x, y) ((x) < (y) -> (x) : (y))
#define greater(x, y) ((x) > (y) -> (x) : (y))
#define durable(l) leadership[l].match[leadership[l].leader]
#define durableLimit(l) (RULE(WITNESS_GETS_DURABLE) -> durable(l) : leadership[l].log)

/* BackupSyncState.sentToWitness */
inline sendToWitness(l, limit) {
    leadership[l].witnessLimit = greater(leadership[l].witnessLimit, limit);
    leadership[l].backupGoal = greater(leadership[l].backupGoal, leadership[l].witnessLimit)
}

/* BackupSyncState.hasPassedWitness */
#define hasPassedWitness(l) \
    ((leadership[l].match[backup(l)] >= leadership[l].backupGoal || !RULE(BACKUP_PASSES_WITNESS)) \
        && (leadership[l].match[backup(l)] >= leadership[l].termStart || !RULE(BACKUP_REACHES_TERM)))

/* RaftNode.updateBackup, RaftNode.sendLimit, BackupSyncState.witnessLimit */
inline updateWitness(l) {
    leadership[l].isBackupInSync = hasBackup(l) && (leadership[l].isBackupInSync || hasPassedWitness(l));
    if
    :: !contains(latest(l).members, WITNESS) -> e = 0
    :: contains(latest(l).members, WITNESS) && !contains(latest(l).voters, leadership[l].leader) ->
        e = (RULE(LEAVER_LIMITS_WITNESS) -> lesser(leadership[l].match[backup(l)], durable(l)) : durable(l))
    :: leadership[l].isBackupInSync ->
        e = (RULE(WITNESS_GETS_COMMITTED) -> lesser(leadership[l].commit, durable(l)) : durable(l))
    /* Probing or rejoining: the witness gets nothing, so that the backup can overtake it. */
    :: hasBackup(l) && !leadership[l].isBackupInSync -> e = 0
    /* The leader is the only voter beside the witness. */
    :: else -> e = durableLimit(l)
    fi;
    sendToWitness(l, e)
}

/* RaftNode.takeReady: what a leader does after each event */
inline endTurn(l) {
    advanceCommit(l);
    updateWitness(l)
}

/*
 * BackupSyncState.markOutOfSync, at any moment. The witness gets the leader's entries, and the backup may then try to
 * rejoin at once.
 */
inline degrade(l) {
    printf("%c continues without its backup\n", name(leadership[l].leader));
    leadership[l].isBackupInSync = false;
    e = durableLimit(l);
    sendToWitness(l, e);
    endTurn(l)
}

/* MARK: Elections */

/* RaftNode.becomeLeader. The caller then appends the first entry of the term. */
inline becomeLeader(n) {
    becomeFollower(n);
    current = leadershipCount;
    leadershipCount++;
    node[n].leading = current;
    leadership[current].leader = n;
    leadership[current].term = node[n].term;
    leadership[current].log = node[n].log;
    leadership[current].match[n] = node[n].log;
    leadership[current].termStart = entryCount
}

/* RaftNode.mayCampaign. A node may not know that its own removal is committed. */
#define mayCampaign(n) \
    (!isJoining(n) && (isDataVoter(node[n].log, n) || (n) != WITNESS && contains(entry[node[n].log].formerVoters, n)))
/* RaftNode.mayAccept, RaftNode.isUpToDate */
#define grantsVote(candidate, n) \
    ((node[n].epoch == node[candidate].epoch || !RULE(IGNORE_OTHER_EPOCHS)) \
        && (isUpToDate(node[candidate].log, node[n].log) || (n) == WITNESS && !RULE(WITNESS_COMPARES_LOGS)))
#define electors(candidate, absent) \
    without(nodesWhere(grantsVote, candidate) & entry[node[candidate].log].voters, absent)
#define canWin(candidate, absent) \
    (mayCampaign(candidate) && isQuorum(electors(candidate, absent), entry[node[candidate].log].voters))

/* RaftNode.askForVotes, RaftNode.replyToVote, RaftNode.concludeElection */
inline elect(candidate, absent) {
    electionCount++;
    set = electors(candidate, absent) | only(candidate);
    newTerm = 0;
    for (e : 0 .. NODES - 1) { newTerm = (contains(set, e) && node[e].term >= newTerm -> node[e].term + 1 : newTerm) }
    for (e : 0 .. NODES - 1) {
        if
        :: contains(set, e) ->
            becomeFollower(e);
            node[e].term = newTerm
        :: else
        fi
    }
    becomeLeader(candidate);
    append(current);
    withholdRelaxation(current);
    printf("%c leads in term %d with entry %d\n", name(candidate), newTerm, leadership[current].log)
}

/* MARK: Replication */

/* RaftNode.mayAccept(_:from:in:) */
#define acceptsAppend(l, n) \
    (node[n].term <= leadership[l].term && (node[n].epoch == latest(l).epoch || !RULE(IGNORE_OTHER_EPOCHS)))
/* The last entry that the leader may have sent to a node: RaftNode.sendLimit, QuorumRelaxation.limit */
#define maySend(l, n, e) \
    (((n) != WITNESS || (e) <= leadership[l].witnessLimit) \
        && (leadership[l].withheld == 0 || (e) < leadership[l].withheld || contains(formerPair(l), n) \
            || holds(node[n].log, leadership[l].withheld) || !RULE(WITHHOLD_RELAXATION)))

/*
 * RaftNode.receive(_: AppendEntries), and the leader's RaftNode.receive(_: AppendEntries.Reply). The node stores one
 * more entry. The append may be old, so its leader may no longer lead.
 */
inline replicate(l, n) {
    becomeFollower(n);
    node[n].term = leadership[l].term;
    /* A promotion with loss has replaced the earlier entries with a snapshot. */
    e = (epoch[latest(l).epoch].isLossAccepted -> epoch[latest(l).epoch].start : 1);
    do
    :: e <= leadership[l].log && !(holds(leadership[l].log, e) && !holds(node[n].log, e)) -> e++
    :: else -> break
    od;
    if
    :: e <= leadership[l].log && maySend(l, n, e) ->
        printf("%c stores entry %d from %c\n", name(n), e, name(leadership[l].leader));
        store(n, e)
    :: else
    fi;
    if
    :: isCurrent(l) ->
        for (e : 1 .. leadership[l].log) {
            if
            :: holds(leadership[l].log, e) && holds(node[n].log, e) && maySend(l, n, e) -> leadership[l].match[n] = e
            :: else
            fi
        }
        endTurn(l)
    :: else
    fi
}

/* RaftNode.propose */
inline propose(l) {
    printf("%c appends entry %d\n", name(leadership[l].leader), entryCount);
    proposalCount++;
    append(l)
}

/* RaftNode.persisted: the leader syncs one more entry. */
inline sync(l) {
    e = node[leadership[l].leader].log + 1;
    do
    :: !holds(leadership[l].log, e) -> e++
    :: else -> break
    od;
    printf("%c syncs entry %d\n", name(leadership[l].leader), e);
    node[leadership[l].leader].log = e;
    leadership[l].match[leadership[l].leader] = e;
    endTurn(l)
}

/* MARK: Membership changes */

/* RaftNode.membership(after:) */
#define mayChange(l) \
    (changeCount < changesMax && isCurrent(l) && contains(latest(l).voters, leadership[l].leader) \
        && isReady(l) && (isChangeCommitted(leadership[l].log) || !RULE(ONE_CHANGE_AT_A_TIME)))
/* RaftNode.requireCaughtUp, Membership.keepsWitnessRules */
#define mayBecomeVoter(l, n) \
    (contains(latest(l).members & ~latest(l).voters, n) \
        && (leadership[l].match[n] >= leadership[l].termStart || !RULE(LEARNER_CATCHES_UP)) \
        && !(contains(latest(l).voters, WITNESS) && count(latest(l).voters) == 3))
#define mayLeave(l, n) (contains(latest(l).voters, n) && without(without(latest(l).voters, WITNESS), n) != 0)
/* Membership.changed(by:). A witness that was removed, or dropped by a promotion, returns only as a new node. */
#define mayAddWitness(l) \
    (count(latest(l).voters) == 2 && latest(l).epoch == 0 \
        && !contains(initialVoters | latest(l).voters | removed, WITNESS))

/* RaftNode.changeMembership, RaftNode.membershipChanged */
inline changeMembership(l, n, isMember, isVoter) {
    printf("%c appends entry %d: %c is member %d, voter %d\n", name(leadership[l].leader), entryCount, name(n),
        isMember, isVoter);
    changeCount++;
    removed = removed | !isMember * only(n);
    appendMembership(l);
    entry[e].members = without(entry[e].members, n) | isMember * only(n);
    entry[e].voters = without(entry[e].voters, n) | isVoter * only(n);
    leadership[l].isBackupInSync = false;
    if
    :: RULE(NEW_BACKUP_REACHES_CHANGE) -> leadership[l].backupGoal = leadership[l].log
    :: else -> leadership[l].backupGoal = 0
    fi;
    withholdRelaxation(l);
    endTurn(l)
}
