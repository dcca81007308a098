/* The cluster to check, its bounds, and the rule to remove. `check` sets them for each run. */

/* Each safety rule has a switch. With any one of them removed, some property must fail. */

/* The witness */
#define WITNESS_COMPARES_LOGS 1      /* It votes only for a node that has all its entries. */
#define WITNESS_GETS_DURABLE 2       /* It gets only entries that the leader has synced. */
#define WITNESS_GETS_COMMITTED 3     /* While the backup is in sync, it gets only committed entries. */
#define BACKUP_PASSES_WITNESS 4      /* A backup is in sync only with all that was sent to the witness in this term, */
#define BACKUP_REACHES_TERM 5        /* and with the no-op, which outranks what earlier leaders sent. */
#define COMMIT_OWN_TERM 6            /* A leader commits by counting copies only an entry of its own term. */

/* Changes of the membership */
#define ONE_CHANGE_AT_A_TIME 7       /* A change waits for the commit of the previous one. */
#define LEAVER_LIMITS_WITNESS 8      /* A leader that leaves sends the witness only what the remaining voter has. */
#define NEW_BACKUP_REACHES_CHANGE 9  /* A new backup is in sync only with the change that made it a voter. */
#define LEARNER_CATCHES_UP 10        /* A learner becomes a voter only with the leader's no-op. */

/* A change that ends a pair, after which a commit no longer needs both voters */
#define COMMIT_ON_FORMER_PAIR 11     /* Until both have the change, a commit still needs both, */
#define WITHHOLD_RELAXATION 12       /* and no other node gets the change. */
#define LEADER_STORES_RELAXATION 13  /* The leader has the change only once it has synced it. */
#define WITHHOLD_SECOND_VOTER 14     /* The same holds if a single voter gets a second one. */

/* Forced promotion */
#define REPORT_LOSS 15               /* It requires --accept-loss unless every commit needed all voters, */
#define CHECK_FORMER_VOTERS 16       /* also before the latest change, if that may be uncommitted. */
#define REPORT_LEARNER_LOSS 17       /* A learner always requires --accept-loss. */
#define IGNORE_OTHER_EPOCHS 18       /* A node gives its vote and stores entries only within its own epoch. */
#define JOIN_ONLY_CHILD 19           /* It joins only an epoch that directly follows its own. */
#define KEEP_ACKNOWLEDGED_TAIL 20    /* It does not join if its entries after the fork may be acknowledged, */
#define LEARNER_PROVES_NOTHING 21    /* which, after the promotion of a learner, they may be even in a pair. */
#define LOSS_PROVES_NOTHING 22       /* The same holds after any loss: the promoted node may have been demoted. */
#define SKIP_IDS 23                  /* After a loss, new IDs begin far above all earlier ones. */

#define RULE(name) (removedRule != name)

hidden byte removedRule;
/* The initial membership, as sets of nodes */
hidden byte initialMembers, initialVoters;
/* How often each of these may happen */
hidden byte electionsMax, proposalsMax, changesMax, promotionsMax;

/* The sizes of the arrays. Bounds that exceed them fail the check. */
#define LEADERSHIPS 4
#define ENTRIES 8
#define EPOCHS 3

/* Reads the settings from the environment, because compiling the model takes longer than most runs. */
inline readSettings() {
    c_code {
        removedRule = atoi(getenv("REMOVED_RULE"));
        initialMembers = atoi(getenv("MEMBERS"));
        initialVoters = atoi(getenv("VOTERS"));
        electionsMax = atoi(getenv("ELECTIONS"));
        proposalsMax = atoi(getenv("PROPOSALS"));
        changesMax = atoi(getenv("CHANGES"));
        promotionsMax = atoi(getenv("PROMOTIONS"));
    }
}
