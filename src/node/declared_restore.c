#include "node/declared_restore.h"

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "node/boot.h"
#include "node/rejoining.h"
#include "node/restore.h"
#include "wal/fields.h"
#include "wal/restored.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { RETRY_MS = 60 * 1000, TIME_BYTES = 32, NATIVE_VALUE_BYTES = 1024 * 1024 };

/* ---- the backup ---- */

/* Changes when the file is replaced, rewritten or made readable. 0: it cannot be opened. */
static uint64_t look_at_file(const char *path, struct error *out_error)
{
    struct stat status = {0};
    int handle = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    int error = handle < 0 || fstat(handle, &status) != 0 ? errno : 0;
    if (handle >= 0) {
        (void)close(handle);
    }
    if (error != 0) {
        (void)error_set(out_error, "%s cannot be read: %s", path,
                        files_strerror(error).text);
        return 0;
    }
    const uint64_t words[] = {status.st_ino, (uint64_t)status.st_size,
                              (uint64_t)status.st_ctim.tv_sec,
                              (uint64_t)status.st_ctim.tv_nsec};
    return digest_words(words, sizeof words / sizeof *words).low | 1;
}

/* As in `consens snapshot restore`, etcd's data is not held to the native default limits. */
static bool read_backup(const struct settings *settings,
                        struct backup *out_backup,
                        struct error *out_error)
{
    struct settings wide = *settings;
    if (!settings->has_etcd && settings->limit_key_bytes == LIMIT_SHORT_KEY_BYTES) {
        wide.limit_key_bytes = LIMIT_KEY_BYTES;
    }
    if (!settings->has_etcd && settings->limit_value_bytes == NATIVE_VALUE_BYTES) {
        wide.limit_value_bytes = LIMIT_VALUE_BYTES;
    }
    const struct backup_source source = {.path = settings->restore, .settings = &wide};
    if (!backup_check_wrapping(source.path, out_error)) {
        return false;
    }
    int code = backup_read(&source, out_backup, out_error);
    if (code == BACKUP_UNFIT && out_backup->survey != NULL) {
        error_add(out_error, ", which consens snapshot verify lists");
    }
    return code == ENGINE_EXIT_OK;
}

static void format_time(time_t seconds, char out[TIME_BYTES])
{
    struct tm fields;
    out[0] = '\0';
    if (gmtime_r(&seconds, &fields) != NULL) {
        (void)strftime(out, TIME_BYTES, "%Y-%m-%dT%H:%M:%SZ", &fields);
    }
}

/* A backup holds no wall time. Its file may have been copied long after it was saved. */
static void describe_backup(const char *path,
                            uint64_t revision,
                            char out_modified[TIME_BYTES],
                            struct error *out)
{
    struct stat status;
    char now[TIME_BYTES];
    format_time((time_t)(clock_wall_us() / 1000000), now);
    (void)snprintf(out_modified, TIME_BYTES, "unknown");
    if (stat(path, &status) == 0) {
        format_time(status.st_mtime, out_modified);
    }
    (void)error_set(out, "at %s from the backup %s (revision %llu, file modified %s)",
                    now, path, (unsigned long long)revision, out_modified);
}

/* ---- the directory ---- */

static enum engine_exit discard(struct engine *engine, struct error *out_error)
{
    log_line(LOG_LEVEL_INFO,
             "event=restore_begins_again meaning=\"this directory was never part of a "
             "cluster, and is emptied\"");
    return declared_replace(engine, &(struct datadir_change){.fate = FATE_DROP},
                            out_error);
}

struct noted_backup {
    struct backup *backup;
    struct error note;
};

static bool fill_stage(const struct files *stage, void *context, struct error *out_why)
{
    const struct noted_backup *noted = context;
    int error = note_write(stage, RESTORED_NOTE_NAME, noted->note.text);
    return error == 0 ? restore_write_cleared(stage, noted->backup, out_why)
                      : error_set(out_why, "%s", files_strerror(error).text);
}

static enum engine_exit
write_backup(struct engine *engine, struct backup *backup, struct error *out_error)
{
    const char *path = engine->settings->restore;
    uint64_t revision = kv_revision(backup->kv);
    struct noted_backup noted = {.backup = backup};
    struct datadir_change change = {FATE_DROP, fill_stage, .context = &noted};
    char modified[TIME_BYTES];
    describe_backup(path, revision, modified, &noted.note);
    restore_prepare(backup->kv, &backup->head, "",
                    restore_choose_jump(&(struct restore_order){0}, backup));
    // The preallocated log goes first, because the backup may need its space.
    enum engine_exit code =
        declared_replace(engine, &(struct datadir_change){.fate = FATE_DROP}, out_error);
    code = code == ENGINE_EXIT_OK ? declared_replace(engine, &change, out_error) : code;
    if (code == ENGINE_EXIT_OK) {
        log_line(
            LOG_LEVEL_WARN,
            "event=restored file=%s revision=%llu keys=%llu file_modified=%s "
            "meaning=\"all founders were empty, so server/restore took effect. Writes "
            "after the backup are lost\"",
            path, (unsigned long long)revision,
            (unsigned long long)kv_item_count(backup->kv), modified);
    }
    return code;
}

/* A file that cannot be used leaves the directory empty, and the node running. */
static enum engine_exit restore(struct engine *engine, struct error *out_error)
{
    struct declared_restore *own = &engine->declared.restore;
    struct backup backup = {0};
    enum engine_exit code = ENGINE_EXIT_OK;
    log_line(LOG_LEVEL_INFO, "event=restoring file=%s", engine->settings->restore);
    own->failure.text[0] = '\0';
    own->file_state = look_at_file(engine->settings->restore, &own->failure);
    if (own->file_state != 0 && read_backup(engine->settings, &backup, &own->failure)) {
        code = write_backup(engine, &backup, out_error);
    }
    own->retry_ms = clock_now_ms() + RETRY_MS;
    backup_fini(&backup);
    return code;
}

/* The settings or the file may have changed since the last process, so a restore is not reused. */
static bool is_outdated(const struct engine *engine)
{
    struct error note;
    struct wal_recovery found = {0};
    bool is_set = engine->settings->restore[0] != '\0';
    bool has_note = note_read(&engine->files, RESTORED_NOTE_NAME, &note) == 0;
    if ((!is_set && !has_note) ||
        datadir_find_usage(&engine->files, &found) != USAGE_NONE) {
        return false;
    }
    return origin_is_one(found.base.origin)
               ? has_note
               : is_set && found.core.config.member_count > 0;
}

enum engine_exit declared_restore_prepare(struct engine *engine,
                                          enum declared_step step,
                                          struct error *out_error)
{
    struct declared_restore *own = &engine->declared.restore;
    bool discards = step == DECLARED_DISCARD ||
                    (!engine->settings->is_restart && is_outdated(engine));
    enum engine_exit code = discards ? discard(engine, out_error) : ENGINE_EXIT_OK;
    if (code == ENGINE_EXIT_OK && step == DECLARED_RESTORE) {
        code = restore(engine, out_error);
    }
    (void)note_read(&engine->files, RESTORED_NOTE_NAME, &own->restored);
    return code;
}

/* ---- while the node runs ---- */

static bool is_listed(const struct settings *settings, uint64_t name)
{
    bool is_found = false;
    for (uint32_t i = 0; i < settings->node_count; i++) {
        is_found = is_found || card_name_digest(settings->nodes[i].name) == name;
    }
    return is_found;
}

/* Such a member may have newer data than the backup, also once it has fallen silent. */
static void note_later_members(struct engine *engine)
{
    const struct paxos_config *heard = paxos_latest_of(replica_core(engine->replica));
    struct error *later = &engine->declared.restore.later;
    uint32_t seats = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (mask_has(paxos_config_members(heard), seat) && heard->generation > 0 &&
            !is_listed(engine->settings, heard->name[seat])) {
            seats |= 1u << seat;
        }
    }
    if (seats != 0) {
        later->text[0] = '\0';
        membership_add_names(replica_book(engine->replica), seats, later);
    }
}

struct restore_facts declared_restore_gather(const struct engine *engine, uint64_t now_ms)
{
    const struct declared_restore *own = &engine->declared.restore;
    const struct seating *seating = &engine->membership.seating;
    const struct paxos_core *core = replica_core(engine->replica);
    const struct paxos_config *config = paxos_config_of(core);
    struct error unused;
    struct restore_facts facts = {
        .is_founder = !engine->settings->is_unlisted &&
                      !rejoining_is_applying(engine->settings) &&
                      !seating->book.cards[seating->book.own_seat].has_joined,
        .is_restored = origin_is_one(engine->recovery.base.origin),
        .has_config = config->member_count > 0,
        .is_learner = config->is_guest != 0,
        .hears_data = paxos_latest_of(core) != config || paxos_news_of(core).is_called,
        .knows_later_member = own->later.text[0] != '\0',
        .others = seating->members & ~(1u << seating->book.own_seat),
    };
    facts.is_file_changed = facts.is_restored && look_at_file(engine->settings->restore,
                                                              &unused) != own->file_state;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct paxos_sight sight = declared_see(engine, seat, now_ms);
        if (!mask_has(facts.others, seat) || !sight.is_seen) {
            continue;
        }
        bool is_willing = origin_is_one(sight.cluster_id);
        facts.seen |= 1u << seat;
        facts.willing |= (uint32_t)is_willing << seat;
        facts.replaced |=
            (uint32_t)!field_same_id(sight.incarnation, config->incarnation[seat])
            << seat;
        facts.hears_data |=
            !is_willing && !id_is_none(sight.cluster_id) && !sight.names_us;
    }
    return facts;
}

static void explain_started(const struct engine *engine, struct error *out)
{
    const char *restored = engine->declared.restore.restored.text;
    if (restored[0] != '\0') {
        error_add(out, "server/restore restored this cluster %s", restored);
    } else {
        error_add(out, "server/restore names the backup %s, which this node has not used",
                  engine->settings->restore);
    }
    error_add(out,
              ". Remove the setting (CONSENS_RESTORE): after the loss of all volumes it "
              "would bring that backup back");
    const struct paxos_news news = paxos_news_of(replica_core(engine->replica));
    if (news.is_called) {
        error_add(out,
                  ". A member of the cluster %016llx%016llx calls this node, and may "
                  "have newer data than the backup",
                  (unsigned long long)news.foreign_id.high,
                  (unsigned long long)news.foreign_id.low);
    }
}

static void explain_waiting(const struct engine *engine,
                            const struct restore_facts *facts,
                            struct error *out)
{
    const struct declared_restore *own = &engine->declared.restore;
    if (!facts->is_founder || facts->has_config || facts->is_restored) {
        return; // the advice of the service covers these
    }
    if (facts->knows_later_member) {
        error_add(
            out,
            "server/restore has no effect: a cluster exists with the later members %s, "
            "whose data may be newer than the backup. This node waits to join it. If "
            "its majority is lost, their status has the value for server/recover. To "
            "restore the backup instead, stop them and restart all founders",
            own->later.text);
    } else if (facts->hears_data || facts->is_learner) {
        error_add(out, "server/restore has no effect: another node has the data of a "
                       "cluster. This node waits to join it");
    } else if (own->failure.text[0] != '\0' && facts->willing == facts->others) {
        error_add(
            out,
            "server/restore cannot be used, so no cluster forms: %s. Correct the file or "
            "the setting; the node then goes on by itself",
            own->failure.text);
    } else if (facts->willing != facts->others) {
        error_add(out,
                  "server/restore takes effect only if all founders are running, are "
                  "empty and have the setting. This node waits for ");
        membership_add_names(&engine->membership.seating.book,
                             facts->others & ~facts->willing, out);
    }
}

/* A file that has failed is read again once it changes, or after RETRY_MS. */
static bool is_worth_reading(struct engine *engine, uint64_t now_ms)
{
    struct declared_restore *own = &engine->declared.restore;
    uint64_t state = look_at_file(engine->settings->restore, &own->failure);
    return state != 0 && (own->failure.text[0] == '\0' || state != own->file_state ||
                          now_ms >= own->retry_ms);
}

enum declared_step declared_restore_watch(struct engine *engine, uint64_t now_ms)
{
    struct declared_restore *own = &engine->declared.restore;
    bool is_set = engine->settings->restore[0] != '\0';
    bool has_note = own->restored.text[0] != '\0';
    if (!is_set && !has_note) {
        return DECLARED_NONE;
    }
    const struct paxos_config *config = paxos_config_of(replica_core(engine->replica));
    bool is_restored = origin_is_one(engine->recovery.base.origin);
    // A directory that `consens snapshot restore` has written counts as data.
    bool is_pending = config->started == 0 && (is_restored ? has_note : is_set) &&
                      (is_set || config->member_count > 0);
    struct error warning = {0};
    enum declared_step step = DECLARED_NONE;
    if (is_pending) {
        note_later_members(engine);
        const struct restore_facts facts = declared_restore_gather(engine, now_ms);
        step = declared_await(&own->timer, declared_judge_restore(&facts), now_ms);
        if (step == DECLARED_RESTORE && !is_worth_reading(engine, now_ms)) {
            step = DECLARED_NONE;
        }
        explain_waiting(engine, &facts, &warning);
    } else if (is_set) {
        explain_started(engine, &warning);
    }
    declared_notify(&own->notice, "restore_setting", &warning, now_ms);
    return step;
}
