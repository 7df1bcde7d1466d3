/*
 * lag.c - a node's state has every write that was acknowledged more than its lag ago (I26).
 *
 * Clocks drift, jump and stop, so each acknowledgement is dated by the clock of every node.
 */
#include "sim/world.h"

#include "base/alloc.h"

static_assert((int)PROCESSES_MAX <= (int)PAXOS_MEMBERS_MAX,
              "own_ms has room for a double");

void lag_note_acked(struct world *world, uint64_t revision)
{
    struct history *history = &world->history;
    if (revision <= history->acked_revision) {
        return;
    }
    history->acked_revision = revision;
    history->acks = alloc_room(history->acks, history->ack_count, &history->ack_capacity,
                               sizeof *history->acks);
    struct acknowledgement *ack = &history->acks[history->ack_count++];
    *ack = (struct acknowledgement){.revision = revision};
    for (uint32_t i = 0; i < PROCESSES_MAX; i++) {
        ack->own_ms[i] = clock_own_ms(world, &world->nodes[i]);
    }
}

void lag_note_new_clock(struct world *world, const struct node *node)
{
    for (size_t i = 0; i < world->history.ack_count; i++) {
        world->history.acks[i].own_ms[node->index] = 0;
    }
}

void lag_judge(struct world *world,
               const struct node *node,
               uint64_t revision,
               uint64_t lag_ms)
{
    const struct history *history = &world->history;
    size_t first = history->ack_count; // of those that the state lacks
    while (first > 0 && history->acks[first - 1].revision > revision) {
        first--;
    }
    if (first == history->ack_count || lag_ms == RESPONSE_LAG_UNKNOWN) {
        return;
    }
    const struct acknowledgement *ack = &history->acks[first];
    uint64_t now_ms = replica_now_ms(node->replica);
    if (ack->own_ms[node->index] + lag_ms < now_ms) {
        report_fail(world, "I26", node, 0, NO_BALLOT,
                    "it reports a lag of %llu ms at revision %llu, but %llu was "
                    "acknowledged %llu ms ago",
                    (unsigned long long)lag_ms, (unsigned long long)revision,
                    (unsigned long long)ack->revision,
                    (unsigned long long)(now_ms - ack->own_ms[node->index]));
    }
}
