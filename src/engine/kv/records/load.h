/*
 * load.h - rebuilds a state from saved records.
 *
 * The records may come from a damaged disk or from a peer, so every defect yields an error message.
 * A loaded state has the digest of the saved one.
 *
 * Thread: one at a time; afterwards the state belongs to the engine.
 */
#ifndef CONSENS_ENGINE_KV_RECORDS_LOAD_H
#define CONSENS_ENGINE_KV_RECORDS_LOAD_H

#include "engine/kv/kv.h"

struct kv_load;

struct kv_load *kv_load_begin(void);

/*
 * Loads a run of whole records. Returns NULL, or an error message, which all later calls return as
 * well.
 */
const char *kv_load_records(struct kv_load *load, struct cs_view records);

/*
 * Frees the load, complete or not. Returns NULL and the state, including the saved session limits,
 * or an error message.
 */
const char *kv_load_end(struct kv_load **load, struct kv **out_kv);

#endif
