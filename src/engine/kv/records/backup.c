/*
 * backup.c - edits the records of a snapshot as it becomes a backup: the key that signs login
 * tokens must not leave the cluster. The edit may not change the size of the file.
 */
#include "engine/kv/records/backup.h"

#include "engine/kv/auth/account_records.h"
#include "engine/kv/records/record.h"
#include "engine/kv/state.h"

enum { LEVEL_RECORD_BYTES = STATE_RECORD_HEAD_BYTES + sizeof(uint64_t) };

static_assert(LOGIN_KEY_BYTES % LEVEL_RECORD_BYTES == 0, "levels fill the key's place");

/*
 * Writes the AUTH record without the login key, and fills the key's space with LEVEL records. A
 * repeated LEVEL record changes nothing.
 */
static void drop_key(struct cs_view fields, struct cs_buffer *out)
{
    const uint64_t level = LEVEL_ACCOUNTS;
    uint64_t words[AUTH_WORDS];
    struct cs_view key = {};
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
bool kv_backup_edit(const struct state_record *record, struct cs_buffer *out)
{
    if (record->type != KV_RECORD_LATER) { // these follow AUTH
        return record->type == KV_RECORD_SESSION || record->type >= KV_RECORD_RESPONSE;
    }
    if (kv_record_kind(record->fields) == KV_LATER_AUTH) {
        drop_key(record->fields, out);
    }
    return out->bytes > 0;
}

/* A state that is saved outside its cluster must not let its reader forge login tokens. */
void kv_forget_login_key(struct kv *kv)
{
    accounts_forget_key(&kv->accounts);
}
