/*
 * cause.h - the reasons why the state machine refuses operations. Several may share a status.
 *
 * Thread: any.
 */
#ifndef CONSENS_KV_TXN_CAUSE_H
#define CONSENS_KV_TXN_CAUSE_H

#include "base/status.h"

#include <stdint.h>

enum kv_cause { // append only: stored responses contain these numbers
    CAUSE_NONE = 0,
    CAUSE_OWNER_MISSING,
    CAUSE_OWNER_IS_OWNED,
    CAUSE_KEY_IS_OWNER,
    CAUSE_OWNER_FULL,
    CAUSE_NO_NUMBER,
    CAUSE_OVERFLOW,
    CAUSE_RESULTS_TOO_LARGE,
    CAUSE_REMOVES_TOO_MANY,
    CAUSE_WRITTEN_TWICE,
    CAUSE_ADDED_TWICE,
    CAUSE_VALUE_TOO_LARGE,
    CAUSE_NAME_IN_USE,
    CAUSE_SECRET_IN_USE,
    CAUSE_TOO_MANY_USERS,
    CAUSE_LEASE_MISSING,
    CAUSE_LEASE_FOREIGN,
    CAUSE_LEASE_FULL,
    CAUSE_LEASE_EXISTS,
    CAUSE_LEASE_TERMS,
    CAUSE_KEY_IS_LEASED,
    CAUSE_LEASE_ON_OWNER,
    CAUSE_COMPACTED,
    CAUSE_KEY_MISSING,
    CAUSE_VISITS_TOO_MANY,
    CAUSE_READS_TOO_MUCH,
    CAUSE_COMPARES_TOO_MANY,
    CAUSE_ENTRY_MALFORMED,
    CAUSE_ENTRY_MISSING,
    CAUSE_ENTRY_EXISTS,
    CAUSE_ENTRY_STAGE,
    CAUSE_TOO_MANY_MEMBERS,
    CAUSE_TOO_MANY_LEARNERS,
    CAUSES,
};

/* CS_OK for CAUSE_NONE. */
enum cs_status cause_status(enum kv_cause cause);
/* The error message. */
const char *cause_text(enum kv_cause cause);

#endif
