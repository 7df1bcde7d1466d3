#include "unit/support/txn_rig.h"

#include "base/check.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/txn.h"

struct kv *txn_rig_new(uint32_t level)
{
    struct kv *kv = kv_new();
    kv_raise_level(kv, level);
    return kv;
}

struct response txn_rig_apply(struct kv *kv, const char *json, const char *once)
{
    static struct branches_storage room;
    struct cs_buffer text = {};
    struct cs_buffer words = {};
    struct cs_buffer bytes = {};
    struct branches branches;
    struct response response;
    char reason[TXN_REASON_BYTES];
    for (const char *at = json; *at != '\0'; at++) {
        buffer_append(&text, *at == '\'' ? "\"" : at, 1);
    }
    bool is_read = in_json_read(view_of_buffer(&text), &words, reason) &&
                   txn_unpack(view_of_buffer(&words), &room, &branches, reason);
    CHECK(is_read);
    branches_pack(&bytes, &branches);
    const struct command command = {.op.number = OP_TXN,
                                    .branches = view_of_buffer(&bytes),
                                    .once = view_of_text(once)};
    kv_apply(kv, &command, 0, &response);
    buffer_fini(&text);
    buffer_fini(&words);
    buffer_fini(&bytes);
    return response;
}
