/*
 * audit_file.h - records how far the audit log is written, so that the next start repeats the rest
 * from the log (U30), and warns of lines that are lost.
 *
 *   offset  bytes
 *        0      8  all lines up to this slot are written
 *        8      8  the number of unwritten lines whose slots the log has dropped
 *       16      8  XXH3 of the above, seeded with the directory's incarnation; zeros follow
 *
 * If the file is damaged, all lines of the log are repeated. If it is missing, none are: the
 * directory is new, or comes from a release that has not kept it.
 *
 * Thread: the engine's, and main once that has ended. A task writes the file.
 */
#ifndef CONSENS_NODE_START_AUDIT_FILE_H
#define CONSENS_NODE_START_AUDIT_FILE_H

#include "node/datadir/small_writer.h"

#include <consens/paxos.h>

struct engine;
struct security_stats;

struct audit_mark {
    cs_slot written_slot;
    uint64_t exposed_count; // lines that a crash would lose
};

struct audit_file { // starts as zero
    struct small_writer writer;
    bool is_loaded;
    struct audit_mark saved;
    uint64_t written_count; // of lines, at that time
    uint64_t due_ms;
    uint64_t lost_count;  // as last seen
    uint64_t warn_end_ms; // of the warning about them
};

/* Call it before the replay. Returns the last slot whose lines must not be repeated. */
cs_slot audit_file_load(struct engine *engine);
/* Call it in each turn. It never waits for the disk. */
void audit_file_tick(struct engine *engine, uint64_t now_ms);
/* Call it before a peer's snapshot replaces slots that this node has not applied. */
void audit_file_note_gap(const struct engine *engine);
/* Waits briefly for the queued lines, and then for the file. */
void audit_file_save(struct engine *engine);
void audit_file_describe(const struct engine *engine, struct security_stats *out);

#endif
