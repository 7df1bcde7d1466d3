/*
 * keys.c - converts etcd's keys and ranges. etcd takes bounds of any length, and the engine does
 * not, so a long bound becomes a short one that covers the same possible keys.
 */
#include "etcd/api/keys.h"

#include "base/limits.h"
#include "base/text.h"

static const uint8_t ZERO[1] = {0};

/* The first possible key after bytes that are too long for a key. Empty: there is none. */
static struct cs_view
key_after(struct cs_view bytes, size_t bytes_max, struct arena *arena)
{
    uint8_t *next = arena_copy(arena, view_of(bytes.data, bytes_max));
    return view_of(next, text_end_prefix(next, bytes_max));
}

/*
 * The equivalent range with bounds of at most `bytes_max`. An empty range has its key as its end.
 */
static struct key_range range_within(ProtobufCBinaryData key,
                                     ProtobufCBinaryData range_end,
                                     size_t bytes_max,
                                     struct arena *arena)
{
    struct key_range range = {key.len > 0 ? message_view(key) : view_of(ZERO, 1),
                              message_view(range_end)};
    struct key_range none = {range.key, range.key};
    if (key.len > bytes_max) {
        none.key.bytes = none.end.bytes = bytes_max;
        range.key = key_after(range.key, bytes_max, arena);
        if (range.key.bytes == 0 || range.end.bytes == 0) {
            return none;
        }
    }
    if (range.end.bytes > bytes_max) {
        range.end = key_after(range.end, bytes_max, arena);
        range.end = range.end.bytes > 0 ? range.end : view_of(ZERO, 1);
    }
    return range.end.bytes == 0 || range_reaches(range, range.key) ? range : none;
}

struct key_range
keys_range_of(ProtobufCBinaryData key, ProtobufCBinaryData range_end, struct arena *arena)
{
    return range_within(key, range_end, LIMIT_KEY_BYTES, arena);
}

/* For a cluster below LEVEL_LONG_KEYS, whose log takes no long bound and which has no long key. */
void keys_shorten(ProtobufCBinaryData *key,
                  ProtobufCBinaryData *range_end,
                  struct arena *arena)
{
    if (key->len > LIMIT_SHORT_KEY_BYTES || range_end->len > LIMIT_SHORT_KEY_BYTES) {
        struct key_range range =
            range_within(*key, *range_end, LIMIT_SHORT_KEY_BYTES, arena);
        *key = message_bytes(range.key);
        *range_end = message_bytes(range.end);
    }
}

// NOLINTNEXTLINE(misc-no-recursion): checks_txn() has bounded the depth
void keys_shorten_txn(const Pb__TxnRequest *txn, struct arena *arena)
{
    for (size_t i = 0; i < txn->n_compare; i++) {
        keys_shorten(&txn->compare[i]->key, &txn->compare[i]->range_end, arena);
    }
    for (size_t i = 0; i < txn->n_success + txn->n_failure; i++) {
        Pb__Step *step =
            i < txn->n_success ? txn->success[i] : txn->failure[i - txn->n_success];
        if (step->kind_case == PB__STEP__KIND_REQUEST_TXN) {
            keys_shorten_txn(step->request_txn, arena);
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_RANGE) {
            keys_shorten(&step->request_range->key, &step->request_range->range_end,
                         arena);
        } else if (step->kind_case == PB__STEP__KIND_REQUEST_DELETE_RANGE) {
            Pb__DeleteRequest *deletion = step->request_delete_range;
            keys_shorten(&deletion->key, &deletion->range_end, arena);
        }
    }
}

Pb__KeyValue keys_pair_of_item(const struct response_item *item)
{
    Pb__KeyValue pair = PB__KEY_VALUE__INIT;
    pair.key = message_bytes(item->key);
    pair.value = message_bytes(item->value);
    pair.create_revision = (int64_t)item->created_revision;
    pair.mod_revision = (int64_t)item->modified_revision;
    pair.version = (int64_t)item->version;
    pair.lease = (int64_t)item->lease;
    return pair;
}

Pb__KeyValue keys_pair_of_result(struct cs_view key, const struct key_result *result)
{
    return keys_pair_of_item(&(struct response_item){
        .key = key,
        .value = result->value,
        .modified_revision = result->item_revision,
        .created_revision = result->created_revision,
        .version = result->version,
        .lease = result->lease,
    });
}
