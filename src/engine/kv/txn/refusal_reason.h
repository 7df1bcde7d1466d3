/*
 * refusal_reason.h - the reasons why the state machine refuses operations. Several may share a
 * status.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_KV_TXN_REFUSAL_REASON_H
#define CONSENS_ENGINE_KV_TXN_REFUSAL_REASON_H

#include "base/status.h"

#include <stdint.h>

enum kv_reason { // append only: stored responses contain these numbers
    REASON_NONE = 0,
    REASON_OWNER_MISSING,
    REASON_OWNER_IS_OWNED,
    REASON_KEY_IS_OWNER,
    REASON_OWNER_FULL,
    REASON_NO_NUMBER,
    REASON_OVERFLOW,
    REASON_RESULTS_TOO_LARGE,
    REASON_REMOVES_TOO_MANY,
    REASON_WRITTEN_TWICE,
    REASON_ADDED_TWICE,
    REASON_VALUE_TOO_LARGE,
    REASON_NAME_IN_USE,
    REASON_SECRET_IN_USE,
    REASON_TOO_MANY_USERS,
    REASON_LEASE_MISSING,
    REASON_LEASE_FOREIGN,
    REASON_LEASE_FULL,
    REASON_LEASE_EXISTS,
    REASON_LEASE_TERMS,
    REASON_KEY_IS_LEASED,
    REASON_LEASE_ON_OWNER,
    REASON_COMPACTED,
    REASON_KEY_MISSING,
    REASON_VISITS_TOO_MANY,
    REASON_READS_TOO_MUCH,
    REASON_COMPARES_TOO_MANY,
    REASON_ENTRY_MALFORMED,
    REASON_ENTRY_MISSING,
    REASON_ENTRY_EXISTS,
    REASON_ENTRY_STAGE,
    REASON_TOO_MANY_MEMBERS,
    REASON_TOO_MANY_LEARNERS,
    REASON_WOULD_CASCADE,
    REASON_NO_PARENT,
    REASON_EXCEEDS_PARENT,
    REASON_LEASE_BEYOND_RIGHTS,
    REASON_USER_HAS_CHANGED,
    CAUSES,
};

/* CS_OK for REASON_NONE. */
enum cs_status reason_status(enum kv_reason reason);
/* The error message. */
const char *reason_text(enum kv_reason reason);

#endif
