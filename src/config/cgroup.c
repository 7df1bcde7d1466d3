/*
 * cgroup.c - finds the memory and CPU limits of a container or service. The node's memory budget
 * and thread counts follow from them, because the machine's totals may be far larger. UINT64_MAX
 * means no limit. `root` is "", except in tests, which supply their own /proc and /sys.
 */
#include "config/cgroup.h"

#include "base/extremes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_BYTES = 4096, LINE_BYTES = 4096, LABEL_BYTES = 24 };

#define GROUPS "/sys/fs/cgroup"

struct controller {
    const char *name;
    const char *top;                               // its usual mount in version 1
    uint64_t (*read_limit)(const char *directory); // UINT64_MAX: none
};

struct limit {
    const char *file;
    const char *label; // precedes the number
};

/*
 * Above memory.high the kernel all but stops the process. Version 1's soft limit is missing on
 * purpose: like memory.low it is a reservation, which a process may exceed.
 */
static const struct limit LIMITS[] = {
    {"memory.max", ""},
    {"memory.high", ""},
    {"memory.limit_in_bytes", ""},
    {"memory.memsw.limit_in_bytes", ""},
    {"memory.stat",
     "hierarchical_memory_limit "}, // also of ancestors outside a container
};

static FILE *open_in(const char *directory, const char *name)
{
    char path[PATH_BYTES];
    bool fits = snprintf(path, sizeof path, "%s/%s", directory, name) < (int)sizeof path;
    return fits ? fopen(path, "re") : nullptr;
}

/* The number after the label at the start of a line. UINT64_MAX: there is none, or it is "max". */
static uint64_t read_number(const char *directory, const struct limit *limit)
{
    char line[LINE_BYTES];
    uint64_t number = 0;
    size_t label_bytes = strlen(limit->label);
    FILE *file = open_in(directory, limit->file);
    if (file == nullptr) {
        return UINT64_MAX;
    }
    while (number == 0 && fgets(line, sizeof line, file) != nullptr) {
        if (strncmp(line, limit->label, label_bytes) == 0) {
            number = strtoull(line + label_bytes, nullptr, 10);
        }
    }
    (void)fclose(file);
    return number > 0 ? number : UINT64_MAX;
}

static uint64_t read_memory(const char *directory)
{
    uint64_t bytes = UINT64_MAX;
    for (size_t i = 0; i < sizeof LIMITS / sizeof LIMITS[0]; i++) {
        bytes = smaller(bytes, read_number(directory, &LIMITS[i]));
    }
    return bytes;
}

/*
 * Returns one group's CPU quota in cores, rounded up. Version 2 has "QUOTA PERIOD" in one file.
 * Version 1 writes -1 for no quota.
 */
static uint64_t read_cores(const char *directory)
{
    char label[LABEL_BYTES];
    uint64_t quota =
        smaller(read_number(directory, &(struct limit){"cpu.max", ""}),
                read_number(directory, &(struct limit){"cpu.cfs_quota_us", ""}));
    (void)snprintf(label, sizeof label, "%llu ", (unsigned long long)quota);
    uint64_t period =
        smaller(read_number(directory, &(struct limit){"cpu.max", label}),
                read_number(directory, &(struct limit){"cpu.cfs_period_us", ""}));
    return larger(quota, period) == UINT64_MAX ? UINT64_MAX : (quota - 1) / period + 1;
}

/*
 * A limit also applies to all descendant groups. In a container the path may be the host's: then
 * only the top directory exists, and it is the container's own.
 */
static uint64_t climb(const struct controller *controller,
                      const char *root,
                      const char *top,
                      const char *group)
{
    char path[PATH_BYTES];
    uint64_t least = UINT64_MAX;
    if (snprintf(path, sizeof path, "%s%s%s/", root, top, group) >= (int)sizeof path) {
        return least;
    }
    char *below = path + strlen(root) + strlen(top);
    for (char *slash = nullptr; (slash = strrchr(below, '/')) != nullptr;) {
        *slash = '\0';
        least = smaller(least, controller->read_limit(path));
    }
    return least;
}

/* True if the list, as in "cpu,memory", has the controller. */
static bool has_controller(const char *controllers, const char *name)
{
    size_t bytes = strlen(name);
    for (const char *at = controllers; at != nullptr; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, name, bytes) == 0 && (at[bytes] == ',' || at[bytes] == '\0')) {
            return true;
        }
    }
    return false;
}

/*
 * Returns the smallest limit of the group and its ancestors in all mounts of this type. A hierarchy
 * may be mounted anywhere, and a mount may show only the subtree of one group.
 */
static uint64_t climb_mounts(const struct controller *controller,
                             const char *root,
                             const char *wanted_type,
                             const char *group)
{
    char line[LINE_BYTES];
    char subtree[LINE_BYTES];
    char top[LINE_BYTES];
    uint64_t least = UINT64_MAX;
    FILE *file = open_in(root, "proc/self/mountinfo");
    if (file == nullptr) {
        return least;
    }
    while (fgets(line, sizeof line, file) != nullptr) {
        if (strstr(line, wanted_type) == nullptr ||
            sscanf(line, "%*s %*s %*s %4095s %4095s", subtree, top) != 2) {
            continue;
        }
        size_t skipped = strcmp(subtree, "/") == 0 ? 0 : strlen(subtree);
        if (strncmp(group, subtree, skipped) == 0 &&
            (group[skipped] == '/' || group[skipped] == '\0')) {
            least = smaller(least, climb(controller, root, top, group + skipped));
        }
    }
    (void)fclose(file);
    return least;
}

/*
 * Returns the limit that follows from one line of /proc/self/cgroup, NUMBER:CONTROLLERS:PATH. In
 * cgroup v2 CONTROLLERS is empty.
 */
static uint64_t
find_limit(const struct controller *controller, const char *root, char *line)
{
    char *controllers = strchr(line, ':');
    char *group = controllers != nullptr ? strchr(controllers + 1, ':') : nullptr;
    if (group == nullptr) {
        return UINT64_MAX;
    }
    *group++ = '\0';
    controllers++;
    group[strcspn(group, "\n")] = '\0';
    if (controllers[0] == '\0') {
        return smaller(climb(controller, root, GROUPS, group),
                       climb_mounts(controller, root, " - cgroup2 ", group));
    }
    if (has_controller(controllers, controller->name)) {
        return smaller(climb(controller, root, controller->top, group),
                       climb_mounts(controller, root, " - cgroup ", group));
    }
    return UINT64_MAX;
}

/* A process can be in hierarchies of both versions at once, and the strictest limit applies. */
static uint64_t find_smallest(const struct controller *controller, const char *root)
{
    char line[LINE_BYTES];
    uint64_t least = UINT64_MAX;
    FILE *file = open_in(root, "proc/self/cgroup");
    while (file != nullptr && fgets(line, sizeof line, file) != nullptr) {
        least = smaller(least, find_limit(controller, root, line));
    }
    if (file != nullptr) {
        (void)fclose(file);
    }
    return least;
}

uint64_t cgroup_memory_bytes(const char *root)
{
    const struct controller memory = {"memory", GROUPS "/memory", read_memory};
    uint64_t kibibytes = read_number(root, &(struct limit){"proc/meminfo", "MemTotal:"});
    uint64_t bytes = kibibytes != UINT64_MAX ? kibibytes * 1024 : UINT64_MAX;
    bytes = smaller(bytes, find_smallest(&memory, root));
    return bytes != UINT64_MAX ? bytes : 0;
}

uint64_t cgroup_count_cores(const char *root)
{
    return find_smallest(&(struct controller){"cpu", GROUPS "/cpu", read_cores}, root);
}
