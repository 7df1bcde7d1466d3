/*
 * fleet.h - the state of the world of changing members, and the borders between its files.
 *
 *   members.c      a seed; the operator and the faults of its first phase
 *   fleet.c        what an operator can do to machines; time, clients and requests for changes
 *   fleet_judge.c  what must hold at each step, commit, halt and answer
 *   fleet_clones.c images of members' disks run beside them
 *   fleet_calm.c   the second phase: the cluster must recover, and then change without a pause
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_FLEET_H
#define CONSENS_TESTS_SIM_FLEET_H

#include "sim/machines.h"

enum { FLEET_CALLS_MAX = 4096, FLEET_CHANGES_MAX = 3, FLEET_KEY_BYTES = 16 };

struct fleet_host {   // what the operator knows of a machine
    bool is_used;     // it has a name and a directory
    bool has_left;    // it has said that it was removed
    bool is_stray;    // its directory is that of another cluster (Z8)
    bool is_clone;    // it is a stray on an image of a running member's disk (G5)
    bool is_heir;     // it has the newest directory of the only node (Z8)
    bool is_stale;    // its directory is a copy or empty, and has not been started since
    bool is_mistyped; // it advertises an address at which nobody listens
    bool has_url;     // it is started with --join=URL
    bool has_config;  // on its disk
    bool is_member;   // by that Config: not a guest
    bool has_image;   // of its disk
};

struct fleet_call {   // a write of a key of its own, or a read of an earlier write's key
    uint32_t read_of; // ticket of that write; 0: this is one
    bool is_answered;
    bool is_refused;   // certainly not applied
    bool is_timed;     // it must succeed within a bound
    uint64_t revision; // 0: not acknowledged
    uint64_t sent_us;
};

struct change_request {
    struct paxos_change change; // id 0: none
    uint32_t via;               // index of a machine
    uint64_t until_us;
    uint32_t generation; // the settled one when it began
};

struct fleet {
    struct world *world;
    struct random random;
    struct machines machines;
    struct fleet_host hosts[MACHINES_MAX];
    uint32_t name_count;
    uint32_t address_count;
    bool has_moved;          // a member, and not all others know it yet
    bool has_gone_alone;     // an heir has continued the cluster (M8)
    bool has_edited;         // settings were edited for a move
    uint32_t trap_permille;  // of the steps of a change that a fault follows at once
    struct machine *trapped; // it has just made such a step
    uint32_t call_permille;  // of the turns
    struct machine *timed;   // all calls go there, and must succeed in time; or NULL
    struct fleet_call calls[FLEET_CALLS_MAX]; // by ticket
    uint32_t call_count;
    uint32_t acknowledged; // ticket of the last write
    struct change_request changes[FLEET_CHANGES_MAX];
    uint64_t change_count;
};

#define FLEET_FAIL(fleet, rule, ...)                                                     \
    report_fail((fleet)->world, rule, nullptr, 0, NO_BALLOT, __VA_ARGS__)
#define FLEET_SAW(fleet, NAME) ((fleet)->world->stats->members[MEMBERS_SAW_##NAME]++)

/* ---- fleet.c ---- */

struct fleet_host *fleet_host(struct fleet *fleet, const struct machine *machine);
/* The machine that has this member's directory, as it left it; or NULL. */
struct machine *
fleet_member(struct fleet *fleet, const struct paxos_config *config, uint32_t seat);
/* Mask of the members whose directories exist, and have had a leader's log. */
uint32_t fleet_intact(struct fleet *fleet, const struct paxos_config *config);
/* True if each Config that may still count has a quorum of directories without this machine's. */
bool fleet_bears(struct fleet *fleet, const struct machine *without);
/* True if each member runs and dials all others at their addresses: then one may move (Z9). */
bool fleet_knows_addresses(struct fleet *fleet);
/* The one that leads the last settled ballot; or NULL. */
struct machine *fleet_leader(struct fleet *fleet);
/* Any running machine of the cluster; or NULL. */
struct machine *fleet_draw_running(struct fleet *fleet);
/* Starts an empty machine with --join=URL. `name` NULL: a new one. NULL: no machine is free. */
struct machine *fleet_join(struct fleet *fleet, const char *name, bool is_replica);
void fleet_move(struct fleet *fleet, struct machine *machine);
void fleet_mistype(struct fleet *fleet, struct machine *machine);
/* The machine loses its disk, and starts again after `down_us`. */
void fleet_wipe(struct fleet *fleet, struct machine *machine, uint64_t down_us);
void fleet_discard(struct fleet *fleet, struct machine *machine);
/* The request is repeated at `via` until it has a verdict, for 3 s at most. */
struct change_request *fleet_request(struct fleet *fleet,
                                     const struct machine *via,
                                     uint32_t kind,
                                     uint64_t name);
struct cs_view fleet_key(uint32_t ticket, char key[FLEET_KEY_BYTES]);
/* Returns the ticket; 0: nothing was sent. */
uint32_t fleet_call(struct fleet *fleet, struct machine *machine, bool is_read);
void fleet_turn(struct fleet *fleet);

/* ---- fleet_judge.c ---- */

struct machine_hooks fleet_hooks(struct fleet *fleet);
/* The state has each acknowledged write, once, and no refused one (I9, I15). */
void fleet_judge_state(struct fleet *fleet, const struct machine *machine);
/* The unit of the judges' bounds: an election round, but at least the default one. */
uint64_t fleet_round_us(const struct fleet *fleet);

/* ---- fleet_clones.c ---- */

/* All members must run, and know each other's addresses. */
void fleet_drill(struct fleet *fleet);

/* ---- fleet_calm.c ---- */

void fleet_calm(struct fleet *fleet);

#endif
