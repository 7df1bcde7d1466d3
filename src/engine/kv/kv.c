#include "engine/kv/kv.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "engine/kv/auth/auth_commands.h"
#include "engine/kv/auth/token_commands.h"
#include "engine/kv/erasure.h"
#include "engine/kv/etcd.h"
#include "engine/kv/memory/compact.h"
#include "engine/kv/pace.h"
#include "engine/kv/records/save.h"
#include "engine/kv/state.h"
#include "engine/kv/txn/conditions.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/txn/operations.h"
#include "engine/kv/txn/txn.h"

#include <stdlib.h>

struct kv *kv_new(void)
{
    struct kv *kv = alloc_zeroed(1, sizeof(*kv));
    items_init(&kv->items);
    sessions_init(&kv->sessions, &kv->users);
    idempotency_init(&kv->idempotency, &kv->items.cells, &kv->users);
    deletions_init(&kv->deletions);
    history_init(&kv->history, &kv->items);
    kv->scratch = alloc_zeroed(1, sizeof *kv->scratch);
    kv->mark_at_work = UINT64_MAX;
    return kv;
}

void kv_destroy(struct kv **kv)
{
    if (*kv == nullptr) {
        return;
    }
    kv_save_abandon(*kv);
    idempotency_fini(&(*kv)->idempotency); // its cells belong to the items
    history_fini(&(*kv)->history);
    kv_set_author(*kv, nullptr);
    items_fini(&(*kv)->items);
    sessions_fini(&(*kv)->sessions);
    users_fini(&(*kv)->users);
    accounts_fini(&(*kv)->accounts);
    urls_fini(&(*kv)->urls);
    member_table_fini(&(*kv)->members);
    deletions_fini(&(*kv)->deletions);
    CHECK(LIST_EMPTY(&(*kv)->scratch->scans));
    buffer_fini(&(*kv)->scratch->names);
    buffer_fini(&(*kv)->scratch->texts);
    buffer_fini(&(*kv)->scratch->items);
    buffer_fini(&(*kv)->scratch->results);
    buffer_fini(&(*kv)->scratch->owned_keys);
    free((*kv)->scratch);
    buffer_fini(&(*kv)->marked);
    free(*kv);
    *kv = nullptr;
}

void kv_limit_sessions(struct kv *kv, uint64_t count_max, uint64_t idle_ms)
{
    CHECK(count_max > 0);
    kv->sessions.count_max = count_max;
    kv->sessions.idle_ms = idle_ms;
}

void kv_keep_history(struct kv *kv, struct history_limits limits)
{
    history_set_limits(&kv->history, limits);
    history_forget(&kv->history, kv->revision);
}

void kv_hold_history(struct kv *kv, uint64_t revision, uint64_t extra_bytes)
{
    kv->history.holds[HISTORY_READS] =
        (struct history_hold){revision, revision > 0 ? extra_bytes : 0};
}

void kv_hold_changes(struct kv *kv, uint64_t revision, uint64_t extra_bytes)
{
    kv->history.holds[HISTORY_WATCHERS] = (struct history_hold){revision, extra_bytes};
}

void kv_trim_history(struct kv *kv, uint64_t time_ms, uint64_t work)
{
    history_trim(&kv->history, time_ms, work);
}

const struct history *kv_history(const struct kv *kv)
{
    return &kv->history;
}

void kv_leave_cluster(struct kv *kv, uint64_t revision_gap, uint64_t session_gap)
{
    kv->revision += revision_gap;
    // Watchers of the old cluster may know keys that this state does not have. No key has
    // changed at the new revision itself, so a watch may start there. Without a gap, the new
    // cluster continues the old one, and its watchers resume.
    if (revision_gap > 0) {
        deletions_forget(&kv->deletions, kv->revision - 1);
    }
    history_forget(&kv->history, kv->revision);
    sessions_end_all(&kv->sessions, session_gap);
    accounts_forget_key(&kv->accounts);
    urls_fini(&kv->urls);
    kv->erased_slot = kv->erased_mark = kv->old_erased_slot = 0; // it has a new log
}

bool kv_has_credentials(const struct kv *kv, enum kv_credentials credentials)
{
    return (credentials != KV_NO_CREDENTIALS && kv->users.count > 0) ||
           (credentials == KV_ALL_CREDENTIALS && kv->accounts.count > 0);
}

void kv_suspend(struct kv *kv, enum kv_credentials credentials)
{
    if (credentials != KV_NO_CREDENTIALS && kv->users.count > 0) {
        kv_raise_level(kv, LEVEL_SUSPENDED_TOKENS);
        users_suspend(&kv->users);
        // Their watches and waiting requests end (U3).
        kv->users.removals += kv->level >= LEVEL_SUSPENDED_ACCOUNTS;
    }
    if (credentials == KV_ALL_CREDENTIALS && kv->accounts.count > 0) {
        kv_raise_level(kv, LEVEL_SUSPENDED_ACCOUNTS);
        accounts_suspend(&kv->accounts);
    }
}

enum kv_credentials kv_suspended(const struct kv *kv)
{
    return kv->accounts.suspended_count > 0 ? KV_ALL_CREDENTIALS
           : kv->users.suspended_count > 0  ? KV_TOKENS
                                            : KV_NO_CREDENTIALS;
}

void kv_confirm_accounts(struct kv *kv)
{
    (void)accounts_confirm(&kv->accounts, view_of_text(USER_ALL_NAMES));
}

void kv_jump_to(struct kv *kv, uint64_t revision)
{
    kv_raise_level(kv, LEVEL_REVISION_JUMP);
    if (revision > kv->revision) {
        kv->revision = kv->history.jump_end = revision;
        // No tombstone tells of the keys that a watcher has from the lost part.
        deletions_forget(&kv->deletions, revision - 1);
    }
}

/* ---- writes --------------------------------------------------------------------------- */

static bool holds(const struct command *command, const struct item *item)
{
    switch (command->condition) {
    case COMMAND_IF_ABSENT:
        return item == nullptr;
    case COMMAND_IF_EXISTS:
        return item != nullptr;
    case COMMAND_IF_REVISION:
        return item != nullptr && item->modified_revision == command->condition_revision;
    case COMMAND_ALWAYS:
    case COMMAND_CONDITIONS: // command_unpack() refuses it
        break;
    }
    return true;
}

/* A plain command has one operation and at most one condition. */
static void apply_plain(struct kv *kv,
                        const struct command *command,
                        uint64_t time_ms,
                        struct response *out_response)
{
    struct key_result *result = &out_response->result;
    struct operation write = command->op;
    const struct item *item = command->condition == COMMAND_ALWAYS
                                  ? nullptr
                                  : items_find(&kv->items, command->op.key);
    if (!holds(command, item)) {
        *result = item_result(CS_PRECONDITION, item);
        return;
    }
    const enum kv_reason cause = locks_check(kv, &command->op, nullptr, 0);
    if (cause != REASON_NONE) {
        out_response->trace.cause = (uint8_t)cause;
        result->status = reason_status(cause);
        return;
    }
    locks_keep_terms(kv, &write);
    operation_apply(kv, &write, nullptr, kv->revision + 1, time_ms, result);
    (void)state_remove_owned(kv);
}

/* True if its response may have values of keys, besides the sum of an incr. */
static bool
has_read(const struct kv *kv, const struct command *command, enum cs_status status)
{
    struct branches branches;
    bool reads = status == CS_PRECONDITION || !state_decode(kv, command, &branches);
    for (uint32_t i = 0; !reads && i < branches.total.operation_count; i++) {
        const struct operation *step = &branches.operations[i];
        reads = !op_is_write(step->number) ||
                (step->flags & (OPERATION_PREV | OPERATION_PREV_ITEM)) != 0;
    }
    return reads;
}

static void apply_idempotent(struct kv *kv,
                             const struct command *command,
                             uint64_t time_ms,
                             struct response *out_response)
{
    struct cs_buffer storage = {};
    const struct command request = locks_request_of(kv, command, &storage);
    switch (idempotency_find(&kv->idempotency, kv->level, &request, out_response)) {
    case IDEMPOTENCY_NEW:
        txn_apply(kv, command, time_ms, out_response);
        if (out_response->result.status != CS_PRECONDITION) {
            idempotency_store(&kv->idempotency, kv->level, &request, time_ms, &kv->effect,
                              out_response);
        } else if (!command->is_patient) {
            conditions_describe_failure(kv, command, out_response);
            idempotency_store(&kv->idempotency, kv->level, &request, time_ms, &kv->effect,
                              out_response);
        }
        break;
    case IDEMPOTENCY_REPLAY:
        out_response->is_replay = true;
        if (has_read(kv, command, out_response->result.status)) {
            idempotency_hide_erased(&kv->idempotency, command, out_response,
                                    &kv->scratch->results);
        }
        break;
    case IDEMPOTENCY_DIFFERS:
        out_response->result.status = CS_ONCE_DIFFERS;
        break;
    case IDEMPOTENCY_FULL:
        out_response->result.status = CS_OVERLOADED;
        break;
    }
    buffer_fini(&storage);
}

/* A command implies its level. That only matters in old logs: new ones begin with a level (K3). */
static void apply(struct kv *kv,
                  const struct command *command,
                  uint64_t time_ms,
                  struct response *out_response)
{
    kv->effect = (struct write_effect){.prior_revision = kv->revision,
                                       .operations = &command->op,
                                       .operation_count = command->op.number != OP_TXN};
    kv_raise_level(kv, command->op.number == OP_TXN ? LEVEL_FIRST : LEVEL_PLAIN);
    if (command->op.number == OP_SESSION) {
        out_response->result.status = CS_OK;
        out_response->session = sessions_open(&kv->sessions, command->user, time_ms);
    } else if (op_changes_users(command->op.number)) {
        token_commands_apply(kv, &command->op, out_response);
    } else if (command->op.number == OP_ERASE) {
        kv_raise_level(kv, LEVEL_ERASE);
        erasure_begin_key(kv, command->op.key);
        out_response->result =
            item_result(CS_OK, items_find(&kv->items, command->op.key));
    } else if (command->op.number == OP_AUTH_CHANGE) {
        kv_raise_level(kv, LEVEL_ACCOUNTS);
        auth_commands_apply(kv, &command->op, out_response);
    } else if (op_changes_etcd(command->op.number)) {
        kv_raise_level(kv, LEVEL_ETCD);
        kv_etcd_apply(kv, command, time_ms, out_response);
    } else if (command->op.number != OP_TXN) {
        apply_plain(kv, command, time_ms, out_response);
    } else if (command->once.bytes > 0) {
        apply_idempotent(kv, command, time_ms, out_response);
    } else {
        txn_apply(kv, command, time_ms, out_response);
        if (command->session != 0 && out_response->result.status == CS_PRECONDITION) {
            conditions_describe_failure(kv, command, out_response);
        }
    }
    if (!out_response->is_replay) {
        out_response->revision = kv->revision;
        out_response->effect = &kv->effect;
    }
}

/*
 * Duplicates are detected when they are applied, not when they are proposed: only then is the order
 * of all copies fixed (X1).
 */
static void write_in_session(struct kv *kv,
                             const struct command *command,
                             uint64_t time_ms,
                             struct response *out_response)
{
    switch (sessions_begin_write(&kv->sessions, command, time_ms, out_response)) {
    case SESSION_NEW_WRITE:
        apply(kv, command, time_ms, out_response);
        sessions_finish_write(&kv->sessions, command, time_ms, out_response);
        return;
    case SESSION_REPLAY:
        out_response->is_replay = true;
        if (op_changes_users(command->op.number)) {
            out_response->trace.cause = (uint8_t)token_commands_cause_of(
                command->op.number, out_response->result.status);
        }
        return;
    case SESSION_STALE:
        out_response->result.status = CS_SESSION_STALE;
        break;
    case SESSION_EXPIRED:
        out_response->result.status = CS_SESSION_EXPIRED;
        break;
    }
    out_response->revision = kv->revision;
}

void kv_apply(struct kv *kv,
              const struct command *command,
              uint64_t time_ms,
              struct response *out_response)
{
    CHECK(!kv_needs_sweep(kv) && !kv_is_applying(kv));
    if (kv->items.cells.owed_bytes > 0) {
        compact_in_step(kv);
    }
    *out_response = (struct response){};
    kv->time_ms = time_ms;
    kv_set_author(kv, command);
    sessions_expire(&kv->sessions, time_ms);
    // This comes first, because a stored response may contain values (U4).
    enum cs_status refusal = command->user != 0 || kv->accounts.is_enabled
                                 ? kv_check_caller(kv, command)
                                 : CS_OK;
    if (refusal != CS_OK) {
        out_response->result.status = refusal;
    } else if (command->session != 0) {
        write_in_session(kv, command, time_ms, out_response);
    } else {
        apply(kv, command, time_ms, out_response);
    }
}

/* The first expiry whose item is not marked. `passed` is the last marked one so far, or NULL. */
static struct expiry *find_first_expiry(const struct kv *kv, struct expiry **passed)
{
    struct expiry *expiry =
        *passed == nullptr ? expiries_first(&kv->items.expiries) : expiries_next(*passed);
    while (expiry != nullptr && item_is_marked(item_of_expiry(expiry))) {
        *passed = expiry;
        expiry = expiries_next(expiry);
    }
    return expiry;
}

void kv_expire(struct kv *kv, uint64_t time_ms)
{
    uint64_t revision = kv->revision + 1;
    uint64_t count = 0;
    struct expiry *expiry = nullptr;
    struct expiry *passed = nullptr;
    CHECK(!kv_needs_sweep(kv) && !kv_is_applying(kv));
    kv->time_ms = time_ms;
    kv_set_author(kv, nullptr);
    sessions_expire(&kv->sessions, time_ms);
    idempotency_expire(&kv->idempotency, kv->level, time_ms);
    // This bounds the time of one entry; the remaining keys expire with the next.
    while (count < LIMIT_CLEARED_KEYS &&
           (expiry = find_first_expiry(kv, &passed)) != nullptr &&
           expiry->deadline_ms <= time_ms) {
        kv->revision = revision;
        uint64_t as_owner = visits_of_long_key(item_of_expiry(expiry)->key_bytes);
        state_remove(kv, item_of_expiry(expiry), REASON_EXPIRED);
        uint64_t owned_count = state_remove_owned(kv);
        count += 1 + owned_count + (owned_count > 0 ? as_owner : 0);
    }
    if (count < LIMIT_CLEARED_KEYS) {
        kv_etcd_expire(kv, time_ms, revision, LIMIT_CLEARED_KEYS - count);
    }
}

bool kv_has_stored_response(const struct kv *kv, const struct command *command)
{
    struct response ignored = {};
    return command->once.bytes > 0 &&
           idempotency_find(&kv->idempotency, kv->level, command, &ignored) !=
               IDEMPOTENCY_NEW;
}

bool kv_next_deletion(const struct kv *kv,
                      struct cs_view from,
                      struct kv_deletion *out_deletion)
{
    return deletions_next(&kv->deletions, from, out_deletion);
}

uint64_t kv_forgotten_revision(const struct kv *kv)
{
    return kv->deletions.forgotten;
}

void kv_observe(struct kv *kv,
                void (*changed)(void *context, const struct kv_change *change),
                void *context)
{
    kv->changed = changed;
    kv->changed_context = context;
}

uint64_t kv_next_deadline(const struct kv *kv)
{
    const struct expiry *expiry = expiries_first(&kv->items.expiries);
    const struct lease *lease = leases_first_due(&kv->items.leases);
    uint64_t next_ms = idempotency_next_deadline(&kv->idempotency);
    if (lease != nullptr && lease->terms.deadline_ms < next_ms) {
        next_ms = lease->terms.deadline_ms;
    }
    return expiry != nullptr && expiry->deadline_ms < next_ms ? expiry->deadline_ms
                                                              : next_ms;
}

void kv_prefetch(const struct kv *kv, const struct cs_view *keys, size_t count)
{
    hash_index_prefetch(&kv->items.index, keys, count);
}

enum cs_status kv_get(const struct kv *kv, struct cs_view key, struct kv_item *out_item)
{
    const struct item *item = items_find(&kv->items, key);
    if (item == nullptr) {
        return CS_NOT_FOUND;
    }
    *out_item = item_view(item);
    return CS_OK;
}

void kv_walk_from(const struct kv *kv, struct cs_view key, kv_visit *visit, void *context)
{
    struct item *item = items_find_from(&kv->items, key);
    while ((item = items_skip_marked(&kv->items, item)) != nullptr) {
        struct kv_item view = item_view(item);
        if (!visit(context, &view)) {
            return;
        }
        item = items_next(item);
    }
}

const struct user *kv_user_by_hash(const struct kv *kv, const uint8_t *hash)
{
    return users_find(&kv->users, USERS_BY_HASH, view_of(hash, CREDENTIAL_BYTES));
}

const struct user *kv_user_by_key(const struct kv *kv, const uint8_t *key)
{
    return users_find(&kv->users, USERS_BY_KEY, view_of(key, CREDENTIAL_BYTES));
}

const struct user *kv_user_by_name(const struct kv *kv, struct cs_view name)
{
    return users_find(&kv->users, USERS_BY_NAME, name);
}

const struct user *kv_user_by_id(const struct kv *kv, uint64_t id)
{
    return users_find_id(&kv->users, id);
}

const struct user *kv_user_after(const struct kv *kv, struct cs_view name)
{
    return users_find_after(&kv->users, name);
}

uint64_t kv_user_count(const struct kv *kv)
{
    return kv->users.count;
}

uint64_t kv_suspended_user_count(const struct kv *kv)
{
    return kv->users.suspended_count + kv->accounts.suspended_count;
}

uint64_t kv_next_user_expiry_ms(const struct kv *kv, uint64_t unix_ms)
{
    return users_next_expiry_ms(&kv->users, unix_ms);
}

uint64_t kv_user_removals(const struct kv *kv)
{
    return kv->users.removals;
}

uint64_t kv_revision(const struct kv *kv)
{
    return kv->revision;
}

bool kv_has_had_long_key(const struct kv *kv)
{
    return kv->items.has_had_long_key;
}

uint64_t kv_item_count(const struct kv *kv)
{
    return kv->items.count - kv_marked_count(kv);
}

uint64_t kv_session_count(const struct kv *kv)
{
    return kv->sessions.count;
}

uint64_t kv_bytes(const struct kv *kv)
{
    return kv->items.bytes + kv->items.expiries.bytes + kv->items.authors.bytes +
           kv->idempotency.bytes + kv->users.bytes + kv->accounts.bytes +
           kv->items.leases.count * LEASE_BYTES;
}

uint64_t kv_idempotency_bytes(const struct kv *kv)
{
    return kv->idempotency.bytes;
}

uint64_t kv_deletion_bytes(const struct kv *kv)
{
    return kv->deletions.bytes;
}

uint64_t kv_growth_max(uint64_t count, uint64_t bytes)
{
    return items_count_bytes(count, bytes);
}
