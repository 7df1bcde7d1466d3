/*
 * progress.h - startup progress and log size of a node. The log's owner writes them;
 * the HTTP server, which listens from the beginning, reports them. The expiry of the HTTP server's
 * certificates and the sums over all gRPC threads pass the other way.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_PROGRESS_H
#define CONSENS_BASE_PROGRESS_H

#include "base/cert_expiry.h"

#include <stdatomic.h>
#include <stdint.h>

struct progress {
    // First all files of the log are read ...
    _Atomic uint64_t file; // number of the one being read
    _Atomic uint64_t files;
    // ... then its slots are replayed.
    _Atomic uint64_t slot; // the last one applied
    _Atomic uint64_t slots;
    atomic_bool is_over;       // the engine serves requests
    atomic_bool is_ending;     // the engine may end before it reads a new request
    _Atomic uint64_t awake_ms; // sleep.h; the main thread advances it until `is_over`
    // The node cannot serve etcd's clients until it has caught up, so they should use another one.
    atomic_bool is_catching_up;
    atomic_bool is_cut_off;       // from the leader, by a link (H4) or its disk (H8)
    atomic_bool awaits_bootstrap; // it has no cluster, and founds none by itself (C11)

    _Atomic uint64_t log_bytes; // size of the log's files, also updated after startup
    atomic_bool has_accounts;   // `auth enable` is in force; it may lag by a turn
    _Atomic uint64_t revision;  // of the applied state; likewise
    // As in protocol/wire/endpoints.h. The second is set before any thread starts.
    _Atomic uint64_t cluster;
    uint64_t process_tag;

    struct cert_expiry_report expiries[CERT_EXPIRY_SUBJECTS];
    atomic_uint grpc_connections;
    atomic_uint grpc_streams;
};

#endif
