/*
 * undo_reads.h - the operation undo: checks its revisions against this node's history, and responds
 * with one page of the plan (engine/kv/undo/plan.h).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_RESULTS_UNDO_READS_H
#define CONSENS_ENGINE_SERVICE_RESULTS_UNDO_READS_H

#include "engine/service/results/reads.h"

/* The revision to which it goes back. It must have no backup. */
uint64_t undo_reads_since(const struct state_read *read);
/* As read_try(). False: it needs another turn. `has_more` of the response is that of the page. */
bool undo_reads_serve(const struct replica *replica,
                      const struct state_read *read,
                      struct read_memory *memory,
                      uint64_t *work,
                      struct response *response);

#endif
