/*
 * import.c - builds a state from etcd's database. A survey takes the same steps, but only counts
 * the keys. A misfit is data beyond this node's limits, and makes the import fail.
 */
#include "etcd/file/import.h"

#include "base/escape.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "engine/kv/records/import.h"
#include "etcd/file/latest_rows.h"
#include "etcd/file/layout.h"

enum {
    MS_PER_S = 1000,
    LEASE_S_MIN = 2, // etcd raises a shorter TTL to its own minimum when it starts
    ALARM_NOSPACE = 1,
};

struct import {
    struct bolt *bolt;
    const struct etcd_limits *limits;
    struct survey *survey;
    struct kv *kv;
    bool keeps_items; // otherwise they are only counted
    bool has_deletion_at_mark;
};

/* The import has failed, so it stores no further key. It reads on to report all misfits at once. */
static void add_misfit(struct import *import, struct misfit misfit)
{
    struct survey *survey = import->survey;
    import->keeps_items = false;
    survey->misfit_count++;
    if (survey->listed_count < SURVEY_ROW_MISFITS_MAX || misfit.kind >= MISFIT_MEMORY) {
        survey->misfits[survey->listed_count++] = misfit;
    }
}

/* ---- the small buckets ---- */

/* Recognizes etcd's database by its bucket `key`, because other programs use bbolt too. */
static void require_keys(struct bolt *bolt)
{
    struct bolt_cursor cursor;
    if (!bolt_cursor_open(&cursor, bolt, "key")) {
        (void)bolt_fail(bolt,
                        "is a bbolt database, but not etcd's: it has no bucket key");
    }
    bolt_cursor_close(&cursor);
}

/* Refuses a storage version whose layout may differ. Older files state none. */
static void read_version(struct import *import)
{
    struct cs_buffer value = {};
    char *version = import->survey->storage_version;
    if (bolt_get(import->bolt, "meta", "storageVersion", &value) && value.bytes > 0) {
        size_t bytes =
            value.bytes < SURVEY_VERSION_BYTES ? value.bytes : SURVEY_VERSION_BYTES - 1;
        memcpy(version, value.data, bytes);
        escape_mask(version, bytes);
        if (strncmp(version, "3.", 2) != 0 || version[2] < '4' || version[2] > '7' ||
            version[3] != '.') {
            (void)bolt_fail(import->bolt,
                            "has the storage version %s, but this release reads the "
                            "files of etcd 3.4 to 3.7",
                            version);
        }
    }
    buffer_fini(&value);
}

/* Returns the revision of a compaction mark, or 0 if it is absent. */
static uint64_t read_mark(struct bolt *bolt, const char *name)
{
    struct cs_buffer value = {};
    uint64_t mark = 0;
    if (bolt_get(bolt, "meta", name, &value) &&
        !etcd_unpack_revision(view_of_buffer(&value), &mark)) {
        (void)bolt_fail(bolt, "is damaged: %s is malformed", name);
    }
    buffer_fini(&value);
    return mark;
}

static void read_alarms(struct import *import)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    (void)bolt_cursor_open(&cursor, import->bolt, "alarm");
    while (bolt_cursor_next(&cursor, &row)) {
        uint64_t kind = 0;
        bool is_space = etcd_unpack_alarm(&row, &kind) && kind == ALARM_NOSPACE;
        import->survey->space_alarms += is_space;
        import->survey->other_alarms += !is_space;
    }
    bolt_cursor_close(&cursor);
}

/* ---- users and roles ---- */

/* Lists a user or a role for the operator's report, and as a misfit if the state has refused it. */
static void note_name(struct import *import,
                      enum misfit_kind kind,
                      struct cs_view name,
                      enum auth_verdict verdict)
{
    struct survey *survey = import->survey;
    survey_add_name(kind == MISFIT_USER ? &survey->users : &survey->roles, name);
    if (verdict != AUTH_OK) {
        add_misfit(import,
                   (struct misfit){kind, .key = excerpt_of(name), .verdict = verdict});
    }
}

static bool
import_role(struct import *import, const struct bolt_row *row, struct cs_buffer *list)
{
    struct role role;
    if (!etcd_unpack_role(row, list, &role)) {
        return false;
    }
    note_name(import, MISFIT_ROLE, role.name, kv_import_role(import->kv, &role));
    return true;
}

static bool
import_user(struct import *import, const struct bolt_row *row, struct cs_buffer *list)
{
    struct account account;
    if (!etcd_unpack_user(row, list, &account)) {
        return false;
    }
    if (account.hash.bytes >
        ACCOUNT_HASH_BYTES_MAX) { // no password matches it in etcd either
        account.hash.bytes = 0;
    }
    note_name(import, MISFIT_USER, account.name, kv_import_account(import->kv, &account));
    const struct account *stored = kv_account_by_name(import->kv, account.name);
    import->survey->missing_roles +=
        stored != nullptr ? account.role_count - stored->role_count : 0;
    return true;
}

static void import_names(struct import *import,
                         const char *bucket,
                         bool (*import_row)(struct import *,
                                            const struct bolt_row *,
                                            struct cs_buffer *))
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct cs_buffer list = {};
    (void)bolt_cursor_open(&cursor, import->bolt, bucket);
    while (bolt_cursor_next(&cursor, &row)) {
        if (!import_row(import, &row, &list)) {
            (void)bolt_fail(import->bolt, "is damaged: a row of %s is malformed", bucket);
        }
    }
    bolt_cursor_close(&cursor);
    buffer_fini(&list);
}

/*
 * Roles come first, because users refer to them. Any value of authEnabled but a plain "off" counts
 * as "on", so that damage never removes the protection (U7).
 */
static void import_auth(struct import *import)
{
    struct bolt *bolt = import->bolt;
    struct cs_buffer value = {};
    uint64_t revision = 0;
    import_names(import, "authRoles", import_role);
    import_names(import, "authUsers", import_user);
    if (bolt_get(bolt, "auth", "authRevision", &value)) {
        revision = value.bytes == sizeof revision ? load_big_u64(value.data) : UINT64_MAX;
    }
    if (revision > INT64_MAX) {
        (void)bolt_fail(bolt, "is damaged: authRevision is malformed");
    }
    import->survey->is_protected = bolt_get(bolt, "auth", "authEnabled", &value) &&
                                   (value.bytes != 1 || value.data[0] != 0);
    kv_import_auth(import->kv, import->survey->is_protected, revision);
    buffer_fini(&value);
}

/* ---- leases and keys ---- */

/* As in etcd, a lease starts again with the TTL of its last checkpoint, or with all of it. */
static void import_lease(struct import *import, const struct etcd_lease *lease)
{
    const uint64_t limit_s = LIMIT_LEASE_MS / MS_PER_S;
    uint64_t ttl_s = lease->ttl_s > 0 ? (uint64_t)lease->ttl_s : LEASE_S_MIN;
    if (ttl_s > limit_s) {
        add_misfit(import,
                   (struct misfit){MISFIT_LEASE, ttl_s, limit_s, .lease = lease->id});
        ttl_s = limit_s;
    }
    bool has_checkpoint = lease->left_s > 0 && (uint64_t)lease->left_s < ttl_s;
    uint64_t left_s = has_checkpoint ? (uint64_t)lease->left_s : ttl_s;
    const struct kv_lease terms = {.id = lease->id,
                                   .user = KV_LEASE_SHARED,
                                   .ttl_ms = ttl_s * MS_PER_S,
                                   .deadline_ms =
                                       ETCD_IMPORT_TIME_MS + left_s * MS_PER_S};
    kv_import_lease(import->kv, &terms);
    import->survey->leases++;
}

static void import_leases(struct import *import)
{
    struct bolt_cursor cursor;
    struct bolt_row row;
    struct etcd_lease lease;
    (void)bolt_cursor_open(&cursor, import->bolt, "lease");
    while (bolt_cursor_next(&cursor, &row)) {
        if (etcd_unpack_lease(&row, &lease)) {
            import_lease(import, &lease);
        } else {
            (void)bolt_fail(import->bolt, "is damaged: a lease is malformed");
        }
    }
    bolt_cursor_close(&cursor);
    import->survey->state_bytes = kv_bytes(import->kv);
}

static bool exceeds_memory(const struct import *import)
{
    uint64_t limit = import->limits->memory_bytes;
    return limit > 0 && import->survey->state_bytes > limit;
}

static void import_item(struct import *import, struct kv_item item)
{
    const struct etcd_limits *limits = import->limits;
    struct survey *survey = import->survey;
    if (item.lease != 0 && !kv_import_has_lease(import->kv, item.lease)) {
        item.lease = 0;
        survey->missing_leases++;
    }
    if (item.key.bytes > limits->key_bytes) {
        add_misfit(import, (struct misfit){MISFIT_KEY, item.key.bytes, limits->key_bytes,
                                           .key = excerpt_of(item.key)});
    }
    if (item.value.bytes > limits->value_bytes) {
        add_misfit(import,
                   (struct misfit){MISFIT_VALUE, item.value.bytes, limits->value_bytes,
                                   .key = excerpt_of(item.key)});
    }
    survey->keys++;
    survey->state_bytes += kv_import_item_bytes(&item);
    if (import->keeps_items && !exceeds_memory(import) &&
        !kv_import_item(import->kv, &item)) {
        (void)bolt_fail(import->bolt, "was changed while it was read");
    }
}

static void import_change(void *context, const struct etcd_change *change)
{
    struct import *import = context;
    if (change->is_deletion) {
        import->has_deletion_at_mark |=
            change->revision == import->survey->compaction_mark;
        kv_import_deletion(import->kv, change->item.key, change->revision);
    } else {
        import_item(import, change->item);
    }
}

/*
 * Loads the newest row of each key, and finds the revision, which need not be that of a row.
 * Compaction can remove the last rows, and an empty etcd has the revision 1.
 */
static void import_keys(struct import *import, struct progress_bar *progress)
{
    struct survey *survey = import->survey;
    struct latest_rows latest;
    if (latest_rows_find(&latest, import->bolt, LATEST_ROWS_DELETIONS_PER_PASS,
                         progress)) {
        latest_rows_walk(&latest, import->bolt, progress, import_change, import);
    }
    survey->old_revisions = latest.change_count - survey->keys;
    survey->revision = larger(larger(1, survey->compaction_mark), latest.last_revision);
    latest_rows_fini(&latest);
}

/*
 * The revision up to which the file may lack deletions. A compaction keeps those of its own
 * revision from etcd 3.6 on, and in late releases of 3.4 and 3.5, which leave no other sign of it.
 */
static uint64_t find_forgotten(const struct import *import)
{
    const struct survey *survey = import->survey;
    uint64_t mark = survey->compaction_mark;
    bool is_kept = strcmp(survey->storage_version, "3.6") >= 0 ||
                   (import->has_deletion_at_mark &&
                    read_mark(import->bolt, "finishedCompactRev") == mark);
    return is_kept && mark > 0 ? mark - 1 : mark;
}

/* ---- the whole ---- */

static struct cs_digest run(struct import *import, struct progress_bar *progress)
{
    struct bolt *bolt = import->bolt;
    struct survey *survey = import->survey;
    const struct etcd_limits *limits = import->limits;
    import->kv = kv_new();
    require_keys(bolt);
    read_version(import);
    // A compaction that has only begun has removed some rows already.
    survey->compaction_mark = larger(read_mark(bolt, "scheduledCompactRev"),
                                     read_mark(bolt, "finishedCompactRev"));
    import_auth(import);
    read_alarms(import);
    import_leases(import);
    import_keys(import, progress);
    if (exceeds_memory(import)) {
        add_misfit(import, (struct misfit){.kind = MISFIT_MEMORY,
                                           .amount = survey->state_bytes,
                                           .limit = limits->memory_bytes});
    }
    if (survey->revision > limits->revision) {
        add_misfit(import, (struct misfit){.kind = MISFIT_REVISION,
                                           .amount = survey->revision,
                                           .limit = limits->revision});
    }
    struct cs_digest digest = kv_import_finish(
        import->kv, survey->revision, survey->compaction_mark, find_forgotten(import));
    survey->forgotten_revision = kv_forgotten_revision(import->kv);
    return digest;
}

bool etcd_survey(struct bolt *bolt,
                 const struct etcd_limits *limits,
                 struct progress_bar *progress,
                 struct survey *survey)
{
    struct import import = {.bolt = bolt, .limits = limits, .survey = survey};
    (void)run(&import, progress);
    kv_destroy(&import.kv);
    return !bolt->has_failed;
}

struct kv *etcd_import(struct bolt *bolt,
                       const struct etcd_limits *limits,
                       struct progress_bar *progress,
                       struct survey *survey,
                       struct cs_digest *out_digest)
{
    struct import import = {.bolt = bolt,
                            .limits = limits,
                            .survey = survey,
                            .keeps_items = true};
    *out_digest = run(&import, progress);
    if (bolt->has_failed || survey->misfit_count > 0) {
        kv_destroy(&import.kv);
    }
    return import.kv;
}
