/* ballots.c - both phases of a ballot, and the appointments and changes of a leader. */
#include "models/changes/changes.h"

#include <stddef.h>

static uint32_t length_of(uint32_t log)
{
    return world.entries[log].length;
}

/* The SYNC record, or a later one of this ballot, is durable. */
static void store_log(struct ballot *ballot, uint32_t node)
{
    struct directory *own = directory_at(node);
    if (own->accepted != ballot->number) {
        world_say("d%u accepts %u", node, ballot->number);
    }
    bool waits = world_has_mutant(MUTANT_CONFIG_ONCE_SETTLED) && !ballot->is_settled &&
                 node != ballot->proposer;
    if (ballot->config.generation > 0 && !waits) {
        own->config = ballot->config;
    }
    own->accepted = ballot->number;
    own->log = ballot->log;
    own->is_guest = false;
    own->hearsay_ballot = own->hearsay_ballot > own->accepted ? own->hearsay_ballot : 0;
    ballot->holders |= 1u << node;
    judge_holders(ballot);
}

/* Records are durable in order, so a leader's next promise follows its whole log (D2). */
static void end_ballot(uint32_t node)
{
    struct ballot *ballot = directory_at(node)->ballot;
    if (ballot != NULL && ballot->has_log) {
        store_log(ballot, node);
    }
    directory_at(node)->ballot = NULL;
}

/* ---- phase 1 ---- */

bool ballot_take(uint32_t node, uint32_t round)
{
    struct directory *own = directory_at(node);
    if (own->is_guest || !mask_has(config_voters(node_latest(node)), node) ||
        world.ballot_count == BALLOTS_MAX) {
        return false;
    }
    end_ballot(node);
    uint32_t known =
        own->promised > own->hearsay_ballot ? own->promised : own->hearsay_ballot;
    round = (round > known >> NODE_BITS ? round : known >> NODE_BITS) + 1;
    world.largest_round = round > world.largest_round ? round : world.largest_round;
    if (world.is_old) {
        config_take_later(&own->config, &own->known);
    }
    own->promised = round << NODE_BITS | node;
    own->ballot = &world.ballots[world.ballot_count++];
    *own->ballot = (struct ballot){.number = own->promised,
                                   .proposer = node,
                                   .prepared = own->config,
                                   .promised = 1u << node,
                                   .voted = 1u << node};
    own->ballot->promises[node] = (struct promise){own->accepted, own->log, own->config};
    world_say("d%u takes %u in %s", node, own->promised, world_show(&own->config));
    return true;
}

static bool is_active(const struct ballot *ballot)
{
    return directory_at(ballot->proposer)->ballot == ballot;
}

static bool carries_config(const struct ballot *ballot)
{
    return ballot->prepared.generation == 0 && config_is_named(&ballot->prepared);
}

/* Every contact gets an answer (Z5). The old release refused an older Config. */
static bool admits_prepare(const struct ballot *ballot, uint32_t node)
{
    const struct directory *own = directory_at(node);
    bool is_contact =
        own->config.voters != 0 && mask_has(node_contacts(node), ballot->proposer);
    if (!world.is_old) {
        return is_contact && (node_agrees(node, ballot->proposer) ||
                              world_has_mutant(MUTANT_APPOINTER_ANSWERS_ALL));
    }
    if (!carries_config(ballot)) {
        return is_contact && !config_is_named(&own->config);
    }
    node_learn(node, ballot->proposer, &ballot->prepared);
    return !own->is_gone && !config_is_older(&ballot->prepared, &own->config) &&
           ballot->prepared.member[own->seat] == node;
}

static void receive_promise(struct ballot *ballot, uint32_t from)
{
    const struct directory *sender = directory_at(from);
    if (sender->is_guest) {
        ballot->promised |= (uint32_t)ballot->has_log << from;
        return;
    }
    if (sender->config.generation > 0 && !ballot->has_log) {
        node_hear(ballot->proposer, sender->accepted, &sender->config);
    }
    ballot->promised |= 1u << from;
    ballot->voted |= 1u << from;
    ballot->promises[from] =
        (struct promise){sender->accepted, sender->log, sender->config};
}

void ballot_deliver_prepare(struct ballot *ballot, uint32_t to)
{
    struct directory *own = directory_at(to);
    if (!mask_has(ballot->asked, to) || !admits_prepare(ballot, to) ||
        ballot->number < own->promised) {
        return;
    }
    if (ballot->number > own->promised) {
        end_ballot(to);
        if (world.is_old && carries_config(ballot)) {
            own->config = ballot->prepared;
            config_take_later(&own->known, &own->config);
        }
        own->promised = ballot->number;
        world_say("d%u promises %u", to, ballot->number);
    }
    bool counts = node_agrees(ballot->proposer, to) ||
                  world_has_mutant(MUTANT_APPOINTER_COUNTS_ALL);
    if (is_active(ballot) && counts && world_delivers(ballot->proposer)) {
        receive_promise(ballot, to);
    }
}

/* True if these directories are a quorum. The mutant also counts members without a vote. */
static bool is_quorum(const struct config *config, uint32_t nodes, enum mutant mutant)
{
    if (world_has_mutant(mutant)) {
        return 2 * __builtin_popcount(config_members(config) & nodes) >
               __builtin_popcount(config->voters);
    }
    return config_has_quorum(config, nodes);
}

static const struct promise *find_best(const struct ballot *ballot)
{
    const struct promise *best = &ballot->promises[ballot->proposer];
    for (uint32_t node = 1; node < world.directory_count; node++) {
        const struct promise *promise = &ballot->promises[node];
        bool is_better = promise->accepted != best->accepted
                             ? promise->accepted > best->accepted
                             : length_of(promise->log) > length_of(best->log);
        best = mask_has(ballot->voted, node) && is_better ? promise : best;
    }
    return best;
}

static bool is_wish_granted(const struct ballot *ballot, const struct promise *best)
{
    return ballot->parent != 0 &&
           (ballot->parent == best->accepted ||
            world_has_mutant(MUTANT_CHANGES_AFTER_RIVAL)) &&
           (config_has_quorum(&ballot->wish, ballot->voted) ||
            world_has_mutant(MUTANT_NEW_QUORUM_NOT_ASKED));
}

static void maybe_lead(struct ballot *ballot)
{
    const struct promise *best = find_best(ballot);
    bool is_own =
        best->config.generation == 0 || world_has_mutant(MUTANT_COUNTS_IN_OWN_CONFIG);
    const struct config *config = is_own ? &ballot->prepared : &best->config;
    if (!mask_has(config_voters(config), ballot->proposer)) {
        directory_at(ballot->proposer)->ballot = NULL;
        return;
    }
    if (!is_quorum(config, ballot->voted, MUTANT_ALL_PROMISES_COUNT)) {
        return;
    }
    bool changes = is_wish_granted(ballot, best);
    totals.changes += changes;
    ballot->config = changes ? ballot->wish : *config;
    ballot->inherited = ballot->log = best->log;
    ballot->has_log = true;
    directory_at(ballot->proposer)->hearsay_ballot = 0;
    world_say("d%u leads %u in %s with entry %u", ballot->proposer, ballot->number,
              world_show(&ballot->config), ballot->log);
    judge_leader(ballot);
}

/* ---- phase 2 ---- */

static void decide(struct ballot *ballot)
{
    for (uint32_t candidate = 1; candidate < world.directory_count; candidate++) {
        uint32_t log = ballot->acked_log[candidate];
        uint32_t holders = 0;
        for (uint32_t node = 1; node < world.directory_count; node++) {
            holders |= (uint32_t)(length_of(ballot->acked_log[node]) >= length_of(log))
                       << node;
        }
        if (length_of(log) > length_of(ballot->decided) &&
            is_quorum(&ballot->config, holders & ballot->acked, MUTANT_ALL_ACKS_COUNT)) {
            ballot->decided = log;
            world_say("d%u decides entry %u", ballot->proposer, log);
            judge_decision(ballot);
        }
    }
    if (mask_has(ballot->acked, ballot->proposer) &&
        config_has_quorum(&ballot->config, ballot->acked)) {
        ballot->is_settled = true;
        directory_at(ballot->proposer)->settled = ballot->number;
    }
}

void ballot_deliver_log(struct ballot *ballot, uint32_t to)
{
    struct directory *own = directory_at(to);
    bool is_due = mask_has(config_voters(&ballot->config), to) || ballot->is_settled ||
                  world_has_mutant(MUTANT_FILLS_UNSETTLED);
    bool is_heard = to == ballot->proposer
                        ? is_active(ballot)
                        : mask_has(node_contacts(to), ballot->proposer);
    if (!ballot->has_log ||
        !mask_has(ballot->promised & config_members(&ballot->config), to) ||
        own->promised != ballot->number || !is_due || !is_heard) {
        return;
    }
    store_log(ballot, to);
    if (is_active(ballot) && world_delivers(ballot->proposer)) {
        ballot->acked |= 1u << to;
        ballot->acked_log[to] = ballot->log;
        decide(ballot);
    }
}

void ballot_advance(struct ballot *ballot)
{
    bool had_log = ballot->has_log;
    ballot->asked |= node_contacts(ballot->proposer);
    for (uint32_t node = 1; node < world.directory_count && is_active(ballot); node++) {
        if (!mask_has(ballot->asked, node) || !world_delivers(node)) {
            continue;
        }
        if (!mask_has(ballot->promised, node)) {
            ballot_deliver_prepare(ballot, node);
        }
        if (had_log) {
            ballot_deliver_log(ballot, node);
        }
    }
    if (!had_log && is_active(ballot)) {
        maybe_lead(ballot);
    }
}

void ballot_propose(struct ballot *ballot)
{
    if (world.entry_count + 1 < ENTRIES_MAX) {
        struct entry entry = world.entries[ballot->log];
        entry.previous = ballot->log;
        entry.length++;
        ballot->log = ++world.entry_count;
        world.entries[ballot->log] = entry;
    }
}

void ballot_read(const struct ballot *ballot)
{
    uint32_t confirmed = 1u << ballot->proposer;
    for (uint32_t node = 1; node < world.directory_count; node++) {
        const struct directory *own = directory_at(node);
        confirmed |= (uint32_t)(own->promised == ballot->number &&
                                own->accepted == ballot->number && !own->is_gone)
                     << node;
    }
    if (length_of(ballot->decided) >= length_of(ballot->inherited) &&
        is_quorum(&ballot->config, confirmed, MUTANT_ALL_READ_ACKS_COUNT)) {
        judge_read(ballot);
    }
}

/* ---- members ---- */

void ballot_maybe_appoint(struct ballot *ballot, uint32_t guest)
{
    struct directory *own = directory_at(ballot->proposer);
    uint32_t seat = directory_at(guest)->seat;
    if (!world.is_old || !directory_at(guest)->is_guest || seat == own->seat ||
        own->config.member[seat] == 0 || own->config.member[seat] == guest ||
        !ballot_take(ballot->proposer, 0)) {
        return;
    }
    own->config.member[seat] = (uint8_t)guest;
    own->config.named[seat] = (uint16_t)(own->promised >> NODE_BITS);
    own->known = own->ballot->prepared = own->config;
    totals.appointments++;
    world.has_appointed = true;
    world_say("d%u appoints d%u", ballot->proposer, guest);
}

/* Returns the Config with one changed seat (Z3), or with none if the node needs no change. */
static struct config change_seat(const struct ballot *ballot, uint32_t node)
{
    struct config next = ballot->config;
    uint32_t seat = directory_at(node)->seat;
    uint32_t without = next.voters & ~(1u << seat);
    if (next.member[seat] != node) {
        if (directory_at(node)->is_guest) {
            next.member[seat] = (uint8_t)node;
            next.voters = world_has_mutant(MUTANT_VOTE_IS_INHERITED) ? next.voters
                                                                     : (uint8_t)without;
        }
    } else if (!mask_has(next.voters, seat) && mask_has(ballot->acked, node) &&
               world_draw(6) != 0) {
        next.voters |= (uint8_t)(1u << seat);
    } else {
        next.member[seat] = world_draw(2) == 0 ? (uint8_t)node : 0;
        next.voters = (uint8_t)without;
    }
    return next;
}

void ballot_maybe_change(struct ballot *ballot, uint32_t node)
{
    struct directory *own = directory_at(ballot->proposer);
    if (world.is_old || own->is_apart || directory_at(node)->seat == own->seat ||
        !(ballot->is_settled || world_has_mutant(MUTANT_CHANGES_UNSETTLED))) {
        return;
    }
    bool keeps =
        ballot->config.generation == 0 && !world_has_mutant(MUTANT_FIRST_CHANGE_ALTERS);
    struct config wish = keeps ? ballot->config : change_seat(ballot, node);
    wish.founders = config_founders(&ballot->config);
    wish.generation++;
    // Heartbeats may have shown it any later round.
    if (ballot_take(ballot->proposer, world_draw(2) == 0 ? world.largest_round : 0)) {
        own->ballot->parent = ballot->number;
        own->ballot->wish = wish;
        world_say("d%u wishes %s", ballot->proposer, world_show(&wish));
    }
}
