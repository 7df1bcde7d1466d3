/*
 * lock_queue.h - the contenders for a lock or an election: the keys below NAME/, in the order of
 * their creation. The first one holds the lock, or leads. etcd's client libraries use the same
 * keys.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_ETCD_API_LOCK_QUEUE_H
#define CONSENS_ETCD_API_LOCK_QUEUE_H

#include "etcd/api/call.h"

struct lineup { // starts zeroed
    struct cs_view prefix;
    // The caller's own key and the revision that created it. Empty: it only observes.
    struct cs_view own_key;
    uint64_t own_created;
    // Gets each error of a read or a watch, and ends the call, possibly later.
    void (*fail)(struct etcd_call *call, struct failure failure);

    // The result of lineup_read():
    uint64_t revision;
    uint64_t own_modified; // 0: the caller's key is gone
    bool has_found;
    struct response_item
        found; // the key just before the caller's own; for an observer, the first

    // For lock_queue.c:
    enum request_consistency consistency;
    struct cs_buffer packed; // holds `found`
    void (*done)(struct etcd_call *call);
    call_callback *changed;
    uint32_t
        watch_tickets[2]; // of the watched key or prefix, and of the own key; 0: none
};

/* Sets the prefix and `fail`. False: the name is too long, and the call has ended. */
bool lineup_init(struct lineup *lineup, struct etcd_call *call, ProtobufCBinaryData name);
void lineup_fini(struct lineup *lineup);

/*
 * Ends the watch, and reads all keys at one revision. An error goes to `fail`. A local read is
 * only for a caller whose write the node has just applied (K16).
 */
void lineup_read(struct lineup *lineup,
                 struct etcd_call *call,
                 enum request_consistency consistency,
                 void (*done)(struct etcd_call *call));
/*
 * Replaces the watch by one of this key, or of the whole prefix if that is empty, and of the
 * caller's own key. `changed` gets the changes after `since`. If some are lost, the last
 * lineup_read() is repeated.
 */
void lineup_watch(struct lineup *lineup,
                  struct etcd_call *call,
                  struct cs_view key,
                  uint64_t since,
                  call_callback *changed);

/* Ends the call with code 2, which etcd's Lock and Election services use for their errors. */
void lineup_fail(struct etcd_call *call, const char *text);
/* Like call_check(), for these services: an error ends the watch, and goes to `fail`. */
bool lineup_check(struct lineup *lineup,
                  struct etcd_call *call,
                  const struct response *response);

#endif
