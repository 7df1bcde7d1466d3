/*
 * auth_rows.c - collects a backup's users and roles as etcd's rows. They are few, so they stay in
 * memory until the writer builds their buckets.
 */
#include "etcd/file/auth_rows.h"

#include "base/alloc.h"
#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/record.h"
#include "etcd/file/layout.h"
#include "etcd/file/rows.h"

#include <stdlib.h>

enum { SIZE_BYTES = sizeof(uint32_t), HEAD_BYTES = 2 * SIZE_BYTES };

static struct cs_view name_at(const uint8_t *row)
{
    return view_of(row + HEAD_BYTES, load_u32(row));
}

/*
 * Appends a row, and returns the place for its value; NULL after a failure. bbolt needs ascending
 * names, and a state saves them so: any other order means damage.
 */
static uint8_t *add_row(struct auth_bucket *bucket,
                        struct backup_reader *backup,
                        struct cs_view name,
                        size_t value_bytes)
{
    size_t bytes = HEAD_BYTES + name.bytes + value_bytes;
    struct cs_view last = bucket->rows.bytes > 0
                              ? name_at(bucket->rows.data + bucket->last)
                              : view_of("", 0);
    if (view_compare(last, name) >= 0 || name.bytes > LIMIT_ACCOUNT_NAME_BYTES ||
        bucket->rows.bytes > LIMIT_ACCOUNTS_BYTES) {
        (void)backup_reader_refuse(backup);
        return nullptr;
    }
    if (!backup_reader_hold(backup, 2 * bytes)) { // the buffer doubles
        return nullptr;
    }
    bucket->last = bucket->rows.bytes;
    uint8_t *row = buffer_extend(&bucket->rows, bytes);
    store_u32(row, (uint32_t)name.bytes);
    store_u32(row + SIZE_BYTES, (uint32_t)value_bytes);
    memcpy(row + HEAD_BYTES, name.data, name.bytes);
    return row + HEAD_BYTES + name.bytes;
}

static bool
note_role(struct auth_rows *auth, struct backup_reader *backup, struct cs_view fields)
{
    struct permission *list = alloc_bytes(LIMIT_ROLE_PERMISSIONS * sizeof *list);
    struct role role;
    uint8_t *value = nullptr;
    if (role_record_take(fields, list, &role) || backup_reader_refuse(backup)) {
        value = add_row(&auth->roles, backup, role.name, etcd_pack_role(&role, nullptr));
        (void)etcd_pack_role(&role, value);
    }
    free(list);
    return value != nullptr;
}

static bool
note_account(struct auth_rows *auth, struct backup_reader *backup, struct cs_view fields)
{
    struct cs_view roles[LIMIT_ACCOUNT_ROLES];
    struct account account;
    if (account_record_take(fields, roles, &account) == 0) {
        return backup_reader_refuse(backup);
    }
    uint8_t *value =
        add_row(&auth->users, backup, account.name, etcd_pack_user(&account, nullptr));
    (void)etcd_pack_user(&account, value);
    return value != nullptr;
}

bool auth_rows_note(struct auth_rows *auth,
                    struct backup_reader *backup,
                    const struct state_record *record)
{
    switch (record->type == KV_RECORD_LATER ? kv_record_kind(record->fields) : 0) {
    case KV_LATER_AUTH:
        return auth_record_take(record->fields, &auth->is_enabled, &auth->revision) ||
               backup_reader_refuse(backup);
    case KV_LATER_ROLE:
        return note_role(auth, backup, record->fields);
    case KV_LATER_ACCOUNT:
        return note_account(auth, backup, record->fields);
    default:
        return true;
    }
}

void auth_rows_fini(struct auth_rows *auth)
{
    buffer_fini(&auth->roles.rows);
    buffer_fini(&auth->users.rows);
    *auth = (struct auth_rows){};
}

uint64_t auth_rows_build_status(const struct auth_rows *auth, struct builder *builder)
{
    *builder_add(builder, view_of_text("authEnabled"), 1) = auth->is_enabled;
    store_big_u64(
        builder_add(builder, view_of_text("authRevision"), sizeof auth->revision),
        auth->revision);
    return builder_end_bucket(builder);
}

uint64_t auth_rows_build(const struct auth_bucket *bucket, struct builder *builder)
{
    for (size_t at = 0; at < bucket->rows.bytes;) {
        const struct cs_view name = name_at(bucket->rows.data + at);
        size_t value_bytes = load_u32(bucket->rows.data + at + SIZE_BYTES);
        memcpy(builder_add(builder, name, value_bytes), name.data + name.bytes,
               value_bytes);
        at += HEAD_BYTES + name.bytes + value_bytes;
    }
    return builder_end_bucket(builder);
}
