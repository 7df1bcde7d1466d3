/*
 * fleet_calm.c - the second phase of the world of changing members. The faults end, and without any
 * help the cluster must serve, take in its learners and send off its former members. Then each
 * change must succeed or be refused as Z6 says, and none may delay a request for long.
 */
#include "sim/fleet.h"
#include "sim/server.h"

#include "base/extremes.h"

enum { CHANGES = 3, BUSY_PERMILLE = 150, DRILL_PERMILLE = 400, DRILL_CALL_PERMILLE = 20 };

#define RECOVER_US                                                                       \
    (15 * SECOND) // a seat must fall silent, and a hearsay Config be forgotten
#define CHANGE_US  (5 * SECOND) // a snapshot may be replaced while a learner fetches it
#define VERDICT_US (5 * SECOND) // a request's default timeout
#define NOTICE_US  (1500 * MS)  // the leader has noticed a dead member by then
#define ROUND_US                                                                         \
    (2100 * MS) // a round whose heartbeats were dropped has ended by then (E9)

static const struct paxos_config *settled_of(const struct fleet *fleet)
{
    return &fleet->world->judge.settled;
}

static bool has_failed(const struct fleet *fleet)
{
    return fleet->world->violation.is_found;
}

/* A longer heartbeat prolongs the waits for silent nodes (E13). */
static uint64_t stretch(const struct fleet *fleet, uint64_t time_us)
{
    return larger(time_us,
                  time_us * fleet->world->options.heartbeat_ms / SERVER_HEARTBEAT_MS);
}

static void pass(struct fleet *fleet, uint64_t time_us)
{
    uint64_t end_us = fleet->world->now_us + time_us;
    while (fleet->world->now_us < end_us && !has_failed(fleet)) {
        fleet_turn(fleet);
    }
}

/* ---- what must come about by itself ---- */

/* True if a member listens at an address that the machine dials. */
static bool reaches_member(struct fleet *fleet, const struct machine *machine)
{
    bool reaches = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct machine *member = fleet_member(fleet, settled_of(fleet), seat);
        for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX && member != nullptr; i++) {
            reaches = reaches || machine->routes[i] == member->address;
        }
    }
    return reaches;
}

/* True if the machine's settings have an old address of the peer: they need an edit (Z9). */
static bool lists_old_address(const struct machine *machine, const struct machine *peer)
{
    const struct address_book *book = replica_address_book(machine->replica);
    return machine->routes[peer->seat] != peer->address &&
           book->listed[peer->seat][0] != '\0' &&
           strcmp(book->listed[peer->seat], book->dialed[peer->seat]) == 0;
}

/* The same for a namesake of a founder whose own card the leader has never had. */
static bool lists_old_founder(const struct machine *leader,
                              const struct machine *machine,
                              uint32_t seat)
{
    const struct address_book *book = replica_address_book(leader->replica);
    const struct address_book *own = replica_address_book(machine->replica);
    return leader->routes[seat] != machine->address && book->infos[seat].boot == 0 &&
           book->listed[seat][0] != '\0' && !own->infos[own->own_index].has_joined;
}

/* What a running machine that is no member has yet to do; or NULL. */
static const char *find_lack_outside(struct fleet *fleet,
                                     const struct machine *machine,
                                     const struct machine *leader)
{
    const struct paxos_config *config = paxos_latest_of(replica_core(leader->replica));
    uint32_t seat = paxos_config_find(config, member_name_digest(machine->name));
    for (uint32_t i = 0; i < config->member_count && config->generation == 0; i++) {
        seat = strcmp(machine->name, report_name(i)) == 0 ? i : seat;
    }
    if (!reaches_member(fleet, machine) || fleet_host(fleet, machine)->is_mistyped) {
        return nullptr;
    }
    if (fleet_host(fleet, machine)->is_member) {
        return "has not noticed that it is no member";
    }
    if (seat == PAXOS_MEMBERS_MAX) {
        bool is_full = configs_count(paxos_config_members(config)) == PAXOS_MEMBERS_MAX;
        return is_full || !machine->joins ? nullptr : "is not admitted to a vacant seat";
    }
    bool is_called = machine->joins || leader->routes[seat] == machine->address;
    return is_called && fleet_member(fleet, config, seat) == nullptr &&
                   !lists_old_address(machine, leader) &&
                   !lists_old_founder(leader, machine, seat)
               ? "is not admitted in place of a lost directory"
               : nullptr;
}

static const char *find_lack(struct fleet *fleet,
                             const struct machine *machine,
                             const struct machine *leader)
{
    const struct paxos_config *config = settled_of(fleet);
    const struct fleet_host *host = fleet_host(fleet, machine);
    uint32_t seats = configs_seats_of(config, machine->incarnation);
    if (!host->is_used || host->is_stray ||
        (machine->replica == nullptr && machine->start_at_us == NEVER)) {
        return nullptr;
    }
    if (machine->replica == nullptr) {
        return "has not started";
    }
    if (seats == 0) {
        return find_lack_outside(fleet, machine, leader);
    }
    const struct paxos_view *view = replica_view(machine->replica);
    if (paxos_ballot_compare(view->accepted, fleet->world->judge.settled_ballot) != 0 ||
        view->leader_index != leader->seat) {
        return "does not follow the leader";
    }
    uint32_t intact = fleet_intact(fleet, config);
    uint32_t voters = paxos_config_voters(config) | (config->learners & intact);
    bool has_reserve =
        configs_count(voters & intact) > paxos_quorum_accept(configs_count(voters));
    return (config->learners & seats) != 0 && has_reserve ? "is not promoted" : nullptr;
}

/* A learner keeps the listed address of a founder that it never heard: its operator edits it. */
static void edit_learners(struct fleet *fleet)
{
    const struct paxos_config *config = settled_of(fleet);
    for (uint32_t from = 0; from < PAXOS_MEMBERS_MAX; from++) {
        for (uint32_t to = 0; to < PAXOS_MEMBERS_MAX; to++) {
            struct machine *learner = fleet_member(fleet, config, from);
            const struct machine *peer = fleet_member(fleet, config, to);
            if (from == to || (config->learners >> from & 1) == 0 || learner == nullptr ||
                learner->replica == nullptr || peer == nullptr ||
                !lists_old_address(learner, peer)) {
                continue;
            }
            const struct address_book *book = replica_address_book(learner->replica);
            if (!book->infos[to].has_joined &&
                strcmp(book->infos[to].peer, book->dialed[to]) != 0) {
                machine_crash(learner, 100 * MS);
                wiring_edit_settings(learner, peer);
            }
        }
    }
}

/* The operator follows the warning about a moved member whose address is refused (Z9). */
static void list_refused(struct fleet *fleet)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &fleet->machines.at[i];
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && machine->replica != nullptr;
             seat++) {
            const struct machine *moved = fleet_member(fleet, settled_of(fleet), seat);
            if (moved != nullptr &&
                replica_refused_address(machine->replica, seat) != nullptr) {
                FLEET_SAW(fleet, LISTED);
                machine_crash(machine, 100 * MS);
                wiring_follow_seat(machine);
                wiring_list_peer(machine, moved, seat);
            }
        }
    }
}

/*
 * A learner has moved before it learned of its admission, and its --join has then led to a copy of
 * a member. Neither side has an address of the other, so its operator gives it the leader's URL.
 */
static void restart_misled(struct fleet *fleet)
{
    const struct machine *leader = fleet_leader(fleet);
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && leader != nullptr; seat++) {
        struct machine *learner = fleet_member(fleet, settled_of(fleet), seat);
        if (learner != nullptr && learner->replica != nullptr &&
            fleet_host(fleet, learner)->has_url &&
            !fleet_host(fleet, learner)->has_config && !reaches_member(fleet, learner) &&
            leader->routes[seat] != learner->address) {
            machine_crash(learner, 100 * MS);
        }
    }
}

/* Lets time pass until nothing is left to happen. False: the seed ends. */
static bool settle(struct fleet *fleet, uint64_t bound_us, const char *when)
{
    uint64_t end_us = fleet->world->now_us + bound_us;
    const char *label = "the cluster";
    const char *lack = "has no leader";
    while (lack != nullptr && fleet->world->now_us < end_us && !has_failed(fleet)) {
        pass(fleet, 100 * MS);
        edit_learners(fleet);
        list_refused(fleet);
        restart_misled(fleet);
        const struct machine *leader = fleet_leader(fleet);
        label = "the cluster";
        lack = leader == nullptr ? "has no leader" : nullptr;
        for (uint32_t i = 0; i < MACHINES_MAX && lack == nullptr; i++) {
            lack = find_lack(fleet, &fleet->machines.at[i], leader);
            label = lack != nullptr ? machine_label(&fleet->machines.at[i]) : label;
        }
    }
    if (lack != nullptr && !fleet_bears(fleet, nullptr) && !fleet->machines.is_quick) {
        FLEET_SAW(fleet, BEYOND);
    } else if (lack != nullptr) {
        FLEET_FAIL(fleet, "L1", "%s %s %s", label, lack, when);
    }
    return lack == nullptr && !has_failed(fleet);
}

/* Each member serves a write and a read, and has all acknowledged writes. */
static void probe(struct fleet *fleet)
{
    uint32_t permille = fleet->call_permille;
    uint32_t tickets[PAXOS_MEMBERS_MAX] = {};
    fleet->call_permille = 0;
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            tickets[seat] = fleet_call(
                fleet, fleet_member(fleet, settled_of(fleet), seat), round == 1);
        }
        for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
            const struct fleet_call *call = &fleet->calls[tickets[seat]];
            while (tickets[seat] != 0 && !call->is_answered &&
                   fleet->world->now_us < call->sent_us + SECOND && !has_failed(fleet)) {
                fleet_turn(fleet);
            }
            if (tickets[seat] != 0 && !call->is_answered) {
                FLEET_FAIL(fleet, "L1", "the member at seat %u does not serve call %u",
                           seat, tickets[seat]);
            }
        }
    }
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && !has_failed(fleet); seat++) {
        if (tickets[seat] != 0) {
            fleet_judge_state(fleet, fleet_member(fleet, settled_of(fleet), seat));
        }
    }
    fleet->call_permille = permille;
}

/* ---- changes ---- */

/* Any member in this mask of seats; or NULL. */
static struct machine *draw_member(struct fleet *fleet, uint32_t seats)
{
    uint32_t first = (uint32_t)random_below(&fleet->random, PAXOS_MEMBERS_MAX);
    struct machine *member = nullptr;
    for (uint32_t i = 0; i < PAXOS_MEMBERS_MAX && member == nullptr; i++) {
        uint32_t seat = (first + i) % PAXOS_MEMBERS_MAX;
        member = (seats >> seat & 1) != 0 ? fleet_member(fleet, settled_of(fleet), seat)
                                          : nullptr;
    }
    return member;
}

/* The next change may remove the node that has served this one. */
static void end_calls(struct fleet *fleet)
{
    fleet->call_permille = 0;
    pass(fleet, 4 * fleet_round_us(fleet));
    fleet->call_permille = BUSY_PERMILLE;
    fleet->timed = nullptr;
}

/* Requests go through a member that is not among `avoided`, if there is one. */
static uint32_t ask(struct fleet *fleet, uint32_t kind, uint32_t seat, uint32_t avoided)
{
    const struct paxos_config *config = settled_of(fleet);
    struct machine *via = draw_member(fleet, ~avoided);
    via = via != nullptr ? via : draw_member(fleet, UINT32_MAX);
    uint64_t name = config->generation > 0 ? config->name[seat]
                                           : member_name_digest(report_name(seat));
    struct change_request *request = fleet_request(fleet, via, kind, name);
    request->until_us = fleet->world->now_us + VERDICT_US;
    fleet->timed = via;
    while (request->change.verdict == PAXOS_VERDICT_NONE &&
           fleet->world->now_us < request->until_us && !has_failed(fleet)) {
        fleet_turn(fleet);
    }
    return request->change.verdict;
}

static void judge_verdict(struct fleet *fleet,
                          const struct paxos_config *before,
                          uint32_t seat,
                          uint32_t verdict,
                          uint32_t expected)
{
    bool is_kept = configs_differences(before, settled_of(fleet)) == 0;
    if (verdict != expected || (verdict != PAXOS_VERDICT_DONE && !is_kept)) {
        FLEET_FAIL(fleet, "Z6",
                   "the change of seat %u has verdict %u, expected %u; before it: %s",
                   seat, verdict, expected, report_config(before));
    }
}

static void expect(struct fleet *fleet, uint32_t kind, uint32_t seat, uint32_t verdict)
{
    const struct paxos_config before = *settled_of(fleet);
    judge_verdict(fleet, &before, seat, ask(fleet, kind, seat, 1u << seat), verdict);
    (void)settle(fleet, CHANGE_US, "after a change");
    end_calls(fleet);
}

static void remove_dead(struct fleet *fleet)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX && !has_failed(fleet); seat++) {
        const struct paxos_config *config = settled_of(fleet);
        if ((paxos_config_members(config) >> seat & 1) != 0 &&
            fleet_member(fleet, config, seat) == nullptr) {
            expect(fleet, PAXOS_CHANGE_REMOVE, seat, PAXOS_VERDICT_DONE);
        }
    }
}

/* While one voter is dead, no other may leave. */
static void lose_voter(struct fleet *fleet, struct machine *dead)
{
    uint32_t others = paxos_config_voters(settled_of(fleet)) & ~(1u << dead->seat);
    fleet_discard(fleet, dead);
    pass(fleet, stretch(fleet, NOTICE_US));
    if (settle(fleet, CHANGE_US, "without one voter")) {
        uint32_t kind = random_permille(&fleet->random, 500) ? PAXOS_CHANGE_REMOVE
                                                             : PAXOS_CHANGE_DEMOTE;
        expect(fleet, kind, draw_member(fleet, others)->seat, PAXOS_VERDICT_DOWN);
        FLEET_SAW(fleet, REFUSED);
        remove_dead(fleet);
    }
}

static void join(struct fleet *fleet, bool is_mistyped)
{
    fleet->timed = draw_member(fleet, UINT32_MAX);
    struct machine *machine =
        fleet_join(fleet, nullptr, random_permille(&fleet->random, 250));
    if (machine != nullptr && is_mistyped) {
        fleet_move(fleet, machine);
        fleet_mistype(fleet, machine);
        pass(fleet, SECOND / 2);
    }
    (void)settle(fleet, CHANGE_US, "after a node was started with --join");
    if (machine != nullptr &&
        configs_seats_of(settled_of(fleet), machine->incarnation) == 0) {
        fleet_discard(fleet, machine);
    }
    end_calls(fleet);
}

static void change(struct fleet *fleet)
{
    uint32_t voters = paxos_config_voters(settled_of(fleet));
    struct machine *member = draw_member(fleet, UINT32_MAX);
    uint64_t kind = random_below(&fleet->random, 10);
    member = kind == 4 ? fleet_leader(fleet) : member;
    uint32_t leaving =
        voters == 1u << member->seat ? PAXOS_VERDICT_LAST : PAXOS_VERDICT_DONE;
    if (kind < 4) {
        join(fleet, kind == 0);
    } else if (kind < 8) {
        expect(fleet, kind < 7 ? PAXOS_CHANGE_REMOVE : PAXOS_CHANGE_DEMOTE, member->seat,
               leaving);
    } else if (kind == 8 && configs_count(voters) > 2) {
        lose_voter(fleet, draw_member(fleet, voters));
    } else {
        expect(fleet, PAXOS_CHANGE_PROMOTE, member->seat, PAXOS_VERDICT_DONE);
    }
}

/* ---- changes beside a voter that replies, but cannot store writes (Z12) ---- */

/* Whatever has been decided, requests must succeed in time until a full disk has run out. */
static void keep_serving(struct fleet *fleet)
{
    fleet->call_permille = BUSY_PERMILLE;
    pass(fleet, SECOND);
    end_calls(fleet);
}

/* Returns true if a sound voter has left. That is right exactly if a sound quorum remains. */
static bool shrink_beside(struct fleet *fleet, const struct machine *unfit)
{
    const struct paxos_config before = *settled_of(fleet);
    uint32_t sound = paxos_config_voters(&before) & ~(1u << unfit->seat);
    uint32_t seat = draw_member(fleet, sound)->seat;
    uint32_t kind =
        random_permille(&fleet->random, 500) ? PAXOS_CHANGE_REMOVE : PAXOS_CHANGE_DEMOTE;
    uint32_t verdict = ask(fleet, kind, seat, 1u << seat | 1u << unfit->seat);
    keep_serving(fleet);
    bool is_safe = configs_count(sound) > 2;
    judge_verdict(fleet, &before, seat, verdict,
                  is_safe ? PAXOS_VERDICT_DONE : PAXOS_VERDICT_DOWN);
    fleet->world->stats->members[is_safe ? MEMBERS_SAW_SHRUNK : MEMBERS_SAW_SPARED]++;
    return is_safe && !has_failed(fleet);
}

static void ask_to_lead(struct fleet *fleet, const struct machine *unfit)
{
    struct machine *via = draw_member(fleet, ~(1u << unfit->seat));
    fleet->timed = via;
    for (uint32_t i = 0; i < 10; i++) {
        replica_hand_over(via->replica, unfit->seat);
        pass(fleet, 50 * MS);
    }
    keep_serving(fleet);
}

static void impair_voter(struct fleet *fleet)
{
    struct random *random = &fleet->random;
    uint32_t voters = paxos_config_voters(settled_of(fleet));
    struct machine *unfit =
        draw_member(fleet, voters & ~(1u << fleet_leader(fleet)->seat));
    // On an idle cluster nothing shows the defect before the request.
    fleet->call_permille = 0;
    pass(fleet, SECOND);
    machine_impair(unfit, (enum machine_defect)random_between(random, MACHINE_SOUND + 1,
                                                              MACHINE_DEFECTS - 1));
    pass(fleet, 6 * fleet_round_us(fleet)); // an idle round
    if (random_permille(random, 500)) {
        fleet->timed = fleet_leader(fleet);
        keep_serving(fleet);
    }
    if (random_permille(random, 300)) {
        ask_to_lead(fleet, unfit);
    }
    while (!has_failed(fleet) && shrink_beside(fleet, unfit)) {
    }
    const struct paxos_config before = *settled_of(fleet);
    uint32_t seat = unfit->seat;
    if (random_permille(random, 700) && !has_failed(fleet)) {
        judge_verdict(fleet, &before, seat,
                      ask(fleet, PAXOS_CHANGE_REMOVE, seat, 1u << seat),
                      PAXOS_VERDICT_DONE);
    }
    end_calls(fleet);
    fleet->call_permille = 0;
    machine_impair(unfit, MACHINE_SOUND);
    pass(fleet, stretch(fleet, NOTICE_US));
    (void)settle(fleet, CHANGE_US, "after a defect has ended");
}

/* ---- the phase ---- */

static void end_faults(struct fleet *fleet)
{
    TRACE(fleet->world, nullptr, "the faults end");
    fleet->machines.is_calm = true;
    memset(fleet->changes, 0, sizeof fleet->changes);
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &fleet->machines.at[i];
        machine->paused_until_us = 0;
        machine->fails_in_commit = false;
        machine->start_at_us = machine->start_at_us == NEVER ? NEVER : 0;
        if (fleet->hosts[i].is_mistyped && !fleet->hosts[i].has_config) {
            fleet_discard(fleet, machine); // it has given up, as a server does
        } else if (fleet->hosts[i].is_mistyped) {
            // The leader reached it on the route to an earlier node. Its operator corrects it.
            if (machine->replica != nullptr) {
                machine_crash(machine, 100 * MS);
            }
            wiring_advertise(machine, machine->address);
            fleet->hosts[i].is_mistyped = false;
        }
    }
}

/*
 * Only the members stay, so that nothing changes but what the operator asks for. A node that has
 * left may be listed again, without a vote, if its application was still under way.
 */
static void switch_others_off(struct fleet *fleet)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &fleet->machines.at[i];
        machine->frame_count = 0;
        if (fleet->hosts[i].is_used &&
            (fleet->hosts[i].has_left || fleet->hosts[i].is_stray ||
             configs_seats_of(settled_of(fleet), machine->incarnation) == 0)) {
            fleet_discard(fleet, machine);
        }
    }
}

void fleet_calm(struct fleet *fleet)
{
    end_faults(fleet);
    if (!settle(fleet, stretch(fleet, RECOVER_US), "after the faults")) {
        return;
    }
    switch_others_off(fleet);
    pass(fleet, ROUND_US + stretch(fleet, SECOND) - SECOND);
    if (!settle(fleet, stretch(fleet, RECOVER_US),
                "after the other machines were switched off")) {
        return;
    }
    probe(fleet);
    fleet->machines.is_quick = true;
    // Quick frames have overtaken others, which restarts streams.
    pass(fleet, 4 * fleet_round_us(fleet));
    fleet->call_permille = BUSY_PERMILLE;
    remove_dead(fleet);
    for (uint32_t i = 0; i < CHANGES && !has_failed(fleet); i++) {
        change(fleet);
    }
    if (!has_failed(fleet) && random_permille(&fleet->random, DRILL_PERMILLE) &&
        fleet_knows_addresses(fleet)) {
        fleet->call_permille = DRILL_CALL_PERMILLE;
        fleet_drill(fleet);
        pass(fleet, ROUND_US + stretch(fleet, SECOND) - SECOND);
        (void)settle(fleet, CHANGE_US, "after a drill with clones");
    }
    if (!has_failed(fleet) && configs_count(paxos_config_voters(settled_of(fleet))) > 2) {
        impair_voter(fleet);
    }
    if (!has_failed(fleet)) {
        probe(fleet);
        FLEET_SAW(fleet, SERVED);
    }
}
