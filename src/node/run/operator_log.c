#include "node/run/operator_log.h"

#include "base/error.h"
#include "base/log.h"
#include "engine/kv/history/history.h"
#include "engine/replica/history_chain.h"
#include "engine/service/members/advice.h"
#include "engine/service/members/member_set.h"

enum {
    SURVIVOR_AFTER_MS = 5000, // without a quorum; restarts must not suggest a recovery
    SNAPSHOTS_EVERY_MS = 60 * 1000, // minimum interval between snapshot summaries
    HISTORY_EVERY_MS = 3600 * 1000,
};

/* Lists the members in the bit mask `members`: "n1,n3". */
static void list_names(const struct replica *replica, uint32_t members, struct error *out)
{
    MEMBER_SET_FOREACH(member, members)
    {
        error_add(out, "%s%s", out->text[0] != '\0' ? "," : "",
                  replica_name(replica, member));
    }
}

static void
log_survivor(struct operator_log *logged, const struct replica *replica, uint64_t now_ms)
{
    uint64_t since_ms = logged->no_quorum_since_ms;
    if (since_ms == 0 || since_ms == logged->survivor_since_ms ||
        now_ms < since_ms + SURVIVOR_AFTER_MS) {
        return;
    }
    logged->survivor_since_ms = since_ms;
    struct error value = {};
    if (advice_add_recovery(replica, &value)) {
        log_line(LOG_LEVEL_INFO, "event=survivor meaning=\"a recovery is %s\"",
                 value.text);
    }
}

static void
log_quorum(struct operator_log *logged, const struct replica *replica, uint64_t now_ms)
{
    bool is_lost = replica_lacks_quorum(replica);
    if (is_lost == (logged->no_quorum_since_ms != 0)) {
        return;
    }
    if (is_lost) {
        struct error names = {};
        const struct paxos_view *view = replica_view(replica);
        list_names(replica, view->voters & view->peers & ~view->heard_mask, &names);
        log_line(LOG_LEVEL_WARN, "event=quorum_lost unheard=%s", names.text);
    } else {
        log_line(LOG_LEVEL_INFO, "event=quorum_back after_ms=%llu",
                 (unsigned long long)(now_ms - logged->no_quorum_since_ms));
    }
    logged->no_quorum_since_ms = is_lost ? now_ms : 0;
}

static void log_replaced_entries(struct operator_log *logged,
                                 const struct replica *replica)
{
    const struct replica_stats *stats = replica_stats_of(replica);
    if (stats->entries_replaced != logged->entries_replaced) {
        logged->entries_replaced = stats->entries_replaced;
        log_line(
            LOG_LEVEL_INFO,
            "event=entries_replaced first=%llu last=%llu meaning=\"a newer leader did "
            "not have these entries, so they were never decided\"",
            (unsigned long long)stats->replaced_first,
            (unsigned long long)stats->replaced_last);
    }
}

static void
log_snapshots(struct operator_log *logged, const struct replica *replica, uint64_t now_ms)
{
    const struct replica_stats *stats = replica_stats_of(replica);
    if (stats->snapshots == logged->snapshots || now_ms < logged->snapshots_next_ms) {
        return;
    }
    log_line(LOG_LEVEL_INFO, "event=snapshots count=%llu last_slot=%llu last_bytes=%llu",
             (unsigned long long)(stats->snapshots - logged->snapshots),
             (unsigned long long)replica_storage_of(replica).snapshot_slot,
             (unsigned long long)replica_storage_of(replica).snapshot_bytes);
    logged->snapshots = stats->snapshots;
    logged->snapshots_next_ms = now_ms + SNAPSHOTS_EVERY_MS;
}

/* Notes, at most hourly, that the history's limit drops changes before their retention ends. */
static void log_history_cut(struct operator_log *logged,
                            const struct replica *replica,
                            const struct settings *settings,
                            uint64_t now_ms)
{
    const struct history_cut *cut = &kv_history(replica_state(replica))->cut;
    bool is_early = cut->kept_ms < settings->retention_ms ||
                    cut->kept_revisions < settings->retention_revisions;
    if (cut->revision > logged->cut_revision && is_early &&
        now_ms >= logged->next_cut_ms) {
        logged->next_cut_ms = now_ms + HISTORY_EVERY_MS;
        log_line(
            LOG_LEVEL_INFO,
            "event=retention_cut kept_seconds=%llu kept_revisions=%llu bytes_max=%llu "
            "meaning=\"the history is full, and drops changes before their retention "
            "ends. Set server/limits/history above bytes_max if the node has the "
            "memory, or shorten the retention\"",
            (unsigned long long)cut->kept_ms / 1000,
            (unsigned long long)cut->kept_revisions,
            (unsigned long long)settings->history_bytes_max);
    }
    logged->cut_revision = cut->revision;
}

/* On a small volume, files are given up after each snapshot, so this warns at most hourly. */
static void
log_unsaved(struct operator_log *logged, const struct replica *replica, uint64_t now_ms)
{
    const struct history_chain *chain = replica_history_chain(replica);
    const struct history *history = kv_history(replica_state(replica));
    if (now_ms >= logged->next_unsaved_ms && history_chain_unsaved(chain, history) > 0) {
        logged->next_unsaved_ms = now_ms + HISTORY_EVERY_MS;
        log_line(LOG_LEVEL_WARN, "event=history_not_saved meaning=\"%s\"",
                 history_chain_describe_loss(chain, history).text);
    }
}

void operator_log_history(const struct replica *replica, uint64_t load_ms)
{
    const struct history_chain *chain = replica_history_chain(replica);
    const struct history *history = kv_history(replica_state(replica));
    if (chain->count > 0) {
        log_line(LOG_LEVEL_INFO,
                 "event=history_loaded oldest_revision=%llu files=%u ms=%llu",
                 (unsigned long long)history->floor, chain->count,
                 (unsigned long long)load_ms);
    }
    // A node that has just joined has no file, and has lost nothing.
    if (chain->loss != HISTORY_LOSS_NONE) {
        log_line(chain->loss == HISTORY_LOSS_NO_FILE ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
                 "event=history_lost meaning=\"%s\"",
                 history_chain_describe_loss(chain, history).text);
    }
}

void operator_log_update(struct operator_log *logged,
                         const struct replica *replica,
                         const struct settings *settings,
                         uint64_t now_ms)
{
    log_quorum(logged, replica, now_ms);
    log_survivor(logged, replica, now_ms);
    log_replaced_entries(logged, replica);
    log_snapshots(logged, replica, now_ms);
    log_history_cut(logged, replica, settings, now_ms);
    log_unsaved(logged, replica, now_ms);
}

void operator_log_snapshot(const struct snapshot_notice *notice)
{
    unsigned long long slot = notice->slot;
    if (notice->kind == NOTICE_FINISHED) {
        log_line(LOG_LEVEL_DEBUG, "event=snapshot slot=%llu bytes=%llu", slot,
                 (unsigned long long)notice->head.file_bytes);
    } else if (notice->kind == NOTICE_ABORTED ||
               (notice->kind == NOTICE_HISTORY && notice->message[0] != '\0')) {
        log_line(LOG_LEVEL_DEBUG, "event=snapshot_given_up slot=%llu text=\"%s\"", slot,
                 notice->message);
    } else if (notice->kind == NOTICE_VERIFIED && notice->bytes > 0) {
        log_line(
            LOG_LEVEL_WARN,
            "event=snapshot_damaged slot=%llu text=\"%s\" meaning=\"the node writes a "
            "new snapshot; check the disk\"",
            slot, notice->message);
    }
}
