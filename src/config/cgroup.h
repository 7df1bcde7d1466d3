/*
 * cgroup.h - the limits that control groups (v1 or v2) impose on this process.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_CGROUP_H
#define CONSENS_CONFIG_CGROUP_H

#include <stdint.h>

/*
 * The machine's memory, or the smallest limit of this process's group and its ancestors; 0 if
 * unknown. Version 2 hides the limits outside a container. `root` is "", or a directory with its
 * own `proc` and `sys`.
 */
uint64_t cgroup_memory_bytes(const char *root);
/* Likewise the smallest CPU limit, rounded up to whole cores; UINT64_MAX if there is none. */
uint64_t cgroup_count_cores(const char *root);

#endif
