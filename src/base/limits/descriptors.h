/*
 * descriptors.h - the pool of open files that all clients share. The node's own files (the log,
 * snapshots, peers) are outside it.
 *
 * Any use may take the whole pool, except for a small part that stays free for each other use. So
 * a node full of watchers still serves health checks and short requests.
 *
 * Until descriptors_set_pool() is called there is no limit.
 *
 * Thread: any. Two threads may both get the last file; the node's own files allow for that.
 */
#ifndef CONSENS_BASE_LIMITS_DESCRIPTORS_H
#define CONSENS_BASE_LIMITS_DESCRIPTORS_H

#include "base/error.h"

#include <stdint.h>

enum descriptor_use {
    DESCRIPTORS_HTTP, // connections that are neither streams nor gRPC
    DESCRIPTORS_STREAMS,
    DESCRIPTORS_GRPC,
    DESCRIPTORS_ZMQ,
    DESCRIPTORS_CLOSING, // until their output is sent (socket_memory.h)
    DESCRIPTOR_USES,
};

void descriptors_set_pool(uint32_t count);
uint32_t descriptors_pool(void);

/* Counts opened or closed files. A client's file is counted by its share (shares.h). */
void descriptors_count(enum descriptor_use use, int32_t change);
uint32_t descriptors_used(enum descriptor_use use);
uint32_t descriptors_used_by_all(void);
/* The files that this use may have now, including those that it has. */
uint32_t descriptors_max(enum descriptor_use use);

/* Sets a warning with its remedy if the pool is nearly used up. */
void descriptors_explain(struct error *out_warning);

#endif
