/*
 * recovery.c - what a start finds on its disk, against what was durable there; what a read
 * of the log gives; and what the log must remember of the node's peers.
 */
#include "sim/world.h"

#include "engine/wal/record.h"
#include "engine/wal/snapshot_files.h"

enum {
    NOTED_WITHIN_MS = 11 * 1000, // G3: each 10 s, with the next tick
    GAP_MS = 200,                // of several ticks
};

static bool is_at_least(const struct paxos_watermark *left,
                        const struct paxos_watermark *right)
{
    return left->boot >= right->boot && left->block >= right->block &&
           paxos_ballot_compare(left->promised, right->promised) >= 0;
}

static struct memory memory_of(const struct paxos_config *config,
                               const struct paxos_watermark *seen)
{
    struct memory memory;
    memcpy(memory.seen, seen, sizeof memory.seen);
    memcpy(memory.member, config->incarnation, sizeof memory.member);
    return memory;
}

/* The first seat of which less is remembered than before; NODES_MAX: none. */
static uint32_t find_forgotten(const struct world *world,
                               const struct memory *now,
                               const struct memory *before)
{
    uint32_t seat = 0;
    while (seat < world->swarm.node_count &&
           (!atlas_same_id(now->member[seat], before->member[seat]) ||
            is_at_least(&now->seen[seat], &before->seen[seat]))) {
        seat++;
    }
    return seat < world->swarm.node_count ? seat : NODES_MAX;
}

/* The chain at a slot as the start found it; of a slot that is lost, as it was. */
static struct paxos_digest chain_found(const struct world *world,
                                       const struct node *node,
                                       const struct paxos_recovered *core,
                                       cs_slot slot)
{
    if (slot <= core->base) {
        return shadow_chain(&world->judge.chosen, slot); // what left memory is decided
    }
    for (uint32_t i = 0; i < core->tail_count; i++) {
        if (core->tail[i].slot == slot) {
            return core->tail[i].chain;
        }
    }
    const struct shadow_log *before = &node->shadow.memory;
    return slot <= before->length ? shadow_chain(before, slot) : (struct paxos_digest){0};
}

static void take_holes(struct node *node)
{
    size_t fault_count = 0;
    const struct wal_fault *faults = wal_faults(node->log.wal, &fault_count);
    for (size_t i = 0; i < fault_count; i++) {
        holes_mark(&node->holes, faults[i].first, faults[i].last, HOLE_ROTTEN);
    }
    node->has_rotted = true; // what is missing it tells at each start
}

/* Part of its disk is of another time: what the start found there is what it holds now. */
static void
take_found(struct world *world, struct node *node, const struct paxos_recovered *core)
{
    struct shadow *shadow = &node->shadow;
    struct shadow_log *log = &shadow->durable;
    shadow_log_cut(log, 0);
    for (cs_slot slot = 1; slot <= core->length; slot++) {
        shadow_log_push(log, chain_found(world, node, core, slot));
    }
    log->promised = core->promised;
    log->accepted = core->accepted;
    log->config = core->config;
    log->longest = log->length;
    shadow->durable_token = core->token;
    shadow_crash(shadow);
    node->remembered = memory_of(&core->config, core->watermarks);
    take_holes(node);
}

/* Is something missing that was durable? Then it must be in doubt, or others remember it. */
static void
judge_patched(struct world *world, struct node *node, const struct wal_recovery *recovery)
{
    bool is_whole =
        node->loss == LOSS_DOUBTED && recovery->core.token >= node->shadow.durable_token;
    // A start that was cut short may have written down a doubt that does not show any more.
    bool is_doubted =
        recovery->staleness != WAL_STALE_NONE || recovery->core.config.is_joining != 0;
    node->is_patched = false;
    node->next_base = recovery->base; // of another time, too
    if (!is_doubted && is_whole) {
        TRACE(world, node, "nothing is missing");
        node->loss = LOSS_NONE;
        // An old superblock may need a file that was being removed when the power failed (W8).
        size_t damage_count = 0;
        (void)wal_damages(node->log.wal, &damage_count);
        if (damage_count > 0 && recovery->base.slot < node->beginning.base.slot) {
            take_holes(node);
        }
        return;
    }
    if (!is_doubted && node->loss == LOSS_DOUBTED) {
        report_fail(world, "M1", node, 0, NO_BALLOT,
                    "recovered record %llu without a doubt; %llu was durable",
                    (unsigned long long)recovery->core.token,
                    (unsigned long long)node->shadow.durable_token);
    }
    take_found(world, node, &recovery->core);
}

/*
 * M1: it is a guest once its directory was disowned, or is found to be perhaps not the
 * newest: a copy always is.
 */
static void
judge_guest(struct world *world, struct node *node, const struct wal_recovery *recovery)
{
    struct shadow *shadow = &node->shadow;
    bool was_guest = shadow->durable.config.is_joining != 0;
    bool is_doubted = recovery->staleness != WAL_STALE_NONE;
    // Before START there is nothing to forget.
    bool is_started = shadow->durable.config.started != 0 && world->swarm.node_count > 1;
    bool must_be = was_guest || node->is_disowned || (is_doubted && is_started);
    if (is_doubted && node->loss == LOSS_NONE && !node->has_rotted) {
        report_fail(world, "M1", node, 0, NO_BALLOT, "doubts its own directory: %s",
                    recovery->message);
    }
    bool may_be = must_be || node->loss != LOSS_NONE || node->has_rotted;
    bool is_guest = recovery->core.config.is_joining != 0;
    if (is_guest ? !may_be : must_be) {
        report_fail(world, "M1", node, 0, NO_BALLOT,
                    "recovered guest %u; before it was %d, disowned %d, in doubt %u",
                    recovery->core.config.is_joining, was_guest, node->is_disowned,
                    recovery->staleness);
    }
    if (is_guest && node->loss == LOSS_NONE) { // rot made it look like an older one
        atlas_lose(world, node, LOSS_DOUBTED);
        node->lost_incarnation = (struct paxos_id){0};
    }
    shadow->durable.config.is_joining = recovery->core.config.is_joining;
    shadow->memory.config.is_joining = recovery->core.config.is_joining;
    node->is_disowned = false;
}

/* A block that has rotted may have held the newest; the superblock holds the ones before. */
static void
judge_state_of(struct world *world, struct node *node, const struct paxos_recovered *core)
{
    const struct paxos_config *config = &node->shadow.durable.config;
    if (!atlas_same_config(&core->config, config) ||
        core->config.started != config->started) {
        report_fail(world, "I21", node, 0, core->promised,
                    "recovered another Config (started %u) than was durable (%u)",
                    core->config.started, config->started);
    }
    struct memory found = memory_of(&core->config, core->watermarks);
    uint32_t seat = find_forgotten(world, &found, &node->remembered);
    if (seat != NODES_MAX && !node->has_rotted) {
        report_fail(world, "G3", node, 0, core->promised,
                    "recovered block %llu of n%u; block %llu was durably remembered",
                    (unsigned long long)core->watermarks[seat].block, seat,
                    (unsigned long long)node->remembered.seen[seat].block);
    }
}

static bool has_file(const struct node *node, cs_slot slot)
{
    char name[FILES_NAME_BYTES];
    uint8_t byte = 0;
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    return sim_disk_read_media(node->disk, name, 0, &byte, 1);
}

/*
 * S6: the log goes on from a peer's snapshot. It stays if it has that slot with the same chain, or
 * if nobody can say which one it has there; otherwise it begins anew.
 */
static void adopt_base(const struct world *world,
                       struct node *node,
                       const struct wal_recovery *recovery)
{
    struct shadow_log *log = &node->shadow.durable;
    const struct shadow_log *chosen = &world->judge.chosen;
    cs_slot slot = recovery->base.slot;
    if (slot > log->length ||
        !digest_is(shadow_chain(log, slot), shadow_chain(chosen, slot))) {
        shadow_log_adopt(log, chosen, slot, recovery->core.length == slot);
    }
}

/* S4: the log begins where it was last told to, or was about to be. */
static void judge_beginning(struct world *world,
                            struct node *node,
                            const struct wal_recovery *recovery)
{
    struct beginning *known = &node->beginning;
    const struct wal_base *base = &recovery->base;
    const struct shadow_log *chosen = &world->judge.chosen;
    bool is_next = base->slot != known->base.slot;
    bool is_named = !is_next || base->slot == node->next_base.slot;
    bool is_right = is_named && base->slot <= chosen->length &&
                    digest_is(base->chain, shadow_chain(chosen, base->slot)) &&
                    recovery->core.cut <= base->slot;
    if (!is_right) {
        report_fail(world, "S4", node, base->slot, NO_BALLOT,
                    "the log begins behind slot %llu; behind %llu was durable, %llu was "
                    "to be",
                    (unsigned long long)base->slot, (unsigned long long)known->base.slot,
                    (unsigned long long)node->next_base.slot);
        return;
    }
    if (is_next) {
        // An old superblock names an obsolete snapshot, which may have been zeroed for reuse (W9).
        bool is_obsolete = base->slot > 0 && base->slot < known->base.slot;
        *known = (struct beginning){.base = *base, .is_lost = is_obsolete};
        adopt_base(world, node, recovery);
    }
    known->cut = recovery->core.cut;
    known->is_lost = known->is_lost || (base->slot > 0 && !has_file(node, base->slot));
    node->next_base = (struct wal_base){0};
}

/* I11, I21: exactly what was durable, and possibly the one block that was on the way. */
void judge_recovery(struct world *world,
                    struct node *node,
                    const struct wal_recovery *recovery)
{
    struct shadow *shadow = &node->shadow;
    const struct paxos_recovered *core = &recovery->core;
    if (node->is_patched) {
        judge_patched(world, node, recovery);
    }
    if (core->token < shadow->durable_token || core->token > shadow->memory_token) {
        report_fail(world, "I11", node, core->length, core->promised,
                    "recovered record %llu; %llu was durable, %llu the last one",
                    (unsigned long long)core->token,
                    (unsigned long long)shadow->durable_token,
                    (unsigned long long)shadow->memory_token);
        return;
    }
    judge_durable(world, node, core->token);
    judge_beginning(world, node, recovery);
    if (world->violation.is_found) {
        return;
    }
    shadow_crash(shadow);
    judge_guest(world, node, recovery);
    judge_state_of(world, node, core);
    node->remembered = memory_of(&core->config, core->watermarks);
    node->noted = node->remembered;
    node->shown = node->remembered;
    node->shown_ms = clock_own_ms(world, node);
    const struct shadow_log *log = &shadow->durable;
    bool is_same = paxos_ballot_compare(core->promised, log->promised) == 0 &&
                   paxos_ballot_compare(core->accepted, log->accepted) == 0 &&
                   core->length == log->length && core->decided <= core->length &&
                   core->base <= core->decided &&
                   digest_is(core->base_chain, shadow_chain(log, core->base));
    if (!is_same || (node->boot > 0 && recovery->is_fresh)) {
        report_fail(
            world, "I21", node, core->length, core->promised,
            "recovered promised %s accepted %s length %llu; durable were %s, %s, %llu",
            report_ballot(core->promised), report_ballot(core->accepted),
            (unsigned long long)core->length, report_ballot(log->promised),
            report_ballot(log->accepted), (unsigned long long)log->length);
        return;
    }
    if (recovery->boot <= node->boot) {
        report_fail(world, "D2", node, 0, NO_BALLOT, "boot %llu comes after boot %llu",
                    (unsigned long long)recovery->boot, (unsigned long long)node->boot);
    }
    if (shadow_common(log, &world->judge.chosen) < core->decided) {
        report_fail(world, "I7", node, core->decided, core->promised,
                    "recovered as decided what is not chosen");
    }
}

/* Nothing is reported lost that is not, and what is known of it is right. */
static void
judge_fault(struct world *world, struct node *node, const struct wal_fault *fault)
{
    const struct shadow_log *log = &node->shadow.durable;
    bool is_right = fault->first > 0 && fault->first <= fault->last &&
                    fault->last <= log->length &&
                    digest_is(fault->before_chain, shadow_chain(log, fault->first - 1)) &&
                    (!fault->knows_after ||
                     digest_is(fault->after_chain, shadow_chain(log, fault->last)));
    for (cs_slot slot = fault->first; is_right && slot <= fault->last; slot++) {
        is_right = holes_at(&node->holes, slot) != HOLE_NONE;
    }
    if (!is_right) {
        report_fail(world, "I21", node, fault->first, log->promised,
                    "slots %llu to %llu are reported lost; not so, or not what they "
                    "hash to",
                    (unsigned long long)fault->first, (unsigned long long)fault->last);
    }
}

void judge_damages(struct world *world, struct node *node)
{
    size_t damage_count = 0;
    size_t fault_count = 0;
    (void)wal_damages(node->log.wal, &damage_count);
    const struct wal_fault *faults = wal_faults(node->log.wal, &fault_count);
    if (damage_count > 0 && !node->has_rotted) {
        report_fail(world, "I21", node, 0, NO_BALLOT,
                    "%zu places are reported damaged, and nothing has rotted",
                    damage_count);
    }
    for (size_t i = 0; i < fault_count; i++) {
        judge_fault(world, node, &faults[i]);
    }
    // All else behind the base is read now, and compared (node.c).
    holes_clear_behind(&node->holes, node->beginning.base.slot);
    for (size_t i = 0; i < fault_count; i++) {
        holes_mark(&node->holes, faults[i].first, faults[i].last, HOLE_LOST);
        world->stats->slots_lost += faults[i].last + 1 - faults[i].first;
    }
}

void judge_slice(struct world *world, struct node *node, const struct wal_slice *slice)
{
    const struct shadow_log *log = &node->shadow.durable;
    bool is_right = true;
    for (cs_slot slot = slice->fault.first; slot != 0 && slot <= slice->fault.last;
         slot++) {
        is_right = is_right && !holes_can_serve(&node->holes, slot);
    }
    for (uint32_t i = 0; is_right && i < slice->entry_count; i++) {
        const struct paxos_entry *entry = &slice->entries[i];
        is_right = entry->slot <= log->length &&
                   digest_is(entry->chain, shadow_chain(log, entry->slot));
    }
    if (!is_right) {
        report_fail(world, "I21", node, slice->fault.first, NO_BALLOT,
                    "a read of the log gives other entries than it holds");
    }
}

/* ---- what the log remembers of peers ----------------------------------------------- */

void recovery_take_memory(struct cs_view records, struct memory *memory)
{
    struct record record = {0};
    struct paxos_config config;
    struct paxos_watermark seen[PAXOS_MEMBERS_MAX];
    while (records.bytes > 0 && record_unpack(records, &record)) {
        if (record.state.bytes > 0 && record_unpack_state(record.state, &config, seen)) {
            *memory = memory_of(&config, seen);
        }
        records = view_of(records.data + record.bytes, records.bytes - record.bytes);
    }
}

static void look(struct node *node, uint64_t own_ms)
{
    const struct paxos_core *core = replica_core(node->replica);
    node->shown = memory_of(paxos_config_of(core), paxos_watermarks_of(core));
    node->shown_ms = own_ms;
}

/* A member's watermark leaves with it, and does not return if that change is undone (G3). */
static void forget_replaced(struct node *node)
{
    const struct paxos_config *config = paxos_config_of(replica_core(node->replica));
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (!atlas_same_id(config->incarnation[seat], node->shown.member[seat])) {
            node->shown.seen[seat] = (struct paxos_watermark){0};
        }
    }
}

void judge_notes(struct world *world, struct node *node)
{
    uint64_t own_ms = clock_own_ms(world, node);
    struct paxos_view view = *replica_view(node->replica);
    if (own_ms > node->judged_ms + GAP_MS) {
        node->shown_ms += own_ms - node->judged_ms; // its clock jumped, or it stood still
    }
    node->judged_ms = own_ms;
    forget_replaced(node);
    if (view.role < PAXOS_FOLLOWER) {
        look(node, own_ms); // behind the gate nothing is noted (G2)
    }
    if (own_ms <= node->shown_ms + NOTED_WITHIN_MS) {
        return;
    }
    uint32_t seat = find_forgotten(world, &node->noted, &node->shown);
    if (seat != NODES_MAX) {
        report_fail(world, "G3", node, 0, view.promised,
                    "its log has block %llu of n%u, %llu ms after it showed block %llu",
                    (unsigned long long)node->noted.seen[seat].block, seat,
                    (unsigned long long)(own_ms - node->shown_ms),
                    (unsigned long long)node->shown.seen[seat].block);
    }
    look(node, own_ms);
}
