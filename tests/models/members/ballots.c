/*
 * ballots.c - who leads, which writes are acknowledged, which reads answered. Each function is a
 * step that is durable before its letters leave.
 *
 * Left out, and why that is sound: a candidate's Fetch (a promise carries the whole log), batches,
 * and who tries to lead (anybody, at any time: safety must not rest on elections).
 */
#include "models/members/members.h"

enum { ROUND_LEAP = 8 }; // no rule needs rounds without gaps

/* ---- phase 1 ---- */

static void maybe_lead(uint32_t host);

void node_take_over(uint32_t host)
{
    struct disk *disk = &world.disks[host];
    struct node *node = &world.nodes[host];
    uint32_t own = world_seat_of(host);
    if (!node->is_running || !node->is_open || disk->is_guest) {
        return;
    }
    if (node->role == ROLE_LEADER && !world.is_calm) {
        return; // it leads already
    }
    uint32_t round = disk->promised >> NODE_BITS;
    round = node->largest_round > round ? node->largest_round : round;
    round += world_draw(4) != 0 ? 1 : 1 + world_draw(ROUND_LEAP);
    node->role = ROLE_PREPARING;
    node->ballot = disk->promised = round << NODE_BITS | member_of(own);
    node->is_reading = false;
    disk->now.block++;
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        node->peers[seat].has_promised = false;
        node->peers[seat].acked = node->peers[seat].round_acked = 0;
    }
    world_say("host %u prepares round %u", host, round);
    node_post_to_all(host, LETTER_PREPARE);
    maybe_lead(host);
}

static void receive_prepare(uint32_t host, const struct letter *letter)
{
    struct disk *disk = &world.disks[host];
    struct node *node = &world.nodes[host];
    if (letter->ballot < disk->promised) {
        node_answer(host, letter, LETTER_NACK);
        return;
    }
    if (letter->ballot > disk->promised) {
        disk->promised = letter->ballot;
        disk->now.block++;
        node->role = ROLE_FOLLOWER;
        world_say("  host %u promises round %u", host, letter->ballot >> NODE_BITS);
    }
    node_answer(host, letter, LETTER_PROMISE);
}

static void send_log(uint32_t host, uint32_t seat)
{
    const struct disk *disk = &world.disks[host];
    struct letter letter = node_write(host, LETTER_ACCEPT, seat);
    letter.log = disk->log;
    letter.sync_length = world.nodes[host].sync_length;
    if (!world.is_calm && world_draw(3) == 0) {
        letter.log.length = world_draw(disk->log.length + 1); // a first piece
    }
    world_post(&letter);
}

static void send_log_to_all(uint32_t host)
{
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        if (world.nodes[host].peers[seat].has_promised) {
            send_log(host, seat);
        }
    }
}

static void decide(uint32_t host)
{
    struct node *node = &world.nodes[host];
    const struct log *log = &world.disks[host].log;
    for (uint32_t slot = node->decided; slot < log->length; slot++) {
        uint32_t count = 1;
        for (uint32_t seat = 0; seat < world.seats; seat++) {
            count += node->peers[seat].acked > slot;
        }
        if (count < world.quorum) {
            return;
        }
        node->decided = slot + 1;
        world_note_decided(slot, log->slots[slot], node->ballot);
    }
}

/* P2: the best log by (accepted, length) of a quorum of members. */
static void maybe_lead(uint32_t host)
{
    struct disk *disk = &world.disks[host];
    struct node *node = &world.nodes[host];
    const struct log *best = &disk->log;
    uint32_t count = 1;
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        const struct log *log = &node->peers[seat].promised_log;
        bool is_better = log->accepted > best->accepted ||
                         (log->accepted == best->accepted && log->length > best->length);
        count += node->peers[seat].has_promised;
        best = node->peers[seat].has_promised && is_better ? log : best;
    }
    if (node->role != ROLE_PREPARING || count < world.quorum) {
        return;
    }
    disk->log = *best;
    disk->log.accepted = node->ballot;
    disk->now.block++;
    node->role = ROLE_LEADER;
    node->sync_length = disk->log.length;
    node->decided = 0;
    world_say("host %u leads round %u, length %u", host, node->ballot >> NODE_BITS,
              disk->log.length);
    world_check_leader(host);
    send_log_to_all(host);
    decide(host);
}

static void receive_promise(uint32_t host, const struct letter *letter)
{
    struct node *node = &world.nodes[host];
    uint32_t seat = world_seat_of(letter->from);
    struct peer *peer = &node->peers[seat];
    if (letter->ballot != node->ballot || node->role == ROLE_FOLLOWER) {
        return;
    }
    if (node->role == ROLE_LEADER) {
        peer->has_promised = true;
        send_log(host, seat);
    } else {
        peer->has_promised = true;
        peer->promised_log = letter->log;
        maybe_lead(host);
    }
}

/* ---- phase 2 ---- */

void node_propose(uint32_t host)
{
    struct disk *disk = &world.disks[host];
    uint32_t room = world.is_calm ? SLOTS_MAX : SLOTS_MAX - 4;
    if (world.nodes[host].role != ROLE_LEADER || disk->log.length >= room) {
        return;
    }
    disk->log.slots[disk->log.length++] = ++world.last_value;
    disk->now.block++;
    send_log_to_all(host);
    decide(host);
}

static void receive_accept(uint32_t host, const struct letter *letter)
{
    struct disk *disk = &world.disks[host];
    if (letter->ballot != disk->promised || world.nodes[host].role != ROLE_FOLLOWER) {
        return;
    }
    bool is_new = disk->log.accepted < letter->ballot;
    if (is_new && letter->log.length < letter->sync_length) {
        return; // staged beside the own log
    }
    if (is_new || letter->log.length > disk->log.length) {
        disk->log = letter->log;
        disk->log.accepted = letter->ballot;
        disk->now.block++;
    }
    node_answer(host, letter, LETTER_ACCEPTED);
}

static void receive_accepted(uint32_t host, const struct letter *letter)
{
    struct node *node = &world.nodes[host];
    struct peer *peer = &node->peers[world_seat_of(letter->from)];
    if (node->role == ROLE_LEADER && letter->ballot == node->ballot) {
        peer->acked = letter->log.length > peer->acked ? letter->log.length : peer->acked;
        decide(host);
    }
}

/* ---- reads ---- */

void node_read(uint32_t host)
{
    struct node *node = &world.nodes[host];
    if (node->role != ROLE_LEADER || node->decided < node->sync_length ||
        node->is_reading) {
        return;
    }
    node->is_reading = true;
    node->read_round++;
    node->read_slot = node->decided;
    node->chosen_before = world_count_chosen();
    node_post_to_all(host, LETTER_READ_ROUND);
}

static void receive_read_round(uint32_t host, const struct letter *letter)
{
    const struct disk *disk = &world.disks[host];
    bool follows = disk->log.accepted == letter->ballot;
    if (letter->ballot == disk->promised && world.nodes[host].role == ROLE_FOLLOWER &&
        follows) {
        node_answer(host, letter, LETTER_ROUND_ACK);
    }
}

static void receive_round_ack(uint32_t host, const struct letter *letter)
{
    struct node *node = &world.nodes[host];
    if (node->role != ROLE_LEADER || letter->ballot != node->ballot) {
        return;
    }
    struct peer *peer = &node->peers[world_seat_of(letter->from)];
    peer->round_acked =
        letter->read_round > peer->round_acked ? letter->read_round : peer->round_acked;
    uint32_t count = 1;
    for (uint32_t seat = 0; seat < world.seats; seat++) {
        count += node->peers[seat].round_acked >= node->read_round;
    }
    if (node->is_reading && count >= world.quorum) {
        node->is_reading = false;
        totals.reads++;
        if (node->read_slot < node->chosen_before) {
            world_find("a read misses an acknowledged write");
        }
    }
}

/* ---- all letters ---- */

static void receive_voting(uint32_t host, const struct letter *letter)
{
    switch (letter->type) {
    case LETTER_PREPARE:
        receive_prepare(host, letter);
        break;
    case LETTER_PROMISE:
        receive_promise(host, letter);
        break;
    case LETTER_ACCEPT:
        receive_accept(host, letter);
        break;
    case LETTER_ACCEPTED:
        receive_accepted(host, letter);
        break;
    case LETTER_READ_ROUND:
        receive_read_round(host, letter);
        break;
    case LETTER_ROUND_ACK:
        receive_round_ack(host, letter);
        break;
    case LETTER_NACK:
        if (letter->ballot == world.nodes[host].ballot) {
            world.nodes[host].role = ROLE_FOLLOWER;
        }
        break;
    case LETTER_HELLO:
    case LETTER_HELLO_REPLY:
        break;
    }
}

void node_receive(uint32_t host, const struct letter *letter)
{
    struct node *node = &world.nodes[host];
    if (letter->type == LETTER_HELLO) {
        node_receive_hello(host, letter); // answers what was seen before it
    }
    bool is_admitted = node_admits(host, letter);
    uint32_t round = letter->ballot >> NODE_BITS;
    if (is_admitted && round > node->largest_round) {
        node->largest_round = round;
    }
    if (letter->type == LETTER_HELLO_REPLY) {
        node_receive_hello_reply(host, letter);
    } else if (is_admitted && node->is_open) {
        receive_voting(host, letter);
    }
}
