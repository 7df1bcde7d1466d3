#include "node/start/backup.h"

#include "base/alloc.h"
#include "base/plural.h"
#include "base/text.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/records/record.h"
#include "engine/replica/origin.h"
#include "engine/snapshot/file.h"
#include "etcd/file/import.h"
#include "etcd/file/native_bucket.h"
#include "etcd/file/snapshot.h"
#include "node/run/engine.h"
#include "node/start/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static int open_file(const char *path)
{
    return open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

/* ---- telling files apart ---- */

bool backup_is_etcd(const char *path)
{
    int descriptor = open_file(path);
    if (descriptor < 0) {
        return false;
    }
    bool is_etcd = etcd_snapshot_is_one(descriptor);
    (void)close(descriptor);
    return is_etcd;
}

bool backup_check_wrapping(const char *path, struct error *out_error)
{
    static const struct {
        size_t offset;
        const char *magic;
        const char *what;
        const char *tool;
    } WRAPPINGS[] = {
        {0, "\x1f\x8b", "compressed with gzip", "gunzip"},
        {0, "PK\x03\x04", "a zip archive", "unzip"},
        {0, "\x28\xb5\x2f\xfd", "compressed with zstd", "unzstd"},
        {0, "\xfd\x37zXZ", "compressed with xz", "unxz"},
        {0, "BZh", "compressed with bzip2", "bunzip2"},
        {257, "ustar", "a tar archive", "tar"},
    };
    uint8_t head[512] = {};
    int descriptor = open_file(path);
    if (descriptor < 0) {
        return true; // the reader reports that
    }
    bool is_of_etcd = faccessat(descriptor, "member/snap/db", F_OK, 0) == 0;
    bool has_head = pread(descriptor, head, sizeof head, 0) >= 0;
    bool is_directory = !has_head && errno == EISDIR;
    (void)close(descriptor);
    for (size_t i = 0; has_head && i < sizeof WRAPPINGS / sizeof WRAPPINGS[0]; i++) {
        const char *magic = WRAPPINGS[i].magic;
        if (memcmp(head + WRAPPINGS[i].offset, magic, strlen(magic)) == 0) {
            return error_set(out_error, "%s is %s. Unpack it first, with %s", path,
                             WRAPPINGS[i].what, WRAPPINGS[i].tool);
        }
    }
    return !is_directory ||
           error_set(out_error, "%s is %s", path,
                     is_of_etcd ? "a data directory of etcd, not a snapshot. Start etcd, "
                                  "and save one with etcdctl snapshot save"
                                : "a directory. Give the file of one backup");
}

/* ---- etcd's format ---- */

/* A running etcd holds the lock of its database, and reuses its pages. */
static bool accept_database(const struct backup_source *source, struct bolt *bolt)
{
    if (!source->accepts_database) {
        return bolt_fail(
            bolt, "has no SHA-256 at its end: it is a truncated snapshot, or a copy of "
                  "member/snap/db, which can lack acknowledged writes. Save a snapshot "
                  "with etcdctl snapshot save. If this file is all that is left, add "
                  "--skip-hash-check");
    }
    return flock(bolt->descriptor, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK ||
           bolt_fail(bolt,
                     "is in use by etcd. Save a snapshot with etcdctl snapshot save");
}

/* Opens the file and verifies its hash. close_etcd() follows in any case. */
static bool open_etcd(const struct backup_source *source,
                      struct bolt *bolt,
                      struct backup *out_backup)
{
    struct survey *survey = alloc_zeroed(1, sizeof *survey);
    struct stat status;
    *out_backup = (struct backup){.survey = survey};
    *bolt = (struct bolt){.descriptor = open_file(source->path)};
    if (bolt->descriptor < 0 || fstat(bolt->descriptor, &status) != 0) {
        return bolt_fail(bolt, "cannot be read: %s", files_strerror(errno).text);
    }
    survey->file_bytes = (uint64_t)status.st_size;
    return etcd_snapshot_open(bolt, bolt->descriptor, survey->file_bytes,
                              source->progress, &survey->has_hash) &&
           (survey->has_hash || accept_database(source, bolt));
}

/* Says why a snapshot of etcd cannot be restored. It names an oversized key, for its removal. */
static void
explain_unfit(const char *path, const struct survey *survey, struct error *out)
{
    const struct misfit *first = &survey->misfits[0];
    (void)error_set(out, "%s cannot be restored: %s", path,
                    plural_of(survey->misfit_count, "obstacle").text);
    if (first->kind == MISFIT_KEY || first->kind == MISFIT_VALUE) {
        char key[SURVEY_EXCERPT_BYTES + 1];
        text_copy_printable(excerpt_view(&first->key), key, sizeof key);
        error_add(out, "; the %s \"%s%s\" has %llu bytes, and the limit is %llu",
                  first->kind == MISFIT_KEY ? "key" : "value of", key,
                  first->key.bytes > SURVEY_EXCERPT_BYTES ? "..." : "",
                  (unsigned long long)first->amount, (unsigned long long)first->limit);
    }
}

static int close_etcd(const char *path,
                      const struct bolt *bolt,
                      struct backup *backup,
                      struct error *out_error)
{
    if (bolt->descriptor >= 0) {
        (void)close(bolt->descriptor);
    }
    if (bolt->has_failed) {
        const char *suffix = strrchr(path, '.');
        (void)error_set(out_error, "%s %s", path, bolt->why.text);
        if (suffix != nullptr && strcmp(suffix, ".part") == 0) {
            error_add(out_error, ". etcdctl leaves a .part file when a download fails: "
                                 "save the snapshot again");
        }
        backup_fini(backup);
        return ENGINE_EXIT_DAMAGED;
    }
    if (backup->survey->misfit_count > 0) {
        explain_unfit(path, backup->survey, out_error);
        return BACKUP_UNFIT;
    }
    return ENGINE_EXIT_OK;
}

/* The limits that data from etcd must fit, so that this node can hold and serve it. */
struct etcd_limits backup_limits_of(const struct settings *settings)
{
    return (struct etcd_limits){.key_bytes = settings->limit_key_bytes,
                                .value_bytes = settings->limit_value_bytes,
                                .memory_bytes = settings->limit_memory_bytes,
                                .revision = ORIGIN_REVISION_MAX};
}

/* Such a file is a backup of ours in another form, so no limit applies to it either. */
static void
read_native(const struct backup_source *source, struct bolt *bolt, struct backup *backup)
{
    struct survey *survey = backup->survey;
    const struct kv *kv = backup->kv =
        native_bucket_load(bolt, source->progress, &backup->head);
    if (kv == nullptr) {
        return;
    }
    survey->is_native = true;
    survey->revision = kv_revision(kv);
    survey->forgotten_revision = kv_forgotten_revision(kv);
    survey->keys = kv_item_count(kv);
    survey->state_bytes = kv_bytes(kv);
    survey->is_protected = kv_auth_is_enabled(kv);
    for (uint64_t id = 0; (id = kv_lease_after(kv, 0, id)) != 0;) {
        survey->leases++;
    }
    const struct cs_view first = view_of(nullptr, 0);
    for (const struct account *at = kv_account_after(kv, first); at != nullptr;
         at = kv_account_after(kv, at->name)) {
        survey_add_name(&survey->users, at->name);
    }
    for (const struct role *at = kv_role_after(kv, first); at != nullptr;
         at = kv_role_after(kv, at->name)) {
        survey_add_name(&survey->roles, at->name);
    }
}

static void
read_foreign(const struct backup_source *source, struct bolt *bolt, struct backup *backup)
{
    const struct etcd_limits limits = backup_limits_of(source->settings);
    backup->is_foreign = true;
    if (source->is_only_checked) {
        (void)etcd_survey(bolt, &limits, source->progress, backup->survey);
        return;
    }
    backup->head = (struct snapshot_head){.slot = 1, .time_ms = ETCD_IMPORT_TIME_MS};
    backup->kv = etcd_import(bolt, &limits, source->progress, backup->survey,
                             &backup->head.digest);
}

static int read_etcd(const struct backup_source *source,
                     struct backup *out_backup,
                     struct error *out_error)
{
    struct bolt bolt;
    if (open_etcd(source, &bolt, out_backup)) {
        (native_bucket_is_valid(&bolt) ? read_native : read_foreign)(source, &bolt,
                                                                     out_backup);
    }
    return close_etcd(source->path, &bolt, out_backup, out_error);
}

/* ---- either format ---- */

static int read_own(const struct backup_source *source,
                    struct backup *out_backup,
                    struct error *out_error)
{
    struct snapshot_file file;
    struct snapshot_reader reader;
    *out_backup = (struct backup){};
    snapshot_file_init(&file, source->path);
    snapshot_file_show(&file, source->progress, "reading keys");
    if (snapshot_file_open(&file, &reader, KV_RECORD_NEWEST) == WAL_OK) {
        out_backup->kv = state_file_read(&reader, out_error);
    } else {
        (void)error_set(out_error, "%s", reader.error);
    }
    out_backup->head = reader.head;
    snapshot_reader_close(&reader);
    return out_backup->kv != nullptr ? ENGINE_EXIT_OK : ENGINE_EXIT_DAMAGED;
}

int backup_read(const struct backup_source *source,
                struct backup *out_backup,
                struct error *out_error)
{
    return (backup_is_etcd(source->path) ? read_etcd : read_own)(source, out_backup,
                                                                 out_error);
}

void backup_fini(struct backup *backup)
{
    kv_destroy(&backup->kv);
    free(backup->survey);
    backup->survey = nullptr;
}
