/*
 * cases_rig.h - applies lists of operations to a state, as one request each.
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_CASES_RIG_H
#define CONSENS_TESTS_UNIT_SUPPORT_CASES_RIG_H

#include "engine/kv/kv.h"
#include "protocol/wire/branches.h"

#include <stdio.h>

enum { CASES_RIG_NOW_MS = 1000 };

#define OPERATION(name, text)                                                            \
    ((struct operation){.number = OP_##name, .key = view_of_text(text)})
#define OWNED(text, by)                                                                  \
    ((struct operation){.number = OP_PUT,                                                \
                        .key = view_of_text(text),                                       \
                        .owner = view_of_text(by)})
#define APPLY(kv, ...)                                                                   \
    cases_rig_apply(kv, (const struct operation[]){__VA_ARGS__},                         \
                    sizeof((const struct operation[]){__VA_ARGS__}) /                    \
                        sizeof(struct operation))

/* CS_OK: the request was carried out. */
static inline enum cs_status
cases_rig_apply(struct kv *kv, const struct operation *operations, uint32_t count)
{
    const struct branch_size size = {.operation_count = count};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .operations = operations};
    struct cs_buffer bytes = {};
    struct response response;
    branches_pack(&bytes, &branches);
    const struct command command = {.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes)};
    kv_apply(kv, &command, CASES_RIG_NOW_MS, &response);
    buffer_fini(&bytes);
    return status_applied(response.result.status) == CS_APPLIED_YES
               ? CS_OK
               : response.result.status;
}

/* Applies `like` to the keys KEY000000, KEY000001 and so on, a thousand in each request. */
static inline enum cs_status
cases_rig_fill(struct kv *kv, struct operation like, uint32_t count)
{
    enum { EACH = 1000 };
    static char keys[EACH][32];
    static struct operation operations[EACH];
    enum cs_status status = CS_OK;
    for (uint32_t i = 0; i < count && status == CS_OK; i++) {
        uint32_t at = i % EACH;
        (void)snprintf(keys[at], sizeof keys[at], "%.*s%06u", (int)like.key.bytes,
                       (const char *)like.key.data, i);
        operations[at] = like;
        operations[at].key = view_of_text(keys[at]);
        if (at + 1 == EACH || i + 1 == count) {
            status = cases_rig_apply(kv, operations, at + 1);
        }
    }
    return status;
}

#endif
