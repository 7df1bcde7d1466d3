/*
 * engine.h - the event loop of a node. Each turn waits for requests, peer frames, the log and
 * snapshot threads or a timer, and passes its input to the service and the replica.
 *
 * Thread: engine_load() and engine_run() on the engine thread; engine_ask_stop() on any; the rest
 * before the engine thread starts or after it ends.
 */
#ifndef CONSENS_NODE_ENGINE_H
#define CONSENS_NODE_ENGINE_H

#include "base/error.h"
#include "base/progress.h"
#include "config/settings.h"

#include <stdbool.h>
#include <stddef.h>

enum engine_exit { // exit codes of the process, as in sysexits.h
    ENGINE_EXIT_OK = 0,
    ENGINE_EXIT_REFUSED = 1,      // a node that started as etcd may not join (Z15)
    ENGINE_EXIT_SETTINGS = 2,     // they must be corrected
    ENGINE_EXIT_DAMAGED = 65,     // EX_DATAERR: a restart does not help
    ENGINE_EXIT_PORT_BUSY = 69,   // EX_UNAVAILABLE
    ENGINE_EXIT_OS_ERROR = 71,    // EX_OSERR: out of memory, files, sockets or threads
    ENGINE_EXIT_DIRECTORY = 73,   // EX_CANTCREAT: unusable, or locked by another process
    ENGINE_EXIT_DISK_FAILED = 74, // EX_IOERR
    ENGINE_EXIT_AGAIN = 75,       // EX_TEMPFAIL: the node needs a restart
    ENGINE_EXIT_REMOVED = 256,    // no longer a member; the process exits with 0
};

struct address_book;
struct engine;

/*
 * Locks the data directory without modifying its contents. engine_load() reports to `progress`,
 * which must outlive the engine. On failure, returns NULL and sets *out_exit_code and out_error.
 */
struct engine *engine_open(const struct settings *settings,
                           struct progress *progress,
                           int *out_exit_code,
                           struct error *out_error);
/* Before engine_load(): takes the seat that engine_next_book() of the previous run has named. */
void engine_reseat(struct engine *engine, const struct address_book *book);
/*
 * Recovers and replays the log, which can take minutes, and opens the sockets. On failure, returns
 * false and sets *out_exit_code and out_error.
 */
bool engine_load(struct engine *engine,
                 void *zmq_context,
                 const char *version,
                 int *out_exit_code,
                 struct error *out_error);
/* After engine_load(), on its thread: the members that the node starts with, itself included. */
uint32_t engine_count_members(const struct engine *engine);
/* Serves until a stop request, a removal or a failure. Returns an enum engine_exit. */
int engine_run(struct engine *engine);
/* True, with the book for the next run, if a learner has stopped to take another seat (Z6). */
bool engine_next_book(const struct engine *engine, struct address_book *out_book);
/* Makes engine_run() return within 2 s. */
void engine_ask_stop(struct engine *engine);
/* Returns 0, or 74 if the log's last writes may not be durable. */
int engine_close(struct engine **engine);

#endif
