/*
 * resources.h - reserves files, threads and ZeroMQ sockets at startup, so that a low limit fails
 * the start with a clear message instead of failing connections later.
 *
 * Thread: main only, before any other is started.
 */
#ifndef CONSENS_NODE_RESOURCES_H
#define CONSENS_NODE_RESOURCES_H

#include "base/error.h"
#include "config/settings.h"

struct resource_needs {
    uint64_t open_files; // RLIMIT_NOFILE
    uint64_t sockets;    // ZMQ_MAX_SOCKETS
    uint32_t io_threads; // ZMQ_IO_THREADS
    // Threads to probe. If the limits are ample, this omits the HTTP workers: probing them takes a
    // fifth of the startup time, and http_start() also detects a shortage.
    uint32_t threads;
};

struct resource_needs resources_count_needs(const struct settings *settings);

/*
 * Raises the soft limit on open files to `open_files` plus the files for clients and streams, or to
 * the hard limit. Fails if the hard limit is below `open_files`.
 */
bool resources_raise_open_files(uint64_t open_files, struct error *out_error);

/*
 * Starts and joins `threads` threads, and fails if one cannot start. Several limits can prevent
 * that, and libzmq would abort the process on reaching one.
 */
bool resources_try_threads(uint32_t threads, struct error *out_error);

/*
 * Makes glibc return large allocations to the system when they are freed. By default it retains
 * megabytes for each thread that has handled a large value, so a node with one such value uses 135
 * MiB instead of 50.
 */
void resources_set_mmap_threshold(void);

/*
 * Returns a ZeroMQ context that allows `sockets` sockets, or NULL with out_error set. Starts its
 * threads at once, before the HTTP workers can exhaust a limit.
 */
void *
resources_open_context(uint64_t sockets, uint32_t io_threads, struct error *out_error);

#endif
