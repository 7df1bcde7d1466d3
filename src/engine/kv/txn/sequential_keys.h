/*
 * sequential_keys.h - names the sequential keys that ADD operations create.
 *
 * A name is the prefix and the request's revision in 20 digits. If the prefix has a higher number
 * already, as after an import, the next number is used. Further ADDs of the request to that prefix
 * get the same name with "-0001", "-0002" and so on. They must not take the numbers of later
 * revisions: an emptied queue would then reuse a name, or use one below those that its consumer has
 * seen.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_SEQUENTIAL_KEYS_H
#define CONSENS_ENGINE_KV_TXN_SEQUENTIAL_KEYS_H

#include "engine/kv/state.h"
#include "protocol/wire/branches.h"

/*
 * Replaces the prefix of each ADD by its name, a view into `names`. ADDs to one prefix get the same
 * name if a suffix does not fit, or below LEVEL_SEVERAL_ADDS.
 */
void added_name_keys(const struct kv *kv,
                     struct operation *operations,
                     uint32_t count,
                     struct cs_buffer *names);

#endif
