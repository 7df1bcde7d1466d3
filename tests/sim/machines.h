/*
 * machines.h - the machines of the later worlds: the real replica, log and snapshots over
 * simulated disks and a network that loses and delays frames (wiring.c). A machine has a name and
 * an address, takes its seat when it starts, and reaches others only by the replica's routes.
 *
 * The nodes of world.h cannot serve here: their judges follow one cluster with a machine a seat.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_MACHINES_H
#define CONSENS_TESTS_SIM_MACHINES_H

#include "sim/world.h"

enum {
    MACHINES_MAX = 10,
    MACHINES_TURN_MS = 5,
    MACHINE_FRAMES_MAX = 1024, // on their way to one machine; further ones are lost
    MACHINE_TASKS_MAX = 64,    // snapshot orders, or reads of the log, of one turn
};

#define WALL_US (1800000000 * SECOND) // the wall clock when a seed begins

struct machine_frame {
    uint64_t at_us;
    uint32_t from;      // index of the machine
    uint64_t from_life; // a reply reaches only this process
    uint64_t to_life;   // of a reply; otherwise 0
    struct cs_buffer bytes;
};

struct machine_order {
    struct snapshot_order order;
    struct cs_buffer data;
};

enum machine_defect { // it still replies to heartbeats
    MACHINE_SOUND = 0,
    MACHINE_LAGGING, // no entries and no snapshot reach it
    MACHINE_FULL,    // its disk says so, and takes only `commits_left` more commits
    MACHINE_STUCK,   // its disk finishes nothing
    MACHINE_DEFECTS,
};

struct machine {
    struct machines *machines;
    char name[MEMBER_NAME_BYTES];
    uint32_t address; // at which it listens, from 1; 0: nowhere
    struct address_book
        settings;       // what its file or --join=URL gives; its own card is advertised
    bool joins;         // --join
    bool is_replica;    // --replica
    uint32_t seat;      // of its last start
    uint32_t next_seat; // after PAXOS_HALT_NEW_INDEX; otherwise PAXOS_MEMBERS_MAX
    struct home home;   // of its last start
    uint64_t life;      // rises with each start
    struct paxos_id incarnation;        // of its last start
    uint32_t routes[PAXOS_MEMBERS_MAX]; // addresses, by seat; 0: none
    uint32_t cut;                       // mask: machines that its frames do not reach
    bool needs_dialer; // its reply is lost once the receiver has closed the connection
    const struct machine_frame *frame; // that it is handling
    uint64_t paused_until_us;
    enum machine_defect defect;
    uint32_t commits_left;
    bool fails_in_commit; // its power, in the next one
    uint64_t start_at_us; // while it is down; NEVER: it stays down
    struct sim_disk *disk;
    struct files files;
    struct wal *wal;
    struct snapshot_worker *keeper;
    struct replica *replica; // NULL: down
    struct service *service;
    struct monitor *monitor;
    struct cs_buffer book;     // not written yet
    struct cs_buffer records;  // not written yet
    struct wal_base next_base; // slot 0: none
    struct machine_frame frames[MACHINE_FRAMES_MAX];
    uint32_t frame_count;
    struct machine_order orders[MACHINE_TASKS_MAX];
    uint32_t order_count;
    struct log_read reads[MACHINE_TASKS_MAX];
    uint32_t read_count;
};

struct machine_hooks { // all but `answer` are optional
    void *context;
    // Also gets the events of watches.
    void (*answer)(void *context,
                   const struct machine *machine,
                   const struct response *reply);
    // After each step of the core. With it, the monitor judges the step, too.
    void (*stepped)(void *context,
                    struct machine *machine,
                    const struct paxos_core *core,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view);
    // The disk has all that the core has.
    void (*stored)(void *context, struct machine *machine);
    // In each turn: writes `records`, in place of the commit that takes no time.
    void (*run_log)(void *context, struct machine *machine);
    // When a frame between the machines with these indexes has left; NEVER: it is lost.
    uint64_t (*transmit)(void *context,
                         uint32_t from,
                         uint32_t to,
                         bool is_urgent,
                         size_t bytes);
    // The process has ended. True: the hook has decided what follows.
    bool (*halted)(void *context, struct machine *machine, uint32_t halt);
    // These two replace the built-in start, and the restart at the end of a turn.
    void (*start)(void *context, struct machine *machine);
    void (*watch)(void *context, struct machine *machine);
};

struct machines {
    struct world *world; // for time, the transcript and violations
    struct random random;
    uint32_t count;       // of founders
    bool is_calm;         // no frame is lost or late
    bool is_quick;        // each frame and each commit takes one turn
    bool are_servers;     // they have the sizes and timers of server.h
    bool adopts;          // members may start as adopted directories (M8)
    const char *etcd_url; // NULL: they do not offer etcd's API
    uint32_t idle_heartbeat_ms;
    uint32_t patience_min_ms;
    uint64_t snapshot_slots;
    uint64_t segment_bytes;
    uint64_t ring_bytes; // 0: the usual size
    uint32_t eager_slots_max;
    uint32_t window_entries; // at most 16, unless they are servers
    struct machine at[MACHINES_MAX];
    struct machine_hooks hooks;
};

/* Begins a seed: time 0, no violation, an empty history. */
void machines_reset_world(struct world *world, uint64_t seed, bool is_tracing);
/* Empty disks. The first `count` machines are founders, and start with their first turn. */
void machines_init(struct machines *machines, struct world *world, uint32_t count);
void machines_fini(struct machines *machines);
/* Moves the world's time on by MACHINES_TURN_MS, and gives each machine a turn. */
void machines_turn(struct machines *machines);

struct paxos_id machines_draw_id(struct machines *machines);
/* The power fails, if the machine is up. It starts again after `down_us`. */
void machine_crash(struct machine *machine, uint64_t down_us);

/* Only its process ends. */
void machine_kill(struct machine *machine, uint64_t down_us);
/* Likewise, once it has written its book and its records. */
void machine_stop(struct machine *machine, uint64_t down_us);

/* The steps of a start, for the hook. It opens the log, and sets the book and the member count. */
struct wal_settings machine_draw_log_settings(struct machine *machine);
struct replica_settings machine_draw_settings(struct machine *machine,
                                              const struct wal_recovery *recovery);
void machine_run(struct machine *machine,
                 const struct replica_settings *settings,
                 const struct wal_recovery *recovery);

/* Begins or ends a defect. */
void machine_impair(struct machine *machine, enum machine_defect defect);

/* Name, address and seat, for the transcript. Valid until two calls later. */
const char *machine_label(const struct machine *machine);

/* ---- server.c ---- */

/* After machines_init(): sound disks and links, and the server's sizes and timers. */
void machines_make_servers(struct machines *machines);
/* Applies the world's sizes and heartbeat. */
void machines_adjust_settings(const struct machines *machines,
                              struct replica_settings *settings);

/* ---- wiring.c ---- */

/* Gives the machine the name, address and settings of this founder. */
void wiring_list_founders(struct machine *machine, uint32_t seat);
/* Gives it the settings of --join=URL with the members that `known` has. */
void wiring_list_members(struct machine *machine, const struct machine *known);
/* If its settings list the other machine, they get its present address. */
void wiring_edit_settings(struct machine *machine, const struct machine *moved);
/* Its settings list the other machine at this seat, whether or not they did before. */
void wiring_list_peer(struct machine *machine, const struct machine *peer, uint32_t seat);
/* Moves its own entry to the seat that it was given, which frees the old one for a peer. */
void wiring_follow_seat(struct machine *machine);
/* The running machine records a clean stop in its book. */
void wiring_note_stop(struct machine *machine);
/* Sets the address that it tells the others. */
void wiring_advertise(struct machine *machine, uint32_t address);
/* A start: sets the seat and the book, by disk and settings. Returns settings.member_count. */
uint32_t wiring_open_book(struct machine *machine,
                          const struct paxos_config *config,
                          struct address_book *out_book);
/* The number of the machine at an address; 0 for "". */
uint32_t wiring_number_of(const char *address);
/* A replica's callbacks. */
void wiring_route(void *context, uint32_t seat, const char *name, const char *address);
void wiring_send(void *context, uint32_t seat, struct cs_buffer *frame);
void wiring_send_urgent(void *context, uint32_t seat, struct cs_view frame);
void wiring_reply(void *context, struct cs_view frame);
/* Hands over the frames that are due. */
void wiring_deliver(struct machine *machine);
void wiring_close(struct machine *machine);

#endif
