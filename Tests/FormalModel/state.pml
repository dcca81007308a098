/* The state of a cluster, and the questions that the actions and the properties ask about it. */

/* Nodes. A set of nodes is a bit mask. */
#define A 0
#define B 1
#define C 2
#define WITNESS 3
#define NODES 4
#define NOBODY 255
#define name(n) ((n) == WITNESS -> 'W' : 'A' + (n))

#define only(n) (1 << (n))
#define contains(set, n) (((set) >> (n)) & 1)
#define without(set, n) ((set) & ~only(n))
#define count(set) (contains(set, A) + contains(set, B) + contains(set, C) + contains(set, WITNESS))
#define quorum(voters) (count(voters) / 2 + 1)
#define isQuorum(set, voters) (count((set) & (voters)) >= quorum(voters))
/* The set of the nodes `n` for which `test(argument, n)` is true. */
#define nodesWhere(test, argument) \
    (test(argument, A) * only(A) | test(argument, B) * only(B) | test(argument, C) * only(C) \
        | test(argument, WITNESS) * only(WITNESS))

/*
 * All entries that were ever appended form a tree, and are numbered in the order of their creation. A log is the path
 * from entry 0 to its last entry, and is stored as the number of that entry. `ChainValue` identifies a log in the same
 * way. Along one path, a higher number means a higher index.
 */
typedef Entry {
    byte id;      /* Its index, which is the ID of its message */
    byte previous;
    byte term;
    byte path;    /* This entry and all before it, as a bit mask */
    byte epoch;
    /* The membership in force. A member that is not among the voters is a learner. */
    byte members;
    byte voters;  /* Includes the witness */
    byte change;  /* The entry that set this membership */
    byte formerVoters
}
Entry entry[ENTRIES];
byte entryCount = 1;

#define holds(log, e) contains(entry[log].path, e)
#define isUpToDate(log, other) \
    (entry[log].term > entry[other].term || entry[log].term == entry[other].term && (log) >= (other))
#define takesAll(voters) (quorum(voters) == count(voters))

/* Only a node's disk, and the epoch that it is joining. A leader's memory is in its `Leadership`. */
typedef Node {
    byte term;
    byte log;
    byte epoch;             /* Differs from the epoch of its log while the node is joining */
    byte leading = NOBODY   /* The number of its current leadership */
}
Node node[NODES];

#define isJoining(n) (node[n].epoch != entry[node[n].log].epoch)
#define isDataVoter(log, n) ((n) != WITNESS && contains(entry[log].voters, n))

/* One node's time as the leader. The record outlives it, because its appends may still be in the network. */
typedef Leadership {
    byte leader = NOBODY;
    byte term;
    byte log;             /* Includes the entries that are not on the leader's disk yet */
    byte termStart;       /* Its no-op */
    byte commit;
    byte match[NODES];    /* What each node has acknowledged. For the leader: what it has synced. */
    bool isBackupInSync;
    byte backupGoal;      /* `BackupSyncState.witnessSent` */
    byte witnessLimit;    /* Appends up to this entry may be on their way to the witness. */
    byte withheld         /* The change of a pending `QuorumRelaxation`, or 0 */
}
Leadership leadership[LEADERSHIPS];
byte leadershipCount;

#define isCurrent(l) (leadership[l].leader != NOBODY && node[leadership[l].leader].leading == (l))
#define latest(l) entry[leadership[l].log]
#define isReady(l) (leadership[l].commit >= leadership[l].termStart)
#define backups(l) without(without(latest(l).voters, WITNESS), leadership[l].leader)
#define hasBackup(l) \
    (contains(latest(l).voters, WITNESS) && contains(latest(l).voters, leadership[l].leader) && backups(l) != 0)
#define backup(l) (contains(backups(l), A) -> A : (contains(backups(l), B) -> B : C))

/* Epoch 0 is the initial one, and each forced promotion adds one. */
typedef Epoch {
    byte parent = NOBODY;
    byte fork;    /* The last entry that it shares with its parent */
    byte start;   /* Its first entry */
    bool isMarked;  /* `Epoch.mayLackEntries` */
    bool isLossAccepted;
    /* The entries that its leaders have committed, and may have acknowledged to a client, as a bit mask */
    byte committed = 1;
    /* Those of them whose copies a leader counted. The others were committed with a later entry. */
    byte counted
}
Epoch epoch[EPOCHS];
byte epochCount = 1;

#define committedIn(log) epoch[entry[log].epoch].committed
#define countedIn(log) epoch[entry[log].epoch].counted
#define isChangeCommitted(log) contains(committedIn(log), entry[log].change)

byte electionCount, proposalCount, changeCount;
/* The nodes that an operator has tried to remove, and those that one has promoted */
byte removed, promoted;
