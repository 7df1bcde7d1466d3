#include "engine/service/reports/account_report.h"

#include "protocol/api/range.h"

/* Also true for all keys, whose prefix is empty. */
static bool find_prefix(const struct permission *permission, struct cs_view *out_prefix)
{
    const struct key_range range = {permission->key, permission->end};
    if (range_is_endless(range) &&
        (range.key.bytes == 0 || view_compare(range.key, range.end) == 0)) {
        *out_prefix = view_of("", 0);
        return true;
    }
    *out_prefix = range.key;
    return range.end.bytes > 0 && range.key.bytes > 0 &&
           view_compare(range.key, range.end) < 0 &&
           !view_begins_with(range.end, range.key) &&
           range_common_prefix(range).bytes == range.key.bytes;
}

static void put_prefixes(const struct kv *kv,
                         const struct account *account,
                         enum permission_type type,
                         struct json *json)
{
    uint32_t count = 0;
    json_open_array(json, type == PERMISSION_READ ? "read" : "write");
    for (uint32_t i = 0; i < account->role_count; i++) {
        const struct role *role = kv_role_by_name(kv, account->roles[i]);
        for (uint32_t k = 0; role != nullptr && k < role->permission_count &&
                             count < ACCOUNT_REPORT_PREFIXES_MAX;
             k++) {
            const struct permission *permission = &role->permissions[k];
            struct cs_view prefix = {};
            if ((permission->type == type || permission->type == PERMISSION_READWRITE) &&
                permission->key.bytes <= LIMIT_USER_PREFIX_BYTES &&
                find_prefix(permission, &prefix)) {
                json_put_bytes(json, nullptr, prefix);
                count++;
            }
        }
    }
    json_close_array(json);
}

void account_report_write(const struct kv *kv,
                          const struct account *account,
                          struct json *json)
{
    json_open_object(json, nullptr);
    json_put_string(json, "name", account->name);
    put_prefixes(kv, account, PERMISSION_READ, json);
    put_prefixes(kv, account, PERMISSION_WRITE, json);
    json_put_bool(json, "monitor", false);
    json_put_bool(json, "admin", account->user->is_admin);
    json_put_bool(json, "https_only", false);
    json_open_array(json, "roles");
    for (uint32_t i = 0; i < account->role_count; i++) {
        json_put_bytes(json, nullptr, account->roles[i]);
    }
    json_close_array(json);
    json_close_object(json);
}
