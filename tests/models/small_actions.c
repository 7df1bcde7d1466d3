#include "models/small_world.h"

#include "engine/paxos/core.h"

#include "base/check.h"

/* What can happen next in a small world. */

static struct paxos_view view_of(const struct small_node *node)
{
    return paxos_view_of((const void *)node->memory);
}

static void
add(struct action *actions, uint32_t *count, uint32_t kind, uint32_t node, uint32_t which)
{
    CHECK(*count < ACTIONS_MAX);
    actions[(*count)++] = (struct action){.kind = (uint8_t)kind,
                                          .node = (uint8_t)node,
                                          .which = (uint8_t)which};
}

static void list_node(const struct small_world *world,
                      uint32_t at,
                      struct action *actions,
                      uint32_t *count)
{
    const struct budget *budget = &world->budget;
    const struct small_node *node = &world->nodes[at];
    struct paxos_view view = view_of(node);
    if (node->record_count > 0) {
        add(actions, count, ACTION_SYNC, at, 0);
    }
    if (budget->proposals > 0 && view.can_propose && view.length < SLOTS_MAX) {
        add(actions, count, ACTION_PROPOSE, at, 0);
    }
    if (budget->takeovers > 0 && view.role == PAXOS_FOLLOWER) {
        add(actions, count, ACTION_TAKE_OVER, at, 0);
    }
    if (budget->crashes > 0) {
        add(actions, count, ACTION_CRASH, at, 0);
        if (node->record_count > 0) {
            add(actions, count, ACTION_SYNC_CRASH, at, 0);
        }
    }
    if (budget->ticks > 0) {
        add(actions, count, ACTION_TICK, at, 0);
    }
    if (budget->reads > 0) {
        add(actions, count, ACTION_READ, at, 0);
    }
    for (uint32_t other = 0; other < NODES && budget->snapshots > 0; other++) {
        if (world_decided_on_disk(&world->nodes[other]) > view.decided) {
            add(actions, count, ACTION_INSTALL, at, other);
        }
    }
    for (uint32_t other = 0; other < NODES && budget->fetches > 0; other++) {
        if (view.role == PAXOS_FOLLOWER &&
            view_of(&world->nodes[other]).decided > view.decided) {
            add(actions, count, ACTION_FETCH, at, other);
        }
    }
}

uint32_t world_list_actions(const struct small_world *world, struct action *out_actions)
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < world->under_way_count; place++) {
        uint32_t to = letters_at(world->under_way[place])->message.to;
        add(out_actions, &count, ACTION_DELIVER, to, place);
        if (world->budget.doubles > 0) {
            add(out_actions, &count, ACTION_DELIVER_KEEP, to, place);
        }
    }
    for (uint32_t at = 0; at + world->budget.absent < NODES; at++) {
        list_node(world, at, out_actions, &count);
    }
    return count;
}
