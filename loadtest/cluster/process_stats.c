#include "loadtest/cluster/process_stats.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/*
 * Reads fields 14, 15 and 24 of /proc/PID/stat. It counts from the last parenthesis, because the
 * process name may contain spaces and parentheses.
 */
static bool read_stat(int pid, uint64_t *out_ticks, uint64_t *out_rss_kb)
{
    enum { FIELD_USER = 12, FIELD_SYSTEM = 13, FIELD_RSS = 22, TEXT_BYTES = 1024 };
    char path[64];
    char text[TEXT_BYTES];
    (void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
    FILE *file = pid > 0 ? fopen(path, "r") : nullptr;
    if (file == nullptr) {
        return false;
    }
    size_t bytes = fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    text[bytes] = '\0';
    const char *at = strrchr(text, ')');
    *out_ticks = 0;
    for (int field = 2; at != nullptr && field <= FIELD_RSS + 1; field++) {
        at = strchr(at, ' ');
        at = at == nullptr ? nullptr : at + 1;
        uint64_t number = at == nullptr ? 0 : strtoull(at, nullptr, 10);
        if (field == FIELD_USER + 1 || field == FIELD_SYSTEM + 1) {
            *out_ticks += number;
        } else if (field == FIELD_RSS + 1) {
            *out_rss_kb = number * (uint64_t)sysconf(_SC_PAGESIZE) / 1024;
        }
    }
    return at != nullptr;
}

void process_stats_start(struct process_stats *stats, int pid)
{
    uint64_t rss_kb = 0;
    memset(stats, 0, sizeof *stats);
    stats->pid = pid;
    if (!read_stat(pid, &stats->sampled_ticks, &rss_kb)) {
        stats->sampled_ticks = 0;
    }
}

void process_stats_sample(struct process_stats *stats, int pid)
{
    uint64_t ticks = 0;
    uint64_t rss_kb = 0;
    if (!read_stat(pid, &ticks, &rss_kb)) {
        return;
    }
    if (pid != stats->pid) {
        stats->pid = pid;
        stats->sampled_ticks = 0;
    }
    stats->ticks += ticks > stats->sampled_ticks ? ticks - stats->sampled_ticks : 0;
    stats->sampled_ticks = ticks;
    stats->rss_kb = rss_kb;
    stats->rss_kb_max = rss_kb > stats->rss_kb_max ? rss_kb : stats->rss_kb_max;
}

double process_stats_cpu_seconds(const struct process_stats *stats)
{
    return (double)stats->ticks / (double)sysconf(_SC_CLK_TCK);
}
