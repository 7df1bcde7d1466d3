/*
 * members.h - who may vote when directories are copied, put back, emptied, moved and rolled back:
 * random walks through rule M1 (src/engine/paxos/members.c) and the gate G2
 * (src/engine/paxos/startup_check.c). The members never change here, so a guest stays outside;
 * ../changes admits it.
 *
 * A seat has two hosts: seat s is served from host s, and from host s + seats, where another
 * directory of the same seat may run. A letter reaches either of the two that run.
 *
 * Files: world.c (disks, copies, letters, what must hold), identity.c and ballots.c (the rules),
 * main.c (walks).
 */
#ifndef CONSENS_TESTS_MODELS_MEMBERS_MEMBERS_H
#define CONSENS_TESTS_MODELS_MEMBERS_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SEATS_MAX = 5,
    HOSTS_MAX = 2 * SEATS_MAX,
    SLOTS_MAX = 40,
    LETTERS_MAX = 120,
    COPIES_MAX = 5, // of each seat's directory
    LIVES_MAX = 16, // earlier boots that a disk remembers
    NODE_BITS = 13, // a ballot: the round above, the proposer's node number below
};

/* Deliberate mistakes: tests/models/mutants.txt says which walks must find each. */
enum mutant {
    MUTANT_NONE = 0,
    MUTANT_COPIES_VOTE,   // a copy is not noticed at its start: one voucher lets it vote
    MUTANT_BOOTS_BY_SIZE, // boots rise by one, and only the larger number counts
    MUTANT_NO_GATE,       // a member votes at once
    MUTANT_NOBODY_REMEMBERS, // what peers remember of a member is not compared
    MUTANT_BLOCKS_IGNORED,   // only boots are compared
    MUTANT_STARTS_COUNT,     // the block of a start counts like one with a record
    MUTANTS,
};

struct life {
    uint32_t boot;
    uint32_t block; // the last one written in it
};

struct log {
    uint32_t accepted; // ballot
    uint32_t length;
    uint32_t slots[SLOTS_MAX];
};

struct disk {
    bool is_used;
    uint32_t place;   // where it lies,
    uint32_t written; // and where it was written: elsewhere if it is a copy
    bool is_guest;
    uint32_t incarnation;
    uint32_t promised;
    struct log log;
    struct life now;
    struct life lives[LIVES_MAX]; // the latest last
    struct life seen[SEATS_MAX];  // the most that each member has shown of itself
};

enum role { ROLE_FOLLOWER = 0, ROLE_PREPARING, ROLE_LEADER };

struct peer {
    bool vouched;
    bool has_promised;
    struct log promised_log;
    uint32_t acked;
    uint32_t round_acked;
};

struct node { // a process: all of this is lost when it ends
    bool is_running;
    bool is_open;        // the gate
    bool is_rolled_back; // the world's knowledge, not the node's
    enum role role;
    uint32_t ballot;
    uint32_t largest_round; // of any ballot heard of
    struct peer peers[SEATS_MAX];
    uint32_t sync_length;
    uint32_t decided;
    bool is_reading;
    uint32_t read_round;
    uint32_t read_slot;
    uint32_t chosen_before; // the read began
};

enum letter_type {
    LETTER_HELLO,
    LETTER_HELLO_REPLY, // what the sender remembers of the receiver
    LETTER_PREPARE,
    LETTER_PROMISE,
    LETTER_NACK,
    LETTER_ACCEPT, // the log, or a first piece of it
    LETTER_ACCEPTED,
    LETTER_READ_ROUND,
    LETTER_ROUND_ACK,
};

struct letter {
    enum letter_type type;
    uint32_t from; // host
    uint32_t to;   // seat
    uint32_t incarnation;
    uint32_t to_incarnation;
    struct life now;
    struct life seen;   // HELLO_REPLY
    uint32_t seen_boot; // HELLO_REPLY: the boot whose Hello is answered
    uint32_t ballot;
    struct log log;
    uint32_t sync_length;
    uint32_t read_round;
};

struct world {
    uint32_t seats;
    uint32_t quorum;
    enum mutant mutant;
    bool prints;
    bool has_roll_backs;
    // of this walk
    uint64_t random;
    bool is_calm;       // nothing breaks any more
    uint32_t greetings; // 1 to 4: how often nodes ask each other
    uint32_t breaks;    // mask: what may break
    uint32_t last_incarnation;
    uint32_t last_value;
    uint32_t last_place;
    struct disk disks[HOSTS_MAX];
    struct node nodes[HOSTS_MAX];
    struct disk copies[SEATS_MAX][COPIES_MAX];
    uint32_t groups[HOSTS_MAX]; // letters travel within a group
    struct letter letters[LETTERS_MAX];
    uint32_t letter_count;
    uint32_t chosen[SLOTS_MAX];
    uint32_t chosen_under[SLOTS_MAX]; // the smallest ballot that decided it
    const char *found;                // how a rule was broken; NULL
};

struct totals {
    uint64_t writes;
    uint64_t reads;
    uint64_t amnesia; // peers remembered more (G2)
    uint64_t waiting; // clusters without a majority in the end
};

extern struct world world;
extern struct totals totals;

/* The incarnation that Config lists, and the node number of its ballots. */
static inline uint32_t member_of(uint32_t seat)
{
    return seat + 1;
}

/* ---- world.c ---- */
bool world_has_mutant(enum mutant mutant);
uint32_t world_draw(uint32_t below);
void world_say(const char *format, ...) __attribute__((format(printf, 1, 2)));
void world_begin(uint64_t seed);
/* One thing happens, good or bad. */
void world_step(void);
/* Nothing breaks any more: true if a write is decided in the end. */
bool world_calms_down(void);
/* Members with good disks: a majority of them must be enough. */
uint32_t world_count_members(uint32_t but_seat);
void world_post(const struct letter *letter);
uint32_t world_seat_of(uint32_t host);
/* The members that know this one have heard of all that its disk has written. */
void world_tell_all(uint32_t host);
uint32_t world_count_chosen(void);
void world_note_decided(uint32_t slot, uint32_t value, uint32_t ballot);
void world_check_leader(uint32_t host);
void world_find(const char *what);

/* ---- identity.c ---- */
/* A letter to fill in; its header is done. */
struct letter node_write(uint32_t host, enum letter_type type, uint32_t to);
void node_post_to_all(uint32_t host, enum letter_type type);
void node_answer(uint32_t host, const struct letter *letter, enum letter_type type);
void node_greet(uint32_t host);
void node_start(uint32_t host);
/* What a member remembers of another one (G3), and whether that is more than its disk does. */
void node_note(struct life *seen, const struct life *shown);
bool node_remembers_more(const struct disk *disk, const struct life *seen);
/* G1, G4: from the member that Config names, to this very directory. */
bool node_admits(uint32_t host, const struct letter *letter);
void node_receive_hello(uint32_t host, const struct letter *letter);
void node_receive_hello_reply(uint32_t host, const struct letter *letter);

/* ---- ballots.c ---- */
void node_take_over(uint32_t host);
void node_propose(uint32_t host);
void node_read(uint32_t host);
void node_receive(uint32_t host, const struct letter *letter);

#endif
