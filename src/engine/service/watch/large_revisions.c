/*
 * large_revisions.c - keeps a large revision in the history until the watchers have it (V7).
 *
 * A burst is an eighth of the history's cap, appended before the watchers could be served. It
 * starts a hold on the whole history. The hold then follows the watcher that is furthest behind,
 * among those whose clients read. It ends when the history fits its cap again.
 *
 * The history may grow by twice the largest revision, or twice the data that was deleted: that
 * memory was in use a moment ago, and watchers also need the writes that arrive meanwhile. So a
 * steady load of writes never raises the cap by much, however slow a watcher is.
 */
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/service/watch/watches.h"

enum {
    BURST_SHARE = 8,
    STALL_MS = 20 * 1000, // a client that has read nothing for so long is given up
    CHECK_MS = 100,       // between walks over the watchers that are behind
    CHECKS_PER_MS = 500,
};

static const struct kv *state_of(const struct watches *watches)
{
    return replica_state(watches->replica);
}

/* New data has precedence. */
static uint64_t count_room(const struct kv *kv)
{
    uint64_t bytes = MEMORY_FIXED_BYTES + MEMORY_CLIENTS_MIN_BYTES + kv_bytes(kv) +
                     kv_history(kv)->limits.bytes_max;
    return memory_budget() == 0 ? UINT64_MAX : larger(memory_budget(), bytes) - bytes;
}

static void hold(const struct watches *watches)
{
    const struct burst *burst = &watches->burst;
    const uint64_t room_bytes = count_room(state_of(watches));
    replica_hold_changes(watches->responder->replica, burst->revision,
                         smaller(2 * burst->bytes, room_bytes));
}

void large_revisions_note_change(struct watches *watches)
{
    const struct kv *kv = state_of(watches);
    const struct history *history = kv_history(kv);
    struct burst *burst = &watches->burst;
    if (history->appended_bytes - burst->served_bytes <=
        history->limits.bytes_max / BURST_SHARE) {
        return;
    }
    const uint64_t deleted_bytes = larger(burst->data_bytes, kv_bytes(kv)) - kv_bytes(kv);
    burst->bytes =
        larger(larger(burst->bytes, deleted_bytes), history_last_bytes(history));
    hold(watches);
}

/* The oldest revision that is complete for a watcher which can still go on, or `revision`. */
static uint64_t find_oldest(const struct watches *watches,
                            const struct watcher_queue *queue,
                            uint64_t revision)
{
    const struct history *history = kv_history(state_of(watches));
    const struct watcher *watcher = nullptr;
    TAILQ_FOREACH(watcher, &queue->list, links)
    {
        const uint64_t silent_ms =
            replica_now_ms(watches->replica) - watcher_read_ms(watcher);
        if (watcher->position >= history->first && watcher->sent_revision < revision &&
            (queue != &watches->slow || silent_ms < STALL_MS)) {
            revision = watcher->sent_revision;
        }
    }
    return revision;
}

static void follow_watchers(struct watches *watches)
{
    struct burst *burst = &watches->burst;
    const struct history *history = kv_history(state_of(watches));
    burst->check_ms = replica_now_ms(watches->replica) + CHECK_MS +
                      (watches->due.count + watches->slow.count) / CHECKS_PER_MS;
    burst->revision = find_oldest(watches, &watches->slow,
                                  find_oldest(watches, &watches->due, UINT64_MAX));
    burst->revision = find_oldest(watches, &watches->unconfirmed, burst->revision);
    if (burst->revision == UINT64_MAX || history_fits_cap(history)) {
        *burst = (struct burst){};
    }
    hold(watches);
}

void large_revisions_flush(struct watches *watches)
{
    struct burst *burst = &watches->burst;
    bool is_anyone_behind =
        watches->due.count + watches->slow.count + watches->unconfirmed.count > 0;
    if (burst->bytes > 0 &&
        (!is_anyone_behind || replica_now_ms(watches->replica) >= burst->check_ms)) {
        follow_watchers(watches);
    }
    burst->served_bytes = kv_history(state_of(watches))->appended_bytes;
    burst->data_bytes =
        burst->bytes > 0 ? burst->data_bytes : kv_bytes(state_of(watches));
}
