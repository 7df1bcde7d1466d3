/*
 * atlas.c - the fault atlas: what disks have lost, and what they may lose yet. The
 * cluster is made to bear the loss of any minority; what goes beyond that is done in a
 * few seeds only, and there a halt that says why, or an honest 503, is right too.
 */
#include "sim/world.h"

#include "engine/wal/record.h"

#include <string.h>

enum { SNAPSHOT_PERMILLE = 300 }; // of the rot on a disk that has one

uint32_t atlas_whole_mask(const struct world *world)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *node = &world->nodes[i];
        bool is_usable = node->is_up || !node->has_bad_copy;
        mask |= (uint32_t)(node->loss == LOSS_NONE && is_usable) << i;
    }
    return mask;
}

static bool has_config(const struct paxos_config *config)
{
    return !atlas_same_id(config->cluster_id, (struct paxos_id){0});
}

bool atlas_explains_halt(const struct world *world,
                         const struct node *node,
                         uint32_t halt)
{
    switch (node->loss) {
    case LOSS_WIPED:
        return halt == PAXOS_HALT_WIPED && !node->joins;
    case LOSS_ROLLED_BACK:
        // Perhaps it was without a Config then.
        return halt == PAXOS_HALT_AMNESIA ||
               (halt == PAXOS_HALT_WIPED && !has_config(&node->shadow.durable.config));
    case LOSS_REPLACED:
        return halt == PAXOS_HALT_REPLACED;
    case LOSS_DOUBTED:
    case LOSS_REFUSED:
    case LOSS_NONE:
        break;
    }
    // What is lost may be lost everywhere; before START a Config may be (C8). Nothing else.
    return world->atlas.went_beyond &&
           (halt == PAXOS_HALT_LOST ? !atlas_bears(world, atlas_whole_mask(world))
                                    : !world->was_formed && halt != PAXOS_HALT_CLONE);
}

/*
 * Before START nobody may lose a disk (C8): the others wait for it, and say so, until
 * somebody empties them all.
 */
bool atlas_is_formed(const struct world *world)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        if (world->nodes[i].loss == LOSS_NONE &&
            !world->nodes[i].shadow.durable.config.started) {
            return false;
        }
    }
    return true;
}

/* What a peer remembers of it, the image does not hold (G2). */
static bool is_ahead(const struct paxos_watermark *seen, const struct image *image)
{
    // Of boots an image lacks at most some that wrote nothing.
    return seen->block > image->block ||
           paxos_ballot_compare(seen->promised, image->log.promised) > 0;
}

/*
 * A roll-back shows once somebody who remembers is heard (G3). So of the others so many
 * must durably remember that its gate cannot open by those who do not; `but` is about to
 * forget.
 */
bool atlas_is_remembered(const struct world *world,
                         const struct node *node,
                         const struct node *but)
{
    uint32_t count = world->swarm.node_count;
    uint32_t knowing = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct node *peer = &world->nodes[i];
        knowing += peer != node && peer != but && peer->loss == LOSS_NONE &&
                   is_ahead(&peer->remembered.seen[node->seat], &node->image);
    }
    return knowing >= count + 1 - paxos_quorum_promise(count);
}

static bool are_remembered_without(const struct world *world, const struct node *but)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *node = &world->nodes[i];
        if (node->loss == LOSS_ROLLED_BACK && !atlas_is_remembered(world, node, but)) {
            return false;
        }
    }
    return true;
}

/* Disks that are there and cannot but be usable, without one. */
static uint32_t safe_mask(const struct world *world, const struct node *but)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *node = &world->nodes[i];
        bool is_safe = node != but && node->loss == LOSS_NONE && !node->has_bad_copy;
        mask |= (uint32_t)is_safe << i;
    }
    return mask;
}

/*
 * May one more disk be lost? Those left must be a quorum that knows the cluster; in a
 * seed beyond the limit one that does.
 */
bool atlas_may_lose(const struct world *world, const struct node *node)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        left += i != node->seat && world->nodes[i].loss == LOSS_NONE;
    }
    bool is_within = atlas_is_formed(world) && atlas_bears(world, safe_mask(world, node));
    return node->loss == LOSS_NONE && world->exchanged == 0 &&
           !world->is_double_reached && are_remembered_without(world, node) &&
           (is_within || (world->swarm.is_beyond && left > 0));
}

void atlas_lose(struct world *world, struct node *node, enum loss loss)
{
    uint32_t left = 0;
    bool was_formed = atlas_is_formed(world);
    node->loss = loss;
    node->lost_incarnation = node->incarnation;
    node->lost_length = node->shadow.durable.length;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        left += world->nodes[i].loss == LOSS_NONE;
    }
    bool is_borne = left >= paxos_quorum_promise(world->swarm.node_count) &&
                    atlas_bears(world, atlas_whole_mask(world));
    world->atlas.went_beyond = world->atlas.went_beyond || !was_formed || !is_borne;
}

bool atlas_same_id(struct paxos_id left, struct paxos_id right)
{
    return left.high == right.high && left.low == right.low;
}

bool atlas_has_forgotten(const struct node *node)
{
    // Until it hears that it was replaced it may vote: for ballots that do not know of it.
    const struct paxos_config *own = &node->shadow.durable.config;
    bool is_admitted = own->is_joining == 0 && own->started != 0 &&
                       !atlas_same_id(node->incarnation, node->lost_incarnation) &&
                       configs_seats_of(own, node->incarnation) != 0;
    return node->loss == LOSS_REPLACED
               ? own->is_joining != 0
               : node->loss != LOSS_NONE && node->loss != LOSS_REFUSED &&
                     !(is_admitted && own->generation > 0);
}

/* A Config that only this disk held was never made. */
void atlas_forget_config(struct world *world, const struct node *node)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        if (i != node->seat && has_config(&world->nodes[i].shadow.durable.config)) {
            return;
        }
    }
    world->judge.config = (struct paxos_config){0};
}

static bool is_same_member(const struct paxos_config *left,
                           const struct paxos_config *right,
                           uint32_t seat)
{
    return left->node[seat] == right->node[seat] &&
           left->named[seat] == right->named[seat];
}

bool atlas_same_config(const struct paxos_config *left, const struct paxos_config *right)
{
    bool is_same = atlas_same_id(left->cluster_id, right->cluster_id);
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        is_same = is_same && is_same_member(left, right, i) &&
                  atlas_same_id(left->incarnation[i], right->incarnation[i]);
    }
    return is_same;
}

/* They may know different members of a seat, but of each one the same. */
static bool agree(const struct paxos_config *left, const struct paxos_config *right)
{
    bool is_same = atlas_same_id(left->cluster_id, right->cluster_id);
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        is_same = is_same && (!is_same_member(left, right, i) ||
                              atlas_same_id(left->incarnation[i], right->incarnation[i]));
    }
    return is_same;
}

/* Of each seat the member that was named last. */
static void merge(struct paxos_config *known, const struct paxos_config *own)
{
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX; i++) {
        if (own->named[i] >= known->named[i]) {
            known->named[i] = own->named[i];
            known->node[i] = own->node[i];
            known->incarnation[i] = own->incarnation[i];
        }
    }
    known->cluster_id = own->cluster_id;
    known->started |= own->started;
}

/* True if every Config that a later leader may go on with gives its directory a vote. */
static bool has_vote_for_good(const struct judge *judge, const struct node *node)
{
    bool has_vote = true;
    for (size_t i = 0; i < judge->ballot_count; i++) {
        const struct ballot_fact *fact = &judge->ballots[i];
        has_vote = has_vote && (!configs_is_live(judge, fact) ||
                                configs_gives_vote(&fact->config, node->incarnation));
    }
    return has_vote;
}

/*
 * With the disk that it has now it is a member again. Before START the lost one was none; after
 * it the new one has synced all that the lost one can have acknowledged (M4).
 */
static void judge_return(struct world *world, struct node *node)
{
    const struct paxos_config *own = &node->shadow.durable.config;
    bool is_member = own->started != 0 && own->is_joining == 0 &&
                     configs_gives_vote(own, node->incarnation);
    bool is_new = !atlas_same_id(node->incarnation, node->lost_incarnation);
    // Once members can change, its vote must be settled. A replacement may be overtaken (Z4).
    if (world->judge.config.generation > 0) {
        is_member = is_member && has_vote_for_good(&world->judge, node);
        is_new = is_new || node->loss == LOSS_REPLACED;
    }
    if (node->loss != LOSS_NONE && node->loss != LOSS_REFUSED && is_member && is_new) {
        TRACE(world, node, "is a member with its new disk");
        world->stats->returned++;
        node->loss = LOSS_NONE;
        node->lost_length = 0;
        node->joins = false;
    }
}

/* Whose seat was given to another directory has lost it, whether it knows that or not. */
static void note_replaced(struct world *world)
{
    const struct paxos_config *known = &world->judge.config;
    for (uint32_t i = 0; i < PROCESSES_MAX && world->exchanged == 0; i++) {
        bool is_there = i < world->swarm.node_count || i == DOUBLE;
        struct node *node = &world->nodes[i];
        bool is_other =
            node->boot != 0 &&
            (known->generation > 0
                 ? !has_vote_for_good(&world->judge, node)
                 : known->named[node->seat] != 0 &&
                       !atlas_same_id(known->incarnation[node->seat], node->incarnation));
        if (is_there && is_other && node->loss == LOSS_NONE) {
            TRACE(world, node, "has lost its seat");
            atlas_lose(world, node, LOSS_REPLACED);
            liveness_note_replaced(world, node);
        }
    }
}

void atlas_judge_config(struct world *world, struct node *node)
{
    struct paxos_config *known = &world->judge.config;
    const struct paxos_config *own = &node->shadow.durable.config;
    if (!has_config(own)) {
        return;
    }
    if (own->generation > 0 && !atlas_same_id(own->cluster_id, known->cluster_id)) {
        report_fail(world, "I16", node, 0, NO_BALLOT, "two clusters were formed (C8)");
    }
    if (own->generation + known->generation > 0) { // configs.c judges these
        *known = own->generation >= known->generation ? *own : *known;
        for (uint32_t i = 0; i < world->swarm.node_count && world->exchanged == 0; i++) {
            judge_return(world, &world->nodes[i]);
        }
        note_replaced(world);
        return;
    }
    // Once the first seat has lost its disk before START there may be two; START, of one.
    bool is_idle = world->atlas.went_beyond && !known->started && !own->started;
    if (has_config(known) && !agree(known, own) && !is_idle) {
        report_fail(world, "I16", node, 0, NO_BALLOT,
                    "two clusters were formed (C8), or one member is two directories");
    }
    if (is_idle) {
        *known = (struct paxos_config){0};
    }
    merge(known, own);
    judge_return(world, node);
    note_replaced(world);
}

void atlas_note_durable(struct node *node, struct cs_view records)
{
    struct cs_view rest = records;
    struct record record = {0};
    recovery_take_memory(records, &node->remembered);
    while (rest.bytes > 0 && record_unpack(rest, &record)) {
        holes_fill(&node->holes, record.persist.first_slot, record.persist.entry_count);
        rest = view_of(rest.data + record.bytes, rest.bytes - record.bytes);
    }
}

/*
 * ---- rot
 * ---------------------------------------------------------------------------------
 */

bool atlas_can_give(const struct node *node, cs_slot slot)
{
    const struct beginning *beginning = &node->beginning;
    return (slot > beginning->cut && holes_can_serve(&node->holes, slot)) ||
           (slot <= beginning->base.slot && !beginning->is_lost);
}

/* Has some other node of `mask` the same slot, and can it give it? */
static bool
has_copy(const struct world *world, const struct node *node, cs_slot slot, uint32_t mask)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *peer = &world->nodes[i];
        const struct shadow_log *log = &peer->shadow.durable;
        if (peer != node && (mask >> i & 1) && slot <= log->length &&
            atlas_can_give(peer, slot) &&
            digest_is(shadow_chain(log, slot),
                      shadow_chain(&node->shadow.durable, slot))) {
            return true;
        }
    }
    return false;
}

enum bearing {
    BEARING_WHOLE,  // peers can fill all its holes
    BEARING_FAULTY, // not all: it does not vote until a leader's log replaces its own
    BEARING_LOST,   // what was chosen is gone
};

/* Has another node the state that this one's snapshot had? */
static bool has_state(const struct world *world, const struct node *node, uint32_t mask)
{
    bool is_there = false;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct node *peer = &world->nodes[i];
        is_there =
            is_there || (peer != node && (mask >> i & 1) && !peer->beginning.is_lost &&
                         shadow_common(&peer->shadow.durable, &world->judge.chosen) >=
                             node->beginning.base.slot);
    }
    return is_there;
}

static enum bearing
bearing_of(const struct world *world, const struct node *node, uint32_t mask)
{
    enum bearing bearing = BEARING_WHOLE;
    const struct shadow_log *log = &node->shadow.durable;
    cs_slot chosen = shadow_common(log, &world->judge.chosen);
    cs_slot first = node->beginning.base.slot + 1;
    if (node->beginning.is_lost && !has_state(world, node, mask)) {
        return BEARING_LOST;
    }
    for (cs_slot slot = first; slot <= log->length && slot <= node->holes.last; slot++) {
        if (holes_at(&node->holes, slot) == HOLE_NONE ||
            has_copy(world, node, slot, mask)) {
            continue;
        }
        if (slot <= chosen) {
            return BEARING_LOST;
        }
        bearing = BEARING_FAULTY;
    }
    return bearing;
}

bool atlas_bears(const struct world *world, uint32_t mask)
{
    uint32_t whole = 0;
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        if (!(mask >> i & 1)) {
            continue;
        }
        enum bearing bearing = bearing_of(world, &world->nodes[i], mask);
        if (bearing == BEARING_LOST) {
            return false;
        }
        whole += bearing == BEARING_WHOLE;
    }
    return whole >= paxos_quorum_promise(world->swarm.node_count);
}

bool atlas_has_holes(const struct world *world, uint32_t mask)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct holes *holes = &world->nodes[i].holes;
        const struct beginning *beginning = &world->nodes[i].beginning;
        if ((mask >> i & 1) && beginning->is_lost) {
            return true;
        }
        for (cs_slot slot = beginning->base.slot + 1;
             (mask >> i & 1) && slot <= holes->last; slot++) {
            if (holes_at(holes, slot) != HOLE_NONE) {
                return true;
            }
        }
    }
    return false;
}

bool atlas_explains_refusal(const struct world *world, const struct node *node)
{
    return node->loss == LOSS_REFUSED ||
           (node->has_bad_copy && !damage_has_superblock_pair(node)) ||
           (world->atlas.went_beyond && node->has_rotted);
}

void atlas_note_refused(struct world *world, struct node *node)
{
    if (node->loss == LOSS_NONE) {
        atlas_lose(world, node, LOSS_REFUSED);
    }
}

/*
 * One copy of four may be bad without any harm; if a write is torn then, there may be no
 * pair left, so such a disk is counted as one that may be lost.
 */
static bool rot_superblock(struct world *world, struct node *node)
{
    if (!atlas_may_lose(world, node) || !damage_superblock(world, node)) {
        return false;
    }
    node->has_bad_copy = true;
    node->has_rotted = true;
    return true;
}

static bool rot_log(struct world *world, struct node *node)
{
    static struct holes before; // its memory is kept
    struct harm harm;
    struct holes *holes = &node->holes;
    if (!damage_choose(world, node, &harm)) {
        return false;
    }
    holes_copy(&before, holes);
    if (harm.first <= harm.last) {
        holes_mark(holes, harm.first, harm.last, HOLE_ROTTEN);
        bool is_first = holes->doubtful_from == 0 || harm.first < holes->doubtful_from;
        holes->doubtful_from =
            node->is_up && is_first ? harm.first : holes->doubtful_from;
    }
    if (!atlas_bears(world, safe_mask(world, NULL))) {
        if (!world->swarm.is_beyond) {
            holes_copy(holes, &before);
            return false;
        }
        world->atlas.went_beyond = true;
    }
    node->has_rotted = true;
    damage_log(world, node, &harm);
    return true;
}

void atlas_note_superblocks(struct world *world)
{
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        struct node *node = &world->nodes[i];
        node->has_bad_copy = node->has_bad_copy && !damage_has_whole_superblock(node);
    }
}

/* One bad page heals; with two the state may be lost, and must be had from a peer (S7). */
static bool rot_snapshot(struct world *world, struct node *node)
{
    struct random *random = &world->snapshot_random;
    struct beginning *beginning = &node->beginning;
    const struct beginning before = *beginning;
    enum snapshot_rot rot = (enum snapshot_rot)random_below(random, SNAPSHOT_ROTS);
    beginning->is_lost =
        beginning->is_lost || beginning->is_hurt || rot != SNAPSHOT_ROT_PAGE;
    beginning->is_hurt = true;
    bool is_borne = !beginning->is_lost || atlas_bears(world, safe_mask(world, NULL));
    if (!is_borne && !world->swarm.is_beyond) {
        *beginning = before;
        return false;
    }
    if (!damage_snapshot(world, node, rot)) {
        *beginning = before;
        return false;
    }
    world->atlas.went_beyond = world->atlas.went_beyond || !is_borne;
    return true;
}

bool atlas_damage(struct world *world, struct node *node)
{
    struct random *random = &world->fault_random;
    bool is_superblock = random_permille(random, 150);
    bool is_followed = random_permille(random, 500);
    atlas_note_superblocks(world);
    if (node->loss != LOSS_NONE || !atlas_is_formed(world)) {
        return false;
    }
    bool is_snapshot = node->beginning.base.slot > 0 &&
                       random_permille(&world->snapshot_random, SNAPSHOT_PERMILLE);
    bool is_done = is_snapshot     ? rot_snapshot(world, node)
                   : is_superblock ? rot_superblock(world, node)
                                   : rot_log(world, node);
    if (is_done && is_followed) {
        node_crash(world, node, random_permille(random, 500)); // else nobody notices
    }
    return is_done;
}
