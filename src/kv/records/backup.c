/*
 * backup.c - edits the records of a snapshot as it becomes a backup. The key that signs login
 * tokens must not leave the cluster, and a lower cluster level lets an earlier release restore the
 * file. No edit may change the size of the file.
 */
#include "kv/records/backup.h"

#include "kv/auth/account_records.h"
#include "kv/records/record.h"
#include "kv/state.h"

enum { LEVEL_RECORD_BYTES = STATE_RECORD_HEAD_BYTES + sizeof(uint64_t) };

static_assert(LOGIN_KEY_BYTES % LEVEL_RECORD_BYTES == 0, "levels fill the key's place");
static_assert(LEVEL_OWN == 7, "kv_backup_level() knows the records of each level");

/*
 * The level that a backup states: that of release 0.5.0, unless the state needs newer records. A
 * state with accounts keeps its level, because its one edit must remove the login key.
 */
uint32_t kv_backup_level(const struct kv *kv)
{
    bool is_newer = accounts_exist(&kv->accounts) ||
                    !member_table_is_empty(&kv->members) || kv->items.has_had_long_key ||
                    kv->deletions.has_had_long_key;
    return is_newer ? LEVEL_OWN : LEVEL_MEMBERS;
}

/*
 * Writes the AUTH record without the login key, and fills the key's space with LEVEL records. A
 * repeated LEVEL record changes nothing in any release that knows accounts.
 */
static void drop_key(struct cs_view fields, struct cs_buffer *out)
{
    const uint64_t level = LEVEL_ACCOUNTS;
    uint64_t words[AUTH_WORDS];
    struct cs_view key = {0};
    if (!kv_record_take_mixed(fields, words, AUTH_WORDS, &key) ||
        key.bytes != LOGIN_KEY_BYTES) {
        return;
    }
    kv_record_put_words(out, KV_RECORD_LATER, words, AUTH_WORDS);
    for (size_t bytes = 0; bytes < LOGIN_KEY_BYTES; bytes += LEVEL_RECORD_BYTES) {
        kv_record_put_words(out, KV_RECORD_LATER, &level, 1);
    }
}

/*
 * Sees each record in turn, and returns true to end the search: either `out` holds the replacement
 * of this record, or no later record can need one.
 */
bool kv_backup_edit(const struct state_record *record,
                    uint32_t level,
                    struct cs_buffer *out)
{
    if (record->type != KV_RECORD_LATER) { // these follow AUTH
        return record->type == KV_RECORD_SESSION || record->type >= KV_RECORD_RESPONSE;
    }
    uint64_t kind = kv_record_kind(record->fields);
    if (kind == KV_LATER_AUTH) {
        drop_key(record->fields, out);
    } else if (kind > level && kind <= LEVEL_OWN && record->fields.bytes == sizeof kind) {
        const uint64_t lower = level;
        kv_record_put_words(out, KV_RECORD_LATER, &lower, 1);
    }
    return out->bytes > 0;
}

/* A state that is saved outside its cluster must not let its reader forge login tokens. */
void kv_forget_login_key(struct kv *kv)
{
    accounts_forget_key(&kv->accounts);
}
