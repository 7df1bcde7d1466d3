/* judge.c - the invariants of every walk. */
#include "models/changes/changes.h"

#include <stddef.h>

enum { RECOVERY_ROUNDS = 3, ADVANCES = 4 };

static void find_loss(const char *what)
{
    world.found = world.found != NULL ? world.found : what;
}

static void find_fault(const char *what)
{
    if (!world_seeks_only_losses()) {
        find_loss(what);
    }
}

bool judge_must_serve(void)
{
    return !world.is_old && !world.has_appointed && world.chosen != 0;
}

static bool is_prefix(uint32_t prefix, uint32_t log)
{
    while (world.entries[log].length > world.entries[prefix].length) {
        log = world.entries[log].previous;
    }
    return log == prefix;
}

static bool is_apart(const struct ballot *ballot)
{
    return directory_at(ballot->proposer)->is_apart;
}

void judge_leader(const struct ballot *ballot)
{
    for (uint32_t i = 0; i < world.ballot_count && !is_apart(ballot); i++) {
        const struct ballot *other = &world.ballots[i];
        if (other->number < ballot->number && !is_apart(other) &&
            !is_prefix(other->decided, ballot->log)) {
            find_loss("a leader lacks a decided entry (I3)");
        }
    }
    if (ballot->config.generation > 0 && !is_apart(ballot) && world.settled != NULL &&
        world.settled->number < ballot->number &&
        __builtin_popcount(config_voters(&ballot->config) ^
                           config_voters(&world.settled->config)) > 1) {
        find_fault("a Config is two votes from the settled one (Z3, Z4)");
    }
}

void judge_holders(const struct ballot *ballot)
{
    if (!is_apart(ballot) && config_has_quorum(&ballot->config, ballot->holders)) {
        world.ever_members |= config_members(&ballot->config);
        if (world.settled == NULL || world.settled->number < ballot->number) {
            world.settled = ballot;
        }
    }
}

void judge_decision(const struct ballot *ballot)
{
    if (is_apart(ballot) || is_prefix(ballot->decided, world.chosen)) {
        return;
    }
    if (!is_prefix(world.chosen, ballot->decided)) {
        find_loss("two entries are decided for one slot (I2)");
        return;
    }
    totals.writes +=
        world.entries[ballot->decided].length - world.entries[world.chosen].length;
    world.chosen = ballot->decided;
}

void judge_read(const struct ballot *ballot)
{
    totals.reads++;
    if (!is_apart(ballot) && !is_prefix(world.chosen, ballot->decided)) {
        find_loss("a read is stale (I13)");
    }
}

void judge_departure(uint32_t node)
{
    totals.departures++;
    if (!judge_must_serve()) {
        return;
    }
    if (mask_has(config_members(&world.settled->config), node)) {
        find_fault("a member of the settled Config leaves (Z7)");
    }
}

void judge_removal(uint32_t node)
{
    if (!mask_has(world.ever_members, node)) {
        find_fault("a node that was never a member is removed (Z7)");
    }
}

/* Mask of the directories that run and have a leader's log. */
static uint32_t find_living(void)
{
    uint32_t living = 0;
    for (uint32_t node = 1; node < world.directory_count; node++) {
        const struct directory *own = directory_at(node);
        living |= (uint32_t)(!own->is_gone && !own->is_guest) << node;
    }
    return living;
}

bool judge_can_spare(uint32_t node)
{
    if (!judge_must_serve()) {
        return false;
    }
    uint32_t living = find_living() & ~(1u << node);
    bool can_spare = config_has_quorum(&world.settled->config, living);
    for (uint32_t i = 0; i < world.ballot_count; i++) {
        const struct ballot *ballot = &world.ballots[i];
        bool is_held = ((ballot->holders | 1u << ballot->proposer) & living) != 0;
        if (ballot->number > world.settled->number && is_held && !is_apart(ballot) &&
            (ballot->has_log || ballot->parent != 0)) {
            const struct config *config =
                ballot->has_log ? &ballot->config : &ballot->wish;
            can_spare = can_spare && config_has_quorum(config, living);
        }
    }
    return can_spare;
}

/* The node calls its contacts, and they answer. */
static void call_contacts(uint32_t from)
{
    uint32_t contacts = node_contacts(from) & ~(1u << from);
    for (uint32_t to = 1; to < world.directory_count; to++) {
        if (mask_has(contacts, to) && world_delivers(from) && world_delivers(to)) {
            node_send_roster(from, to);
            node_send_roster(to, from);
        }
    }
}

static void exchange_rosters(void)
{
    for (uint32_t node = 1; node < world.directory_count; node++) {
        node_forget_hearsay(node);
    }
    for (uint32_t pass = 0; pass < RECOVERY_ROUNDS; pass++) {
        for (uint32_t node = 1; node < world.directory_count; node++) {
            call_contacts(node);
        }
    }
}

static bool can_write(uint32_t node)
{
    const struct directory *own = directory_at(node);
    // An election needs a quorum of the latest Config that the node hears (Z5).
    if (own->is_gone || own->is_apart ||
        !config_has_quorum(node_latest(node), find_living()) ||
        !ballot_take(node, world.largest_round)) {
        return false;
    }
    struct ballot *ballot = own->ballot;
    for (uint32_t i = 0; i < ADVANCES && own->ballot != NULL; i++) {
        ballot_advance(ballot);
    }
    if (own->ballot == NULL || !ballot->has_log) {
        return false;
    }
    ballot_propose(ballot);
    ballot_advance(ballot);
    return ballot->decided == ballot->log;
}

void judge_recovery(void)
{
    bool serves = !judge_must_serve();
    world_say("faults end");
    world.awake = UINT32_MAX;
    world.loss_percent = 0;
    for (uint32_t round = 0; round < RECOVERY_ROUNDS && !serves; round++) {
        exchange_rosters();
        for (uint32_t node = 1; node < world.directory_count && !serves; node++) {
            serves = can_write(node);
        }
    }
    if (!serves) {
        find_fault("the cluster does not serve again (L1)");
    }
}
