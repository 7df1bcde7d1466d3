/*
 * starting.h - takes a node through the phases of node/start/decision/table.h: it gathers the facts
 * of each, takes a step, and does what the plan says.
 *
 * Thread: main for the first two phases and between runs; the engine thread for the rest.
 */
#ifndef CONSENS_NODE_START_STARTING_H
#define CONSENS_NODE_START_STARTING_H

#include "node/start/disk_facts.h"

struct engine;

struct starting { // begins as zero, and lasts as long as the process
    struct disk_facts found;
    enum start_action next; // is done before the log is opened
    struct wal_base
        received; // the peer's snapshot, for DO_TAKE_SNAPSHOT and DO_TAKE_FETCHED
    bool may_found;
    bool is_renamed;         // for the recovery of this run (Z18)
    struct settings renamed; // from then on; before, it has no nodes
    bool has_new_index;      // the next run takes the own index of `address_book` (Z6)
    struct address_book address_book;
    struct error warnings[START_WARNINGS]; // for the status; "": none
    bool is_order_refused;                 // the warning of bootstrap is final
    uint64_t watch_ms;                     // of the next regular step
    uint64_t orders_from_ms; // earlier orders may have waited in a socket (X10)
    // While the node runs on a stage (Z14):
    struct paxos_id former; // the cluster of the old files
    struct files old_files; // read-only: `consens recover` may read them meanwhile
    struct settings staged;
};

static inline bool starting_has(const struct starting *starting, enum start_fact fact)
{
    return starting->found.peer_facts.start.facts[fact];
}

/* Begins a run. Its settings are then in found.peer_facts. `settings` must outlive the process. */
enum engine_exit starting_look(struct starting *starting,
                               const struct settings *settings,
                               struct error *out_error);
/* Once the directory is locked. */
enum engine_exit starting_lock(struct engine *engine, struct error *out_error);
/* Before the log is opened: replaces the files, if that is due. It may take minutes. */
enum engine_exit starting_prepare(struct engine *engine, struct error *out_error);
/*
 * Once the log is open: fills in the members' layout. With --join=URL this may block for a while.
 */
enum engine_exit starting_choose_index(struct engine *engine, struct error *out_error);
/* The id for a cluster that this node founds now. Only an order to begin empty has a `jump`. */
struct paxos_id starting_draw_cluster_id(const struct engine *engine, uint64_t jump);
/* Before the first turn of a run. */
void starting_resume(struct engine *engine);
/* The engine has not run for that long. */
void starting_note_gap(struct starting *starting, uint64_t gap_ms);
/* After each turn. It may set the engine's exit code. */
void starting_watch(struct engine *engine, uint64_t now_ms);
/* The core has found that the node is no member. True: it must restart, and not exit. */
bool starting_rejoins(struct starting *starting);
/*
 * Ends a run, once its log is closed. It changes no file, and only notes what the next run must do:
 * if none follows, the node is as after a crash. False: the disk has failed, which is logged.
 */
[[nodiscard]] bool starting_end(struct engine *engine);

#endif
