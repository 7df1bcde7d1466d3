/* writes.c - converts Put and DeleteRange and their results, alone or as steps of a txn. */
#include "etcd/api/writes.h"

#include "protocol/wire/client_response.h"

struct operation writes_put_operation(const Pb__PutRequest *put)
{
    uint16_t flags = put->prev_kv ? OPERATION_PREV_ITEM : 0;
    flags |= put->ignore_value ? OPERATION_KEEPS_VALUE | OPERATION_MUST_EXIST : 0;
    flags |= put->ignore_lease ? OPERATION_KEEPS | OPERATION_MUST_EXIST : 0;
    return (struct operation){.number = OP_PUT,
                              .key = message_view(put->key),
                              .value = message_view(put->value),
                              .lease = (uint64_t)put->lease,
                              .flags = flags};
}

struct operation writes_delete_operation(const Pb__DeleteRequest *deletion,
                                         struct arena *arena)
{
    struct key_range range = keys_range_of(deletion->key, deletion->range_end, arena);
    return (struct operation){.number = range.end.bytes == 0 ? OP_DELETE : OP_CLEAR,
                              .key = range.key,
                              .end = range.end,
                              .flags = deletion->prev_kv ? OPERATION_PREV_ITEM : 0};
}

/* NULL: no item is left. */
static Pb__KeyValue *take_pair(struct cs_view *items, struct arena *arena)
{
    struct response_item item;
    if (items->bytes == 0 || !response_item_take(items, &item)) {
        return nullptr;
    }
    Pb__KeyValue *pair = arena_reserve(arena, sizeof *pair);
    *pair = keys_pair_of_item(&item);
    return pair;
}

/* The router drops the previous keys of an applied write while too many responses are unread. */
struct failure writes_check(const struct key_result *result)
{
    return key_result_is_dropped(result) ? FAILURE_RESULTS_DROPPED : FAILURE_NONE;
}

void writes_finish_put(const struct key_result *result,
                       struct arena *arena,
                       Pb__PutResponse *out)
{
    struct cs_view items = result->items;
    out->prev_kv = take_pair(&items, arena);
}

/* The value of a `clear` is the number of its keys, in decimal. A `delete` has no value. */
static int64_t count_deleted(const struct key_result *result)
{
    if (result->value.bytes == 0) {
        return result->status == CS_DELETED ? 1 : 0;
    }
    int64_t count = 0;
    for (size_t i = 0; i < result->value.bytes; i++) {
        count = 10 * count + (result->value.data[i] - '0');
    }
    return count;
}

void writes_finish_delete(const struct key_result *result,
                          struct arena *arena,
                          Pb__DeleteResponse *out)
{
    struct cs_view items = result->items;
    out->deleted = count_deleted(result);
    out->n_prev_kvs = result->item_count;
    out->prev_kvs = arena_reserve(arena, out->n_prev_kvs * sizeof(Pb__KeyValue *));
    for (size_t i = 0; i < out->n_prev_kvs; i++) {
        out->prev_kvs[i] = take_pair(&items, arena);
    }
}
