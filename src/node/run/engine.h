/*
 * engine.h - the event loop of a node. Each turn waits for requests, peer frames, the log and
 * snapshot threads or a timer, and passes its input to the service and the replica.
 *
 * Thread: engine_load() and engine_run() on the engine thread; engine_ask_stop() on any; the rest
 * before the engine thread starts or after it ends.
 */
#ifndef CONSENS_NODE_RUN_ENGINE_H
#define CONSENS_NODE_RUN_ENGINE_H

#include "base/error.h"
#include "base/progress.h"
#include "config/settings.h"
#include "node/start/decision/reasons.h"

#include <stddef.h>

struct engine;
struct starting;

/*
 * After starting_look(): locks and settles the directory. engine_load() reports to `progress`,
 * which must outlive the engine. On failure, returns NULL and sets *out_exit_code and out_error.
 */
struct engine *engine_open(struct starting *starting,
                           struct progress *progress,
                           int *out_exit_code,
                           struct error *out_error);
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
/* Makes engine_run() return within 2 s. */
void engine_ask_stop(struct engine *engine);
/* Returns 0, or 74 if the log's last writes may not be durable. */
int engine_close(struct engine **engine);

#endif
