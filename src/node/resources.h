/*
 * resources.h - reserves files and threads at startup, so that a low limit fails
 * the start with a clear message instead of failing connections later.
 *
 * Thread: main only; before any other is started, unless a function says to call it again.
 */
#ifndef CONSENS_NODE_RESOURCES_H
#define CONSENS_NODE_RESOURCES_H

#include "base/error.h"
#include "config/settings.h"

struct resource_needs {
    uint64_t open_files; // RLIMIT_NOFILE
    uint32_t io_threads; // ZMQ_IO_THREADS
    uint32_t threads;    // to probe
};

/* Lowers server/http/threads until the hard limit on open files suffices, and logs that. */
void resources_fit_requests(struct settings *settings);
/* False if the hard limit of open files is too low for a node with any settings. */
bool resources_allow_node(struct error *out_error);

struct resource_needs resources_count_needs(const struct settings *settings);

/*
 * Raises the soft limit on open files to the hard limit or LIMIT_OPEN_FILES, and gives clients
 * their pool (base/limits/descriptors.h). Fails if the hard limit is below `open_files`.
 */
bool resources_raise_open_files(uint64_t open_files, struct error *out_error);

/*
 * Starts and joins `threads` threads, and fails if one cannot start. Several limits can prevent
 * that, and libzmq would abort the process on reaching one.
 */
bool resources_try_threads(uint32_t threads, struct error *out_error);

/* Limits the number of glibc's heaps by the threads and the memory budget. */
void resources_limit_heaps(const struct settings *settings);

/*
 * Makes glibc reuse the memory of large values instead of mapping new pages for each, if the memory
 * budget allows. trim.h returns that memory to the system. Call it again as the data changes.
 */
void resources_tune_allocator(void);

/* Keeps the memory budget within the cgroup's limit, which may change. Call it regularly. */
void resources_follow_limit(const struct settings *settings, uint64_t now_ms);

/* Returns a ZeroMQ context whose threads have started, or NULL with out_error set. */
void *resources_open_context(uint32_t io_threads, struct error *out_error);

#endif
