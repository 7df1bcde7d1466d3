/* members.c - Configs, and how nodes exchange them. */
#include "models/changes/changes.h"

#include <stddef.h>

static uint32_t directories_at(const struct config *config, uint32_t seats)
{
    uint32_t mask = 0;
    for (uint32_t seat = 0; seat < SEATS_MAX; seat++) {
        mask |= (uint32_t)mask_has(seats, seat) << config->member[seat];
    }
    return mask & ~1u;
}

uint32_t config_members(const struct config *config)
{
    return directories_at(config, UINT32_MAX);
}

uint32_t config_voters(const struct config *config)
{
    return directories_at(config, config->voters);
}

bool config_has_quorum(const struct config *config, uint32_t directories)
{
    return 2 * __builtin_popcount(config_voters(config) & directories) >
           __builtin_popcount(config->voters);
}

uint32_t config_founders(const struct config *config)
{
    return config->generation > 0 ? config->founders : config_members(config);
}

/* ---- the old release: appointments ---- */

bool config_is_named(const struct config *config)
{
    uint32_t named = 0;
    for (uint32_t seat = 0; seat < SEATS_MAX; seat++) {
        named |= config->named[seat];
    }
    return named != 0;
}

static bool is_later(const struct config *left, const struct config *right, uint32_t seat)
{
    return left->named[seat] != right->named[seat]
               ? left->named[seat] > right->named[seat]
               : left->member[seat] > right->member[seat];
}

bool config_is_older(const struct config *config, const struct config *than)
{
    bool has_older = false;
    for (uint32_t seat = 0; seat < SEATS_MAX; seat++) {
        has_older = has_older || is_later(than, config, seat);
    }
    return has_older;
}

void config_take_later(struct config *config, const struct config *from)
{
    for (uint32_t seat = 0; seat < SEATS_MAX; seat++) {
        if (is_later(from, config, seat)) {
            config->member[seat] = from->member[seat];
            config->named[seat] = from->named[seat];
        }
    }
}

static void leave(uint32_t node, uint32_t told_by)
{
    world_say("d%u leaves, told by d%u", node, told_by);
    judge_departure(node);
    directory_at(node)->is_gone = true;
    directory_at(node)->ballot = NULL;
}

void node_learn(uint32_t node, uint32_t from, const struct config *config)
{
    struct directory *own = directory_at(node);
    if (!world.is_old || own->config.voters == 0) {
        return;
    }
    if (config_is_older(&own->known, config)) {
        world_say("d%u hears %s from d%u", node, world_show(config), from);
    }
    config_take_later(&own->known, config);
    if (own->config.member[own->seat] == node && own->known.member[own->seat] != node) {
        leave(node, from);
    } else if (config_is_older(&own->config, &own->known)) {
        own->ballot = NULL;
    }
}

/* ---- today (Z5, Z7, Z8, Z19) ---- */

bool node_agrees(uint32_t node, uint32_t peer)
{
    const struct directory *own = directory_at(node);
    return world.is_old || own->is_guest || own->config.generation > 0 ||
           !config_is_named(&own->config) ||
           config_founders(&own->config) ==
               config_founders(&directory_at(peer)->config) ||
           world_has_mutant(MUTANT_APPOINTMENTS_IGNORED);
}

const struct config *node_latest(uint32_t node)
{
    const struct directory *own = directory_at(node);
    if (own->ballot != NULL && own->ballot->has_log) {
        return &own->ballot->config; // its SYNC record may not be durable yet
    }
    return own->hearsay_ballot != 0 ? &own->hearsay : &own->config;
}

uint32_t node_contacts(uint32_t node)
{
    struct config contacts = *node_latest(node);
    for (uint32_t seat = 0; seat < SEATS_MAX; seat++) {
        if (contacts.member[seat] == 0) {
            contacts.member[seat] = directory_at(node)->config.member[seat];
        }
    }
    return config_members(&contacts);
}

void node_restart(uint32_t node)
{
    struct directory *own = directory_at(node);
    own->is_called = false;
    own->ballot = NULL;
    own->known = own->config;
    own->settled = 0;
    node_forget_hearsay(node);
}

void node_forget_hearsay(uint32_t node)
{
    if (!world_has_mutant(MUTANT_HEARSAY_STAYS)) {
        directory_at(node)->hearsay_ballot = 0;
    }
}

void node_hear(uint32_t node, uint32_t ballot, const struct config *config)
{
    struct directory *own = directory_at(node);
    bool is_later = own->is_guest || (own->accepted < ballot &&
                                      config->generation + 1 >= own->config.generation);
    if (!is_later || ballot < own->hearsay_ballot ||
        (world_has_mutant(MUTANT_NO_HEARSAY) && !own->is_guest)) {
        return;
    }
    own->hearsay_ballot = ballot;
    own->hearsay = *config;
    if (own->ballot != NULL && own->ballot->number < ballot) {
        own->ballot = NULL;
    }
}

static bool is_foreign(const struct directory *own, const struct config *config)
{
    bool knows_founders =
        !own->is_guest || own->config.generation > 0 || own->config.voters == 1;
    return knows_founders && config_founders(&own->config) != config_founders(config) &&
           !world_has_mutant(MUTANT_FOUNDERS_IGNORED);
}

static void hear_settled(uint32_t node, uint32_t from)
{
    struct directory *own = directory_at(node);
    const struct directory *sender = directory_at(from);
    bool is_listed = mask_has(config_members(&sender->config), node);
    bool is_later = own->accepted < sender->accepted &&
                    sender->config.generation >= own->config.generation;
    if (own->is_guest) {
        if (own->config.voters == 0 && is_listed && sender->config.generation > 0) {
            own->config = sender->config;
        }
    } else if (!is_listed &&
               (is_later || world_has_mutant(MUTANT_LEAVES_FOR_OLD_BALLOT))) {
        judge_removal(node);
        leave(node, from);
    }
}

void node_send_roster(uint32_t from, uint32_t to)
{
    const struct directory *sender = directory_at(from);
    struct directory *own = directory_at(to);
    if (world.is_old || sender->is_guest || sender->accepted == 0) {
        return;
    }
    bool is_settled = sender->settled == sender->accepted;
    if (is_foreign(own, &sender->config)) {
        // It disagrees with a quorum about an appointment (Z19). A cluster of one that a copy
        // has founded has no other member to call, and is not called by one.
        if (is_settled && own->config.generation == 0 && !own->is_guest &&
            !sender->is_apart && !own->is_apart) {
            leave(to, from);
        }
        return;
    }
    own->is_called = true;
    node_hear(to, sender->accepted, &sender->config);
    if (is_settled && sender->accepted > own->settled) {
        own->settled = sender->accepted;
    }
    if (is_settled || world_has_mutant(MUTANT_LEAVES_UNSETTLED)) {
        hear_settled(to, from);
    }
}

void node_maybe_go_alone(uint32_t node)
{
    struct directory *own = directory_at(node);
    if (!own->is_guest || own->is_called || own->config.voters != 1u << own->seat) {
        return;
    }
    struct config alone = {.voters = own->config.voters,
                           .generation = own->config.generation,
                           .founders = own->config.generation > 0 ? 1u << node : 0};
    alone.member[own->seat] = (uint8_t)node;
    own->config = own->known = alone;
    own->is_guest = false;
    own->is_apart = !world_has_mutant(MUTANT_ONLY_VOTER_IS_TRUSTED);
    world_say("d%u goes on alone", node);
}
