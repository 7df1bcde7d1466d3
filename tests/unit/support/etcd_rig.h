/*
 * etcd_rig.h - calls of etcd's API against three nodes (nodes.h), through the real router of one of
 * them, without a transport. Time moves only in etcd_rig_run() and etcd_rig_expect().
 *
 *   request  JSON with ' for ", and <text> for bytes; in those, ^ is a zero byte
 *   output   a line for each message: its fields as name:value, and {...} around inner messages.
 *            A header is rREVISION, and a KeyValue KEY=VALUE@CREATED/MODIFIED/VERSION[+LEASE].
 *            The last line is `ok`, or `error CODE: TEXT`. Lines are joined by " | ".
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_ETCD_RIG_H
#define CONSENS_TESTS_UNIT_SUPPORT_ETCD_RIG_H

#include "etcd/api/etcd.h"
#include "unit/support/boundaries.h"
#include "unit/support/nodes.h"

struct etcd_rig {
    struct nodes *nodes;
    uint32_t seat; // of the node that serves; a follower
    struct router *router;
    struct settings settings;
    struct progress progress;
    struct etcd *etcd;
    struct etcd_caller caller; // of the following calls
    uint32_t request_count;    // native requests so far, without cancels
    // Runs before a native request reaches the service. May be NULL.
    void (*on_request)(const struct request *request);
};

struct etcd_rig_call {
    struct etcd_sink sink;
    const struct etcd_method *method;
    struct mux_stream mux_stream; // of a lasting call
    struct etcd_link *link;
    struct etcd_call *call;
    struct cs_buffer output; // since the last etcd_rig_expect()
    struct cs_buffer parts;  // of a message; it joins the output once it is complete
    uint64_t announced_bytes;
    struct boundaries boundaries;
    bool is_full; // the next part must wait
    bool has_ended;
    bool is_stalled; // its link is not read
};

extern struct etcd_rig etcd_rig;

/* For cmocka. The nodes are open, and at revision 1. */
int etcd_rig_setup(void **state);
int etcd_rig_teardown(void **state);
#define ETCD_TEST(name)                                                                  \
    cmocka_unit_test_setup_teardown(name, etcd_rig_setup, etcd_rig_teardown)

/* The following calls go to that node, instead of the one in `seat`. */
void etcd_rig_use_node(uint32_t seat);
void etcd_rig_set_security(enum settings_security security);
void etcd_rig_set_progress_interval(uint32_t ms);
void etcd_rig_run(uint64_t ms);
/* True if no node has a pending request or a write to undo. */
bool etcd_rig_is_idle(void);
/* The revision that the serving node keeps for large ranges; 0: none. */
uint64_t etcd_rig_held_revision(void);

/* `path` is the method's JSON path after /v3, or its gRPC path. The teardown closes the call. */
struct etcd_rig_call *etcd_rig_open(const char *path);
void etcd_rig_send(struct etcd_rig_call *call, const char *request);
/* Runs until the output matches the pattern, in which * is any text, and then clears the output. */
void etcd_rig_expect(struct etcd_rig_call *call, const char *pattern);
void etcd_rig_close(struct etcd_rig_call *call);
/* All four. The pattern of a call that succeeds omits " | ok". */
void etcd_rig_ask(const char *path, const char *request, const char *pattern);

#endif
