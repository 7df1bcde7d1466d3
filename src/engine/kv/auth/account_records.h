/*
 * account_records.h - reads the records of accounts and roles (record.h).
 *
 * Thread: any, but a state belongs to one at a time.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_ACCOUNT_RECORDS_H
#define CONSENS_ENGINE_KV_AUTH_ACCOUNT_RECORDS_H

#include "engine/kv/auth/accounts.h"

enum auth_word { AUTH_KIND, AUTH_MODE, AUTH_REVISIONS, AUTH_WORDS };
enum auth_mode { AUTH_MODE_OFF, AUTH_MODE_ON, AUTH_MODE_EARLY_KEY, AUTH_MODES };
enum role_word { ROLE_KIND, ROLE_COUNT, ROLE_WORDS };

enum account_word {
    ACCOUNT_KIND,
    ACCOUNT_ID,
    ACCOUNT_GENERATION,
    ACCOUNT_FLAGS,
    ACCOUNT_COUNT,
    ACCOUNT_WORDS
};

enum account_flag { ACCOUNT_HAS_NO_PASSWORD = 1, ACCOUNT_IS_SUSPENDED = 2 };

enum { RECORD_LENGTH_BYTES = sizeof(uint32_t) };

static inline size_t record_text_bytes(struct cs_view text)
{
    return RECORD_LENGTH_BYTES + text.bytes + 1;
}

/* These take the fields of a record, into which the views then point. False: it is damaged. */
bool auth_record_take(struct cs_view fields,
                      bool *out_is_enabled,
                      uint64_t *out_revision);
bool role_record_take(struct cs_view fields,
                      struct permission permissions[LIMIT_ROLE_PERMISSIONS],
                      struct role *out_role);
/* Returns the account's id; 0: the record is damaged. */
uint64_t account_record_take(struct cs_view fields,
                             struct cs_view roles[LIMIT_ACCOUNT_ROLES],
                             struct account *out_account);

/* Adds an AUTH, ROLE or ACCOUNT record to a state that is being loaded. False: it is damaged. */
bool accounts_load(struct kv *kv, struct cs_view fields);

#endif
