#include "node/resources.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/log.h"
#include "base/spare.h"
#include "config/cgroup.h"
#include "config/transport.h"
#include "net/handshake/inbox.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <sys/resource.h>
#include <zmq.h>

enum {
    CLIENT_FILES_MIN = 64, // for connections of ZeroMQ clients
    REQUEST_FILES = 3, // for each of server/http/threads: a request, a long poll, a spare
    REQUESTS_MIN = 4,  // the lowest value of that setting
    // Engine, log (2), snapshots, logging, listener, streams, civetweb's master, ZeroMQ (2),
    // socket memory. Those of base/pool.h start on demand, and may fail to.
    OTHER_THREADS = 11,
    PROBE_STACK_BYTES = 128 * 1024,
    THREADS_TEXT_BYTES = 64,
    // Smaller blocks come from a heap, and so much may remain free at its end. It is above the
    // buffer of the largest frame or slot, because each page of a new mapping costs a fault.
    KEPT_BLOCK_BYTES = 8 * 1024 * 1024,
    // The same while clients have less than AMPLE_BYTES: each heap would keep its own peak.
    TIGHT_BLOCK_BYTES = 256 * 1024,
    AMPLE_BYTES = 1024 * 1024 * 1024,
    // glibc would make eight for each core, and malloc_trim() shortens only the first.
    HEAPS_MIN = 3,
    BUDGET_BYTES_PER_HEAP = 512 * 1024 * 1024,
    LIMIT_POLL_MS = 2000,
};

void resources_fit_requests(struct settings *settings)
{
    struct rlimit limit = {};
    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    uint64_t files = minus(limit.rlim_max, LIMIT_OWN_FILES + CLIENT_FILES_MIN);
    uint64_t count = larger(files / REQUEST_FILES, REQUESTS_MIN);
    if (count < settings->http_threads) {
        settings->http_threads = (uint32_t)count;
        log_line(
            LOG_LEVEL_INFO,
            "event=few_open_files limit=%llu meaning=\"server/http/threads is lowered "
            "to %u. For more, raise the hard limit of open files (ulimit -Hn, or "
            "LimitNOFILE= in systemd)\"",
            (unsigned long long)limit.rlim_max, settings->http_threads);
    }
}

bool resources_allow_node(struct error *out_error)
{
    enum { NEEDED = REQUEST_FILES * REQUESTS_MIN + LIMIT_OWN_FILES + CLIENT_FILES_MIN };
    struct rlimit limit = {};
    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    return limit.rlim_max >= NEEDED ||
           error_set(out_error, "a node needs %d open files, but the hard limit is %llu",
                     NEEDED, (unsigned long long)limit.rlim_max);
}

struct resource_needs resources_count_needs(const struct settings *settings)
{
    // CURVE runs on the I/O thread. With their own, the peers do not wait for clients' traffic.
    uint32_t peer_threads = transport_encrypts_peers(settings) ? 1 : 0;
    uint32_t grpc_threads = settings->nodes[settings->node_index].etcd[0] != '\0'
                                ? settings->thread_count
                                : 0;
    return (struct resource_needs){
        .io_threads = 1 + peer_threads,
        .open_files = (uint64_t)REQUEST_FILES * settings->http_threads + LIMIT_OWN_FILES +
                      CLIENT_FILES_MIN,
        .threads =
            OTHER_THREADS + peer_threads + grpc_threads + settings->http_worker_count,
    };
}

bool resources_raise_open_files(uint64_t open_files, struct error *out_error)
{
    struct rlimit limit = {};
    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    rlim_t hard = limit.rlim_max;
    uint32_t count = hard < LIMIT_OPEN_FILES ? (uint32_t)hard : LIMIT_OPEN_FILES;
    limit.rlim_cur = limit.rlim_cur > count ? limit.rlim_cur : count;
    if (hard < open_files || setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return error_set(
            out_error,
            "this node needs %llu open files (%d for each HTTP request), but the hard "
            "limit is %llu; raise it (ulimit -Hn, or LimitNOFILE= in systemd)",
            (unsigned long long)open_files, REQUEST_FILES, (unsigned long long)hard);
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

/* Each of glibc's heaps retains freed memory, so a small memory budget allows only a few. */
void resources_limit_heaps(const struct settings *settings)
{
    // Threads that share a heap wait for each other: each further one of gRPC and TLS adds a heap.
    uint64_t count = HEAPS_MIN + 2 * minus(settings->thread_count, 1);
    count =
        smaller(count, larger(settings->budget_bytes / BUDGET_BYTES_PER_HEAP, HEAPS_MIN));
    (void)mallopt(M_ARENA_MAX, (int)count); // NOLINT(concurrency-mt-unsafe): at the start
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
        // NOLINTEND(concurrency-mt-unsafe)
    }
}

/*
 * A container's memory limit can change while the node runs. The budget follows it, so that clients
 * are refused before the kernel kills the process.
 */
void resources_follow_limit(const struct settings *settings, uint64_t now_ms)
{
    static uint64_t due_ms;
    if (now_ms < due_ms) {
        return;
    }
    due_ms = now_ms + LIMIT_POLL_MS;
    uint64_t bytes = smaller(cgroup_memory_bytes(""), settings->budget_bytes);
    if (bytes == 0 || bytes == memory_budget()) {
        return;
    }
    if (bytes < memory_budget()) {
        log_line(
            LOG_LEVEL_WARN,
            "event=memory_limit_lowered bytes=%llu data_limit=%llu meaning=\"clients "
            "get less memory now, but the limits of data and history date from the "
            "start. Restart the node to adapt them, or raise its memory again\"",
            (unsigned long long)bytes, (unsigned long long)settings->limit_memory_bytes);
    }
    memory_set_budget(bytes);
}

void *resources_open_context(uint32_t io_threads, struct error *out_error)
{
    void *context = zmq_ctx_new();
    if (context == nullptr) {
        (void)error_set(out_error, "cannot start ZeroMQ: %s", zmq_strerror(errno));
        return nullptr;
    }
    CHECK(zmq_ctx_set(context, ZMQ_IO_THREADS, (int)io_threads) == 0);
    (void)inbox_prepare_context(context); // self_test_libzmq() reports a failure
    void *first = zmq_socket(context, ZMQ_PAIR);
    if (first == nullptr) {
        (void)error_set(out_error, "cannot start ZeroMQ: %s", zmq_strerror(errno));
        (void)zmq_ctx_term(context);
        return nullptr;
    }
    (void)zmq_close(first);
    return context;
}
