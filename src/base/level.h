/*
 * level.h - the cluster level: which commands the log may hold, and what they mean (K3).
 *
 * Release 0.N.0 supports the levels up to N. Every change to the effect of a logged command gets a
 * constant here, which the state machine compares with kv_level(). Old entries therefore replay
 * unchanged.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LEVEL_H
#define CONSENS_BASE_LEVEL_H

/* The minor number equals LEVEL_OWN. */
#define RELEASE_VERSION "0.5.0"

enum {
    LEVEL_PLAIN = 0, // put, delete and sessions: everything that release ab99a58 reads
    LEVEL_FIRST = 1, // commands encoded as transaction branches: release d24b885
    LEVEL_OWN = 5,   // the highest level that this release supports
};

enum {
    // Owned keys count as deleted keys; an owner's limit applies to the whole request.
    LEVEL_QUOTA = 2,
    // libconsens's idempotency keys are stored separately, one response per slot (X6).
    LEVEL_SLOT_KEYS = 2,
    // Further adds to the same prefix within one request get a suffix.
    LEVEL_SEVERAL_ADDS = 2,
    // A stored response includes the branch taken and the cause of a rejection.
    LEVEL_STORED_COURSE = 2,
    // incr rejects values longer than LIMIT_NUMBER_BYTES.
    LEVEL_SHORT_NUMBERS = 2,
    // token_add, token_rm, and commands that name their user (U4).
    LEVEL_USERS = 3,
    // Reads and key ranges in transactions, their newer flags and conditions, and commands that
    // exceed the sizes of earlier releases.
    LEVEL_RANGES = 4,
    // The state of etcd's API: numbered leases, the compaction mark, and the nodes' URLs.
    LEVEL_ETCD = 4,
    // Members can be added and removed. The slot that raises the level is the switch (Z11).
    LEVEL_MEMBERS = 5,
};

/* The first release that supports a level of 2 or higher; %u is the level. */
#define LEVEL_RELEASE_FORMAT "0.%u.0"

#endif
