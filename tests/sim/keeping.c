/*
 * keeping.c - a node's keeper of snapshots over its simulated disk. It carries out one order after
 * another, and each takes its time. The process may end, or its power fail, within any file call.
 */
#include "sim/world.h"

#include "base/check.h"
#include "engine/kv/records/record.h"
#include "node/start/history_load.h"
#include "node/start/state_file.h"

#include <stdlib.h>

enum {
    CALLS_OF_A_SNAPSHOT = 36, // about, with all that follows from it
    POWER_PERMILLE = 600,     // else only the process ends
    ORDER_US = 50,            // at least
};

/* ---- crashes ----------------------------------------------------------------------- */

void keeping_may_crash(struct world *world, struct node *node)
{
    struct random *random = &world->snapshot_random;
    if (node->crash_plan != CRASH_IN_SNAPSHOT) {
        return;
    }
    node->crash_plan = CRASH_NOT;
    uint64_t calls = random_below(random, CALLS_OF_A_SNAPSHOT);
    if (random_permille(random, POWER_PERMILLE)) {
        sim_disk_crash_after(node->disk, calls);
    } else {
        sim_disk_end_after(node->disk, calls);
    }
}

bool keeping_has_crashed(struct world *world, struct node *node, const char *where)
{
    if (!sim_disk_is_off(node->disk)) {
        return false;
    }
    TRACE(world, node, "dies %s", where);
    world->stats->crashes_in_snapshot++;
    node_crash(world, node, true);
    return true;
}

/* ---- orders ------------------------------------------------------------------------ */

static struct keeping_item *nth(struct keeping *keeping, uint32_t index)
{
    return &keeping->items[(keeping->first + index) % KEEPER_ORDERS_MAX];
}

bool keeping_is_installing(const struct keeping *keeping)
{
    for (uint32_t i = keeping->done; i < keeping->count; i++) {
        uint32_t kind =
            keeping->items[(keeping->first + i) % KEEPER_ORDERS_MAX].order.kind;
        if (kind == ORDER_COPY || kind == ORDER_CHECK) {
            return true;
        }
    }
    return false;
}

static void plan_end(struct world *world, struct node *node)
{
    const struct swarm *swarm = &world->swarm;
    uint64_t most_us = 2 * ((uint64_t)swarm->sync_us + swarm->sync_jitter_us);
    uint64_t takes_us = random_skewed(&world->snapshot_random, ORDER_US, most_us);
    events_plan(&world->events, world->now_us + takes_us * node->log.slowness, SIM_KEEPER,
                node->index, ++node->keeping.number);
}

/* The node may then give up the files of its history (S16). */
static void note_shortage(struct node *node, uint32_t notice_kind)
{
    node->keeping.pasts.was_short |= node->log.is_disk_full || node->log.is_out_of_room ||
                                     sim_disk_has_failed(node->disk) ||
                                     notice_kind == NOTICE_ABORTED;
}

void keeping_order(struct world *world,
                   struct node *node,
                   const struct snapshot_order *order)
{
    struct keeping *keeping = &node->keeping;
    CHECK(keeping->count < KEEPER_ORDERS_MAX);
    note_shortage(node, 0);
    if (order->kind == ORDER_BEGIN) {
        pasts_note_snapshot(&keeping->pasts, node->replica);
    }
    struct keeping_item *item = nth(keeping, keeping->count++);
    item->order = *order;
    item->data.bytes = 0;
    buffer_append(&item->data, order->data.data, order->data.bytes);
    item->order.data = view_of_buffer(&item->data);
    if (keeping->count == keeping->done + 1) {
        plan_end(world, node);
    }
}

void keeping_make_normal(struct world *world, struct node *node)
{
    if (node->keeping.count > node->keeping.done) {
        plan_end(world, node);
    }
}

/* Orders without a notice have nothing to deliver. */
static void drop_silent(struct keeping *keeping)
{
    while (keeping->done > 0 && !nth(keeping, 0)->has_notice) {
        keeping->first = (keeping->first + 1) % KEEPER_ORDERS_MAX;
        keeping->done--;
        keeping->count--;
    }
}

static struct keeping_item *carry_out(struct keeping *keeping)
{
    struct keeping_item *item = nth(keeping, keeping->done++);
    struct snapshot_notice *notice = &item->notice;
    item->has_notice = snapshot_worker_do(keeping->keeper, &item->order, notice);
    item->data.bytes = 0;
    buffer_append(&item->data, notice->data.data, notice->data.bytes);
    notice->data = view_of_buffer(&item->data);
    return item;
}

static void fail(struct world *world, struct node *node, const char *sentence)
{
    if (!sim_disk_has_failed(node->disk)) {
        report_fail(world, "W5", node, 0, NO_BALLOT,
                    "a snapshot fails on a good disk: %s", sentence);
        return;
    }
    TRACE(world, node, "keeper failed: %s", sentence);
    world->stats->disk_errors++;
    node_crash(world, node, random_permille(&world->snapshot_random, 500));
}

static void count(struct stats *stats, const struct keeping_item *item)
{
    uint32_t kind = item->notice.kind;
    stats->snapshots += kind == NOTICE_FINISHED && item->order.kind == ORDER_FINISH;
    stats->snapshots_given_up += kind == NOTICE_ABORTED;
}

static void
trace(const struct world *world, const struct node *node, const struct keeping_item *item)
{
    static const char *const orders[] = {
        [ORDER_BEGIN] = "begun",     [ORDER_RECORDS] = "written",
        [ORDER_FINISH] = "durable",  [ORDER_COPY] = "copied",
        [ORDER_CHECK] = "checked",   [ORDER_ABANDON] = "abandoned",
        [ORDER_READ] = "read",       [ORDER_MEASURE] = "measured",
        [ORDER_VERIFY] = "verified", [ORDER_HISTORY] = "history",
    };
    bool is_given_up =
        item->notice.kind == NOTICE_ABORTED ||
        (item->notice.kind == NOTICE_HISTORY && item->notice.message[0] != '\0');
    TRACE(world, node, "snapshot of slot %llu: %s %llu",
          (unsigned long long)item->order.slot,
          is_given_up ? item->notice.message : orders[item->order.kind],
          (unsigned long long)item->order.offset);
}

void keeping_end_order(struct world *world, struct node *node, uint64_t number)
{
    struct keeping *keeping = &node->keeping;
    if (!node->is_up || number != keeping->number) {
        return;
    }
    keeping_may_crash(world, node);
    const struct keeping_item *item = carry_out(keeping);
    const struct snapshot_notice *notice = &item->notice;
    note_shortage(node, notice->kind);
    report_hash(world, (uint64_t)notice->kind << 32 ^ notice->slot);
    if (keeping_has_crashed(world, node, "as it keeps a snapshot")) {
        return;
    }
    if (notice->kind == NOTICE_FAILED) {
        fail(world, node, notice->message);
        return;
    }
    count(world->stats, item);
    if (item->has_notice || item->order.kind == ORDER_ABANDON) {
        trace(world, node, item);
    }
    if (item->has_notice) {
        const struct inbox_item told = {.kind = INBOX_SNAPSHOT};
        CHECK(node_push(world, node, &told));
    }
    drop_silent(keeping);
    if (keeping->count > keeping->done) {
        plan_end(world, node);
    }
}

void keeping_deliver(struct node *node, uint64_t now_ms)
{
    struct keeping *keeping = &node->keeping;
    struct keeping_item *item = nth(keeping, 0);
    CHECK(keeping->done > 0 && item->has_notice);
    replica_on_snapshot(node->replica, &item->notice, now_ms);
    item->has_notice = false;
    drop_silent(keeping);
}

/* ---- a process begins and ends ----------------------------------------------------- */

static void load_history(struct world *world, struct node *node)
{
    struct pasts *pasts = &node->keeping.pasts;
    if (world->phase == PHASE_SAFETY && world->swarm.fault_weight[FAULT_DAMAGE] > 0 &&
        pasts_maybe_damage(pasts, node->disk)) {
        TRACE(world, node, "damage in a file of its history");
    }
    history_load_replica(&node->files, node->replica);
    if (sim_disk_is_off(node->disk)) {
        return; // the power has failed, so this run ends at its next call
    }
    const struct pasts_verdict verdict = pasts_judge(pasts, node->replica);
    if (verdict.rule != nullptr) {
        report_fail(world, verdict.rule, node, replica_applied(node->replica), NO_BALLOT,
                    "%s", verdict.why.text);
    }
    world->stats->histories_loaded += verdict.is_loaded;
    world->stats->histories_lost += verdict.is_lost;
    world->stats->erasures_loaded += verdict.erased_count;
}

void keeping_begin(struct world *world, struct node *node, struct kv **kv)
{
    struct keeping *keeping = &node->keeping;
    keeping->files = node->files;
    keeping->keeper = snapshot_worker_new(&keeping->files, KV_RECORD_NEWEST);
    keeping->first = keeping->done = keeping->count = 0;
    if (*kv != NULL) {
        replica_load(node->replica, kv);
    }
    load_history(world, node);
}

/* The process exits by itself: its keeper first does what was ordered. */
void keeping_finish(struct node *node)
{
    struct keeping *keeping = &node->keeping;
    while (keeping->done < keeping->count) {
        (void)carry_out(keeping);
    }
    snapshot_worker_destroy(&keeping->keeper);
}

static int keep_file(void *context, const char *name)
{
    (void)context;
    (void)name;
    return 0;
}

/* A dead process removes nothing. */
void keeping_close(struct node *node)
{
    struct keeping *keeping = &node->keeping;
    pasts_note_end(&keeping->pasts, node->replica);
    keeping->files.remove_file = keep_file;
    snapshot_worker_destroy(&keeping->keeper);
    keeping->first = keeping->done = keeping->count = 0;
    keeping->number++;
}

void keeping_fini(struct keeping *keeping)
{
    pasts_fini(&keeping->pasts);
    for (uint32_t i = 0; i < KEEPER_ORDERS_MAX; i++) {
        buffer_fini(&keeping->items[i].data);
    }
}

/* ---- a start ----------------------------------------------------------------------- */

/* S5: what the file gives is the state that the cluster had after that slot. */
static void judge_state(struct world *world,
                        const struct node *node,
                        const struct wal_base *base,
                        const struct kv *kv)
{
    const struct judge *judge = &world->judge;
    struct cs_digest digest = kv_digest(kv);
    bool is_known = base->slot < judge->state_capacity;
    const struct cs_digest *known = is_known ? &judge->state_digest[base->slot] : NULL;
    if (known == NULL || known->high != digest.high || known->low != digest.low) {
        report_fail(world, "S5", node, base->slot, NO_BALLOT,
                    "its snapshot has another state than the cluster had there");
    }
}

static bool
go_without(struct world *world, struct node *node, const struct state_file *file)
{
    if (!node->beginning.is_lost) {
        report_fail(world, "S5", node, node->beginning.base.slot, NO_BALLOT,
                    "its snapshot cannot be loaded, though it is whole: %s",
                    file->why.text);
        return false;
    }
    if (world->swarm.node_count == 1) {
        logging_refuse(world, node, file->why.text);
        return false;
    }
    TRACE(world, node, "has lost its state: %s", file->why.text);
    world->stats->snapshots_lost++;
    return true;
}

bool keeping_load(struct world *world,
                  struct node *node,
                  const struct wal_recovery *recovery,
                  struct kv **out_kv)
{
    *out_kv = NULL;
    if (recovery->base.slot == 0) {
        return true;
    }
    struct state_file file;
    struct kv *kv = state_file_load(&node->files, recovery, &file);
    if (sim_disk_is_off(node->disk)) {
        kv_destroy(&kv);
        logging_die_early(world, node);
        return false;
    }
    if (kv == NULL) {
        return go_without(world, node, &file);
    }
    judge_state(world, node, &recovery->base, kv);
    if (world->violation.is_found) {
        kv_destroy(&kv);
        return false;
    }
    world->stats->snapshots_loaded++;
    world->stats->snapshots_healed += file.repaired_count > 0;
    *out_kv = kv;
    return true;
}

/* ---- a peer's snapshot ------------------------------------------------------------- */

void keeping_adopt(struct world *world, struct node *node, const struct wal_base *base)
{
    struct random *random = &world->snapshot_random;
    node->next_base = *base;
    node->keeping.pasts.has_reason = true;
    if (world->phase == PHASE_SAFETY && random_permille(random, 100)) {
        sim_disk_crash_after(node->disk, random_below(random, 8));
    }
    int error = wal_adopt_base(&node->files, base);
    TRACE(world, node, "goes on from a peer's snapshot of slot %llu (%d)",
          (unsigned long long)base->slot, error);
    world->stats->snapshots_pulled += error == 0;
}
