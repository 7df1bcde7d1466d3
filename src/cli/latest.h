/*
 * latest.h - the changes that `consens watch` has still to report: the latest state of each key. If
 * a key changes again before its turn, the later change takes the place of the earlier one.
 *
 * It also remembers the names of the keys. A reset names the keys that exist, not the deleted ones:
 * those are the remembered keys that it does not name.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_CLI_LATEST_H
#define CONSENS_CLI_LATEST_H

#include "wire/client_answer.h"

#include <bsd/sys/queue.h>

struct latest_key;
TAILQ_HEAD(latest_keys, latest_key);

struct latest {
    void *tree;                 // of all keys
    struct latest_keys waiting; // whose change is still to be told, in their order
    struct latest_keys told;
    struct latest_key *taken;
    size_t waiting_bytes;
    size_t key_count;
    size_t keys_max;   // further names are not remembered
    bool is_partial;   // some names were not remembered since the last reset
    bool is_reset;     // until the next latest_sync()
    uint64_t complete; // all changes up to this revision were put; the caller keeps it
};

struct change {
    struct cs_view key;
    uint64_t revision;
    enum client_reason reason;
    struct cs_view value;
    uint64_t since; // from latest_take(): a watch that begins here misses none that waits
};

/* Without a limit on names. */
void latest_init(struct latest *latest);
void latest_fini(struct latest *latest);

/* This key is there; there is nothing to tell of it. */
void latest_know(struct latest *latest, struct cs_view key);
void latest_put(struct latest *latest, const struct change *change);
/* Up to the next latest_sync() all keys are put that there are. False: some names were not
 * remembered, so their deletes will be missing. */
bool latest_reset(struct latest *latest);
/* Those that were not went, up to this revision. */
void latest_sync(struct latest *latest, uint64_t revision);

/* The change that waits longest. Its views are valid until the next call. False: none waits,
 * or only the last one of a reset before its sync. */
bool latest_take(struct latest *latest, struct change *out_change);

#endif
