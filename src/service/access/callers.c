#include "service/access/callers.h"

#include "base/check.h"

static const struct user ROOT = {
    .name = {(const uint8_t *)USER_ROOT_NAME, sizeof USER_ROOT_NAME - 1},
    .is_admin = true,
};

/* ---- credentials ---- */

/* The serial number of root's token with this credential, or 0. */
static uint32_t
find_root(const struct callers *callers, uint32_t kind, const uint8_t *credential)
{
    for (uint32_t i = 0; i < callers->root_count; i++) {
        const struct token_digests *digests = &callers->roots[i].digests;
        const uint8_t *own = kind == CREDENTIAL_HASH ? digests->hash : digests->key;
        if (memcmp(own, credential, CREDENTIAL_BYTES) == 0) {
            return callers->roots[i].serial;
        }
    }
    return 0;
}

void callers_set_roots(struct callers *callers,
                       const struct token_digests *roots,
                       uint32_t count)
{
    struct root_token next[SERVICE_ROOTS_MAX] = {0};
    CHECK(count <= SERVICE_ROOTS_MAX);
    callers->last_serial++; // for callers_generation(), if tokens are only dropped
    for (uint32_t i = 0; i < count; i++) {
        uint32_t serial = find_root(callers, CREDENTIAL_HASH, roots[i].hash);
        next[i].digests = roots[i];
        next[i].serial = serial != 0 ? serial : ++callers->last_serial;
    }
    memcpy(callers->roots, next, sizeof next);
    callers->root_count = count;
}

const struct user *callers_find(const struct callers *callers,
                                const struct caller *caller,
                                struct identity *out_identity)
{
    const struct kv *kv = replica_state(callers->replica);
    const uint8_t *bytes = caller->credential.data;
    const struct user *user = NULL;
    *out_identity = (struct identity){0};
    if (caller->kind == CREDENTIAL_NAME) { // the state has no user named root
        user = kv_user_by_name(kv, caller->credential);
    } else if (caller->credential.bytes != CREDENTIAL_BYTES) {
        return NULL;
    } else if (caller->kind == CREDENTIAL_HASH) {
        out_identity->root = find_root(callers, CREDENTIAL_HASH, bytes);
        user = out_identity->root != 0 ? &ROOT : kv_user_by_hash(kv, bytes);
    } else if (caller->kind == CREDENTIAL_KEY) {
        out_identity->root = find_root(callers, CREDENTIAL_KEY, bytes);
        user = out_identity->root != 0 ? &ROOT : kv_user_by_key(kv, bytes);
    }
    if (user != NULL) {
        out_identity->user = user->id;
        out_identity->sight =
            user->is_admin || user->is_monitor ? SEES_ALL : SEES_REVISION;
    }
    return user;
}

const struct user *callers_user_of(const struct callers *callers,
                                   const struct identity *identity)
{
    if (identity->user != 0) {
        return kv_user_by_id(replica_state(callers->replica), identity->user);
    }
    for (uint32_t i = 0; i < callers->root_count; i++) {
        if (callers->roots[i].serial == identity->root) {
            return &ROOT;
        }
    }
    return NULL;
}

bool callers_is_revoked(const struct callers *callers, const struct identity *identity)
{
    return (identity->user != 0 || identity->root != 0) &&
           callers_user_of(callers, identity) == NULL;
}

uint64_t callers_generation(const struct callers *callers)
{
    return kv_user_removals(replica_state(callers->replica)) + callers->last_serial;
}

/* ---- responses ---- */

#define SEE_STATUS "; /-/status, with the right monitor, has the reason"

static const char NO_QUORUM[] =
    "a majority of nodes cannot be reached. Nothing was applied, and local reads "
    "(consistency=local) still work. Retry, or use another node" SEE_STATUS;
static const char STARTING[] = "this node is starting or catching up. Nothing was "
                               "applied. Retry, or use another node" SEE_STATUS;
static const char NO_SPACE[] =
    "the cluster has no space for this write, which was not applied. Reads and deletes "
    "still work. Delete keys, or tell the operator" SEE_STATUS;

/* The usual messages of these statuses have sizes, paths, or the state of other nodes. */
static const char *const PLAIN_MESSAGES[CS_STATUS_COUNT] = {
    [CS_NO_QUORUM] = NO_QUORUM,
    [CS_NO_LEADER] = "no leader is known. Nothing was applied; retry shortly",
    [CS_STARTING] = STARTING,
    [CS_DISK_FULL] = NO_SPACE,
    [CS_MEMORY_FULL] = NO_SPACE,
};

void identity_redact(const struct identity *identity, struct response *response)
{
    enum cs_status status = response->result.status;
    if (status == CS_UNAUTHORIZED || identity->sight == SEES_NOTHING) {
        *response = (struct response){
            .id = response->id,
            .result.status = status,
            .detail = status == CS_UNAUTHORIZED ? response->detail : view_of(NULL, 0),
        };
    } else if (identity->sight != SEES_ALL && PLAIN_MESSAGES[status] != NULL) {
        response->detail = view_of_text(PLAIN_MESSAGES[status]);
    }
}
