/*
 * readiness.h - tells systemd, and the programs that read etcd's log, that the node has started.
 *
 * Thread: engine only. The state outlasts a restart within the process.
 */
#ifndef CONSENS_NODE_START_READINESS_H
#define CONSENS_NODE_START_READINESS_H

struct engine;

/* Once the data is loaded and the ports are open. */
void readiness_begin(const struct engine *engine);
/* After each turn. */
void readiness_watch(const struct engine *engine);

#endif
