#include "engine/kv/txn/refusal_reason.h"

#include "base/check.h"
#include "base/limits.h"

static_assert(LIMIT_OWNED_KEYS == 100000 && LIMIT_CLEARED_KEYS == 100000 &&
                  LIMIT_VISITED_KEYS == 100000 && LIMIT_READ_BYTES == 8 * 1024 * 1024 &&
                  LIMIT_VALUE_BYTES == 1536 * 1024 && LIMIT_USERS == 4096 &&
                  LIMIT_USERS_TEXT_BYTES == 512 * 1024 && LIMIT_USER_CHILDREN == 256 &&
                  LIMIT_CHILDREN_TEXT_BYTES == 32 * 1024,
              "in the texts");

static const struct {
    enum cs_status status;
    const char *text;
} ROWS[CAUSES] = {
    [REASON_NONE] = {CS_OK, ""},
    [REASON_OWNER_MISSING] = {CS_NO_OWNER,
                              "the owner key does not exist, or this request deletes it"},
    [REASON_OWNER_IS_OWNED] = {CS_NO_OWNER,
                               "the owner must be another key that has no owner itself"},
    [REASON_KEY_IS_OWNER] = {CS_NO_OWNER,
                             "the key owns other keys, so it cannot get an owner"},
    [REASON_OWNER_FULL] = {CS_TOO_MANY,
                           "the owner would exceed the limit of 100000 owned keys"},
    [REASON_NO_NUMBER] = {CS_NO_NUMBER, "the value is not a 64-bit decimal integer"},
    [REASON_OVERFLOW] = {CS_NO_NUMBER, "the sum overflows a 64-bit integer"},
    [REASON_RESULTS_TOO_LARGE] =
        {CS_TOO_MANY, "the prev values and the names of added keys would exceed 1.5 MiB "
                      "in total: request fewer"},
    [REASON_REMOVES_TOO_MANY] =
        {CS_TOO_MANY, "the request would delete more than 100000 keys, including "
                      "owned keys: split it into several requests"},
    [REASON_WRITTEN_TWICE] = {CS_WRITTEN_TWICE,
                              "the request would write a key twice: another operation "
                              "names the same key, or clears it"},
    [REASON_ADDED_TWICE] = {CS_WRITTEN_TWICE,
                            "several adds to one prefix need a prefix of at most 999 "
                            "bytes, or of 1005 to 8167"},
    [REASON_VALUE_TOO_LARGE] = {CS_TOO_LARGE, "the new value would exceed 1.5 MiB"},
    [REASON_NAME_IN_USE] =
        {CS_PRECONDITION,
         "a token with this name exists: remove it first, or choose another name"},
    [REASON_SECRET_IN_USE] =
        {CS_MALFORMED,
         "another token has this hash or this CURVE key: generate a new secret"},
    [REASON_TOO_MANY_USERS] =
        {CS_TOO_MANY,
         "the cluster has reached its limit of 4096 tokens, or of 512 KiB for their "
         "names and prefixes. Children may fill three quarters of that, and those of one "
         "token have a limit of 256 and 32 KiB: remove some first"},
    [REASON_LEASE_MISSING] = {CS_NO_LEASE, "the lease does not exist, or has expired"},
    [REASON_LEASE_FOREIGN] =
        {CS_FORBIDDEN,
         "the lease belongs to another user: only that user and admins may use it"},
    // Only a response that was stored below LEVEL_LARGE_LEASES has this cause.
    [REASON_LEASE_FULL] = {CS_TOO_MANY, "the lease would have exceeded 100000 keys"},
    [REASON_LEASE_EXISTS] = {CS_PRECONDITION,
                             "a lease with this id exists: choose another id"},
    [REASON_LEASE_TERMS] =
        {CS_MALFORMED,
         "a lease needs an id other than 0, and a TTL from 1 ms to 9000000000 s"},
    [REASON_KEY_IS_LEASED] =
        {CS_NO_OWNER, "the key has a lease of etcd's API, so it cannot be touched or "
                      "own other keys. Renew the lease through that API, or detach it "
                      "by a put"},
    [REASON_LEASE_ON_OWNER] = {CS_NO_OWNER,
                               "the key owns other keys, so it cannot get a lease"},
    [REASON_COMPACTED] =
        {CS_CHANGES_LOST,
         "the compaction mark is at this revision or a later one already"},
    [REASON_KEY_MISSING] = {CS_NO_KEY,
                            "the key does not exist, but must_exist requires it"},
    [REASON_VISITS_TOO_MANY] =
        {CS_TOO_MANY,
         "the reads and range conditions of the txn would visit more than 100000 "
         "keys: use smaller ranges, or a list outside the txn"},
    [REASON_COMPARES_TOO_MANY] =
        {CS_TOO_MANY, "the compares of the txn would visit more than 10 million "
                      "keys: use smaller ranges"},
    [REASON_READS_TOO_MUCH] =
        {CS_TOO_MANY, "the reads and previous items of the request would exceed 8 MiB in "
                      "total: request fewer keys"},
    [REASON_ENTRY_MALFORMED] = {CS_MALFORMED, "the entry of the member is malformed"},
    [REASON_ENTRY_MISSING] = {CS_NOT_FOUND, "no member has this id"},
    [REASON_ENTRY_EXISTS] = {CS_PRECONDITION, "another member has this peer URL or name"},
    [REASON_ENTRY_STAGE] = {CS_PRECONDITION, "the member has changed meanwhile: retry"},
    [REASON_TOO_MANY_MEMBERS] =
        {CS_TOO_MANY,
         "the cluster has 7 members, which is the maximum: remove one first"},
    [REASON_TOO_MANY_LEARNERS] = {CS_CHANGE_REFUSED,
                                  "the cluster has too many learners: promote one first"},
    [REASON_WOULD_CASCADE] =
        {CS_NO_OWNER,
         "the key owns other keys, which no_cascade forbids to delete with it"},
    [REASON_NO_PARENT] =
        {CS_NO_OWNER, "PARENT/NAME needs a token PARENT with the right delegate, which "
                      "an administrator grants with consens token set --delegate"},
    [REASON_EXCEEDS_PARENT] =
        {CS_FORBIDDEN, "a child can have only rights that its parent has, and never "
                       "admin, delegate or a quota of its own"},
    [REASON_LEASE_BEYOND_RIGHTS] =
        {CS_FORBIDDEN, "the lease has a key that this token may no longer write, so it "
                       "will expire: grant a new lease"},
    [REASON_USER_HAS_CHANGED] =
        {CS_PRECONDITION, "the token has changed since it had this fingerprint: list the "
                          "tokens again, and check that the change is still wanted"},
    [REASON_KEY_IS_LOCK] =
        {CS_LOCKED,
         "the key is a held lock: send its fencing token, or wait until it "
         "expires. An administrator can break it with consens del "
         "--break-lock, but its holder may then go on working beside the next"},
    [REASON_KEY_IS_MARKER] =
        {CS_LOCKED, "the key is the marker of a held lock, which owns it: send that "
                    "lock's fencing token, or wait until the lock ends"},
    [REASON_KEY_OWNS_LOCK] =
        {CS_LOCKED, "the key owns a held lock, which would end with it: unlock that "
                    "first, or send the fencing token of the lock or of this key"},
    [REASON_PLAN_OUTDATED] =
        {CS_NO_OWNER,
         "the key's owner, lease or TTL is no longer the one of the revision "
         "planned_at: ask for a new plan"},
};

enum cs_status reason_status(enum kv_reason reason)
{
    CHECK(reason < CAUSES);
    return ROWS[reason].status;
}

const char *reason_text(enum kv_reason reason)
{
    CHECK(reason < CAUSES);
    return ROWS[reason].text;
}
