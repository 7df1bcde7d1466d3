/*
 * level.h - the cluster level: which commands the log may hold, and what they mean (K3).
 *
 * Release 0.N.0 supports the levels up to N. A change of what a logged command does gets a constant
 * here, and the state machine compares kv_level() with it. So old entries replay unchanged.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LEVEL_H
#define CONSENS_BASE_LEVEL_H

enum {
    LEVEL_PLAIN = 0, // put, delete and sessions: all that release ab99a58 reads
    LEVEL_FIRST = 1, // commands in the form of cases: release d24b885
    LEVEL_OWN = 2,   // the highest level that this release supports
};

enum {
    // Owned keys count among removed ones; an owner's limit holds for whole requests.
    LEVEL_QUOTA = 2,
    // The idempotency keys of libconsens are kept apart, one answer for each slot (X6).
    LEVEL_SLOT_KEYS = 2,
    // Later adds of a request to one prefix get a suffix.
    LEVEL_SEVERAL_ADDS = 2,
    // The answer to an idempotency key keeps the branch and the cause of a refusal.
    LEVEL_STORED_COURSE = 2,
    // A value above LIMIT_NUMBER_BYTES is no number for incr.
    LEVEL_SHORT_NUMBERS = 2,
};

/* The first release that supports a level from 2 on; printf() takes the level as %u. */
#define LEVEL_RELEASE_FORMAT "0.%u.0"

#endif
