#include "sim/fleet.h"

#include <stdio.h>

enum { REPEAT_MS = 20, READ_PERMILLE = 300, CALL_TIMEOUT_MS = 1000 };

#define REQUEST_US (3 * SECOND)

/* ---- the true state of the cluster ---- */

struct fleet_host *fleet_host(struct fleet *fleet, const struct machine *machine)
{
    return &fleet->hosts[machine - fleet->machines.at];
}

struct machine *
fleet_member(struct fleet *fleet, const struct paxos_config *config, uint32_t seat)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &fleet->machines.at[i];
        const struct fleet_host *host = &fleet->hosts[i];
        if (host->is_used && !host->is_stale && !host->is_clone &&
            configs_seats_of(config, machine->incarnation) == 1u << seat) {
            return machine;
        }
    }
    return nullptr;
}

uint32_t fleet_intact(struct fleet *fleet, const struct paxos_config *config)
{
    uint32_t seats = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        const struct machine *member = fleet_member(fleet, config, seat);
        seats |= (uint32_t)(member != nullptr && fleet_host(fleet, member)->is_member)
                 << seat;
    }
    return seats;
}

bool fleet_bears(struct fleet *fleet, const struct machine *without)
{
    const struct judge *judge = &fleet->world->judge;
    bool bears = true;
    for (size_t i = 0; i < judge->ballot_count && bears; i++) {
        const struct paxos_config *config = &judge->ballots[i].config;
        uint32_t lost =
            without != nullptr ? configs_seats_of(config, without->incarnation) : 0;
        bears = !configs_is_live(judge, &judge->ballots[i]) ||
                configs_is_quorum(config, fleet_intact(fleet, config) & ~lost);
    }
    return bears;
}

/* An address on trial is not stored yet, so a restart would forget it (Z9). */
static bool knows(const struct machine *caller, const struct machine *called)
{
    return caller->routes[called->seat] == called->address && caller->book.bytes == 0 &&
           wiring_number_of(
               replica_address_book(caller->replica)->dialed[called->seat]) ==
               called->address &&
           replica_member_info(caller->replica, called->seat)->boot != 0;
}

bool fleet_knows_addresses(struct fleet *fleet)
{
    const struct paxos_config *config = &fleet->world->judge.settled;
    uint32_t members = paxos_config_members(config);
    bool are_known = true;
    for (uint32_t from = 0; from < config->member_count; from++) {
        for (uint32_t to = 0; to < config->member_count; to++) {
            const struct machine *caller = fleet_member(fleet, config, from);
            const struct machine *called = fleet_member(fleet, config, to);
            bool is_pair = from != to && (members >> from & members >> to & 1u) != 0;
            are_known =
                are_known && (!is_pair || (caller != nullptr && called != nullptr &&
                                           knows(caller, called)));
        }
    }
    return are_known;
}

static bool is_running(struct fleet *fleet, const struct machine *machine)
{
    return machine->replica != nullptr && !fleet_host(fleet, machine)->is_stray &&
           fleet->world->now_us >= machine->paused_until_us;
}

struct machine *fleet_leader(struct fleet *fleet)
{
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        struct machine *machine = &fleet->machines.at[i];
        const struct paxos_view *view =
            is_running(fleet, machine) ? replica_view(machine->replica) : nullptr;
        if (view != nullptr && view->role == PAXOS_LEADER &&
            paxos_ballot_compare(view->accepted, fleet->world->judge.settled_ballot) ==
                0) {
            return machine;
        }
    }
    return nullptr;
}

struct machine *fleet_draw_running(struct fleet *fleet)
{
    struct machine *running[MACHINES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        if (is_running(fleet, &fleet->machines.at[i])) {
            running[count++] = &fleet->machines.at[i];
        }
    }
    return count == 0 ? nullptr : running[random_below(&fleet->random, count)];
}

/* ---- machines ---- */

void fleet_wipe(struct fleet *fleet, struct machine *machine, uint64_t down_us)
{
    struct fleet_host *host = fleet_host(fleet, machine);
    machine_crash(machine, down_us);
    sim_disk_reset(machine->disk, random_draw(&fleet->random));
    machine->next_seat = PAXOS_MEMBERS_MAX;
    *host = (struct fleet_host){.is_used = true,
                                .is_stale = true,
                                .has_url = host->has_url,
                                .is_mistyped = host->is_mistyped};
}

void fleet_discard(struct fleet *fleet, struct machine *machine)
{
    TRACE(fleet->world, nullptr, "%s is gone for good", machine_label(machine));
    fleet_wipe(fleet, machine, NEVER);
    *fleet_host(fleet, machine) = (struct fleet_host){};
}

void fleet_move(struct fleet *fleet, struct machine *machine)
{
    machine->address = ++fleet->address_count;
    wiring_advertise(machine, machine->address);
    fleet_host(fleet, machine)->is_mistyped = false;
}

void fleet_mistype(struct fleet *fleet, struct machine *machine)
{
    TRACE(fleet->world, nullptr, "%s advertises a wrong address", machine_label(machine));
    wiring_advertise(machine, ++fleet->address_count);
    fleet_host(fleet, machine)->is_mistyped = true;
}

/* An unused machine, or else one that has left. */
static struct machine *find_free(struct fleet *fleet)
{
    struct machine *found = nullptr;
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        if (!fleet->hosts[i].is_used) {
            return &fleet->machines.at[i];
        }
        found = fleet->hosts[i].has_left ? &fleet->machines.at[i] : found;
    }
    return found;
}

struct machine *fleet_join(struct fleet *fleet, const char *name, bool is_replica)
{
    struct machine *machine = find_free(fleet);
    if (machine == nullptr) {
        return nullptr;
    }
    fleet_wipe(fleet, machine, 0);
    if (name != nullptr) {
        memmove(machine->name, name, strlen(name) + 1);
    } else {
        (void)snprintf(machine->name, sizeof machine->name, "n%u", fleet->name_count++);
    }
    // The members may still call a former node at the address that it takes over.
    uint32_t address = machine->address;
    machine->settings = (struct address_book){};
    fleet_move(fleet, machine);
    if (random_permille(&fleet->random, 500) && address != 0) {
        machine->address = address;
        wiring_advertise(machine, address);
    }
    machine->is_replica = is_replica;
    fleet_host(fleet, machine)->has_url = true;
    TRACE(fleet->world, nullptr, "%s joins, replica=%d", machine_label(machine),
          is_replica);
    return machine;
}

/* A start with --join=URL and no Config waits until a member answers there. */
static void maybe_ask_url(struct fleet *fleet, struct machine *machine)
{
    const struct fleet_host *host = fleet_host(fleet, machine);
    uint64_t next_us = fleet->world->now_us + MACHINES_TURN_MS * MS;
    if (!host->has_url || host->has_config || machine->replica != nullptr ||
        machine->start_at_us > next_us || machine->next_seat < PAXOS_MEMBERS_MAX) {
        return;
    }
    const struct machine *known =
        fleet->machines.is_calm ? fleet_leader(fleet) : fleet_draw_running(fleet);
    if (known != nullptr && replica_view(known->replica)->knows_members &&
        fleet_host(fleet, known)->has_config) {
        wiring_list_members(machine, known);
    } else {
        machine->start_at_us = next_us + REPEAT_MS * MS;
    }
}

/* ---- requests ---- */

struct change_request *fleet_request(struct fleet *fleet,
                                     const struct machine *via,
                                     uint32_t kind,
                                     uint64_t name)
{
    struct change_request *request =
        &fleet->changes[fleet->change_count++ % FLEET_CHANGES_MAX];
    *request = (struct change_request){
        .change = {.id = fleet->change_count, .name = name, .kind = kind},
        .via = (uint32_t)(via - fleet->machines.at),
        .until_us = fleet->world->now_us + REQUEST_US,
        .generation = fleet->world->judge.settled.generation,
    };
    TRACE(fleet->world, nullptr, "%s is asked for change %u of seat %u",
          machine_label(via), kind,
          paxos_config_find(&fleet->world->judge.settled, name));
    return request;
}

static void repeat_requests(struct fleet *fleet)
{
    for (uint32_t i = 0; i < FLEET_CHANGES_MAX; i++) {
        const struct change_request *request = &fleet->changes[i];
        struct machine *via = &fleet->machines.at[request->via];
        if (fleet->world->now_us < request->until_us &&
            request->change.verdict == PAXOS_VERDICT_NONE && is_running(fleet, via)) {
            const struct paxos_change change = request->change;
            replica_set_time(via->replica, fleet->world->now_us / MS);
            replica_change(via->replica, &change);
        }
    }
}

struct cs_view fleet_key(uint32_t ticket, char key[FLEET_KEY_BYTES])
{
    (void)snprintf(key, FLEET_KEY_BYTES, "k%u", ticket);
    return view_of_text(key);
}

uint32_t fleet_call(struct fleet *fleet, struct machine *machine, bool is_read)
{
    char key[FLEET_KEY_BYTES];
    if (machine == nullptr || machine->replica == nullptr ||
        fleet->call_count + 1 == FLEET_CALLS_MAX) {
        return 0;
    }
    uint32_t ticket = ++fleet->call_count;
    uint32_t read_of = is_read ? fleet->acknowledged : 0;
    struct request request = {.ticket = ticket, .timeout_ms = CALL_TIMEOUT_MS};
    request.command.op.number = read_of != 0 ? OP_GET : OP_PUT;
    request.command.op.key = fleet_key(read_of != 0 ? read_of : ticket, key);
    request.command.op.value = view_of_text(read_of != 0 ? "" : "v");
    fleet->calls[ticket] = (struct fleet_call){.read_of = read_of,
                                               .is_timed = machine == fleet->timed,
                                               .sent_us = fleet->world->now_us};
    fleet->world->stats->operations++;
    service_on_request(machine->service, 1, &request, fleet->world->now_us / MS);
    return ticket;
}

void fleet_turn(struct fleet *fleet)
{
    if (random_permille(&fleet->random, fleet->call_permille)) {
        struct machine *machine =
            fleet->timed != nullptr ? fleet->timed : fleet_draw_running(fleet);
        (void)fleet_call(fleet, machine, random_permille(&fleet->random, READ_PERMILLE));
    }
    if (fleet->world->now_us % (REPEAT_MS * MS) == 0) {
        repeat_requests(fleet);
    }
    for (uint32_t i = 0; i < MACHINES_MAX; i++) {
        maybe_ask_url(fleet, &fleet->machines.at[i]);
    }
    machines_turn(&fleet->machines);
}
