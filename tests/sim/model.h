/*
 * model.h - a reference state machine for a few fixed keys and leases. It shares no logic with
 * src/engine/kv: a state is an array, and every range is a loop over it.
 *
 * The model and the real response both describe a result as text; the texts must be equal.
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_SIM_MODEL_H
#define CONSENS_TESTS_SIM_MODEL_H

#include "protocol/api/response.h"
#include "protocol/api/txn.h"

enum {
    MODEL_PLAIN_KEYS = 4,           // those of clients.c
    MODEL_OWNER = MODEL_PLAIN_KEYS, // the only key that owns others
    MODEL_KEYS = 17,
    MODEL_LEASES = 3, // their ids begin at 1
};

struct model_item { // all 0: the key is missing
    uint64_t value; // a digest
    int64_t number; // the value as a counter, unless is_text
    uint64_t modified;
    uint64_t created;
    uint64_t version;
    uint64_t ttl_ms;
    uint64_t deadline_ms;
    uint64_t lease;
    bool is_text;
    bool is_owned;
};

struct model_lease { // all 0: it does not exist
    uint64_t ttl_ms;
    uint64_t deadline_ms;
};

struct model {
    uint64_t revision;
    uint64_t mark;
    bool has_mark;
    uint32_t announced; // seats, as bits
    struct model_item items[MODEL_KEYS];
    bool is_root;                // the caller of the running command
    bool by_root[MODEL_KEYS];    // each key's last write or deletion
    uint64_t erased[MODEL_KEYS]; // the revision at each key's last erasure
    struct model_lease leases[MODEL_LEASES + 1];
};

/* Pads one key to this length, which keeps the order; 0: none. Call it before a run. */
void model_lengthen_key(size_t bytes);
/* The keys are numbered in their order. */
struct cs_view model_key(uint32_t key);
/* MODEL_KEYS: the model has no such key. */
uint32_t model_find_key(struct cs_view name);
bool model_covers(struct cs_view first, struct cs_view end, uint32_t key);

/* True if a key or a lease has ended. */
bool model_expire(struct model *model, uint64_t time_ms);
/* Executes a write or a read, and appends the description of its result. */
void model_run(struct model *model,
               const struct command *command,
               bool is_etcd,
               uint64_t time_ms,
               struct cs_buffer *out);
/* Appends the description of the node's response to that command. */
void model_describe(const struct command *command,
                    const struct response *response,
                    struct cs_buffer *out);

/* These two describe an item alike. A deleted one has only its key. */
void model_show(const struct model *model,
                uint32_t key,
                bool has_value,
                bool has_lease,
                struct cs_buffer *out);
/* Follows model_show() if the item names its author (V10). */
void model_show_author(const struct model *model, uint32_t key, struct cs_buffer *out);
void model_show_real(const struct response_item *item, struct cs_buffer *out);

#endif
