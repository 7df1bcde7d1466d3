/*
 * user_json.c - user_read_json() of user.h. It is a file of its own because libconsens links user.c
 * and must not depend on jansson.
 */
#include "protocol/wire/in_json.h"
#include "protocol/wire/user.h"

bool user_read_json(struct cs_view name,
                    struct cs_view text,
                    struct cs_buffer *storage,
                    struct user *out_user,
                    struct error *out_error)
{
    char reason[IN_JSON_REASON_BYTES];
    *out_user = (struct user){.name = name};
    storage->bytes = 0;
    if (!user_check_name(name, out_error)) {
        return false;
    }
    if (!in_json_read(text, storage, reason)) {
        return error_set(out_error, "%s", reason);
    }
    return user_take_rights(view_of_buffer(storage), out_user, out_error);
}
