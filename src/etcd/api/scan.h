/*
 * scan.h - the first pass over the ranges of a call: reads their pages at one revision, into their
 * responses. A range of one page is complete afterwards. A larger one is only measured, and
 * range_sender.h reads its pairs again.
 *
 * Only the first page may need a quorum. The others are local reads of its revision, which the
 * engine keeps for them (engine/service/keys/revision_pins.h). If the history loses it anyway, the
 * caller begins again, unless the client has named that revision. So it does after a wait for
 * memory.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_SCAN_H
#define CONSENS_ETCD_API_SCAN_H

#include "etcd/api/call.h"
#include "etcd/api/range_response.h"

#define SCAN_FAILURE_LOST                                                                \
    OWN_FAILURE(UNAVAILABLE,                                                             \
                "the keys change too fast for this range to be read at one "             \
                "revision. Set `limit`, or raise server/limits/history")

enum { SCAN_WAIT_MS = 2 * ETCD_TIMEOUT_MS }; // for memory

struct scan {
    // Set by the caller:
    struct range_response *range_responses; // of the call; unused ones are zeroed
    size_t range_response_count;
    // The range is complete, and may borrow from the last response until this returns.
    void (*finish)(struct etcd_call *call);
    void (*restart)(struct etcd_call *call); // after scan_fini()
    struct range_response *range_response;   // the one that is being read
    uint64_t revision;                       // of that one; 0: that of its first page
    bool is_local;

    int64_t header_revision; // the node's revision at the first page
    struct scan_step step;   // its id is 0 until a range has proved large
    uint64_t other_bytes;    // of the ranges that are complete
    uint64_t other_late_bytes;
    // These are kept from one attempt to the next:
    uint32_t restart_count;
    uint64_t reserved_bytes; // for the rows of sorted ranges, after a wait
    uint64_t wait_until_ms;  // for that memory
};

/* Returns the step with which a request makes the engine keep this revision and all later ones. */
struct scan_step scan_hold(struct etcd_call *call, struct scan *scan, uint64_t revision);
/* Reads `range_response`. The scan must last as long as the call. Any error ends the call. */
void scan_begin(struct etcd_call *call, struct scan *scan);
/* For `finish`, if further ranges follow: keeps the complete range. False: do not go on. */
bool scan_keep(struct etcd_call *call, struct scan *scan);
/* Frees the ranges, and lets the engine forget the revision. */
void scan_fini(struct etcd_call *call, struct scan *scan);

/* The size of the next page, or of the values that are fetched together. */
uint32_t scan_page_bytes(const struct etcd_call *call);
/* Sends a local read of the range's revision, for the second pass. */
void scan_ask_again(struct etcd_call *call,
                    const struct scan *scan,
                    struct operation operation,
                    call_callback *callback,
                    void *context);

#endif
