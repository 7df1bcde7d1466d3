/*
 * process_stats.h - CPU time and memory of server processes, read from /proc.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_CLUSTER_PROCESS_STATS_H
#define CONSENS_LOADTEST_CLUSTER_PROCESS_STATS_H

#include <stdint.h>

struct process_stats {      // of one server, across restarts
    int pid;                // as last sampled; 0: none
    uint64_t sampled_ticks; // the CPU time of that process at the last sample
    uint64_t ticks;         // the total CPU time since process_stats_start()
    uint64_t rss_kb;
    uint64_t rss_kb_max;
};

/* Starts counting from now. The figures stay 0 if the process does not exist. */
void process_stats_start(struct process_stats *stats, int pid);
/* Adds the CPU time since the last sample. A new `pid` means that the server has restarted. */
void process_stats_sample(struct process_stats *stats, int pid);
double process_stats_cpu_seconds(const struct process_stats *stats);

#endif
