/*
 * states.h - the exports that `rollback` and `undo` compare. They are files in key order, so they
 * may be larger than memory, and have no name until they are saved in a private directory:
 *
 *   wanted.jsonl   the state to go back to
 *   before.jsonl   the state that it replaces
 *   progress       little-endian u64: a digest of the range and both files, done_count, cluster;
 *                  then for each key of the two files the revision in which the command has
 *                  written it, STATES_IN_DOUBT, or 0. Zeros at the end may be missing
 *
 * Functions that return an int return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_STATES_H
#define CONSENS_CLI_ROLLBACK_STATES_H

#include "cli/import/import_fields.h"
#include "cli/output.h"

#define STATES_IN_DOUBT UINT64_MAX // the write may have been sent

// The first two are saved. Without STATE_NOW, STATE_BEFORE is the current state.
enum state_id { STATE_WANTED, STATE_BEFORE, STATE_NOW, STATE_COUNT };

struct export_reader {
    struct input input;
    struct import_file file;
    struct import_fields fields;
    struct import_key next; // its key is empty at the end
    bool has_next;
};

struct states { // zero at first, except for `remote` and `cluster`
    const struct remote
        *remote;      // the cluster and the range, without a revision or a backup
    uint64_t cluster; // canvass_identify()
    struct export_reader readers[STATE_COUNT];
    char directory[OUTPUT_PATH_BYTES];
    FILE *progress;      // NULL: they are not saved
    uint64_t done_count; // keys of the first two states that earlier runs have passed
};

/* Exports the backup, or else the current state. */
int states_export(struct states *states, enum state_id id, const char *backup);
/* Revision 0 has no keys. */
int states_export_past(struct states *states, enum state_id id, uint64_t revision);
/* Opens saved states, unless they have changed or are those of another range or cluster. */
int states_load(struct states *states, const char *directory);
/* True if another cluster responds now, for which states_load() would refuse them. */
bool states_is_cluster_replaced(const struct states *states);
/*
 * Fills the first two states with only the keys that the command of this directory has written, in
 * the opposite direction. A write in doubt has revision 0. Rewind them before the first key.
 */
int states_load_inverse(struct states *states, const char *directory);

/* Returns CLI_CONTINUE and the next key as each state has it: all zero if it is missing there. The
 * views are valid until the next call. CLI_OK: no key is left. */
int states_take(struct states *states, struct import_key out_keys[STATE_COUNT]);
void states_rewind(struct states *states);
uint64_t states_percent_taken(const struct states *states);

/* Both are durable on return. The second does nothing unless the states are saved. */
int states_save(struct states *states);
int states_note_progress(struct states *states, uint64_t done_count);
/* Becomes durable, or fails, with the next states_note_progress(). */
void states_note_write(struct states *states, uint64_t index, uint64_t revision);
void states_fini(struct states *states);

#endif
