#include "node/takeover/takeover_import.h"

#include "base/clock.h"
#include "base/log.h"
#include "engine/kv/records/import.h"
#include "engine/kv/store/member_table.h"
#include "engine/replica/takeover_order.h"
#include "engine/wal/restored.h"
#include "etcd/file/import.h"
#include "node/datadir/notes.h"
#include "node/notify.h"
#include "node/start/boot.h"
#include "node/start/directory.h"
#include "node/start/restore.h"
#include "node/takeover/takeover.h"
#include "node/takeover/takeover_files.h"
#include "node/takeover/takeover_rank.h"
#include "node/takeover/takeover_refusal.h"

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
        (void)error_set(
            out_error,
            "%s is a snapshot, which does not belong to the WAL" TAKEOVER_REPLACE,
            source.path);
        return ENGINE_EXIT_DAMAGED;
    }
    return ENGINE_EXIT_OK;
}

/* Applies the end of etcd's WAL, whose acknowledged writes the database may still lack. */
static bool execute_log(const struct settings *settings,
                        const struct backup *backup,
                        struct error *out_why)
{
    struct etcd_directory *etcd = &settings->takeover->etcd;
    const struct takeover_state state = {backup->kv,
                                         &etcd->bolt,
                                         backup->survey,
                                         backup_limits_of(settings),
                                         settings->as_etcd.lease_min_s,
                                         &settings->takeover->corrupt};
    struct takeover_replay *replay = &settings->takeover->replay;
    const char *why = takeover_log_execute(&etcd->log, &state, replay);
    if (etcd->bolt.has_failed) {
        return error_set(out_why, "%s %s", etcd->database_path, etcd->bolt.why.text);
    }
    return why == nullptr ||
           error_set(
               out_why,
               "%s may lack writes that etcd acknowledged: it ends at index %llu, and "
               "the entry %llu of the WAL %s" START_ETCD_AGAIN "all, "
               "write and delete a key (etcdctl put swap 1; etcdctl del swap), "
               "and try again",
               etcd->database_path, (unsigned long long)etcd->log.applied_index,
               (unsigned long long)replay->index, why);
}

static bool
import_members(const struct takeover *takeover, struct kv *kv, struct error *out_error)
{
    const struct etcd_directory *etcd = &takeover->etcd;
    kv_import_cluster_id(kv, etcd->log.cluster_id);
    for (uint32_t i = 0; i < etcd->members.count; i++) {
        const struct etcd_member *member = &etcd->members.items[i];
        const struct member_entry entry = {.id = member->id,
                                           .is_learner = member->is_learner,
                                           .name = view_of_text(member->name),
                                           .peer_urls = view_of_text(member->peer_urls),
                                           .client_urls =
                                               view_of_text(member->client_urls)};
        if (!kv_import_member(kv, &entry)) {
            return error_set(out_error,
                             "the URLs of etcd's member %llx are invalid, or are also "
                             "another's" START_ETCD_AGAIN
                             "all, and use etcdctl member update",
                             (unsigned long long)member->id);
        }
    }
    return true;
}

/* ---- the directory ---- */

static void log_import(const struct settings *settings, const struct backup *backup)
{
    const struct etcd_directory *etcd = &settings->takeover->etcd;
    const struct survey *survey = backup->survey;
    unsigned long long leases = 0;
    for (uint64_t id = 0; (id = kv_lease_after(backup->kv, 0, id)) != 0;) {
        leases++;
    }
    log_line(LOG_LEVEL_INFO,
             "event=etcd_imported file=%s revision=%llu keys=%llu leases=%llu members=%u "
             "term=%llu index=%llu database_index=%llu",
             etcd->database_path, (unsigned long long)kv_revision(backup->kv),
             (unsigned long long)kv_item_count(backup->kv), leases, etcd->members.count,
             (unsigned long long)etcd->log.last_term,
             (unsigned long long)etcd->log.last_index,
             (unsigned long long)etcd->log.applied_index);
    if (etcd->log.has_v2_keys) {
        log_line(LOG_LEVEL_WARN, "event=etcd_v2_ignored meaning=\"clients have used "
                                 "etcd's v2 API; neither it nor its keys are served\"");
    }
    if (settings->jump[0] != '\0' && !takeover_may_lack_writes(settings)) {
        log_line(LOG_LEVEL_WARN, "event=bump_ignored meaning=\"server/bump-revision has "
                                 "no effect on etcd's files, whose revision stays\"");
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

/* Writes the imported state, and fails now if the log's first segment would not fit beside it. */
static bool fill_stage(const struct files *stage, void *context, struct error *out_why)
{
    const struct staged_import *staged = context;
    return restore_write_cleared(stage, staged->backup, out_why) &&
           (stage->free_bytes(stage->context) > staged->spare_bytes ||
            error_set(out_why, "%s", files_strerror(ENOSPC).text));
}

static enum engine_exit
write_state(struct engine *engine, struct backup *backup, struct error *out_error)
{
    const struct takeover *takeover = engine->settings->takeover;
    const struct beginning_order order = {.has_jump =
                                              !takeover_may_lack_writes(engine->settings),
                                          .wall_us = clock_wall_us()};
    uint64_t jump = 0;
    if (!beginning_choose_jump(engine->settings, &order, kv_revision(backup->kv), &jump,
                               out_error)) {
        return ENGINE_EXIT_SETTINGS;
    }
    if (!import_members(takeover, backup->kv, out_error)) {
        return ENGINE_EXIT_DAMAGED;
    }
    backup->head.digest = kv_import_digest(backup->kv);
    // The origin must not depend on the clock, whose jump the cluster's id makes (C14).
    beginning_prepare(
        backup->kv, &backup->head, "",
        (struct origin_loss){.jump = jump == ORIGIN_JUMP_BY_CLOCK ? 0 : jump});
    backup->head.cluster_id =
        origin_of_takeover(backup->head.revision, takeover->data, backup->head.digest);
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
               : directory_check(
                     directory,
                     note_write(&engine->files, NOTE_IMPORTING,
                                takeover_rank_format_note(takeover, false).text),
                     out_error);
}

static enum engine_exit
import(struct engine *engine, struct backup *backup, struct error *out_error)
{
    const struct settings *settings = engine->settings;
    enum engine_exit code = read_database(settings, backup, out_error);
    if (code != ENGINE_EXIT_OK) {
        return code;
    }
    struct disk_facts *found = &engine->starting->found;
    bool is_whole = execute_log(settings, backup, &found->failure);
    if (settings->node_count > 1) {
        kv_import_align(backup->kv, ETCD_IMPORT_TIME_MS);
    }
    takeover_rank_describe(settings->takeover, backup->kv, is_whole);
    takeover_rank_take_facts(settings->takeover, &engine->files,
                             found->peer_facts.start.facts);
    found->peer_facts.start.facts[SELF_ALONE] = settings->node_count == 1;
    const struct start_plan plan = start_step(&found->peer_facts.start, START_READ, 0);
    if (plan.action == DO_REFUSE) {
        return disk_facts_explain(found, plan.reason, nullptr, out_error);
    }
    if (plan.action == DO_IMPORT) {
        code = write_state(engine, backup, out_error);
    }
    if (code == ENGINE_EXIT_OK) {
        log_import(settings, backup);
    }
    return code;
}

/* Converts etcd's data into the node's files. It only reads etcd's, and each error says so. */
enum engine_exit takeover_import(struct engine *engine, struct error *out_error)
{
    struct backup backup = {};
    enum engine_exit code = import(engine, &backup, out_error);
    backup_fini(&backup);
    if (code != ENGINE_EXIT_OK) {
        takeover_refusal_advise(engine->settings, out_error);
    }
    return code;
}

/* The cluster forms only from equal states, so a founder that takes nothing stops all (C14). */
enum start_action takeover_import_judge(const struct engine *engine)
{
    const char *peer =
        replica_name(engine->replica, replica_takeover_order(engine->replica)->best);
    struct error why;
    enum takeover_verdict verdict = takeover_rank_compare(
        engine->settings->takeover, &engine->files, engine->replica, &why);
    if (verdict == VERDICT_AGREES) {
        log_line(LOG_LEVEL_INFO,
                 "event=etcd_data_fetched peer=%s meaning=\"that member has "
                 "the best log of etcd\"",
                 peer);
        return DO_TAKE_FETCHED;
    }
    if (verdict == VERDICT_UNREADABLE) {
        log_message(
            "the data of %s cannot be compared: %s. Check the disk, and start the "
            "node again" TAKEOVER_UNCHANGED,
            peer, why.text);
        return DO_REFUSE;
    }
    log_text(LOG_LEVEL_ERROR,
             "this member and %s differ in %s, which no lag explains. One of "
             "them is corrupt" TAKEOVER_UNCHANGED,
             peer, why.text);
    return DO_IMPORT; // the fetch has overwritten the own snapshot
}

/* The note lets a later start keep that snapshot. */
enum engine_exit takeover_import_take_fetched(const struct engine *engine,
                                              struct paxos_id origin,
                                              struct error *out_error)
{
    int error =
        note_write(&engine->files, NOTE_IMPORTING,
                   takeover_rank_format_note(engine->settings->takeover, true).text);
    error = error != 0
                ? error
                : restored_change_origin(&engine->files, origin, directory_draw_id());
    const enum engine_exit code =
        directory_check(engine->settings->data_directory, error, out_error);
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
static int store_address_book(struct engine *engine)
{
    struct address_book stored;
    members_writer_put(&engine->members_writer, replica_address_book(engine->replica));
    members_writer_fini(&engine->members_writer);
    engine->members_writer = (struct members_writer){};
    members_writer_load(&engine->members_writer, &engine->files, &stored);
    return stored.infos[stored.own_index].name[0] != '\0' ? 0 : EIO;
}

enum engine_exit takeover_import_finish(struct engine *engine, struct error *out_error)
{
    struct takeover *takeover = engine->settings->takeover;
    if (takeover == nullptr || takeover->stage == TAKEOVER_CLOSED ||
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
    error = error == 0 && was_pending ? store_address_book(engine) : error;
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
    if (was_pending && engine->peers != nullptr) {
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
