/*
 * times_file.h - carries the timeline (service/times/timeline.h) over a restart. The file is
 * optional: a failure only leaves a gap, and a warning in the log.
 *
 * Thread: the engine's loads the file; main saves it once the engine has ended.
 */
#ifndef CONSENS_NODE_STARTING_TIMES_FILE_H
#define CONSENS_NODE_STARTING_TIMES_FILE_H

struct engine;

void times_file_load(struct engine *engine);
/* Does nothing unless the node has run, and has ended without a halt or a failure of its disk. */
void times_file_save(struct engine *engine);

#endif
