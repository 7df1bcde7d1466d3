#include "service/results/auth_reads.h"

#include "base/work.h"
#include "kv/auth/accounts.h"
#include "wire/auth_change.h"

enum { VISIT_BYTES = 8 }; // of a result, for each unit of work

static void put_name(struct cs_buffer *page, struct cs_view name)
{
    buffer_append(page, name.data, name.bytes);
    buffer_append(page, "", 1);
}

static enum auth_verdict get_user(const struct account *account, struct cs_buffer *page)
{
    for (uint32_t i = 0; account != NULL && i < account->role_count; i++) {
        put_name(page, account->roles[i]);
    }
    return account != NULL ? AUTH_OK : AUTH_NO_USER;
}

static enum auth_verdict get_role(const struct role *role, struct cs_buffer *page)
{
    if (role == NULL) {
        return AUTH_NO_ROLE;
    }
    if (view_is_text(role->name, ROLE_ROOT_NAME)) {
        permission_pack(page, &(struct permission){.type = PERMISSION_READWRITE,
                                                   .end = view_of("", 1)});
        return AUTH_OK;
    }
    for (uint32_t i = 0; i < role->permission_count; i++) {
        permission_pack(page, &role->permissions[i]);
    }
    return AUTH_OK;
}

static enum auth_verdict
fill(const struct kv *kv, const struct operation *operation, struct cs_buffer *page)
{
    switch (operation->amount) {
    case AUTH_GET_STATUS:
        *buffer_extend(page, 1) = kv_auth_is_enabled(kv);
        store_u64(buffer_extend(page, sizeof(uint64_t)), kv_auth_revision(kv));
        return AUTH_OK;
    case AUTH_GET_USER:
        return get_user(kv_account_by_name(kv, operation->key), page);
    case AUTH_GET_ROLE:
        return get_role(kv_role_by_name(kv, operation->key), page);
    case AUTH_LIST_USERS:
        for (const struct account *account = kv_account_after(kv, view_of(NULL, 0));
             account != NULL; account = kv_account_after(kv, account->name)) {
            put_name(page, account->name);
        }
        return AUTH_OK;
    case AUTH_LIST_ROLES:
        for (const struct role *role = kv_role_after(kv, view_of(NULL, 0)); role != NULL;
             role = kv_role_after(kv, role->name)) {
            put_name(page, role->name);
        }
        return AUTH_OK;
    default:
        return AUTH_INVALID;
    }
}

uint64_t auth_reads_serve(const struct kv *kv,
                          const struct operation *operation,
                          struct cs_buffer *page,
                          struct response *response)
{
    enum auth_verdict verdict = fill(kv, operation, page);
    response->result.status = verdict == AUTH_OK ? CS_OK : CS_CHANGE_REFUSED;
    response->result.value = view_of_buffer(page);
    response->detail = view_of_text(auth_verdict_text(verdict));
    return page->bytes * WORK_OF_VISIT / VISIT_BYTES;
}
