#include "node/resources.h"

#include "base/check.h"
#include "base/descriptors.h"
#include "base/limits.h"
#include "base/memory.h"
#include "base/spare.h"
#include "config/cgroup.h"
#include "handshake/inbox.h"

#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <sys/resource.h>
#include <zmq.h>

enum {
    CLIENT_FILES_MIN = 64,  // for connections of ZeroMQ clients
    SOCKETS_PER_NODE = 4,   // two dealers and both ends of a monitor
    OTHER_SOCKETS = 64,     // routers and internal threads
    DEFAULT_SOCKETS = 1023, // libzmq's default limit
    // Engine, log (2), snapshots, logging, HTTP (4), civetweb, ZeroMQ (2).
    OTHER_THREADS = 12,
    AMPLE_THREADS_FACTOR = 8,
    PROBE_STACK_BYTES = 128 * 1024,
    THREADS_TEXT_BYTES = 64,
    // Smaller blocks come from a heap, and so much may remain free at its end. It is above the
    // buffer of the largest frame or slot, because each page of a new mapping costs a fault.
    KEPT_BLOCK_BYTES = 8 * 1024 * 1024,
    // The same while clients have less than AMPLE_BYTES: each heap would keep its own peak.
    TIGHT_BLOCK_BYTES = 256 * 1024,
    AMPLE_BYTES = 1024 * 1024 * 1024,
    // glibc would make eight for each core, and malloc_trim() shortens only the first.
    HEAPS_MAX = 3,
};

/* True if all thread limits visible to this process are far above `threads`. */
static bool has_ample_threads(uint32_t threads)
{
    static const struct cgroup_limit PIDS = {"pids", "pids.max", "pids.max"};
    struct rlimit limit = {0};
    uint64_t limit_min = UINT64_MAX;
    if (getrlimit(RLIMIT_NPROC, &limit) == 0) {
        limit_min = limit.rlim_cur;
    }
    cgroup_apply_limit(&limit_min, "", &PIDS);
    return limit_min / AMPLE_THREADS_FACTOR >= threads;
}

struct resource_needs resources_count_needs(const struct settings *settings)
{
    uint32_t workers = settings_http_workers(settings);
    // CURVE runs on the I/O thread. With their own, the peers do not wait for clients' traffic.
    uint32_t peer_threads = settings->secret[0] != '\0' ? 1 : 0;
    struct resource_needs needs = {
        .io_threads = 1 + peer_threads,
        .open_files = settings_count_files(settings) + CLIENT_FILES_MIN,
        .sockets = (uint64_t)workers + (uint64_t)SOCKETS_PER_NODE * SETTINGS_NODES_MAX +
                   settings->http_threads + OTHER_SOCKETS,
        .threads =
            OTHER_THREADS + peer_threads + (has_ample_threads(workers) ? 0 : workers),
    };
    if (settings->nodes[settings->node_index].etcd[0] != '\0') {
        needs.sockets += workers;
        needs.threads++; // gRPC
    }
    if (needs.sockets < DEFAULT_SOCKETS) {
        needs.sockets = DEFAULT_SOCKETS;
    }
    return needs;
}

bool resources_raise_open_files(uint64_t open_files, struct error *out_error)
{
    struct rlimit limit = {0};
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return error_set(out_error, "cannot read the limit on open files (errno %d)",
                         errno);
    }
    rlim_t hard = limit.rlim_max;
    uint32_t count = hard < LIMIT_OPEN_FILES ? (uint32_t)hard : LIMIT_OPEN_FILES;
    limit.rlim_cur = limit.rlim_cur > count ? limit.rlim_cur : count;
    if (hard < open_files || setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return error_set(
            out_error,
            "this node needs %llu open files (%d for each HTTP thread), but the hard "
            "limit is %llu; raise it (ulimit -Hn, or LimitNOFILE= in systemd) or lower "
            "server/http/threads",
            (unsigned long long)open_files, SETTINGS_FILES_PER_THREAD,
            (unsigned long long)hard);
    }
    descriptors_set_pool(count > LIMIT_OWN_FILES ? count - LIMIT_OWN_FILES : 0);
    return true;
}

bool resources_try_threads(uint32_t threads, struct error *out_error)
{
    uint32_t count = 0;
    int error = spare_threads(threads, PROBE_STACK_BYTES, &count);
    if (error != 0) {
        char what[THREADS_TEXT_BYTES];
        (void)snprintf(what, sizeof what, "its %u threads, only %u", threads, count);
        thread_error_format(what, error, out_error->text, sizeof out_error->text);
        return false;
    }
    return true;
}

void resources_tune_allocator(void)
{
    static int tuned_bytes;
    int bytes = memory_for_clients() < AMPLE_BYTES ? TIGHT_BLOCK_BYTES : KEPT_BLOCK_BYTES;
    if (bytes != tuned_bytes) {
        tuned_bytes = bytes;
        // Setting the thresholds also stops glibc from raising them dynamically.
        // NOLINTBEGIN(concurrency-mt-unsafe): other threads may use either value
        (void)mallopt(M_MMAP_THRESHOLD, bytes);
        (void)mallopt(M_TRIM_THRESHOLD, bytes);
        (void)mallopt(M_ARENA_MAX, HEAPS_MAX);
        // NOLINTEND(concurrency-mt-unsafe)
    }
}

void *
resources_open_context(uint64_t sockets, uint32_t io_threads, struct error *out_error)
{
    void *context = zmq_ctx_new();
    if (context == NULL) {
        (void)error_set(out_error, "cannot start ZeroMQ: %s", zmq_strerror(errno));
        return NULL;
    }
    int sockets_max = zmq_ctx_get(context, ZMQ_SOCKET_LIMIT);
    bool is_possible = sockets <= INT_MAX && (int)sockets <= sockets_max;
    if (!is_possible || zmq_ctx_set(context, ZMQ_MAX_SOCKETS, (int)sockets) != 0) {
        (void)error_set(out_error,
                        "this node needs %llu ZeroMQ sockets (one for each HTTP thread), "
                        "but libzmq allows %d; lower server/http/threads",
                        (unsigned long long)sockets, sockets_max);
        (void)zmq_ctx_term(context);
        return NULL;
    }
    CHECK(zmq_ctx_set(context, ZMQ_IO_THREADS, (int)io_threads) == 0);
    inbox_prepare_context(context);
    void *first = zmq_socket(context, ZMQ_PAIR);
    if (first == NULL) {
        (void)error_set(out_error, "cannot start ZeroMQ: %s", zmq_strerror(errno));
        (void)zmq_ctx_term(context);
        return NULL;
    }
    (void)zmq_close(first);
    return context;
}
