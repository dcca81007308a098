/*
 * A model of Tandem's extensions of Raft: the witness, the replacement of a voter, and forced promotion. `check` runs
 * it with the bounds of each cluster. This file has the processes and most properties. Read state.pml first.
 *
 * Any node can crash, and any append can be lost, repeated or delayed, at every step. The properties are:
 * - Every later leader has each acknowledged entry, unless an operator accepted a loss. Even then, no other node
 *   deletes an entry whose commit may have counted its copy.
 * - Some voter can always be elected, and the witness is never ahead of all voters.
 * - A backup that counts as in sync can be elected without its primary.
 * - A promoted node gives no new entry the ID of an entry that was acknowledged in the epoch that it left.
 *
 * The model does not cover the following. The simulator samples the first three on the real code.
 * - Time and progress. It shows that an election is possible, not that it happens. It has no reads and no transfers.
 * - Plain Raft's details. An election is one step, so votes are never split or late. There are at most three voters,
 *   which is too few to need the rule that a leader commits an entry of its term before it changes the membership.
 * - Storage. It has no compaction, full disks, corruption, restored directories or reused names. A promotion with loss
 *   always skips IDs.
 * - Operators who both remove and promote a node, which can lose messages.
 * - All uses of an ID. Two promoted nodes can assign the same IDs. A promoted node can also keep an unacknowledged
 *   message whose ID the lost nodes gave to another one.
 */

#include "settings.pml"
#include "state.pml"
#include "actions.pml"
#include "promotion.pml"

/* What a leader does by itself */
proctype Leader(byte l) {
    do
    :: d_step { isCurrent(l) && proposalCount < proposalsMax -> propose(l) }
    :: d_step { isCurrent(l) && durable(l) != leadership[l].log -> sync(l) }
    :: d_step { isCurrent(l) && hasBackup(l) && durableLimit(l) > leadership[l].witnessLimit -> degrade(l) }
    od
}

#define isAddressed(l, n) \
    (leadership[l].leader != NOBODY && leadership[l].leader != (n) && contains(latest(l).members, n))

/* What a leader does to a node */
proctype Peer(byte l, n) {
    do
    :: d_step { isAddressed(l, n) && acceptsAppend(l, n) -> replicate(l, n) }
    :: d_step { isAddressed(l, n) && node[n].epoch != latest(l).epoch && mayJoin(n, l) -> join(n, l) }
    /* MembershipChange.add, .makeVoter, .remove and .makeLearner */
    :: d_step { mayChange(l) && n == WITNESS && mayAddWitness(l) -> changeMembership(l, n, true, true) }
    :: d_step { mayChange(l) && mayBecomeVoter(l, n) -> changeMembership(l, n, true, true) }
    :: d_step { mayChange(l) && mayLeave(l, n) && !contains(promoted, n) -> changeMembership(l, n, false, false) }
    :: d_step { mayChange(l) && mayLeave(l, n) && n != WITNESS -> changeMembership(l, n, true, false) }
    od
}

/* An election in which one node takes no part */
proctype Election(byte candidate, absent) {
    do
    :: d_step { electionCount < electionsMax && canWin(candidate, absent) -> elect(candidate, absent) }
    od
}

proctype Machine(byte n) {
    do
    :: d_step { mayPromote(n) -> promote(n, false) }
    :: d_step { mayPromote(n) -> promote(n, true) }
    /* A crash forgets the epoch that the node was joining. */
    :: d_step { isJoining(n) -> node[n].epoch = entry[node[n].log].epoch }
    od
}

hidden byte l1, l2, e1, e2, ancestor;

/* No acknowledged entry is lost, unless an operator has accepted a loss: every later leader has it. */
inline checkLeaders() {
    for (l1 : 0 .. leadershipCount - 1) {
        for (l2 : 0 .. leadershipCount - 1) {
            ancestor = latest(l2).epoch;
            do
            :: ancestor > latest(l1).epoch && !epoch[ancestor].isLossAccepted -> ancestor = epoch[ancestor].parent
            :: else -> break
            od;
            if
            :: (ancestor == latest(l1).epoch
                && (latest(l2).epoch != ancestor || leadership[l2].term >= leadership[l1].term)) ->
                assert(holds(leadership[l2].log, leadership[l1].commit))
            :: else
            fi
        }
    }
}

/* The ID of an entry that is acknowledged before or beside a promotion is not assigned again in the new epoch. */
inline checkIDs() {
    for (e1 : 1 .. entryCount - 1) {
        for (e2 : 1 .. entryCount - 1) {
            assert(entry[e1].id != entry[e2].id || epoch[entry[e2].epoch].parent != entry[e1].epoch
                || !contains(committedIn(e1), e1))
        }
    }
}

/* A node that has left the voters may campaign only until that is committed. */
#define isElectable(n) \
    (node[n].epoch == epochCount - 1 && canWin(n, NODES) \
        && (isDataVoter(node[n].log, n) || !isChangeCommitted(node[n].log)))
#define hasWitnessVote(last, n) (isDataVoter(last, n) && isUpToDate(node[n].log, last))

/* Some voter can always be elected, and some voter needs only the witness for that. */
inline checkElectable() {
    assert(isElectable(A) || isElectable(B) || isElectable(C));
    assert(epochCount > 1 || !contains(initialMembers, WITNESS) || nodesWhere(hasWitnessVote, node[WITNESS].log) != 0)
}

/* A backup that the latest leader counts as in sync can take over without that leader. */
inline checkBackup() {
    l1 = leadershipCount - 1;
    assert(!leadership[l1].isBackupInSync || canWin(backup(l1), leadership[l1].leader))
}

proctype Properties() {
    do
    :: d_step {
        checkLeaders();
        checkIDs();
        checkElectable();
        checkBackup()
    }
    od
}

init {
    byte x, y;
    atomic {
        d_step {
            readSettings();
            assert(electionsMax + promotionsMax < LEADERSHIPS && promotionsMax < EPOCHS);
            assert(electionsMax + proposalsMax + changesMax + promotionsMax < ENTRIES);
            entry[0].path = 1;
            /* A witness that is not among the voters has yet to be added. */
            entry[0].members = without(initialMembers, WITNESS) | initialVoters;
            entry[0].voters = initialVoters;
            entry[0].formerVoters = initialVoters;
            becomeLeader(A);
            leadership[0].termStart = 0;
            updateWitness(0)
        }
        run Properties();
        for (x : 0 .. electionsMax + promotionsMax) {
            run Leader(x);
            for (y : 0 .. NODES - 1) {
                if
                :: contains(initialMembers, y) -> run Peer(x, y)
                :: else
                fi
            }
        }
        for (x : A .. C) {
            run Machine(x);
            for (y : 0 .. NODES - 1) {
                if
                :: contains(initialMembers, x) && x != y -> run Election(x, y)
                :: else
                fi
            }
        }
    }
}
