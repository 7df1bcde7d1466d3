/*
 * disk_parts.h - the parts of a simulated disk, for disk.c (calls, faults, power),
 * disk_names.c (calls on directories) and disk_rest.c (rot, images, copies).
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SUPPORT_DISK_PARTS_H
#define CONSENS_TESTS_SUPPORT_DISK_PARTS_H

#include "support/disk.h"
#include "support/disk_store.h"

struct fault {
    bool is_armed;
    bool has_struck;
    enum sim_disk_call kind;
    uint64_t after_calls;
    int error;
};

struct handle {
    int id;    // never used twice, so that one from before a restart is known as such
    int inode; // NONE: closed
};

struct disk_view { // the context of a table
    struct sim_disk *disk;
    uint64_t directory;
};

struct sim_disk {
    struct disk_view top; // first, so that the disk itself is a context too
    struct disk_store store;
    struct disk_store image; // of an earlier time
    uint64_t volume_bytes;
    uint64_t capacity_bytes; // the part of the volume that other programs leave
    bool says_room;
    bool can_reserve;
    bool is_direct;
    bool is_off;
    bool is_crash_armed;
    bool keeps_cache; // only the process ends
    uint64_t crash_after;
    struct fault fault;
    struct sim_disk_counters counters;
    struct handle *handles;
    size_t handle_count;
    int last_handle_id;
};

enum fate { FATE_DO, FATE_FAIL, FATE_LOSE_POWER, FATE_IS_OFF };

static inline struct sim_disk *disk_of(void *context)
{
    return ((const struct disk_view *)context)->disk;
}

enum fate disk_begin_call(struct sim_disk *disk, enum sim_disk_call kind);
int disk_error_of(const struct sim_disk *disk, enum fate fate);
int disk_add_handle(struct sim_disk *disk, int inode);

/* Adds the calls on directories to a table. */
struct files disk_with_names(struct files files);
/* The listing may change the directory. */
void disk_list(const struct disk_view *view, const struct files_listing *listing);

#endif
