#include "node/takeover_import.h"

#include "base/log.h"

#include "datadir/notes.h"
#include "etcd/file/import.h"
#include "etcd/file/replay.h"
#include "kv/records/import.h"
#include "kv/store/member_table.h"
#include "node/boot.h"
#include "node/directory.h"
#include "node/notify.h"
#include "node/restore.h"
#include "node/takeover.h"
#include "node/takeover_files.h"

#include <errno.h>

#define INCOMPLETE "incomplete\n"

enum { SPARE_BYTES = 1024 * 1024 }; // for small files, beside the log's first segment

/* ---- the state ---- */

static void
explain_misfits(const char *path, const struct survey *survey, struct error *out)
{
    const struct misfit *last = &survey->misfits[survey->listed_count - 1];
    if (last->kind == MISFIT_MEMORY) {
        (void)error_set(out,
                        "the data in %s needs %llu bytes of memory, but the limit is "
                        "%llu. Add memory, or raise CONSENS_LIMITS_MEMORY",
                        path, (unsigned long long)last->amount,
                        (unsigned long long)last->limit);
    } else {
        error_add(out, ". For the list, run consens snapshot verify --skip-hash-check %s",
                  path);
    }
}

/* Fails unless the state has every write that this member's WAL has (C12). */
static enum engine_exit read_database(const struct settings *settings,
                                      struct backup *out_backup,
                                      struct error *out_error)
{
    struct etcd_directory *etcd = &settings->takeover->etcd;
    const struct backup_source source = {.path = etcd->database_path,
                                         .settings = settings,
                                         .accepts_database = true};
    int code = backup_read(&source, out_backup, out_error);
    if (code == BACKUP_UNFIT && out_backup->survey->listed_count > 0) {
        explain_misfits(source.path, out_backup->survey, out_error);
    }
    if (code != ENGINE_EXIT_OK) {
        return code == BACKUP_UNFIT ? ENGINE_EXIT_SETTINGS : ENGINE_EXIT_DAMAGED;
    }
    if (!out_backup->is_foreign) {
        (void)error_set(out_error,
                        "%s is a snapshot, which does not belong to the WAL. Restore it "
                        "with etcdutl snapshot restore",
                        source.path);
        return ENGINE_EXIT_DAMAGED;
    }
    const struct replay_source database = {&etcd->bolt, out_backup->kv,
                                           out_backup->survey};
    uint64_t lacking = replay_find_lacking(&etcd->log, &database);
    if (etcd->bolt.has_failed) {
        (void)error_set(out_error, "%s %s", source.path, etcd->bolt.why.text);
    } else if (lacking != 0) {
        etcd_directory_explain_lag(etcd, lacking, out_error);
    }
    return lacking == 0 && !etcd->bolt.has_failed ? ENGINE_EXIT_OK : ENGINE_EXIT_DAMAGED;
}

/* It covers all that members must agree on. */
static struct cs_digest digest_data(const struct etcd_directory *etcd, struct kv *kv)
{
    struct cs_digest sum = kv_import_digest_data(kv);
    digest_add(&sum, digest_words(&etcd->log.cluster_id, 1));
    for (uint32_t i = 0; i < etcd->members.count; i++) {
        const struct etcd_member *member = &etcd->members.items[i];
        uint64_t seed = digest_64(member->name, strlen(member->name),
                                  member->id + member->is_learner);
        digest_add(&sum, digest_128(member->peer_urls, strlen(member->peer_urls), seed));
    }
    return sum;
}

static bool import_members(const struct takeover *takeover,
                           bool is_bare,
                           struct kv *kv,
                           struct error *out_error)
{
    const struct etcd_directory *etcd = &takeover->etcd;
    kv_import_cluster_id(kv, etcd->log.cluster_id);
    for (uint32_t i = 0; i < etcd->members.count; i++) {
        const struct etcd_member *member = &etcd->members.items[i];
        const struct member_entry entry = {
            .id = member->id,
            .is_learner = member->is_learner,
            .name = view_of_text(member->name),
            .peer_urls = view_of_text(member->peer_urls),
            .client_urls = view_of_text(is_bare ? "" : member->client_urls)};
        if (!kv_import_member(kv, &entry)) {
            return error_set(out_error,
                             "the URLs of etcd's member %llx are invalid, or are also "
                             "another's. Start etcd again, and use etcdctl member update",
                             (unsigned long long)member->id);
        }
    }
    return true;
}

/* ---- the directory ---- */

static void log_import(const struct etcd_directory *etcd, const struct survey *survey)
{
    log_line(LOG_LEVEL_INFO,
             "event=etcd_imported file=%s revision=%llu keys=%llu leases=%llu members=%u",
             etcd->database_path, (unsigned long long)survey->revision,
             (unsigned long long)survey->keys, (unsigned long long)survey->leases,
             etcd->members.count);
    if (etcd->log.has_v2_keys) {
        log_line(LOG_LEVEL_WARN, "event=etcd_v2_ignored meaning=\"clients have used "
                                 "etcd's v2 API; neither it nor its keys are served\"");
    }
    if (survey->other_alarms > 0) {
        log_line(LOG_LEVEL_WARN, "event=etcd_alarm_ignored meaning=\"etcd had the alarm "
                                 "CORRUPT, so its data may be wrong\"");
    }
}

struct staged_import {
    struct backup *backup;
    uint64_t spare_bytes;
};

static bool fill_stage(const struct files *stage, void *context, struct error *out_why)
{
    const struct staged_import *staged = context;
    return restore_write_cleared(stage, staged->backup, out_why) &&
           (stage->free_bytes(stage->context) > staged->spare_bytes ||
            error_set(out_why, "%s", files_strerror(ENOSPC).text));
}

static enum engine_exit write_state(struct engine *engine,
                                    struct backup *backup,
                                    struct cs_digest data,
                                    const char *note,
                                    struct error *out_error)
{
    const struct takeover *takeover = engine->settings->takeover;
    bool is_bare = starting_has(engine->starting, WAS_BARE);
    if (is_bare) {
        log_line(
            LOG_LEVEL_INFO,
            "event=etcd_import_repeated meaning=\"the members have the same data, but "
            "differ in details such as the compaction. Watchers that lag must list "
            "again\"");
        kv_import_drop_past(backup->kv);
    }
    if (!import_members(takeover, is_bare, backup->kv, out_error)) {
        return ENGINE_EXIT_DAMAGED;
    }
    backup->head.digest = kv_import_digest(backup->kv);
    restore_prepare(backup->kv, &backup->head, "", 0);
    backup->head.cluster_id =
        origin_of_takeover(backup->head.revision, data, backup->head.digest);
    const char *directory = engine->settings->data_directory;
    struct staged_import staged = {backup,
                                   engine->settings->log_segment_bytes + SPARE_BYTES};
    struct datadir_change change = {FATE_DROP, fill_stage, .context = &staged};
    int error = note_write(&engine->files, NOTE_IMPORTING, INCOMPLETE);
    error =
        error != 0 ? error : note_write(&engine->files, NOTE_URL, takeover->outdated_url);
    enum engine_exit code = directory_check(directory, error, out_error);
    // An earlier import goes first, because the disk may have no room for two.
    code = code == ENGINE_EXIT_OK ? directory_drop(&engine->files, directory, out_error)
                                  : code;
    code = code == ENGINE_EXIT_OK
               ? directory_replace(&engine->files, directory, &change, out_error)
               : code;
    return code != ENGINE_EXIT_OK
               ? code
               : directory_check(directory,
                                 note_write(&engine->files, NOTE_IMPORTING, note),
                                 out_error);
}

static bool has_import(const struct engine *engine)
{
    struct wal_recovery found = {0};
    return datadir_find_usage(&engine->files, &found) == USAGE_STARTED ||
           origin_is_takeover(found.base.origin);
}

/*
 * A directory with the same data is kept, because a Config with START may name it. One with other
 * data is replaced even if it has START: etcd has run since, and the directory has never voted.
 */
static enum engine_exit import(struct engine *engine,
                               bool may_keep,
                               struct backup *backup,
                               struct error *out_error)
{
    const struct etcd_directory *etcd = &engine->settings->takeover->etcd;
    enum engine_exit code = read_database(engine->settings, backup, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    if (engine->settings->node_count > 1) {
        kv_import_align(backup->kv, ETCD_IMPORT_TIME_MS);
    }
    struct cs_digest data = digest_data(etcd, backup->kv);
    struct error note;
    struct error found;
    (void)error_set(&note, "member %llx, data %016llx%016llx\n",
                    (unsigned long long)etcd->log.member_id,
                    (unsigned long long)data.high, (unsigned long long)data.low);
    (void)note_read(&engine->files, NOTE_IMPORTING, &found);
    if (!may_keep || strcmp(found.text, note.text) != 0 || !has_import(engine)) {
        code = write_state(engine, backup, data, note.text, out_error);
    }
    if (code == ENGINE_EXIT_OK) {
        log_import(etcd, backup->survey);
    }
    return code;
}

enum engine_exit
takeover_import(struct engine *engine, bool may_keep, struct error *out_error)
{
    struct backup backup = {0};
    enum engine_exit code = import(engine, may_keep, &backup, out_error);
    backup_fini(&backup);
    if (code != ENGINE_EXIT_OK) {
        error_add(out_error, TAKEOVER_UNCHANGED);
    }
    return code;
}

/* ---- the move ---- */

static bool is_unchanged(const struct takeover *takeover,
                         const struct member_files *files)
{
    if (takeover->stage == TAKEOVER_PENDING) {
        return etcd_directory_is_unchanged(&takeover->etcd);
    }
    return !files->has_snap && (!files->has_wal || takeover->stage == TAKEOVER_MOVING);
}

/* From now on, a start finds the members only in the node's own files. */
static int store_book(struct engine *engine)
{
    struct address_book stored;
    book_store_put(&engine->book_store, replica_book(engine->replica));
    book_store_fini(&engine->book_store);
    engine->book_store = (struct book_store){0};
    book_store_load(&engine->book_store, &engine->files, &stored);
    return stored.cards[stored.own_seat].name[0] != '\0' ? 0 : EIO;
}

enum engine_exit takeover_import_finish(struct engine *engine, struct error *out_error)
{
    struct takeover *takeover = engine->settings->takeover;
    if (takeover == NULL || takeover->stage == TAKEOVER_CLOSED ||
        paxos_config_of(replica_core(engine->replica))->started == 0) {
        return ENGINE_EXIT_OK;
    }
    bool was_pending = takeover->stage == TAKEOVER_PENDING;
    struct member_files files;
    int error = takeover_files_look(takeover->member, &files);
    if (error == 0 && !is_unchanged(takeover, &files)) {
        (void)error_set(out_error,
                        "etcd's files in %s have changed since this node started. Stop "
                        "etcd and any restore, and start the node again",
                        takeover->member);
        return ENGINE_EXIT_DIRECTORY;
    }
    error = error == 0 && was_pending ? store_book(engine) : error;
    error = error != 0 ? error : takeover_files_close(takeover->member);
    error = error != 0 ? error : note_remove(&engine->files, NOTE_IMPORTING);
    if (error != 0) {
        (void)error_set(out_error,
                        "%s cannot be closed to etcd: %s. Free space on its disk or "
                        "repair the disk. The next start continues from here",
                        takeover->member, files_strerror(error).text);
        return ENGINE_EXIT_DISK_FAILED;
    }
    if (takeover->stage != TAKEOVER_OPEN) {
        log_line(LOG_LEVEL_INFO, "event=etcd_taken_over kept=%s/" TAKEOVER_KEPT_NAME,
                 takeover->member);
    }
    takeover->stage = TAKEOVER_CLOSED;
    if (was_pending) {
        etcd_directory_close(&takeover->etcd);
    }
    if (was_pending && engine->peers != NULL) {
        (void)notify_send(NOTIFY_READY);
    }
    return ENGINE_EXIT_OK;
}

bool takeover_import_may_vote(struct engine *engine)
{
    struct error why;
    enum engine_exit code = takeover_import_finish(engine, &why);
    if (code != ENGINE_EXIT_OK) {
        log_message("%s", why.text);
        engine->exit_code = (int)code;
    }
    return code == ENGINE_EXIT_OK;
}
