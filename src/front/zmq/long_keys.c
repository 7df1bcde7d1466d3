#include "front/zmq/long_keys.h"

#include "protocol/wire/client_response.h"

#include <stdio.h>

/* ---- requests ---- */

static struct router_refusal
refuse_key(struct router *router, size_t bytes, uint64_t limit)
{
    (void)snprintf(
        router->error, sizeof router->error, "the key is too long: %s %llu bytes",
        limit < LIMIT_KEY_BYTES ? "server/limits/key allows" : "a key has at most",
        (unsigned long long)limit);
    return (struct router_refusal){CS_KEY_TOO_LONG, router->error, limit, bytes};
}

struct router_refusal long_keys_check(struct router *router,
                                      const struct operation *operation)
{
    size_t bytes = operation->key.bytes + op_suffix_bytes(operation->number);
    if (bytes <= LIMIT_SHORT_KEY_BYTES) {
        return (struct router_refusal){.status = CS_OK};
    }
    uint64_t limit = op_stores_key(operation->number) ? router->settings.key_bytes_max
                                                      : LIMIT_KEY_BYTES;
    if (bytes <= limit) {
        return (struct router_refusal){.status = CS_OK};
    }
    return refuse_key(router, bytes, limit);
}

struct router_refusal long_keys_check_txn(struct router *router,
                                          const struct branches *branches,
                                          struct request *request)
{
    struct router_refusal refusal = {.status = CS_OK};
    for (uint32_t i = 0; i < branches->total.condition_count; i++) {
        request->wants_long_keys |= condition_has_long_key(&branches->conditions[i]);
    }
    for (uint32_t i = 0; i < branches->total.operation_count && refusal.status == CS_OK;
         i++) {
        const struct operation *step = &branches->operations[i];
        request->wants_long_keys |= operation_longest_key(step) > LIMIT_SHORT_KEY_BYTES;
        refusal = long_keys_check(router, step);
    }
    return refusal;
}

void long_keys_note(const struct router *router,
                    struct request *request,
                    struct part *part)
{
    const struct operation *operation = &request->command.op;
    request->needs_short_keys = !router->settings.is_inner && !request->wants_long_keys &&
                                operation_longest_key(operation) <= LIMIT_SHORT_KEY_BYTES;
    part->needs_short_keys = request->needs_short_keys;
    if (!request->is_etcd && !op_takes(operation->number, TAKES_PREFIX)) {
        part->key_bytes = (uint16_t)operation->key.bytes;
    }
}

/* ---- responses ---- */

/* The length of a long key among the items or as the owner; 0: there is none. */
static size_t find_in_result(const struct key_result *result)
{
    if (result->owner.bytes > LIMIT_SHORT_KEY_BYTES) {
        return result->owner.bytes;
    }
    return result->items.bytes == 0 ? 0 : response_items_find_long_key(result->items);
}

static size_t find_in_response(const struct response *response)
{
    size_t bytes = response->is_list
                       ? response_items_find_long_key(response->result.value)
                       : find_in_result(&response->result);
    struct cs_view rest = response->results;
    struct key_result result;
    while (bytes == 0 && rest.bytes > LIMIT_SHORT_KEY_BYTES &&
           key_result_take(&rest, &result)) {
        bytes = find_in_result(&result);
    }
    return bytes;
}

static void drop_if_long(struct key_result *result)
{
    if (find_in_result(result) > 0) {
        key_result_drop_reads(result);
    }
}

static void
withhold(struct router *router, const struct part *part, struct response *response)
{
    size_t bytes = find_in_response(response);
    if (bytes == 0) {
        return;
    }
    if (!op_has_effect(part->operation) || part->is_read_txn) {
        *response = (struct response){.id = response->id,
                                      .revision = response->revision,
                                      .leader = response->leader};
        response_refuse_long_key(response, bytes);
        return;
    }
    struct key_result result;
    router->results.bytes = 0;
    while (key_result_take(&response->results, &result)) {
        drop_if_long(&result);
        key_result_pack(&router->results, &result);
    }
    response->results = view_of_buffer(&router->results);
    drop_if_long(&response->result);
}

void long_keys_review(struct router *router,
                      const struct part *part,
                      struct response *response)
{
    enum cs_status status = response->result.status;
    uint64_t limit = router->settings.key_bytes_max;
    if (part->needs_short_keys) {
        withhold(router, part, response);
    } else if (part->key_bytes > LIMIT_SHORT_KEY_BYTES && part->key_bytes > limit &&
               !response->knows_long_keys && status == CS_NOT_FOUND) {
        struct router_refusal refusal = refuse_key(router, part->key_bytes, limit);
        *response = (struct response){.id = response->id,
                                      .result.status = refusal.status,
                                      .detail = view_of_text(refusal.reason),
                                      .limit = refusal.limit,
                                      .actual = refusal.actual};
    }
}
