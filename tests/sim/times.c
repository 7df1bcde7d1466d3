#include "sim/times.h"

#include "sim/world.h"

#include "base/check.h"
#include "engine/paxos/log_time.h"
#include "support/kv_next.h"

#include <stdlib.h>

enum {
    LATE_MS = 500,      // for the slot that lets time pass
    NEWS_MS = 1000,     // until all nodes have applied it, also far ones
    UNLOGGED_MS = 1000, // a change of leader may lengthen a TTL by so much
};

void times_reset(struct times *times)
{
    times->count = 0;
}

void times_fini(struct times *times)
{
    free(times->moments);
    *times = (struct times){0};
}

void times_note_time(struct world *world, uint64_t log_ms)
{
    struct times *times = &world->times;
    if (log_ms <= times_latest_ms(world)) {
        return;
    }
    if (times->count == times->capacity) {
        times->capacity = times->capacity * 2 + 1024;
        times->moments =
            realloc(times->moments, times->capacity * sizeof *times->moments);
        CHECK(times->moments != NULL);
    }
    times->moments[times->count++] =
        (struct log_moment){.log_ms = log_ms, .at = ++world->history.order};
}

/* ---- when ---------------------------------------------------------------------------- */

uint64_t times_earliest_ms(const struct world *world)
{
    uint64_t time_ms = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *node = &world->nodes[i];
        if (!node->is_up || node->replica == NULL) {
            continue;
        }
        struct paxos_view view = *replica_view(node->replica);
        bool is_there = view.decided > view.base && view.decided <= view.length;
        uint64_t decided_ms =
            is_there ? paxos_entry_at(replica_core(node->replica), view.decided)->time_ms
                     : 0;
        time_ms = decided_ms > time_ms ? decided_ms : time_ms;
    }
    return time_ms;
}

uint64_t times_latest_ms(const struct world *world)
{
    const struct times *times = &world->times;
    return times->count == 0 ? 0 : times->moments[times->count - 1].log_ms;
}

uint64_t times_point(const struct world *world, uint64_t log_ms)
{
    const struct times *times = &world->times;
    size_t low = 0;
    size_t high = times->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (times->moments[middle].log_ms < log_ms) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == times->count ? 0 : times->moments[low].at;
}

/* ---- the end ------------------------------------------------------------------------- */

bool times_lacks_only_news(const struct world *world,
                           const struct node *leader,
                           const struct node *node)
{
    const struct paxos_core *core = replica_core(leader->replica);
    struct paxos_view view = *replica_view(leader->replica);
    cs_slot next = replica_applied(node->replica) + 1;
    return next > view.base && next <= view.length &&
           paxos_log_time(core, clock_own_ms(world, leader)) <
               paxos_entry_at(core, next)->time_ms + NEWS_MS;
}

void times_judge(struct world *world, const struct node *node, bool is_leader)
{
    const struct kv *kv = replica_state(node->replica);
    struct kv_item item = {0};
    struct kv_item owner = {0};
    struct cs_view after = {0};
    uint64_t now_ms = clock_own_ms(world, node);
    uint64_t log_ms = is_leader ? paxos_log_time(replica_core(node->replica), now_ms) : 0;
    while (kv_next(kv, after, &item) == CS_OK) {
        char name[KEY_NAME_BYTES] = {0};
        size_t bytes = item.key.bytes < sizeof name ? item.key.bytes : sizeof name - 1;
        memcpy(name, item.key.data, bytes);
        if (item.owner.bytes > 0 && kv_get(kv, item.owner, &owner) != CS_OK) {
            report_fail(world, "K1", node, 0, NO_BALLOT, "%s is there without its owner",
                        name);
        }
        if (item.deadline_ms > 0 && item.deadline_ms + LATE_MS < log_ms) {
            report_fail(world, "K2", node, 0, NO_BALLOT,
                        "%s is there at %llu ms of log time, and had time until %llu",
                        name, (unsigned long long)log_ms,
                        (unsigned long long)item.deadline_ms);
        }
        after = item.key;
    }
}

void times_judge_turn(struct world *world, const struct node *node)
{
    struct paxos_view view = *replica_view(node->replica);
    uint64_t unlogged_ms = paxos_unlogged_ms(replica_core(node->replica));
    bool is_idle = view.can_propose && replica_applied(node->replica) == view.length;
    if (is_idle && view.quorum_heard && unlogged_ms > UNLOGGED_MS &&
        kv_next_deadline(replica_state(node->replica)) != UINT64_MAX) {
        report_fail(world, "K2", node, view.length, NO_BALLOT,
                    "a key has a TTL, and the next leader would not know of %llu ms",
                    (unsigned long long)unlogged_ms);
    }
}
