#include "engine/service/results/token_list.h"

#include "base/level.h"
#include "base/timestamp.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/store/authors.h"
#include "protocol/wire/user.h"

enum { LIST_BYTES_MAX = LIMIT_CLIENT_ANSWER_BYTES - 4096 };

static void put_time(struct json *json, const char *name, uint64_t unix_ms)
{
    if (unix_ms != 0) {
        json_put_text(json, name, timestamp_format(unix_ms / 1000, 0).text);
    }
}

static void put_details(struct json *json, const struct kv *kv, const struct user *user)
{
    if (user->parent == nullptr) {
        json_put_u64(json, "used_bytes", kv_team_bytes(kv, user->name));
    }
    put_time(json, "expires", user_expires_ms(user));
    if (user->parent != nullptr) {
        json_put_string(json, "parent", user->parent->name);
    }
    if (user->parent != nullptr && !user_includes(user->parent, user)) {
        json_put_bool(json, "limited_by_parent", true);
    }
    put_time(json, "created", user->created_ms);
    if (user->created_by.bytes > 0) {
        json_put_string(json, "created_by", user->created_by);
    }
    put_time(json, "last_used", user->last_used_ms);
}

void token_list_put_one(struct json *json, const struct kv *kv, const struct user *user)
{
    json_open_object(json, nullptr);
    user_put_terms(json, user);
    put_details(json, kv, user);
    json_close_object(json);
}

static void put_fully(struct json *json, const struct kv *kv, const struct user *user)
{
    json_open_object(json, nullptr);
    user_put_terms(json, user);
    json_put_u64(json, "fingerprint", token_commands_fingerprint(user));
    put_details(json, kv, user);
    json_close_object(json);
}

static void put_briefly(struct json *json, const struct kv *kv, const struct user *user)
{
    (void)kv;
    user_put_json(json, user);
}

static void write_list(const struct kv *kv,
                       const struct user *caller,
                       typeof(put_briefly) *put,
                       struct cs_buffer *text)
{
    struct json json = json_open_line(text);
    json_open_array(&json, "tokens");
    for (const struct user *user = kv_user_after(kv, view_of(nullptr, 0));
         user != nullptr; user = kv_user_after(kv, user->name)) {
        if (caller == nullptr || caller->is_admin || user->parent == caller) {
            put(&json, kv, user);
        }
    }
    json_close_array(&json);
    json_close_line(&json);
}

/* Only a full table of prefixes that consist of escapes leaves no room for the details. */
void token_list_write(const struct kv *kv, uint64_t caller_id, struct cs_buffer *text)
{
    const struct user *caller = kv_user_by_id(kv, caller_id);
    write_list(kv, caller, put_fully, text);
    if (text->bytes > LIST_BYTES_MAX) {
        text->bytes = 0;
        write_list(kv, caller, put_briefly, text);
    }
}
