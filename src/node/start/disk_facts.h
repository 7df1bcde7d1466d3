/*
 * disk_facts.h - the facts of a start that are on the disk, and the words for its messages.
 *
 * Thread: as in starting.h.
 */
#ifndef CONSENS_NODE_START_DISK_FACTS_H
#define CONSENS_NODE_START_DISK_FACTS_H

#include "node/datadir/inspect.h"
#include "node/datadir/notes.h"
#include "node/start/decision/peer_facts.h"

struct disk_facts {
    struct peer_facts peer_facts;
    struct paxos_id stored_id; // the cluster in the superblock
    struct datadir_name kept;
    struct source_note source;
    struct error successor; // its id, with DISK_REPLACED
    struct error detail;    // of a refusal
    struct error failure;   // of an order
};

/* The facts DISK_* of a settled directory whose log is closed. Returns 0 or an errno. */
int disk_facts_take_disk(struct disk_facts *found, const struct files *files);
/* The same by its path, and the facts of the files around it. It may be missing or in use. */
enum engine_exit disk_facts_take_paths(struct disk_facts *found, struct error *out_error);

/* Writes the note that the plan asks for, if any. Returns 0 or an errno. */
int disk_facts_note(const struct disk_facts *found,
                    const struct files *files,
                    const struct start_plan *plan);
/* Removes the note of force-new-cluster once the flag is gone. Returns 0 or an errno. */
int disk_facts_drop_outlived(const struct disk_facts *found, const struct files *files);

/* `address_book` names the peers, and may be NULL before the node runs. */
enum engine_exit disk_facts_explain(const struct disk_facts *found,
                                    enum start_reason reason,
                                    const struct address_book *address_book,
                                    struct error *out);
/* Appends how an empty node joins a running cluster. */
void disk_facts_add_way_in(const struct settings *settings, struct error *out);

#endif
