#include "protocol/wire/process_metrics.h"

#include "base/limits/resources.h"
#include "protocol/wire/exposition.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

struct process_memory process_memory_now(void)
{
    unsigned long long virtual_pages = 0;
    unsigned long long resident_pages = 0;
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    FILE *file = fopen("/proc/self/statm", "re");
    if (file != nullptr) {
        // NOLINTNEXTLINE(cert-err34-c): the kernel's numbers fit
        if (fscanf(file, "%llu %llu", &virtual_pages, &resident_pages) != 2) {
            virtual_pages = resident_pages = 0;
        }
        (void)fclose(file);
    }
    return (struct process_memory){virtual_pages * page_bytes,
                                   resident_pages * page_bytes};
}

static void write_memory(struct cs_buffer *out)
{
    const struct process_memory memory = process_memory_now();
    if (memory.resident_bytes != 0) {
        metric_write_gauge(out, "process_virtual_memory_bytes",
                           "Virtual memory size in bytes.", memory.virtual_bytes);
        metric_write_gauge(out, "process_resident_memory_bytes",
                           "Resident memory size in bytes.", memory.resident_bytes);
    }
}

static const struct dirent *next_item(DIR *directory)
{
    // No other thread uses this stream, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    return readdir(directory); // NOLINT(concurrency-mt-unsafe)
}

static void write_files(struct cs_buffer *out)
{
    struct rlimit limit = {};
    DIR *directory = opendir("/proc/self/fd");
    if (directory != nullptr) {
        uint64_t count = 0;
        for (const struct dirent *item = next_item(directory); item != nullptr;
             item = next_item(directory)) {
            count += item->d_name[0] != '.';
        }
        (void)closedir(directory);
        metric_write_gauge(out, "process_open_fds", "Number of open file descriptors.",
                           count - 1); // excluding this directory
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        metric_write_gauge(out, "process_max_fds",
                           "Maximum number of open file descriptors.", limit.rlim_cur);
    }
}

static uint64_t us_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * 1000000u + (uint64_t)time.tv_usec;
}

static void write_times(struct cs_buffer *out, int64_t started_s)
{
    struct rusage usage = {};
    struct metric cpu = metric_of(out, "counter", "process_cpu_seconds_total",
                                  "Total user and system CPU time spent in seconds.");
    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        metric_add_us(&cpu, nullptr, us_of(usage.ru_utime) + us_of(usage.ru_stime));
    }
    metric_write_gauge(out, "process_start_time_seconds",
                       "Start time of the process since unix epoch in seconds.",
                       (uint64_t)started_s);
}

static void write_refusals(struct cs_buffer *out)
{
    struct metric refusals = metric_of(out, "counter", "consens_limit_refusals_total",
                                       "Refusals and evictions at a limit, by resource.");
    for (uint32_t i = 0; i < RESOURCES; i++) {
        const struct metric_label resource[] = {{"resource", limit_name_of(i)}, {}};
        metric_add(&refusals, resource, limit_refusals_of(i));
    }
}

void process_metrics_write(struct cs_buffer *out, int64_t started_s)
{
    write_refusals(out);
    write_memory(out);
    write_files(out);
    write_times(out, started_s);
}
