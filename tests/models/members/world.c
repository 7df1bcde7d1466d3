/*
 * world.c - disks, copies of them and the letters between nodes: what happens, good and bad, and
 * what must hold whatever happens.
 *
 * Two assumptions, of disks that are rolled back without any trace: the other members know by then
 * what the node had written (they hear of it in each heartbeat), and the node hears one of them
 * before enough others that were off since, or went back too.
 */
#include "models/members/members.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct world world;
struct totals totals;

enum {
    CALM_TURNS = 200,
    CALM_LETTERS = 300,
    RANDOM_SHIFT = 20,
    STARTS_MORE = 3,
    STARTS_ROLLED_BACK = 30,
    BREAKS = 5, // kinds that leave a trace
};

bool world_has_mutant(enum mutant mutant)
{
    return world.mutant == mutant;
}

uint32_t world_draw(uint32_t below)
{
    world.random ^= world.random << 13;
    world.random ^= world.random >> 7;
    world.random ^= world.random << 17;
    return below == 0 ? 0 : (uint32_t)((world.random >> RANDOM_SHIFT) % below);
}

void world_say(const char *format, ...)
{
    if (world.prints) {
        va_list arguments;
        va_start(arguments, format);
        (void)vprintf(format, arguments);
        va_end(arguments);
        (void)putchar('\n');
    }
}

uint32_t world_seat_of(uint32_t host)
{
    return host < world.seats ? host : host - world.seats;
}

/* ---- what must hold ---- */

void world_find(const char *what)
{
    world.found = world.found == NULL ? what : world.found;
}

uint32_t world_count_chosen(void)
{
    uint32_t count = 0;
    while (count < SLOTS_MAX && world.chosen[count] != 0) {
        count++;
    }
    return count;
}

void world_note_decided(uint32_t slot, uint32_t value, uint32_t ballot)
{
    if (world.chosen[slot] == 0) {
        world.chosen[slot] = value;
        world.chosen_under[slot] = ballot;
        totals.writes++;
        world_say("  slot %u is decided", slot);
    } else if (world.chosen[slot] != value) {
        world_find("another value is acknowledged in the same slot");
    } else if (ballot < world.chosen_under[slot]) {
        world.chosen_under[slot] = ballot;
    }
}

void world_check_leader(uint32_t host)
{
    const struct log *log = &world.disks[host].log;
    for (uint32_t slot = 0; slot < SLOTS_MAX; slot++) {
        bool is_earlier =
            world.chosen[slot] != 0 && world.chosen_under[slot] < log->accepted;
        if (is_earlier &&
            (slot >= log->length || log->slots[slot] != world.chosen[slot])) {
            world_find("a leader lacks an acknowledged write");
        }
    }
}

/* ---- who is a member ---- */

uint32_t world_count_members(uint32_t but_seat)
{
    uint32_t count = 0;
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        const struct disk *disk = &world.disks[seat];
        count += seat != but_seat && !disk->is_guest && disk->written == disk->place &&
                 !world.nodes[seat].is_rolled_back;
    }
    return count;
}

/* ---- letters ---- */

void world_post(const struct letter *letter)
{
    uint32_t at =
        world.letter_count < LETTERS_MAX ? world.letter_count++ : world_draw(LETTERS_MAX);
    world.letters[at] = *letter;
}

static bool is_known_better(uint32_t host)
{
    uint32_t seat = world_seat_of(host);
    for (uint32_t other = 0; other < world.seats; other++) {
        const struct disk *disk = &world.disks[other];
        if (member_of(seat) == world.disks[host].incarnation &&
            node_remembers_more(&world.disks[host], &disk->seen[seat])) {
            return true;
        }
    }
    return false;
}

/* By the true rule: the assumption must not withhold a reply that only a mutant overlooks. */
static bool exposes(const struct letter *letter, uint32_t host)
{
    enum mutant mutant = world.mutant;
    world.mutant = MUTANT_NONE;
    bool is_exposed = node_remembers_more(&world.disks[host], &letter->seen);
    world.mutant = mutant;
    return is_exposed;
}

/* The second assumption above. */
static bool comes_too_early(uint32_t host, const struct letter *letter)
{
    return letter->type == LETTER_HELLO_REPLY && world.nodes[host].is_rolled_back &&
           !exposes(letter, host) && is_known_better(host);
}

static void deliver(const struct letter *letter)
{
    uint32_t there[2];
    uint32_t count = 0;
    for (uint32_t host = letter->to; host < 2 * world.seats; host += world.seats) {
        if (world.nodes[host].is_running &&
            world.groups[host] == world.groups[letter->from]) {
            there[count++] = host;
        }
    }
    if (count == 0) {
        return;
    }
    uint32_t host = there[world_draw(count)];
    if (!comes_too_early(host, letter)) {
        node_receive(host, letter);
    }
}

/* Any letter: it is lost, delivered, or delivered and comes again. */
static void deliver_one(void)
{
    if (world.letter_count == 0) {
        return;
    }
    uint32_t at = world_draw(world.letter_count);
    struct letter letter = world.letters[at];
    uint32_t fate = world.is_calm ? 2 : world_draw(20);
    if (fate != 1) {
        world.letters[at] = world.letters[--world.letter_count];
    }
    if (fate != 0) {
        deliver(&letter);
    }
}

/* ---- what operators and disks do ---- */

static bool can_spare(uint32_t seat)
{
    return world_count_members(seat) >= world.quorum;
}

static struct disk *any_copy(uint32_t seat)
{
    struct disk *copy = &world.copies[seat][world_draw(COPIES_MAX)];
    return copy->is_used ? copy : &world.copies[seat][0];
}

static void lay_copy(uint32_t host)
{
    world.nodes[host] = (struct node){0};
    world.disks[host] = *any_copy(world_seat_of(host));
    world.disks[host].place = ++world.last_place;
}

/* A copy of any age takes the place of the member's directory, or an empty one does. */
static void put_back(uint32_t seat)
{
    uint32_t host = seat;
    if (!can_spare(seat)) {
        return;
    }
    lay_copy(host);
    if (world_draw(3) == 0) {
        struct disk *disk = &world.disks[host];
        *disk = (struct disk){.is_used = true, .place = disk->place};
    }
    world_say("PUT BACK host %u, length %u", host, world.disks[host].log.length);
    if (world_draw(3) != 0) {
        node_start(host);
    }
}

static void move(uint32_t seat)
{
    uint32_t host = seat;
    if (can_spare(seat)) {
        world_say("MOVED host %u", host);
        world.disks[host].place = ++world.last_place;
        node_start(host);
    }
}

/* Another directory of the seat runs beside the member: a copy, or an old original again. */
static void run_beside(uint32_t seat)
{
    uint32_t host = seat + world.seats;
    if (world.nodes[host].is_running) {
        return;
    }
    if (!world.disks[host].is_used || world_draw(2) == 0) {
        lay_copy(host);
    }
    world_say("BESIDE host %u: host %u", seat, host);
    node_start(host);
}

/* The same while the member is cut off, alone or with one other. */
static void replace_cut_off(uint32_t seat)
{
    memset(world.groups, 0, sizeof world.groups);
    world.groups[seat] = 1;
    world.groups[world_draw(2 * world.seats)] = 1;
    world_say("CUT OFF host %u", seat);
    run_beside(seat);
}

void world_tell_all(uint32_t host)
{
    uint32_t seat = world_seat_of(host);
    for (uint32_t i = 0; i < world.seats; i++) {
        struct disk *disk = &world.disks[i];
        if (member_of(seat) == world.disks[host].incarnation) {
            node_note(&disk->seen[seat], &world.disks[host].now);
        }
    }
}

/* The disk is as it was once, in its place: no trace is left. What it said has arrived. */
static void roll_back(uint32_t seat)
{
    uint32_t host = seat;
    const struct disk *image = any_copy(seat);
    if (!can_spare(seat) || image->place != world.disks[host].place) {
        return;
    }
    for (uint32_t i = 0; i < world.letter_count; i++) {
        if (world.letters[i].from == host) {
            world.letters[i--] = world.letters[--world.letter_count];
        }
    }
    world_tell_all(host);
    world.disks[host] = *image;
    world.nodes[host] = (struct node){.is_rolled_back = true};
    world_say("ROLLED BACK host %u to length %u", host, image->log.length);
}

static void start_again(uint32_t host)
{
    if (!world.nodes[host].is_running && world.disks[host].is_used) {
        // A supervisor starts it again and again: so its boots may count up to what is remembered.
        uint32_t more =
            world.nodes[host].is_rolled_back ? STARTS_ROLLED_BACK : STARTS_MORE;
        for (uint32_t i = world_draw(more); i > 0; i--) {
            node_start(host);
        }
        node_start(host);
    }
}

static void cut_links(void)
{
    bool is_whole = world_draw(2) == 0;
    for (uint32_t host = 0; host < 2 * world.seats; host++) {
        world.groups[host] = is_whole ? 0 : world_draw(2);
    }
    world_say("LINKS %s", is_whole ? "whole" : "cut");
}

static void break_something(uint32_t seat)
{
    if (world.has_roll_backs && world_draw(3) == 0) {
        roll_back(seat);
        return;
    }
    uint32_t kind = world_draw(BREAKS);
    switch ((world.breaks >> kind & 1u) != 0 ? kind : BREAKS) {
    case 0:
        put_back(seat);
        break;
    case 1:
        move(seat);
        break;
    case 2:
        run_beside(seat);
        break;
    case 3:
        replace_cut_off(seat);
        break;
    default:
        cut_links();
        break;
    }
}

static void use_leaders(void (*use)(uint32_t host))
{
    for (uint32_t host = 0; host < 2 * world.seats; host++) {
        if (world.nodes[host].role == ROLE_LEADER && world_draw(2) == 0) {
            use(host);
        }
    }
}

void world_step(void)
{
    uint32_t chance = world_draw(1000);
    uint32_t seat = world_draw(world.seats);
    uint32_t host = world_draw(4) != 0 ? seat : world_draw(2 * world.seats);
    if (chance < 700) {
        deliver_one();
    } else if (chance < 720) {
        node_take_over(host);
    } else if (chance < 800) {
        use_leaders(node_propose);
    } else if (chance < 860) {
        use_leaders(node_read);
    } else if (chance < 910) {
        if (world.nodes[host].is_running && world_draw(4) < world.greetings) {
            node_greet(host);
        }
    } else if (chance < 920) {
        world.nodes[host].is_running = false;
        world.nodes[host].role = ROLE_FOLLOWER;
    } else if (chance < 965) {
        start_again(host);
    } else if (chance < 980) {
        world.copies[seat][world_draw(COPIES_MAX)] = world.disks[seat];
    } else {
        break_something(seat);
    }
}

/* ---- begin and end ---- */

void world_begin(uint64_t seed)
{
    struct world fresh = {.seats = world.seats,
                          .quorum = world.seats / 2 + 1,
                          .mutant = world.mutant,
                          .prints = world.prints,
                          .has_roll_backs = world.has_roll_backs,
                          .random = seed * 0x9E3779B97F4A7C15u + 1};
    world = fresh;
    world.greetings = 1 + world_draw(4);
    world.breaks = world_draw(1u << BREAKS);
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        struct disk *disk = &world.disks[seat];
        disk->is_used = true;
        disk->incarnation = ++world.last_incarnation;
        disk->place = disk->written = ++world.last_place;
    }
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        world.copies[seat][0] = world.disks[seat];
        node_start(seat);
    }
}

static void deliver_all(void)
{
    for (uint32_t i = 0; i < CALM_LETTERS && world.letter_count > 0; i++) {
        deliver_one();
    }
}

static void greet_all(void)
{
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        node_greet(seat);
    }
    deliver_all();
}

bool world_calms_down(void)
{
    world_say("---- nothing breaks any more");
    world.is_calm = true;
    world.letter_count = 0;
    memset(world.groups, 0, sizeof world.groups);
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        world.nodes[seat + world.seats] = (struct node){0};
        start_again(seat);
    }
    for (uint32_t turn = 0; turn < CALM_TURNS && world.found == NULL; turn++) {
        uint32_t host = world_draw(world.seats);
        greet_all();
        node_take_over(host);
        deliver_all();
        uint32_t chosen = world_count_chosen();
        node_propose(host);
        deliver_all();
        if (world_count_chosen() > chosen || chosen == SLOTS_MAX) {
            return true;
        }
    }
    return false;
}
