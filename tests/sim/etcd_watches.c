#include "sim/etcd.h"

#include "sim/world.h"

#include "protocol/wire/client_response.h"
#include "sim/forms.h"

enum { SLOW_PERMILLE = 200 }; // of the events

static const struct model *state_at(const struct world *world, uint64_t revision)
{
    return ledger_state(&world->etcd.ledger, ledger_find(&world->etcd.ledger, revision));
}

/* The watched keys that a revision above 0 has changed, as bits; all if it was never reached. */
static uint32_t changes_of(const struct world *world,
                           const struct sim_etcd_call *watch,
                           uint64_t revision)
{
    const struct operation *op = &watch->request.command.op;
    const struct model *before = state_at(world, revision - 1);
    const struct model *after = state_at(world, revision);
    uint32_t keys = 0;
    if (before == nullptr || after == nullptr) {
        return UINT32_MAX;
    }
    for (uint32_t key = 0; key < MODEL_KEYS; key++) {
        if (before->items[key].modified != after->items[key].modified &&
            model_covers(op->key, op->end, key)) {
            keys |= 1u << key;
        }
    }
    return keys;
}

static bool
has_gap(const struct world *world, const struct sim_etcd_call *watch, uint64_t revision)
{
    for (; revision > watch->known; revision--) {
        if (changes_of(world, watch, revision) != 0) {
            return true;
        }
    }
    return false;
}

static bool was_mark(const struct ledger *ledger, uint64_t revision)
{
    const struct model *state = nullptr;
    size_t index = ledger_find(ledger, revision);
    while ((state = ledger_state(ledger, index)) != nullptr && state->mark < revision) {
        index++;
    }
    return state != nullptr && state->mark == revision;
}

static bool wants_previous(const struct sim_etcd_call *watch)
{
    return (watch->request.command.op.flags & OPERATION_PREV_ITEM) != 0;
}

/* Appends both descriptions of a change, with its previous item. */
static void describe_change(struct world *world,
                            const struct sim_etcd_call *watch,
                            uint64_t revision,
                            const struct response_item *change)
{
    struct sim_etcd *etcd = &world->etcd;
    const struct model *before = state_at(world, revision - 1);
    const struct model *after = state_at(world, revision);
    uint32_t key = model_find_key(change->key);
    bool is_etcd = watch->request.is_etcd;
    struct cs_view packed = change->previous;
    struct response_item previous;
    model_show_real(change, &etcd->got);
    bool has_previous = response_item_take(&packed, &previous);
    if (has_previous) {
        model_show_real(&previous, &etcd->got);
    }
    if (before == nullptr || after == nullptr || key == MODEL_KEYS) {
        return;
    }
    model_show(after, key, true, is_etcd, &etcd->wanted);
    if (!is_etcd) {
        model_show_author(after, key, &etcd->wanted);
    }
    if (!wants_previous(watch) || before->items[key].version == 0) {
        return;
    }
    if (!has_previous && is_etcd && was_mark(&etcd->ledger, revision)) {
        world->stats->etcd[ETCD_SAW_BARE]++;
    } else {
        model_show(before, key, true, is_etcd, &etcd->wanted);
        if (!is_etcd) {
            model_show_author(before, key, &etcd->wanted);
        }
    }
}

static void judge_changes(struct world *world,
                          const struct sim_etcd_call *watch,
                          const struct response *response)
{
    const struct sim_etcd *etcd = &world->etcd;
    uint32_t keys = 0; // a key that comes twice changes the sum
    struct response_item change;
    if (!watch->has_start || response->revision <= watch->known ||
        has_gap(world, watch, response->revision - 1)) {
        etcd_fail(world, watch, "K11", "a revision is missing or comes again");
        return;
    }
    for (struct cs_view rest = response->result.value;
         response_item_take(&rest, &change);) {
        keys += 1u << model_find_key(change.key);
        describe_change(world, watch, response->revision, &change);
    }
    if (keys != changes_of(world, watch, response->revision) ||
        view_compare(view_of_buffer(&etcd->got), view_of_buffer(&etcd->wanted)) != 0) {
        etcd_fail(world, watch, "K11", "these are not the changes of the revision");
    }
}

/* Judges each revision of a message by itself. Only etcd's watches may get several (K14). */
static void judge_run(struct world *world,
                      struct sim_etcd_call *watch,
                      const struct response *response)
{
    struct response part = *response;
    struct response_item item;
    struct cs_view rest = response->result.value;
    if (!watch->request.is_etcd) {
        judge_changes(world, watch, response);
        return;
    }
    part.result.value.bytes = 0;
    while (response_item_take(&rest, &item)) {
        uint64_t revision =
            item.reason == REASON_WRITTEN ? item.modified_revision : response->revision;
        if (part.result.value.bytes > 0 && revision != part.revision) {
            judge_changes(world, watch, &part);
            watch->known = part.revision;
            part.result.value.data += part.result.value.bytes;
        }
        part.revision = revision;
        part.result.value.bytes = (size_t)(rest.data - part.result.value.data);
    }
    judge_changes(world, watch, &part);
    if (part.revision != response->revision) {
        etcd_fail(world, watch, "K14", "a message does not name its last revision");
    }
}

bool etcd_take_event(struct world *world,
                     struct node *node,
                     uint64_t client,
                     const struct response *response)
{
    struct sim_etcd *etcd = &world->etcd;
    struct sim_etcd_call *watch = &etcd->calls[client - ETCD_FIRST_CLIENT];
    if (random_permille(&etcd->random, SLOW_PERMILLE)) {
        return false;
    }
    TRACE(world, node, "tells call %u: event %u, revision %llu, %u items",
          (uint32_t)(watch - etcd->calls), response->event,
          (unsigned long long)response->revision, response->list_count);
    report_hash(world, response->revision << 8 | response->event);
    ledger_advance(world);
    etcd->got.bytes = etcd->wanted.bytes = 0;
    if (watch->is_answered) {
        etcd_fail(world, watch, "K11", "an event follows its end");
    } else if (response->event == WATCH_EVENT_CHANGES) {
        if (!watch->has_start && !watch->request.is_etcd) { // no sync has to come first
            watch->has_start = true;
            watch->known = response->revision - 1;
        }
        judge_run(world, watch, response);
        world->stats->etcd[ETCD_SAW_EVENT]++;
        world->stats->etcd[ETCD_SAW_RECOVERED] +=
            watch->known < forms_oldest_revision(replica_state(node->replica), false);
    } else if (response->event != WATCH_EVENT_SYNC) {
        etcd_fail(world, watch, "K11", "it skips changes");
    } else if (watch->has_start && has_gap(world, watch, response->revision)) {
        etcd_fail(world, watch, "K11", "a sync passes a change that was not sent");
    }
    watch->has_start = true;
    watch->known = response->revision > watch->known ? response->revision : watch->known;
    return true;
}

void etcd_judge_watch_end(struct world *world,
                          const struct node *node,
                          const struct sim_etcd_call *watch,
                          const struct response *response)
{
    uint64_t revision = kv_revision(replica_state(node->replica));
    bool is_compacted = watch->request.is_etcd &&
                        watch->known + 1 < ledger_mark(&world->etcd.ledger, revision);
    bool is_lost = response->result.status == CS_CHANGES_LOST &&
                   (is_compacted ||
                    etcd_may_lack(world, node, watch->known, wants_previous(watch)) ||
                    etcd_has_erased(world, &watch->request.command.op, watch->known));
    if (response->result.status != CS_OK && !is_lost) {
        etcd_fail(world, watch, "K11", "it ends without need");
    }
    world->stats->etcd[ETCD_SAW_WATCH_LOST] += is_lost;
}

void etcd_judge_progress(struct world *world,
                         const struct sim_etcd_call *progress,
                         const struct response *response)
{
    bool is_ahead = false;
    for (const struct sim_etcd_call *watch = world->etcd.calls;
         watch < world->etcd.calls + world->etcd.call_count; watch++) {
        if (watch->request.command.op.number != OP_WATCH || !watch->is_delivered ||
            watch->is_answered || watch->node != progress->node ||
            watch->life != progress->life ||
            watch->request.connection != progress->request.connection) {
            continue;
        }
        is_ahead = is_ahead || watch->known > response->revision;
        if (response->result.status != CS_OK || watch > progress) {
            continue;
        }
        world->stats->etcd[ETCD_SAW_PROGRESS]++;
        if (watch->known > response->revision ||
            (watch->has_start && has_gap(world, watch, response->revision))) {
            etcd_fail(world, progress, "K10", "a watch is not at its revision");
        }
    }
    if (response->result.status != CS_OK &&
        (response->result.status != CS_FUTURE_REVISION || !is_ahead)) {
        etcd_fail(world, progress, "K10", "it fails without need");
    }
}
