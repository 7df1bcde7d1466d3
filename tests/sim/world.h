/*
 * world.h - one simulated cluster: its time, nodes, network, disks, clients, faults and
 * judges, and the borders between the files of this folder.
 *
 *   world.c     the loop: take the next event, let it happen, judge
 *   swarm.c     what this seed's world is like
 *   node.c      a process: start, turns of its loop, crash, pause; the replica's ports
 *   logging.c   a node's log thread over its simulated disk; keeping.c its snapshots
 *   clock.c     a node's clock: drifting, jumping, freezing
 *   network.c   frames between nodes
 *   shapes.c    who reaches whom: partitions and the named shapes
 *   faults.c    what goes wrong, and when; atlas.c what disks may be lost, and what was;
 *               operators.c what people do to disks; doubles.c old machines that still run
 *   clients.c   operations, answers; history.c what must hold of them, verdict.c of all together
 *   options.c   life times, locks, txn, lists; folders.c and times.c what must hold of these
 *   watchers.c  clients that watch keys
 *   tokens.c    clients with tokens, and their admins
 *   etcd.h      clients of what etcd's API adds; ledger.c and model.c what they must get
 *   promises.h  clients that mix locks, undo, erase, quotas and tokens, and their judges
 *   sessions.c  clients that write in sessions, and what must hold of those answers
 *   judge.c     invariants of the logs; claims.c of what is said in messages; recovery.c of
 *               what starts find
 *   configs.c   the Config of each ballot, and which ones are settled
 *   monitoring.c the monitor of each step (tests/monitor)
 *   liveness.c  the second phase; readiness.c and lag.c what a node says of itself
 *   report.c    transcript, trace hash, counters; workload.c which operations met
 *   variant.c   a seed's world made smaller
 *
 * All time is in microseconds of the world unless a name says otherwise.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_WORLD_H
#define CONSENS_TESTS_SIM_WORLD_H

#include "base/bytes.h"
#include "engine/service/reports/health.h"
#include "engine/wal/superblock.h"
#include "engine/wal/wal.h"
#include "lincheck/lincheck.h"
#include "monitor/monitor.h"
#include "protocol/wire/peer_message.h"
#include "sim/atlas.h"
#include "sim/etcd.h"
#include "sim/events.h"
#include "sim/history.h"
#include "sim/holes.h"
#include "sim/keeping.h"
#include "sim/logging.h"
#include "sim/operators.h"
#include "sim/promises.h"
#include "sim/random.h"
#include "sim/recovery.h"
#include "sim/report.h"
#include "sim/sessions.h"
#include "sim/shadow.h"
#include "sim/stats.h"
#include "sim/swarm.h"
#include "sim/times.h"
#include "sim/tokens.h"
#include "sim/variant.h"
#include "sim/watchers.h"
#include "support/disk.h"

enum {
    NODES_MAX = 5,
    DOUBLE = NODES_MAX, // index of a second process of some seat: doubles.c
    PROCESSES_MAX,
    CLIENTS_MAX = 8,
    INBOX_MAX = 4096, // things waiting for one turn; frames past it are dropped (ZeroMQ)
    OPERATIONS_MAX = 3000, // clients stop at so many
    EVENTS_MAX = 3000000,  // a seed that needs more runs away
};

#define MS                ((uint64_t)1000)
#define SECOND            ((uint64_t)1000000)
#define NEVER             UINT64_MAX
#define HALTED_US         (500 * MS) // times the halts: then it is started again
#define DISK_BYTES        ((uint64_t)256 * 1024 * 1024)
#define LIVENESS_BOUND_US (5 * SECOND) // within it a core without faults serves everybody
#define JOIN_BOUND_US     (10 * SECOND) // ... and guests: their seats must fall silent
#define SETTLED_US        (1 * SECOND)  // then no leader changes for so long (L4)
#define EVENTUAL_US       (60 * SECOND) // for all that, if times are not judged
#define THIN_US           (26 * SECOND) // a thin seed goes on, but no longer than this

enum phase { PHASE_SAFETY = 0, PHASE_LIVENESS, PHASE_SETTLED, PHASE_END };

/*
 * ---- parts
 * --------------------------------------------------------------------------------
 */

struct sim_clock {
    uint64_t base_us;     // of the world ...
    uint64_t base_own_us; // ... when it showed this
    uint32_t rate_ppm;    // 1,000,000 is right; 0 is frozen
    uint32_t usual_ppm;
    uint64_t change; // number of the last change of rate
};

enum inbox_kind {
    INBOX_FRAME = 1,
    INBOX_DURABLE,
    INBOX_SLICE,
    INBOX_REQUEST,
    INBOX_CANCEL,    // index: operation that its client waits for no longer
    INBOX_WATCH,     // index: watcher
    INBOX_WATCH_END, // likewise
    INBOX_PEER_LOST,
    INBOX_DISK_SLOW,
    INBOX_ROOM, // index: there is room
    INBOX_STOP,
    INBOX_SNAPSHOT, // the keeper's next notice
    INBOX_CUT,      // the log begins later
};

struct inbox_item {
    uint32_t kind;
    uint32_t index;         // frame, operation, seat, log read
    struct wal_commit done; // DURABLE
    uint64_t sync_us;
};

struct image { // of a disk, as sim_disk_keep_image() has it
    bool is_kept;
    struct shadow_log log; // durable then
    uint64_t token;
    uint64_t block;
    uint64_t boot;
    struct paxos_id incarnation;
    uint8_t superblock[SUPERBLOCK_FILE_BYTES];
    struct memory remembered;
    struct holes holes;
    struct beginning beginning;
};

struct readiness {       // readiness.c
    uint64_t life;       // of the node, in which
    uint64_t since_us;   // it has said "ready" since then
    uint64_t losses;     // of frames, as counted then
    uint32_t failures;   // of its requests, in a row
    uint64_t failing_us; // the first of them
};

enum crash_plan {
    CRASH_NOT = 0,
    CRASH_IN_COMMIT,
    CRASH_AFTER_COMMIT,
    CRASH_IN_SEGMENT,  // as the next one is made
    CRASH_IN_SNAPSHOT, // ... or behind it, until the log begins there
};

struct node {
    uint32_t seat;
    uint32_t index; // of this process; its seat, but for DOUBLE
    bool is_up;
    bool is_paused;
    bool is_stopping;
    bool stays_down; // liveness: not of the core, off
    enum loss loss;  // of what its disk held; none again once it is a member (M4)
    struct paxos_id lost_incarnation; // under which it held that
    bool joins;       // an operator has said so, once it was refused with an empty disk
    bool is_patched;  // files of its log are of another time, or gone
    bool is_disowned; // its last life ended in doubt: the next one is a guest
    uint64_t halt_count; // in all lives
    bool has_bad_copy;   // of its superblock: with a torn write it may be lost
    bool has_rotted;     // ever, anything on this disk
    struct holes holes;  // slots that its disk may have lost
    struct image image;
    struct memory remembered;            // durably (G3)
    uint8_t old_copy[DAMAGE_PAGE_BYTES]; // of its superblock, at its last start
    bool has_old_copy;
    struct memory noted; // as its log was last told
    struct memory shown; // as its core had it ...
    uint64_t shown_ms;   // ... then, by its clock
    uint64_t judged_ms;  // the last time this was looked at, by its clock
    cs_slot lost_length; // how long its durable log was when it was lost
    uint64_t life;       // rises with each start and each crash
    uint64_t pause_number;
    uint64_t boot;
    uint64_t starts;
    enum crash_plan crash_plan;
    struct replica *replica;
    struct service *service;
    struct sim_disk *disk;
    struct files files;
    struct log_thread log;
    struct keeping keeping;
    struct beginning beginning;
    struct wal_base next_base; // a start may find this one, too; slot 0: none
    uint64_t pulled_us;        // when it last needed a peer's snapshot; 0: never
    uint64_t pulled_life;      // ... in this life
    uint64_t stop_until_ms;    // by its clock, while it stops; then it ends
    struct sim_clock clock;
    struct readiness readiness;
    struct watched_node watched;
    struct shadow shadow;
    struct paxos_id incarnation;
    struct log_read reads[LOG_READS_MAX_SIM];
    struct inbox_item *inbox; // INBOX_MAX
    uint32_t inbox_count;
    uint64_t turn_at_us; // the planned turn; NEVER: none
    // What the judge remembers of this life:
    cs_slot decided;
    cs_slot applied;
    uint64_t local_revision;
    uint64_t turn_revision; // of its state when its turn began
    // ... and of all lives:
    struct paxos_ballot promise_sent; // the largest of its Promises (P1)
    cs_slot held; // chosen slots it durably held under a ballot not below theirs (I6)
    uint64_t epoch_us; // where its monotonic clock started
    struct random disk_random;
    struct random clock_random;
    struct random identity_random;
    struct monitor *monitor; // a second opinion on each step: monitoring.c
};

struct port_context { // what a replica's ports get: they have one pointer
    struct world *world;
    struct node *node;
};

struct frame {
    struct cs_buffer bytes;
    uint32_t references;
    uint32_t from;
    uint32_t to;
    uint64_t sent_us;
    uint32_t next_free;
};

struct link {
    bool is_cut;
    uint32_t latency_us;
    uint32_t jitter_us;
    uint64_t clogged_until_us;
    uint64_t last_arrival_us[2]; // of other frames, of urgent ones
    uint32_t bytes_per_s;        // 0: no limit
    uint64_t busy_until_us;      // with the frames that were sent so far
    uint32_t in_flight;
};

struct network {
    struct link links[NODES_MAX][NODES_MAX];
    struct frame *frames;
    size_t frame_count;
    size_t frame_capacity;
    uint32_t first_free;
    uint64_t fault_number;  // of the shape in force
    uint64_t heal_count;    // of shapes that have ended
    uint32_t loss_permille; // now
    bool is_calm;           // liveness: no loss, reordering or unusual delay
    uint64_t calm_since_us;
    uint32_t sender; // seat of the frame that a replica is handling
};

struct ballot_fact { // what was done under a ballot (I1, I5)
    struct paxos_ballot ballot;
    uint32_t seat;
    uint64_t boot;
    bool is_leading; // sync_length and sync_chain are known
    cs_slot sync_length;
    struct paxos_digest sync_chain;
    cs_slot sent_length; // the longest log sent under it
    struct paxos_digest sent_chain;
    struct paxos_config config;       // if is_leading (Z1)
    uint32_t holders;                 // mask: seats that have durably accepted it
    bool is_settled;                  // ... a quorum of its voters (Z4)
    struct shadow_log log;            // its proposer's; of it only the chains
    struct paxos_id voter[NODES_MAX]; // by seat: the directory that votes under it (Z1)
    cs_slot
        voted[PAXOS_MEMBERS_MAX]; // how far nodes had voted under it when they left it
};

struct judge {
    struct shadow_log chosen;           // the chosen log
    struct paxos_ballot *chosen_ballot; // by slot: under which it was chosen
    size_t chosen_capacity;
    struct cs_digest *state_digest; // by slot; zero: nobody stood there yet
    size_t state_capacity;
    cs_slot state_length;
    struct ballot_fact *ballots;
    size_t ballot_count;
    size_t ballot_capacity;
    struct paxos_config config;         // of any durable one
    struct paxos_ballot settled_ballot; // the largest
    struct paxos_config settled;        // its Config
    struct wire_frame frame;            // scratch of claims.c
};

/* What stays wrong with one node of a core that has a quorum without it. */
enum burden {
    BURDEN_NONE = 0,
    BURDEN_FULL_DISK, // writes go on at the others
    BURDEN_SLOW_DISK, // a hundred times slower: E6, or nobody notices
};

struct liveness {
    uint64_t bound_us;    // within it everybody is served
    uint64_t patience_us; // until then, a goal that is missed is looked at again
    bool is_pending;      // ... as one was at the last look
    enum burden burden;
    uint32_t burdened;        // seat
    cs_slot burdened_applied; // when the phase began
    bool is_leader_burdened;  // when judged
    uint32_t core_mask;
    bool is_borne;              // its disks have all that was chosen
    bool is_measured;           // until it has a leader: nothing has to be mended first
    bool begins_again;          // an earlier fault has struck the core late
    bool is_judged;             // the bound is over
    struct paxos_ballot naming; // the last one that named a guest (Z6)
    const struct node *leader;  // then
    bool was_thin;              // too few operations at the last look
    bool probe_done[NODES_MAX];
    bool probe_answered[NODES_MAX]; // well or not
    bool must_join[NODES_MAX];      // lost its disk and is heard by the core: a guest
    uint64_t
        due_us[NODES_MAX]; // a leader that it cannot reach has handed over: it needs time
    uint32_t probe[NODES_MAX]; // operation
    uint32_t leader_changes;   // after it settled
};

struct atlas {
    bool went_beyond; // more was lost than the cluster is made to bear
};

struct violation {
    bool is_found;
    char rule[24];
    char sentence[400];
    uint64_t time_us;
    uint32_t node; // NODES_MAX: none
    cs_slot slot;
    struct paxos_ballot ballot;
};

struct world {
    uint64_t seed;
    struct variant variant; // what is left out; the caller's, of all seeds
    uint64_t safety_us;     // length of the first phase
    uint32_t operations_min;
    uint32_t fault_count;
    bool is_double_reached; // frames to its seat reach the second process
    uint32_t exchanged;     // mask of two seats: each has the disk of the other
    bool was_formed;        // all nodes had a durable START (C8)
    uint64_t now_us;
    enum phase phase;
    struct swarm_options options; // the caller's
    struct swarm swarm;
    struct sim_events events;
    struct node nodes[PROCESSES_MAX]; // by seat
    struct network network;
    struct client clients[CLIENTS_MAX];
    struct session_client session_clients[CLIENTS_MAX];
    struct session_opens opens;
    struct history history;
    struct judge judge;
    struct liveness liveness;
    struct atlas atlas;
    struct violation violation;
    struct stats *stats; // of all seeds; the caller's
    uint64_t event_count;
    uint64_t hash; // of all events and effects so far
    bool is_tracing;
    const char *sole_judge; // only rules with this prefix are heard; NULL: all
    struct random net_random;
    struct random work_random;
    struct random fault_random;
    struct random turn_random;
    struct random log_random;
    struct random session_random;
    struct random snapshot_random;
    struct random option_random;
    struct random watch_random;
    struct random token_random;
    struct sim_tokens tokens;
    struct sim_etcd etcd;
    struct promises *promises;             // nullptr in all other worlds
    struct etcd_term terms[PROCESSES_MAX]; // the last that each has sent
    struct sim_watcher watchers[WATCHERS_MAX];
    struct times times;
    struct request_names names;
    struct cs_buffer scratch; // requests, corrupted frames
};

/* ---- world.c ---- */
struct world *world_new(struct stats *stats);
void world_destroy(struct world **world);
/* The seed's world as it begins. */
void world_prepare(struct world *world, uint64_t seed);
/* Runs one seed; false: a violation was found (world->violation). */
bool world_run(struct world *world, uint64_t seed, bool is_tracing);

/* ---- clock.c ---- */
/* The wall clock follows the time of this world. All nodes agree on it. */
void clock_set_wall(const struct world *world);
uint64_t clock_read_wall_us(void);
void clock_reset(struct world *world, struct node *node);
uint64_t clock_own_us(const struct world *world, const struct node *node);
uint64_t clock_own_ms(const struct world *world, const struct node *node);
/* When the node's clock will show `own_ms`; NEVER while it is frozen. */
uint64_t
clock_world_us(const struct world *world, const struct node *node, uint64_t own_ms);
void clock_set_rate(struct world *world, struct node *node, uint32_t rate_ppm);
void clock_jump(struct world *world, struct node *node, uint64_t forward_us);

/* ---- node.c ---- */
void node_reset(struct world *world, struct node *node, uint32_t seat);
void node_start(struct world *world, struct node *node);
/* The process is gone. `is_power_loss`: what its disk had not synced may be gone too. */
void node_crash(struct world *world, struct node *node, bool is_power_loss);
/* The process ends by itself: it closes its log before. */
void node_exit(struct world *world, struct node *node);
struct paxos_id node_draw_id(struct node *node);
void node_pause(struct world *world, struct node *node, uint64_t for_us);
void node_resume(struct world *world, struct node *node);
void node_turn(struct world *world, struct node *node);
void node_plan_turn(struct world *world, struct node *node, uint64_t at_us);
/* False: no room (a frame is lost, as over a high-water mark). */
bool node_push(struct world *world, struct node *node, const struct inbox_item *item);
bool node_is_leading(const struct node *node);

/* ---- network.c ---- */
void network_reset(struct world *world);
void network_fini(struct network *network);
const char *network_type_name(uint32_t type); // of frames
/* For replica_settings: all founders. Valid until the next call. */
const struct address_book *network_book(const struct world *world);
void network_trace_troubles(const struct world *world);
/* A replica's callbacks. */
void network_send(void *context, uint32_t to, struct cs_buffer *frame);
bool network_should_attach(size_t payload_bytes);
void network_send_attached(void *context,
                           uint32_t to,
                           struct cs_buffer *frame,
                           struct shared *attachment);
void network_send_urgent(void *context, uint32_t to, struct cs_view bytes);
void network_reply(void *context, struct cs_view bytes);
void network_arrive(struct world *world, uint32_t frame_index);
void network_deliver(struct network *network,
                     uint32_t frame_index,
                     struct replica *replica,
                     uint64_t now_ms);
void network_release(struct network *network, uint32_t frame_index);

/* ---- shapes.c ---- */
void shapes_heal(struct world *world);
/* What strikes says whether it did: one node alone has no links. */
bool shapes_partition(struct world *world);
bool shapes_isolate(struct world *world, uint32_t seat);
bool shapes_cut_one_way(struct world *world);
bool shapes_named(struct world *world, uint32_t leader);
const char *shapes_name(uint32_t shape); // NULL: there are no more
void shapes_flap(struct world *world, uint32_t from, uint64_t argument);
/* Liveness: links among the core are whole; the rest is off or half connected. */
void shapes_core(struct world *world, uint32_t core_mask, bool is_half_connected);
void shapes_star(struct world *world, uint32_t hub);
void shapes_line(struct world *world);
/* All but `without` reach a hub, and of each other one direction of some links. */
void shapes_one_way_star(struct world *world, uint32_t hub, uint32_t without);
/* Liveness: this node's links to all others are whole. */
void shapes_join(struct world *world, uint32_t seat);

/* ---- faults.c ---- */
void faults_plan_next(struct world *world);
void faults_strike(struct world *world);
const char *faults_name(uint32_t kind);

/* ---- clients.c ---- */
void clients_reset(struct world *world);
void clients_act(struct world *world, uint32_t client);
void clients_give_up(struct world *world, uint32_t operation);
void clients_deliver(struct world *world, struct node *node, uint32_t operation);
/* The client of this request waits for it no longer. */
void clients_cancel(struct world *world, struct node *node, uint32_t operation);
void clients_answer(struct world *world,
                    struct node *node,
                    uint64_t id,
                    const struct response *reply);
void clients_lose_node(struct world *world, const struct node *node);
/* Liveness: a fresh write of this node's own client. */
void clients_probe(struct world *world, struct node *node);

/* ---- workload.c ---- */
void workload_note_invoked(struct world *world, struct sim_operation *operation);
void workload_note_answered(struct world *world, const struct sim_operation *operation);
void workload_note_asked(struct world *world,
                         const struct sim_operation *operation,
                         bool is_replay);

/* ---- judge.c ---- */
void judge_reset(struct judge *judge);
void judge_fini(struct judge *judge);
void judge_append(struct world *world, struct node *node);
void judge_durable(struct world *world, struct node *node, uint64_t token);
/* The node number under which it draws ballots. */
uint32_t judge_own_node(const struct node *node);
/* The first slot at `from` or behind it that is not chosen and known to be lost; 0: none. */
cs_slot
judge_unknown_slot(const struct world *world, const struct node *node, cs_slot from);
void judge_turn(struct world *world, struct node *node);
/* The end: nodes that have applied the same slots have the same state (I8). */
void judge_end(struct world *world);
void judge_trace(struct world *world, struct node *node, const struct paxos_trace *trace);
void judge_acked(struct world *world, struct node *node);
struct ballot_fact *judge_ballot(struct judge *judge, struct paxos_ballot ballot);

/* Extends the chosen log by the slots that a quorum has voted for under this ballot (I2). */
void judge_chosen(struct world *world,
                  const struct node *node,
                  const struct ballot_fact *fact);
/* The last slot that was chosen under a smaller ballot. */
cs_slot judge_chosen_before(const struct judge *judge, struct paxos_ballot ballot);

/* ---- configs.c ---- */

uint32_t configs_count(uint32_t mask);
bool configs_is_quorum(const struct paxos_config *config, uint32_t seats);
/* Mask with the seat of this directory, if it is a member. */
uint32_t configs_seats_of(const struct paxos_config *config, struct paxos_id incarnation);
bool configs_gives_vote(const struct paxos_config *config, struct paxos_id incarnation);
/* Mask of the seats that have another directory, or the same one in another role. */
uint32_t configs_differences(const struct paxos_config *left,
                             const struct paxos_config *right);
/* Phase 1 has ended. Returns the ballot whose Config this one changes, or NULL. */
const struct ballot_fact *configs_note_leading(struct world *world,
                                               struct ballot_fact *fact,
                                               const struct paxos_config *config);
/* A member's disk has this ballot as `accepted`, beside this Config. */
void configs_note_accepted(struct world *world,
                           struct ballot_fact *fact,
                           uint32_t seat,
                           const struct paxos_config *config);
/* True if a later leader may still go on with this ballot's Config. */
bool configs_is_live(const struct judge *judge, const struct ballot_fact *fact);

/* ---- claims.c ---- */
/* Answers the frame's type: FRAME_TYPES of them. */
uint32_t
claims_judge(struct world *world, struct node *node, uint32_t to, struct cs_view bytes);

/* ---- monitoring.c: ports ---- */
void monitoring_begun(void *context,
                      const struct paxos_settings *settings,
                      const struct paxos_recovered *recovered,
                      const struct paxos_core *core);
void monitoring_stepped(void *context,
                        const struct paxos_core *core,
                        const struct paxos_event *event,
                        const struct paxos_effects *effects,
                        const struct paxos_view *view);

/* ---- lag.c ---- */
/* A write or a linearizable read has been answered with this revision. */
void lag_note_acked(struct world *world, uint64_t revision);
void lag_note_new_clock(struct world *world, const struct node *node);
/* The node shows this revision, and reports this lag with it. */
void lag_judge(struct world *world,
               const struct node *node,
               uint64_t revision,
               uint64_t lag_ms);

/* ---- readiness.c ---- */
void readiness_note_turn(struct world *world, struct node *node);
void readiness_judge_answer(struct world *world,
                            struct node *node,
                            const struct sim_operation *operation);

/* ---- liveness.c ---- */
const char *liveness_name(uint32_t shape); // NULL: there are no more
void liveness_begin(struct world *world);
/* The node's seat was given to another directory. */
void liveness_note_replaced(struct world *world, const struct node *node);
/* After each turn: how long until there is a leader. */
void liveness_note(struct world *world);
/* These two return false if the seed's times are not judged, and a goal is not reached yet. */
bool liveness_judge(struct world *world);
bool liveness_end(struct world *world);
void liveness_trace(struct world *world,
                    const struct node *node,
                    const struct paxos_trace *trace);

#endif
