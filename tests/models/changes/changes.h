/*
 * changes.h - changing members: random walks through rules Z1 to Z8 and Z19.
 *
 * Half of the walks begin with old data: a release before 0.5.0 appoints learners, until all nodes
 * are stopped at any moment and upgraded. The halt of Z19 is left out, as if no node heard
 * another's founders in time.
 *
 * The model has no queue of messages. Each ballot keeps its Prepare and its log for ever, and any
 * step may deliver them, so they are lost, repeated and delayed without a bound. A reply arrives at
 * once or never. Directories sleep through any part of a walk and return with what they knew.
 *
 * Left out: timers (any member counts as silent), elections (any voter may take over), the startup
 * check and rollbacks (see ../members), and logs that arrive in pieces (see ../m2_sync.pml).
 *
 * Files: members.c (Configs and their exchange), ballots.c (both phases, and the leader's changes),
 * judge.c (what must hold), main.c (walks).
 */
#ifndef CONSENS_TESTS_MODELS_CHANGES_CHANGES_H
#define CONSENS_TESTS_MODELS_CHANGES_CHANGES_H

#include <stdint.h>

enum {
    SEATS_MAX = 5,
    DIRECTORIES_MAX = 20, // numbered from 1; the number is the incarnation
    BALLOTS_MAX = 160,
    ENTRIES_MAX = 400, // numbered from 1; a log is the number of its last entry
    NODE_BITS = 5,     // a ballot number has the round above the proposer
};

/* Deliberate mistakes. tests/models/mutants.txt names the walks that must find each. */
enum mutant {
    MUTANT_NONE = 0,
    MUTANT_APPOINTMENTS_IGNORED,  // Z19
    MUTANT_APPOINTER_ANSWERS_ALL, // Z19: it only counts no other founders
    MUTANT_APPOINTER_COUNTS_ALL,  // Z19: it only answers no other founders
    MUTANT_FIRST_CHANGE_ALTERS,   // Z1: generation 1 has other members
    MUTANT_CONFIG_ONCE_SETTLED,   // Z1: Config is stored later than `accepted`
    MUTANT_COUNTS_IN_OWN_CONFIG,  // Z2
    MUTANT_VOTE_IS_INHERITED,     // Z3
    MUTANT_CHANGES_UNSETTLED,     // Z4
    MUTANT_CHANGES_AFTER_RIVAL,   // Z4: another ballot came between
    MUTANT_ALL_PROMISES_COUNT,    // Z5: also those of members without a vote
    MUTANT_ALL_ACKS_COUNT,        // Z5
    MUTANT_ALL_READ_ACKS_COUNT,   // Z5
    MUTANT_NO_HEARSAY,            // Z5: only members of the own Config are contacts
    MUTANT_HEARSAY_STAYS,         // Z5
    MUTANT_NEW_QUORUM_NOT_ASKED,  // Z6
    MUTANT_FILLS_UNSETTLED,       // Z7
    MUTANT_LEAVES_UNSETTLED,      // Z7
    MUTANT_LEAVES_FOR_OLD_BALLOT, // Z7
    MUTANT_ONLY_VOTER_IS_TRUSTED, // Z8: its copy keeps the vote
    MUTANT_FOUNDERS_IGNORED,      // Z8
    MUTANTS,
};

struct config {
    uint8_t member[SEATS_MAX]; // directory; 0: the seat is vacant
    uint8_t voters;            // mask of seats; 0: an empty directory has no Config
    uint16_t named[SEATS_MAX]; // round of the appointment, or 0
    uint32_t generation;
    uint32_t founders; // mask of directories; 0 in generation 0
};

struct entry {
    uint32_t previous;
    uint32_t length;
};

struct promise {
    uint32_t accepted;
    uint32_t log;
    struct config config;
};

struct ballot {
    uint32_t number;
    uint32_t proposer;
    struct config prepared; // the proposer's Config when it took over
    uint32_t asked;         // masks of directories: a Prepare was sent to them,
    uint32_t promised;      // they have promised,
    uint32_t voted;         // and did not abstain
    struct promise promises[DIRECTORIES_MAX];
    uint32_t parent; // the settled ballot that `wish` changes (Z4); 0: none
    struct config wish;
    // after phase 1
    bool has_log;
    struct config config;
    uint32_t inherited;
    uint32_t log;
    uint32_t decided;
    uint32_t acked;   // mask of directories
    uint32_t holders; // the same, with those whose ack was lost; only for the judge
    uint32_t acked_log[DIRECTORIES_MAX];
    bool is_settled;
};

struct directory {
    uint32_t seat;
    bool is_gone;  // dead, or it has left
    bool is_apart; // it went on as a cluster of one (Z8); only for the judge
    // on disk
    bool is_guest;
    struct config config;
    uint32_t promised;
    uint32_t accepted;
    uint32_t log;
    // in memory
    bool is_called;
    struct ballot *ballot; // under which it prepares or leads; NULL: it follows
    struct config known;   // with the appointments that it has heard of
    uint32_t hearsay_ballot;
    struct config hearsay;
    uint32_t settled; // the largest ballot that it knows to be settled
};

struct totals {
    uint64_t writes;
    uint64_t reads;
    uint64_t appointments;
    uint64_t changes;
    uint64_t departures;
};

struct world {
    uint64_t random;
    struct directory directories[DIRECTORIES_MAX];
    uint32_t directory_count; // the next number
    uint32_t ballot_count;
    uint32_t entry_count;
    uint32_t largest_round;
    uint32_t awake;        // mask of directories
    uint32_t loss_percent; // of requests, and again of replies
    bool is_old;           // the old release still runs
    uint32_t old_ballots;  // how many it took; their messages ended with its processes
    // the judge's
    bool has_appointed;
    uint32_t chosen;              // the longest decided log
    const struct ballot *settled; // the largest that a quorum holds
    uint32_t ever_members;        // mask: of any such ballot
    const char *found;
    struct entry entries[ENTRIES_MAX];
    struct ballot ballots[BALLOTS_MAX]; // last: only those in use are cleared
};

extern struct world world;
extern struct totals totals;

static inline bool mask_has(uint32_t mask, uint32_t bit)
{
    return (mask >> bit & 1u) != 0;
}

static inline struct directory *directory_at(uint32_t number)
{
    return &world.directories[number];
}

/* ---- main.c ---- */
bool world_has_mutant(enum mutant mutant);
bool world_seeks_only_losses(void);
uint32_t world_draw(uint32_t below);
/* True if a message to this directory arrives. */
bool world_delivers(uint32_t to);
void world_say(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* The text is valid until the next call. */
const char *world_show(const struct config *config);

/* ---- members.c ---- */
/* Masks of directories. */
uint32_t config_members(const struct config *config);
uint32_t config_voters(const struct config *config);
bool config_has_quorum(const struct config *config, uint32_t directories);
bool config_is_named(const struct config *config);
bool config_is_older(const struct config *config, const struct config *than);
void config_take_later(struct config *config, const struct config *from);
uint32_t config_founders(const struct config *config);
/* False if the node drops this peer's messages (Z19). */
bool node_agrees(uint32_t node, uint32_t peer);
const struct config *node_latest(uint32_t node);
uint32_t node_contacts(uint32_t node);
void node_restart(uint32_t node);
/* A MEMBERS message, or the Config of a Prepare. */
void node_learn(uint32_t node, uint32_t from, const struct config *config);
void node_hear(uint32_t node, uint32_t ballot, const struct config *config);
void node_forget_hearsay(uint32_t node);
void node_send_roster(uint32_t from, uint32_t to);
void node_maybe_go_alone(uint32_t node);

/* ---- ballots.c ---- */
/* Takes a ballot above this round. False: the node may not lead. */
bool ballot_take(uint32_t node, uint32_t round);
void ballot_deliver_prepare(struct ballot *ballot, uint32_t to);
void ballot_deliver_log(struct ballot *ballot, uint32_t to);
/* The proposer sends to all its contacts, and ends phase 1 if it can. */
void ballot_advance(struct ballot *ballot);
/* These need a leader. */
void ballot_propose(struct ballot *ballot);
void ballot_read(const struct ballot *ballot);
void ballot_maybe_appoint(struct ballot *ballot, uint32_t guest);
/* Admits a guest, promotes a member without a vote, or demotes or removes a voter. */
void ballot_maybe_change(struct ballot *ballot, uint32_t node);

/* ---- judge.c ---- */
/* True if a write was decided, and no old appointment can cost the cluster a member. */
bool judge_must_serve(void);
void judge_leader(const struct ballot *ballot);
void judge_holders(const struct ballot *ballot);
void judge_decision(const struct ballot *ballot);
void judge_read(const struct ballot *ballot);
void judge_departure(uint32_t node);
void judge_removal(uint32_t node);
/* True if the cluster must go on serving without this directory. */
bool judge_can_spare(uint32_t node);
/* All faults end. If judge_must_serve(), the cluster must decide a write. */
void judge_recovery(void);

#endif
