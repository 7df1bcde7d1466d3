#include "etcd/file/replay.h"

#include "base/alloc.h"
#include "base/digest.h"
#include "etcd/file/message.h"
#include "kv/etcd.h"

#include <stdlib.h>

enum { // the fields of an entry's data
    REQUEST_ID = 1,
    REQUEST_V2 = 2, // also the method of a bare v2 request
    REQUEST_RANGE = 3,
    REQUEST_PUT = 4,
    REQUEST_DELETE = 5,
    REQUEST_TXN = 6,
    REQUEST_COMPACT = 7,
    REQUEST_GRANT = 8,
    REQUEST_REVOKE = 9,
    REQUEST_ALARM = 10,
    REQUEST_CHECKPOINT = 11,
    REQUEST_HEADER = 100,
    REQUEST_AUTH_ENABLE = 1000,
    REQUEST_AUTH_DISABLE = 1011,
    REQUEST_LOGIN = 1012,
    REQUEST_AUTH_STATUS = 1013,
    REQUEST_USER_ADD = 1100,
    REQUEST_USER_DELETE = 1101,
    REQUEST_USER_GET = 1102,
    REQUEST_USER_PASSWORD = 1103,
    REQUEST_USER_GRANT = 1104,
    REQUEST_USER_REVOKE = 1105,
    REQUEST_USER_LIST = 1106,
    REQUEST_ROLE_LIST = 1107,
    REQUEST_ROLE_ADD = 1200,
    REQUEST_ROLE_DELETE = 1201,
    REQUEST_ROLE_GET = 1202,
    REQUEST_ROLE_GRANT = 1203,
    REQUEST_ROLE_REVOKE = 1204,
    REQUEST_CLUSTER_VERSION = 1300,
    REQUEST_MEMBER_ATTRIBUTES = 1301,
    REQUEST_DOWNGRADE = 1302,
};

enum { DEPTH_MAX = 128, MS_PER_S = 1000, NAME_BYTES = 1024, ALARM_DISARM = 2 };

#define LEASE_S_MAX 9000000000 // etcd refuses a longer TTL

struct lease_fate { // of a lease that a request grants or revokes
    uint64_t id;    // 0: the place is free
    uint64_t index; // of the last such request
    uint64_t ttl_s;
    bool exists;
};

struct replay {
    const struct replay_source *source;
    struct lease_fate *fates; // a hash table
    size_t capacity;
    bool is_full; // the alarm NOSPACE refuses puts and grants
};

/* ---- leases ---- */

static bool find_lease(const struct kv *kv, uint64_t id, struct kv_lease *out_lease)
{
    return kv_find_lease(kv, 0, id, out_lease) == CAUSE_NONE;
}

static struct lease_fate *find_fate(const struct replay *replay, uint64_t id)
{
    size_t at = digest_words(&id, 1).low % replay->capacity;
    while (replay->fates[at].id != 0 && replay->fates[at].id != id) {
        at = (at + 1) % replay->capacity;
    }
    return &replay->fates[at];
}

static bool has_lease(const struct replay *replay, uint64_t id)
{
    struct kv_lease lease;
    const struct lease_fate *fate = find_fate(replay, id);
    return fate->id != 0 ? fate->exists : find_lease(replay->source->kv, id, &lease);
}

static void grant(struct replay *replay, struct cs_view request, uint64_t index)
{
    int64_t ttl_s = (int64_t)message_get(request, 1).value;
    uint64_t id = message_get(request, 2).value;
    if (id != 0 && ttl_s <= LEASE_S_MAX && !replay->is_full && !has_lease(replay, id)) {
        *find_fate(replay, id) =
            (struct lease_fate){id, index, ttl_s > 0 ? (uint64_t)ttl_s : 0, true};
    }
}

static bool note_item(void *context, const struct kv_item *item)
{
    (void)item;
    *(bool *)context = true;
    return false;
}

/* False: it deletes keys. */
static bool revoke(struct replay *replay, struct cs_view request, uint64_t index)
{
    uint64_t id = message_get(request, 1).value;
    struct kv_lease lease;
    bool has_keys = false;
    if (id == 0 || !has_lease(replay, id)) {
        return true;
    }
    if (find_lease(replay->source->kv, id, &lease)) {
        kv_walk_lease(replay->source->kv, id, view_of_text(""), note_item, &has_keys);
    }
    *find_fate(replay, id) = (struct lease_fate){.id = id, .index = index};
    return !has_keys;
}

/* etcd raises a short TTL to its minimum. */
static uint64_t find_lacking_lease(const struct replay *replay)
{
    for (size_t i = 0; i < replay->capacity; i++) {
        const struct lease_fate *fate = &replay->fates[i];
        struct kv_lease lease;
        if (fate->id != 0 &&
            (find_lease(replay->source->kv, fate->id, &lease) != fate->exists ||
             (fate->exists && lease.ttl_ms < fate->ttl_s * MS_PER_S))) {
            return fate->index;
        }
    }
    return 0;
}

/* ---- keys ---- */

struct range {
    struct cs_view key;
    struct cs_view end;     // empty: only the key; a zero byte: no end
    struct cs_view compare; // empty: the walk ends at the first item
    bool has_items;
    bool holds; // for all items
};

static bool compare_holds(struct cs_view compare, const struct kv_item *item)
{
    enum { RESULT = 1, TARGET, FIRST_OPERAND = 4, TARGET_VALUE = 3, TARGETS = 5 };
    const uint64_t numbers[TARGETS] = {item->version, item->created_revision,
                                       item->modified_revision, 0, item->lease};
    uint64_t target = message_get(compare, TARGET).value;
    int order = 0;
    if (target == TARGET_VALUE) {
        order =
            view_compare(item->value, message_get(compare, FIRST_OPERAND + target).bytes);
    } else if (target < TARGETS) {
        int64_t left = (int64_t)numbers[target];
        int64_t right = (int64_t)message_get(compare, FIRST_OPERAND + target).value;
        order = (left > right) - (left < right);
    }
    const bool outcomes[] = {order == 0, order > 0, order < 0, order != 0};
    uint64_t result = message_get(compare, RESULT).value;
    bool lacks_value = target == TARGET_VALUE && item->key.bytes == 0;
    return !lacks_value && (result >= sizeof outcomes || outcomes[result]);
}

static bool visit_range(void *context, const struct kv_item *item)
{
    struct range *range = context;
    bool is_endless = range->end.bytes == 1 && range->end.data[0] == 0;
    bool is_inside = range->end.bytes == 0
                         ? view_compare(item->key, range->key) == 0
                         : is_endless || view_compare(item->key, range->end) < 0;
    if (!is_inside) {
        return false;
    }
    range->has_items = true;
    range->holds = range->compare.bytes > 0 && compare_holds(range->compare, item);
    return range->holds;
}

static bool evaluate(const struct replay *replay, struct cs_view compare)
{
    enum { KEY = 3, RANGE_END = 64 };
    struct range range = {.key = message_get(compare, KEY).bytes,
                          .end = message_get(compare, RANGE_END).bytes,
                          .compare = compare};
    kv_walk_from(replay->source->kv, range.key, visit_range, &range);
    return range.has_items ? range.holds : compare_holds(compare, &(struct kv_item){0});
}

static bool deletes_nothing(const struct replay *replay, struct cs_view request)
{
    struct range range = {.key = message_get(request, 1).bytes,
                          .end = message_get(request, 2).bytes};
    kv_walk_from(replay->source->kv, range.key, visit_range, &range);
    return !range.has_items;
}

static bool put_fails(const struct replay *replay, struct cs_view request)
{
    enum { KEY = 1, LEASE = 3, IGNORE_VALUE = 5, IGNORE_LEASE };
    uint64_t lease = message_get(request, LEASE).value;
    bool needs_key = message_get(request, IGNORE_VALUE).value != 0 ||
                     message_get(request, IGNORE_LEASE).value != 0;
    struct kv_item item;
    return replay->is_full || (lease != 0 && !has_lease(replay, lease)) ||
           (needs_key &&
            kv_get(replay->source->kv, message_get(request, KEY).bytes, &item) != CS_OK);
}

struct txn_outcome {
    bool may_write;
    bool fails; // etcd checks all puts of the chosen branches before it executes any
};

// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static void judge_txn(const struct replay *replay,
                      struct cs_view txn,
                      uint32_t depth,
                      struct txn_outcome *outcome)
{
    enum { COMPARE = 1, SUCCESS, FAILURE, TARGET = 2, TARGET_LEASE = 4 };
    enum { STEP_RANGE = 1, STEP_PUT, STEP_DELETE, STEP_TXN };
    struct message_field field;
    bool holds = true;
    bool is_known = depth < DEPTH_MAX && message_is_valid(txn);
    for (struct cs_view rest = txn; message_take(&rest, &field);) {
        if (field.number == COMPARE) {
            holds = holds && evaluate(replay, field.bytes);
            // The import has changed the lease of such keys.
            is_known &= message_get(field.bytes, TARGET).value != TARGET_LEASE ||
                        replay->source->survey->missing_leases == 0;
        }
    }
    outcome->may_write |= !is_known;
    for (struct cs_view rest = txn; is_known && message_take(&rest, &field);) {
        struct message_field op;
        if (field.number != (holds ? SUCCESS : FAILURE) ||
            !message_take(&field.bytes, &op) || op.number == STEP_RANGE) {
            continue;
        }
        if (op.number == STEP_TXN) {
            judge_txn(replay, op.bytes, depth + 1, outcome);
        } else {
            outcome->fails |= op.number == STEP_PUT && put_fails(replay, op.bytes);
            outcome->may_write |=
                op.number != STEP_DELETE || !deletes_nothing(replay, op.bytes);
        }
    }
}

/* ---- users and roles ---- */

enum presence { UNKNOWN, ABSENT, PRESENT };

static enum presence find_row(const struct replay *replay,
                              const char *bucket,
                              struct cs_view name,
                              struct cs_buffer *out_row)
{
    char text[NAME_BYTES] = "";
    if (name.bytes == 0 || name.bytes >= sizeof text ||
        memchr(name.data, 0, name.bytes) != NULL) {
        return UNKNOWN;
    }
    memcpy(text, name.data, name.bytes);
    return bolt_get(replay->source->bolt, bucket, text, out_row) ? PRESENT : ABSENT;
}

static enum presence
find_name(const struct replay *replay, const char *bucket, struct cs_view name)
{
    struct cs_buffer row = {0};
    enum presence presence = find_row(replay, bucket, name, &row);
    buffer_fini(&row);
    return presence;
}

static enum presence
find_role_of(const struct replay *replay, struct cs_view user, struct cs_view role)
{
    enum { ROLES = 3 };
    struct cs_buffer row = {0};
    struct message_field field;
    enum presence presence =
        find_row(replay, "authUsers", user, &row) == UNKNOWN ? UNKNOWN : ABSENT;
    for (struct cs_view rest = view_of_buffer(&row); message_take(&rest, &field);) {
        if (field.number == ROLES && view_compare(field.bytes, role) == 0) {
            presence = PRESENT;
        }
    }
    buffer_fini(&row);
    return presence;
}

/* Installers repeat these calls, and ignore their errors. */
static bool changes_no_account(const struct replay *replay, struct message_field request)
{
    struct cs_view name = message_get(request.bytes, 1).bytes;
    struct cs_view role = message_get(request.bytes, 2).bytes;
    struct cs_view root = view_of_text("root");
    switch (request.number) {
    case REQUEST_AUTH_ENABLE:
        return replay->source->survey->is_protected ||
               find_role_of(replay, root, root) == ABSENT;
    case REQUEST_AUTH_DISABLE:
        return !replay->source->survey->is_protected;
    case REQUEST_USER_ADD:
        return find_name(replay, "authUsers", name) == PRESENT;
    case REQUEST_USER_DELETE:
    case REQUEST_USER_PASSWORD:
        return find_name(replay, "authUsers", name) == ABSENT;
    case REQUEST_USER_GRANT:
        return find_name(replay, "authUsers", name) == ABSENT ||
               find_role_of(replay, name, role) == PRESENT ||
               (!view_is_text(role, "root") &&
                find_name(replay, "authRoles", role) == ABSENT);
    case REQUEST_USER_REVOKE:
        return find_role_of(replay, name, role) == ABSENT;
    case REQUEST_ROLE_ADD:
        return find_name(replay, "authRoles", name) == PRESENT;
    case REQUEST_ROLE_DELETE:
    case REQUEST_ROLE_GRANT:
    case REQUEST_ROLE_REVOKE:
        return find_name(replay, "authRoles", name) == ABSENT;
    default:
        return false;
    }
}

/* ---- requests ---- */

static bool
changes_nothing(struct replay *replay, struct message_field request, uint64_t index)
{
    struct txn_outcome outcome = {0};
    switch (request.number) {
    case REQUEST_ID:
    case REQUEST_HEADER:
    case REQUEST_RANGE:
    case REQUEST_LOGIN:
    case REQUEST_AUTH_STATUS:
    case REQUEST_USER_GET:
    case REQUEST_USER_LIST:
    case REQUEST_ROLE_GET:
    case REQUEST_ROLE_LIST:
    // An import needs none of these:
    case REQUEST_COMPACT:
    case REQUEST_CHECKPOINT:
    case REQUEST_CLUSTER_VERSION:
    case REQUEST_MEMBER_ATTRIBUTES:
    case REQUEST_DOWNGRADE:
        return true;
    case REQUEST_ALARM:
        replay->is_full &= message_get(request.bytes, 1).value != ALARM_DISARM;
        return true;
    case REQUEST_PUT:
        return put_fails(replay, request.bytes);
    case REQUEST_DELETE:
        return deletes_nothing(replay, request.bytes);
    case REQUEST_TXN:
        judge_txn(replay, request.bytes, 0, &outcome);
        return !outcome.may_write || outcome.fails;
    case REQUEST_GRANT:
        grant(replay, request.bytes, index);
        return true;
    case REQUEST_REVOKE:
        return revoke(replay, request.bytes, index);
    default:
        return changes_no_account(replay, request);
    }
}

/* True if etcd refuses the write because its user has no role. Rights are not compared. */
static bool is_denied(const struct replay *replay, struct cs_view data)
{
    enum { USER = 2, ROLES = 3 };
    struct cs_view user =
        message_get(message_get(data, REQUEST_HEADER).bytes, USER).bytes;
    struct cs_buffer row = {0};
    bool is_write = message_get(data, REQUEST_PUT).has_bytes ||
                    message_get(data, REQUEST_DELETE).has_bytes ||
                    message_get(data, REQUEST_TXN).has_bytes;
    bool is_refused =
        is_write && replay->source->survey->is_protected &&
        (user.bytes == 0 || (find_row(replay, "authUsers", user, &row) != UNKNOWN &&
                             !message_get(view_of_buffer(&row), ROLES).has_bytes));
    buffer_fini(&row);
    return is_refused;
}

static bool is_harmless(struct replay *replay, const struct raft_entry *entry)
{
    struct cs_view rest = entry->data;
    struct message_field field;
    if (entry->is_change || message_get(rest, REQUEST_V2).has_bytes) {
        return true; // members.c reads the changes; v2 has a store of its own
    }
    while (message_take(&rest, &field)) {
        if (!changes_nothing(replay, field, entry->index)) {
            return is_denied(replay, entry->data);
        }
    }
    return rest.bytes == 0;
}

uint64_t replay_find_lacking(const struct raft_log *log,
                             const struct replay_source *source)
{
    struct replay replay = {.source = source,
                            .capacity = 2 * raft_log_count(log) + 1,
                            .is_full = source->survey->space_alarms > 0};
    replay.fates = alloc_zeroed(replay.capacity, sizeof *replay.fates);
    uint64_t lacking = log->missing_index;
    for (size_t i = 0; lacking == 0 && i < raft_log_count(log); i++) {
        const struct raft_entry entry = raft_log_entry(log, i);
        lacking = is_harmless(&replay, &entry) ? 0 : entry.index;
    }
    lacking = lacking != 0 ? lacking : find_lacking_lease(&replay);
    free(replay.fates);
    return lacking;
}
