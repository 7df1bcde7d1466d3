/*
 * scan.h - reads the pages of a range at one revision, into a selection.
 *
 * Only the first page may need a quorum. The others are local reads of its revision, which the
 * history may lose meanwhile. Unless the client has named that revision, the caller begins again.
 *
 * Thread: that of the call's link.
 */
#ifndef CONSENS_FRONT_ETCD_SCAN_H
#define CONSENS_FRONT_ETCD_SCAN_H

#include "front/etcd/call.h"
#include "front/etcd/selection.h"

struct scan {
    struct selection *selection;
    // The selection is complete, and borrows from the last response until this returns.
    void (*finish)(struct etcd_call *call);
    void (*restart)(struct etcd_call *call);
    uint64_t revision; // 0: that of the first page
    bool is_local;
    uint64_t other_bytes;    // that the call holds beside the selection
    int64_t header_revision; // the node's revision at the first page
    uint32_t restart_count;  // kept from one attempt to the next
};

/* The scan must last as long as the call. Any error ends the call. */
void scan_begin(struct etcd_call *call, struct scan *scan);

#endif
