/*
 * accounts: values of auth_change, and the records of roles and accounts. A change that unpacks
 * packs to the same bytes. Whatever the state has accepted, it saves and loads again.
 *
 *   input  pieces of: 0 a change, 1 a record; its bytes (1); these bytes
 */
#include "fuzz/input.h"

#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/load.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "protocol/wire/auth_change.h"

static void take_change(struct kv *kv, struct cs_view value)
{
    const struct command command = {.op = {.number = OP_AUTH_CHANGE, .value = value},
                                    .generation = GENERATION_ANY};
    struct auth_change change;
    struct response response;
    struct cs_buffer packed = {};
    bool is_valid = auth_change_unpack(value, &change);
    auth_change_pack(&packed, &change);
    CHECK(!is_valid || view_compare(view_of_buffer(&packed), value) == 0);
    buffer_fini(&packed);
    kv_apply(kv, &command, 0, &response);
    CHECK((response.result.status == CS_MALFORMED) ==
          (!is_valid || change.secret_kind == SECRET_PASSWORD));
}

static void check_saved(struct kv *kv)
{
    struct cs_buffer records = {};
    struct kv *loaded = nullptr;
    kv_save_begin(kv, &records);
    CHECK(kv_save_next(kv, SIZE_MAX) == KV_SAVE_DONE);
    struct kv_load *load = kv_load_begin();
    (void)kv_load_records(load, view_of_buffer(&records));
    CHECK(kv_load_end(&load, &loaded) == nullptr && kv_bytes(loaded) == kv_bytes(kv));
    kv_destroy(&loaded);
    buffer_fini(&records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct kv *kv = kv_new();
    kv_raise_level(kv, LEVEL_ACCOUNTS);
    kv->users.last_id = 9;
    for (size_t left = bytes; left >= 2;) {
        bool is_record = input_take_below(&input, 2) == 1;
        struct cs_view piece = input_take(&input, input_take_byte(&input));
        uint64_t kind = kv_record_kind(piece);
        left -= 2 + piece.bytes;
        if (!is_record) {
            take_change(kv, piece);
        } else if (kind == KV_LATER_ROLE || kind == KV_LATER_ACCOUNT) {
            (void)accounts_load(kv, piece);
        }
    }
    check_saved(kv);
    kv_destroy(&kv);
    return 0;
}
