/*
 * process_stats.h - processor time and memory of server processes, read from /proc.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_CLUSTER_PROCESS_STATS_H
#define CONSENS_LOADTEST_CLUSTER_PROCESS_STATS_H

#include <stdint.h>

struct process_stats {      // of one server, through restarts
    int pid;                // as last sampled; 0: none
    uint64_t sampled_ticks; // of that process
    uint64_t ticks;         // in all since process_stats_start()
    uint64_t rss_kb;
    uint64_t rss_kb_max;
};

/* Begins to count. A process that is not there counts nothing. */
void process_stats_start(struct process_stats *stats, int pid);
/* The same process, or the one that took its place. */
void process_stats_sample(struct process_stats *stats, int pid);
double process_stats_cpu_seconds(const struct process_stats *stats);

#endif
