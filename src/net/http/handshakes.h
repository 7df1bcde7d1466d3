/*
 * handshakes.h - decides which TLS handshake gets the processor next.
 *
 * A step takes about 1 ms, or 8 ms with P-384. So the listener takes only two in each turn, and
 * established connections do not wait behind a crowd. A handshake that has not begun occupies no
 * memory of OpenSSL. Those of addresses above their share of strangers begin last, and cannot take
 * all places.
 *
 * A crowd behind one address may be slow, as after a restart. So only a handshake of a small
 * address displaces another soon, and a crowd's first. Crowds lose this patience while many stall.
 *
 * Thread: the listener's. No function needs its lock.
 */
#ifndef CONSENS_NET_HTTP_HANDSHAKES_H
#define CONSENS_NET_HTTP_HANDSHAKES_H

#include "net/http/connection.h"

enum handshake_phase { PHASE_WAITING, PHASE_WAITING_EXCESS, PHASE_BEGUN, PHASES };

struct handshakes { // starts zeroed, except the first four
    struct certificates *certificates;
    uint32_t count_max;    // of begun ones
    uint32_t grace_ms;     // a younger one does not lose its place
    uint32_t thread_count; // above 1, a pool computes the steps
    struct pool *pool;
    uint32_t beginning_count; // of begun ones whose first step is not over
    int poll;                 // readable while handshakes_take_ready() has one
    uint32_t count;
    uint32_t stalled_count;               // closed in a row, without a long pause
    uint64_t stalled_ms;                  // when the last was closed
    uint64_t finished_ms;                 // when a crowd last finished one
    struct connection_list lists[PHASES]; // oldest first
};

/* False: no descriptor is available. Call handshakes_fini() anyway. */
bool handshakes_init(struct handshakes *all);
void handshakes_fini(struct handshakes *all);

/* The share of one address. */
uint32_t handshakes_share(const struct handshakes *all);
/* The connection stays with its owner, who must remove it before closing it. */
void handshakes_add(struct handshakes *all,
                    struct connection *connection,
                    bool is_excess);
void handshakes_remove(struct handshakes *all, struct connection *connection);

/* One that began at least so long ago, or NULL. */
struct connection *handshakes_find_older(const struct handshakes *all, uint64_t age_ms);
/* One that must be closed so that the next can begin, or NULL. */
struct connection *handshakes_find_stalled(const struct handshakes *all);
/* Call it when one of those two is closed. */
void handshakes_note_stalled(struct handshakes *all);
/* The one that can begin now, or NULL. */
struct connection *handshakes_find_next(const struct handshakes *all);
/* The same, but NULL while the threads have enough to do, so that the order is decided late. */
struct connection *handshakes_find_due(const struct handshakes *all);
/* One whose client has responded, or whose step the pool has computed; or NULL. */
struct connection *handshakes_take_ready(const struct handshakes *all);

/* Begins or continues a handshake. TLS_WANTS_INPUT also means that the pool has it. */
enum tls_step handshakes_step(struct handshakes *all, struct connection *connection);

#endif
