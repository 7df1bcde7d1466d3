/*
 * memory.h - the one memory budget of a node's process.
 *
 * Data and history have limits of their own, and only report their size. Clients share the rest:
 * each owner counts its bytes here, and asks before it admits more. Watches and connections last,
 * so they must leave a reserve for requests and responses. When data or history grow into memory
 * that clients hold, memory_excess() tells the owners how much to shed.
 *
 * Until memory_set_budget() is called there is no limit, as in the simulator and the commands.
 *
 * Thread: any. Two threads may both be granted the last bytes; MEMORY_FIXED_BYTES allows for that.
 */
#ifndef CONSENS_BASE_LIMITS_MEMORY_H
#define CONSENS_BASE_LIMITS_MEMORY_H

#include <stdint.h>

enum {
    // The program, thread stacks, and the buffers of the log, of snapshots and of peers; and
    // free memory that glibc has not returned yet.
    MEMORY_FIXED_BYTES = 64 * 1024 * 1024,
    // Clients get this much even if the data's limit leaves less.
    MEMORY_CLIENTS_MIN_BYTES = 32 * 1024 * 1024,
    // Each holder of transfers may have this much, so that none can stop the others.
    MEMORY_OWN_BYTES = 5 * 1024 * 1024,
    // Watches leave this much for connections and renewals.
    MEMORY_NEW_CONNECTIONS_BYTES = 4 * 1024 * 1024,
    // A small explicit limits/memory does not shrink the budget below this.
    MEMORY_BUDGET_MIN_BYTES = 512 * 1024 * 1024,
};

enum memory_part {
    MEMORY_DATA, // with its indexes and the allocator's free cells
    MEMORY_HISTORY,
    MEMORY_TRANSFERS, // requests, responses and events on their way, also in sockets
    MEMORY_WATCHES,
    MEMORY_CONNECTIONS, // with their streams
    MEMORY_PARTS,
};

/* The budget for this limits/memory on a machine of this size. For all three, 0 means unknown. */
uint64_t memory_budget_for(uint64_t limit_bytes, uint64_t machine_bytes);

/* 0: no limit. */
void memory_set_budget(uint64_t bytes);
uint64_t memory_budget(void);

/* A limit that suits a budget of 2 GiB or more, in proportion to a smaller one; at least 1/4. */
uint64_t memory_scale(uint64_t limit);

/* For a part with a single owner. */
void memory_set(enum memory_part part, uint64_t bytes);
/*
 * Counts `bytes` for an owner whose earlier figure is *counted_bytes, and updates that. It starts
 * at 0, and must end at 0. A change costs an atomic addition, so count once a turn if you can.
 */
void memory_count(enum memory_part part, uint64_t *counted_bytes, uint64_t bytes);
uint64_t memory_used(enum memory_part part);

/* The memory that data and history currently leave to clients, used or not. */
uint64_t memory_for_clients(void);
/* The part of it that watches and connections leave. */
uint64_t memory_for_transfers(void);
/* The bytes by which one of the clients' parts may still grow. */
uint64_t memory_room(enum memory_part part);
/* The bytes by which the clients' parts exceed memory_for_clients(). */
uint64_t memory_excess(void);

/* True while transfers take less than half of their memory, so buffers may be kept for reuse. */
static inline bool memory_is_ample(void)
{
    return memory_used(MEMORY_TRANSFERS) < memory_room(MEMORY_TRANSFERS);
}

/* True if a holder of transfers, such as a port's unread responses, may grow by `more_bytes`. */
static inline bool memory_allows(uint64_t held_bytes, uint64_t more_bytes)
{
    return held_bytes + more_bytes <= MEMORY_OWN_BYTES ||
           more_bytes <= memory_room(MEMORY_TRANSFERS);
}

/*
 * memory_allows() for a table of requests, which it first counts with `held_bytes`. Small requests
 * always pass, so that locks and leases outlast a shortage of memory.
 */
static inline bool memory_allows_request(uint64_t *counted_bytes,
                                         uint64_t held_bytes,
                                         uint64_t request_bytes)
{
    enum { SMALL_BYTES = 1024 };
    if (request_bytes <= SMALL_BYTES) {
        return true;
    }
    memory_count(MEMORY_TRANSFERS, counted_bytes, held_bytes);
    return memory_allows(held_bytes, request_bytes);
}

/* memory_room() for a watch or a stream. They leave room for new connections with short calls. */
uint64_t memory_room_for_watches(void);
/* The number of watches with short keys that fit, including those that exist. */
uint64_t memory_watches_max(void);
/*
 * True while some watches or connections must end: data or history have grown until half of the
 * reserve for transfers is gone. limit_must_shed() names them.
 */
bool memory_must_shed(void);

#endif
