#include "node/start/audit_file.h"

#include "base/clock.h"
#include "base/digest.h"
#include "base/extremes.h"
#include "engine/kv/auth/accounts.h"
#include "engine/service/reports/node_stats.h"
#include "engine/wal/small_files.h"
#include "node/datadir/inspect.h"
#include "node/start/boot.h"

#include <errno.h>

enum {
    EXPOSED_AT = 8,
    DIGEST_AT = 16,
    CONTENT_BYTES = 24,
    SAVE_INTERVAL_MS = 1000, // a crash repeats the lines of this time
    WARNING_MS = 3600 * 1000,
};

static uint64_t digest_of(const struct engine *engine, const uint8_t *content)
{
    const struct paxos_id id = engine->recovery.incarnation;
    return digest_64(content, DIGEST_AT, id.high ^ id.low);
}

/* ---- writing ---- */

/* If stderr is a file, its lines must survive a loss of power as the mark does. */
static void start_write(struct engine *engine, struct audit_mark mark)
{
    uint8_t content[CONTENT_BYTES];
    store_u64(content, mark.written_slot);
    store_u64(content + EXPOSED_AT, mark.exposed_count);
    store_u64(content + DIGEST_AT, digest_of(engine, content));
    engine->audit_file.saved = mark;
    small_writer_start(
        &engine->audit_file.writer,
        (struct small_write){&engine->files, AUDIT_NAME, "audit_mark_not_saved",
                             "the next start repeats more lines of the audit log",
                             .follows_stderr = true},
        view_of(content, sizeof content));
}

/* ---- a start ---- */

static struct audit_mark read_mark(const struct engine *engine)
{
    struct cs_buffer content = {};
    struct audit_mark mark = {};
    int error = small_file_read(&engine->files, AUDIT_NAME, FILES_ALIGN_BYTES, &content);
    if (error == ENOENT) {
        mark.written_slot = engine->recovery.core.decided;
    } else if (error == 0 && content.bytes >= CONTENT_BYTES &&
               load_u64(content.data + DIGEST_AT) == digest_of(engine, content.data)) {
        mark.written_slot = load_u64(content.data);
        mark.exposed_count = load_u64(content.data + EXPOSED_AT);
    }
    buffer_fini(&content);
    return mark;
}

/*
 * The mark may be ahead of this node's log, and after a loss of data the later slots get other
 * commands. So it is lowered, durably, before the node applies them.
 */
cs_slot audit_file_load(struct engine *engine)
{
    struct audit_mark mark = read_mark(engine);
    // The lines of a run within this process are still queued.
    if (mark.exposed_count > 0 && !starting_has(engine->starting, WAS_RUN)) {
        log_count_lost(mark.exposed_count);
        mark.exposed_count = 0;
    }
    mark.written_slot = smaller(mark.written_slot, engine->recovery.core.decided);
    engine->audit_file.is_loaded = true;
    start_write(engine, mark);
    small_writer_wait(&engine->audit_file.writer);
    return mark.written_slot;
}

/* ---- a run ---- */

static uint64_t count_exposed(const struct engine *engine)
{
    return log_count_unwritten(replica_next_base(engine->replica).slot);
}

/* The last slot whose lines this run has queued, or an earlier one has written. */
static cs_slot find_last_slot(const struct engine *engine)
{
    return larger(replica_applied(engine->replica),
                  engine->audit_file.saved.written_slot);
}

static struct audit_mark find_mark(const struct engine *engine,
                                   const struct audit_backlog *backlog)
{
    cs_slot slot = find_last_slot(engine);
    return (struct audit_mark){
        backlog->first_slot != 0 ? smaller(slot, backlog->first_slot - 1) : slot,
        count_exposed(engine)};
}

/* Without new lines the file stays as it is: a replay of the later slots finds none either. */
void audit_file_tick(struct engine *engine, uint64_t now_ms)
{
    struct audit_file *file = &engine->audit_file;
    if (now_ms < file->due_ms || !small_writer_is_idle(&file->writer)) {
        return;
    }
    file->due_ms = now_ms + SAVE_INTERVAL_MS;
    const struct audit_backlog backlog = log_audit_backlog();
    const struct audit_mark mark = find_mark(engine, &backlog);
    uint64_t written_count = backlog.shares[LOG_SHARE_ADMINISTRATION].written_count +
                             backlog.shares[LOG_SHARE_WRITES].written_count;
    if (file->writer.has_failed || written_count != file->written_count ||
        mark.exposed_count != file->saved.exposed_count) {
        file->written_count = written_count;
        start_write(engine, mark);
    }
    if (backlog.lost_count != file->lost_count) {
        file->lost_count = backlog.lost_count;
        file->warn_end_ms = now_ms + WARNING_MS;
    }
}

void audit_file_describe(const struct engine *engine, struct security_stats *out)
{
    const struct audit_file *file = &engine->audit_file;
    const struct audit_backlog backlog = log_audit_backlog();
    struct error *warning = &out->warnings[NODE_STATS_WARNING_AUDIT];
    out->audit_lost_count = backlog.lost_count;
    for (int share = 0; share < LOG_AUDIT_SHARES; share++) {
        out->audit_queued_count +=
            backlog.shares[share].queued_count - backlog.shares[share].written_count;
    }
    if (backlog.lost_count != file->lost_count || clock_now_ms() < file->warn_end_ms) {
        (void)error_set(warning,
                        "%llu lines of this node's audit log are lost, because stderr "
                        "was not read in time. Repair its reader, and look for the lines "
                        "in the other nodes' logs",
                        (unsigned long long)backlog.lost_count);
    } else if (file->saved.exposed_count > 0) {
        (void)error_set(warning,
                        "stderr is not read in time, and up to %llu lines of this node's "
                        "audit log exist only in memory. Repair its reader before you "
                        "restart the node",
                        (unsigned long long)file->saved.exposed_count);
    }
}

/* ---- the end of a run ---- */

void audit_file_note_gap(const struct engine *engine)
{
    const struct kv *kv = replica_state(engine->replica);
    if (!engine->settings->audits_writes && engine->settings->keyring == nullptr &&
        !kv_auth_is_enabled(kv)) {
        return;
    }
    cs_slot first = 1 + find_last_slot(engine);
    if (first > replica_received(engine->replica)->slot) {
        return; // it only replaces a damaged snapshot
    }
    struct error text;
    (void)error_set(&text,
                    "event=audit_gap first_slot=%llu last_slot=%llu meaning=\"this node "
                    "catches up by a snapshot; the other nodes have logged these slots\"",
                    (unsigned long long)first,
                    (unsigned long long)replica_received(engine->replica)->slot);
    log_audit(&(struct audit_line){LOG_SHARE_ADMINISTRATION, first, .text = text.text});
}

void audit_file_save(struct engine *engine)
{
    struct audit_file *file = &engine->audit_file;
    small_writer_wait(&file->writer);
    if (!file->is_loaded || engine->exit_code != ENGINE_EXIT_OK) {
        return;
    }
    if (log_audit_backlog().first_slot != 0) {
        log_flush();
    }
    const struct audit_backlog backlog = log_audit_backlog();
    start_write(engine, find_mark(engine, &backlog));
    small_writer_wait(&file->writer);
}
