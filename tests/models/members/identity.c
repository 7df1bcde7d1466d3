/*
 * identity.c - which directory a node is: guests, what others remember of it, the gate.
 * Each function is a step that is durable before its letters leave.
 */
#include "models/members/members.h"

#include <string.h>

enum { BOOT_STEP = 1000 };

/* ---- letters ---- */

struct letter node_write(uint32_t host, enum letter_type type, uint32_t to)
{
    const struct disk *disk = &world.disks[host];
    struct letter letter = {.type = type,
                            .from = host,
                            .to = to,
                            .incarnation = disk->incarnation,
                            .to_incarnation = member_of(to),
                            .now = disk->now,
                            .ballot = type == LETTER_HELLO ? disk->promised
                                                           : world.nodes[host].ballot};
    return letter;
}

void node_post_to_all(uint32_t host, enum letter_type type)
{
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        if (seat != world_seat_of(host)) {
            struct letter letter = node_write(host, type, seat);
            letter.read_round = world.nodes[host].read_round;
            world_post(&letter);
        }
    }
}

void node_answer(uint32_t host, const struct letter *letter, enum letter_type type)
{
    struct letter reply = node_write(host, type, world_seat_of(letter->from));
    reply.ballot = letter->ballot;
    reply.read_round = letter->read_round;
    reply.log = world.disks[host].log;
    world_post(&reply);
}

void node_greet(uint32_t host)
{
    node_post_to_all(host, LETTER_HELLO);
}

/* ---- starts (M1, G2) ---- */

static void become_guest(uint32_t host)
{
    struct disk *disk = &world.disks[host];
    disk->incarnation = ++world.last_incarnation;
    disk->is_guest = true;
    world_say("  host %u is a guest, incarnation %u", host, disk->incarnation);
}

static void begin_boot(struct disk *disk)
{
    memmove(disk->lives, disk->lives + 1, sizeof disk->lives - sizeof disk->lives[0]);
    disk->lives[LIVES_MAX - 1] = disk->now;
    disk->now.boot +=
        world_has_mutant(MUTANT_BOOTS_BY_SIZE) ? 1 : 1 + world_draw(BOOT_STEP);
    disk->now.block += world_has_mutant(MUTANT_STARTS_COUNT);
}

void node_start(uint32_t host)
{
    struct disk *disk = &world.disks[host];
    struct node *node = &world.nodes[host];
    bool is_rolled_back = node->is_rolled_back;
    if (disk->written != disk->place && !world_has_mutant(MUTANT_COPIES_VOTE)) {
        become_guest(host);
        is_rolled_back = false;
    }
    disk->written = disk->place;
    begin_boot(disk);
    *node = (struct node){.is_running = true,
                          .is_open = world_has_mutant(MUTANT_NO_GATE),
                          .is_rolled_back = is_rolled_back};
    world_say("host %u starts: incarnation %u%s, promised %u, accepted %u, length %u",
              host, disk->incarnation, disk->is_guest ? " (guest)" : "",
              disk->promised >> NODE_BITS, disk->log.accepted >> NODE_BITS,
              disk->log.length);
    node_greet(host);
}

static void disown(uint32_t host)
{
    if (world.has_roll_backs) {
        world_tell_all(host); // its disk may go back to the member that it was
    }
    become_guest(host);
    world.nodes[host].is_rolled_back = false;
    node_start(host);
}

static bool has_written(const struct life *life, uint32_t block)
{
    return block <= life->block || world_has_mutant(MUTANT_BLOCKS_IGNORED);
}

/* Whether this disk remembers the boot that was seen, and that it wrote so far in it. */
static bool is_own_past(const struct disk *disk, const struct life *seen)
{
    if (seen->boot == disk->now.boot || seen->boot < disk->lives[0].boot) {
        return true;
    }
    for (uint32_t i = 0; i < LIVES_MAX; i++) {
        if (disk->lives[i].boot == seen->boot) {
            return has_written(&disk->lives[i], seen->block);
        }
    }
    return false;
}

bool node_remembers_more(const struct disk *disk, const struct life *seen)
{
    if (seen->boot == 0 || world_has_mutant(MUTANT_NOBODY_REMEMBERS)) {
        return false;
    }
    if (world_has_mutant(MUTANT_BOOTS_BY_SIZE) && seen->boot != disk->now.boot) {
        return seen->boot > disk->now.boot;
    }
    return seen->boot > disk->now.boot || !has_written(&disk->now, seen->block) ||
           !is_own_past(disk, seen);
}

/* ---- members (G1, G3) ---- */

void node_note(struct life *seen, const struct life *shown)
{
    seen->boot = shown->boot > seen->boot ? shown->boot : seen->boot;
    seen->block = shown->block > seen->block ? shown->block : seen->block;
}

/* G1, G4: from the member that Config names, to this very directory. */
bool node_admits(uint32_t host, const struct letter *letter)
{
    struct disk *disk = &world.disks[host];
    uint32_t seat = world_seat_of(letter->from);
    struct life *seen = &disk->seen[seat];
    if (letter->incarnation != member_of(seat) ||
        letter->to_incarnation != disk->incarnation || letter->now.boot < seen->boot) {
        return false;
    }
    node_note(seen, &letter->now);
    return true;
}

/* ---- the gate (G2) ---- */

void node_receive_hello(uint32_t host, const struct letter *letter)
{
    const struct disk *disk = &world.disks[host];
    uint32_t seat = world_seat_of(letter->from);
    struct letter reply = node_write(host, LETTER_HELLO_REPLY, seat);
    bool is_member = letter->incarnation == member_of(seat);
    reply.seen = is_member ? disk->seen[seat] : (struct life){0};
    reply.seen_boot = letter->now.boot;
    reply.to_incarnation = letter->incarnation;
    world_post(&reply);
}

static void count_voucher(uint32_t host, uint32_t seat)
{
    struct node *node = &world.nodes[host];
    node->peers[seat].vouched = true;
    uint32_t count = 1;
    for (uint32_t i = 0; i < world.seats; i++) {
        count += node->peers[i].vouched;
    }
    bool is_enough = world_has_mutant(MUTANT_COPIES_VOTE) || count >= world.quorum;
    if (is_enough && !node->is_open) {
        node->is_open = true;
        node->is_rolled_back = false;
        world_say("  host %u opens its gate", host);
    }
}

void node_receive_hello_reply(uint32_t host, const struct letter *letter)
{
    const struct disk *disk = &world.disks[host];
    uint32_t seat = world_seat_of(letter->from);
    if (letter->seen_boot != disk->now.boot ||
        letter->to_incarnation != disk->incarnation || disk->is_guest) {
        return;
    }
    if (node_remembers_more(disk, &letter->seen)) {
        world_say("  host %u: another one remembers more of it", host);
        totals.amnesia++;
        disown(host);
    } else if (letter->incarnation == member_of(seat)) {
        count_voucher(host, seat);
    }
}
