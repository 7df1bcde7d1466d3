/*
 * times_file.h - carries the timeline (engine/service/times/timeline.h) over a restart. The file is
 * optional: a failure only leaves a gap, and a warning in the log.
 *
 * Thread: the engine's, and main once that has ended. A task writes the file.
 */
#ifndef CONSENS_NODE_START_TIMES_FILE_H
#define CONSENS_NODE_START_TIMES_FILE_H

#include "node/datadir/small_writer.h"

struct engine;

struct times_file { // starts as zero
    struct small_writer writer;
    uint64_t due_ms; // no write starts before then
};

void times_file_load(struct engine *engine);
/* Call it in each turn. It never waits for the disk. */
void times_file_tick(struct engine *engine, uint64_t now_ms);
/* Waits for the task. Saves if the node has run, and has ended without a halt or a disk failure. */
void times_file_save(struct engine *engine);

#endif
