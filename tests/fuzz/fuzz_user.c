/*
 * user: the value of token_add, the JSON of a new token, and the record of a saved user. A refusal
 * has a reason. An accepted user is within its limits, and packs to a value with the same rights,
 * which the state machine accepts.
 *
 *   input  form: 0 value, 1 JSON, 2 record; bytes of the name; name; bytes
 */
#include "fuzz/input.h"

#include "engine/kv/auth/users.h"
#include "engine/kv/records/record.h"
#include "protocol/wire/user.h"

static bool has_grant(const struct user *user, const struct grant *grant)
{
    for (uint32_t i = 0; i < user->grant_count; i++) {
        if (user->grants[i].may_write == grant->may_write &&
            view_compare(user->grants[i].prefix, grant->prefix) == 0) {
            return true;
        }
    }
    return false;
}

static void check_same(const struct user *left, const struct user *right)
{
    CHECK(view_compare(left->name, right->name) == 0);
    CHECK(memcmp(&left->digests, &right->digests, sizeof left->digests) == 0);
    CHECK(left->is_admin == right->is_admin && left->is_monitor == right->is_monitor);
    CHECK(left->is_https_only == right->is_https_only);
    CHECK(left->grant_count == right->grant_count);
    for (uint32_t i = 0; i < left->grant_count; i++) {
        CHECK(left->grants[i].prefix.bytes <= LIMIT_USER_PREFIX_BYTES);
        CHECK(has_grant(right, &left->grants[i]) && has_grant(left, &right->grants[i]));
    }
}

static void check_user(const struct user *user)
{
    static struct cs_buffer text;
    struct users users = {};
    CHECK(user->name.bytes >= 1 && user->name.bytes <= LIMIT_USER_NAME_BYTES);
    CHECK(!view_is_text(user->name, "root") && user->grant_count <= LIMIT_USER_GRANTS);
    CHECK(users_add(&users, user, 0) == CS_CREATED);
    CHECK(users_add(&users, user, 0) == CS_OK);
    check_same(user, users_find_id(&users, 1));
    users_fini(&users);
    text.bytes = 0;
    struct json json = json_over(&text);
    user_put_json(&json, user);
    CHECK(memchr(text.data, '\n', text.bytes) == nullptr);
}

static void take_record(struct cs_view name, struct cs_view value)
{
    static struct cs_buffer record;
    const uint64_t words[] = {KV_LATER_USER, 1};
    struct users users = {.last_id = 1};
    record.bytes = 0;
    kv_record_put_mixed(&record, KV_RECORD_LATER, words, 2, name);
    buffer_append(&record, value.data, value.bytes);
    struct cs_view fields = view_of(record.data + STATE_RECORD_HEAD_BYTES,
                                    record.bytes - STATE_RECORD_HEAD_BYTES);
    if (users_load(&users, fields)) {
        check_user(users_find_id(&users, 1));
        CHECK(!users_load(&users, fields));
    }
    users_fini(&users);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static struct cs_buffer storage;
    struct input input = input_over(data, bytes);
    uint32_t form = input_take_below(&input, 3);
    struct cs_view name = input_take(&input, input_take_byte(&input));
    struct cs_view rest = input_rest(&input);
    struct error error = {};
    struct user user;
    if (form == 2) {
        take_record(name, rest);
    } else if (form == 1 ? user_read_json(name, rest, &storage, &user, &error)
                         : user_unpack(name, rest, &user, &error)) {
        check_user(&user);
    } else {
        CHECK(error.text[0] != '\0');
    }
    return 0;
}
