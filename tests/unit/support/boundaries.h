/*
 * boundaries.h - checks which message of a stream carries which field (N6). etcd_rig passes every
 * message through it, so a pattern with * cannot hide a wrong boundary.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_BOUNDARIES_H
#define CONSENS_TESTS_UNIT_SUPPORT_BOUNDARIES_H

#include "etcd/api/etcd.h"

struct boundaries { // of one call; starts zeroed
    bool has_pairs;
    bool has_header;
    bool is_in_fragments; // the next two are those of the last fragment
    int64_t watch_id;
    int64_t revision;
};

/* `tail` is that of the sink. A wrong message fails the test. */
void boundaries_check(struct boundaries *seen,
                      const ProtobufCMessage *message,
                      struct cs_view tail);
/* The call has ended without an error. */
void boundaries_check_end(const struct boundaries *seen);

#endif
