#include "support/disk_parts.h"

#include "base/check.h"
#include "base/extremes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- power and faults -------------------------------------------------------------- */

static bool strikes(struct fault *fault, enum sim_disk_call kind)
{
    if (!fault->is_armed || (fault->kind != SIM_DISK_ANY && fault->kind != kind)) {
        return false;
    }
    if (fault->after_calls > 0) {
        fault->after_calls--;
        return false;
    }
    fault->is_armed = false;
    fault->has_struck = true;
    return true;
}

enum fate disk_begin_call(struct sim_disk *disk, enum sim_disk_call kind)
{
    if (disk->is_off) {
        return FATE_IS_OFF;
    }
    disk->counters.calls++;
    if (disk->is_crash_armed) {
        if (disk->crash_after == 0) {
            disk->is_crash_armed = false;
            disk->is_off = true;
            return FATE_LOSE_POWER;
        }
        disk->crash_after--;
    }
    return strikes(&disk->fault, kind) ? FATE_FAIL : FATE_DO;
}

int disk_error_of(const struct sim_disk *disk, enum fate fate)
{
    bool is_named_error = fate == FATE_FAIL && disk->fault.error > 0;
    return is_named_error ? -disk->fault.error : -EIO;
}

static void close_handles(struct sim_disk *disk)
{
    for (size_t i = 0; i < disk->handle_count; i++) {
        if (disk->handles[i].inode != NONE) {
            disk->store.inodes[disk->handles[i].inode]->handle_count--;
        }
    }
    disk->handle_count = 0;
}

void sim_disk_crash(struct sim_disk *disk)
{
    disk->is_off = false;
    disk->is_crash_armed = false;
    disk->keeps_cache = false;
    disk->fault = (struct fault){0};
    close_handles(disk);
    disk_store_crash(&disk->store);
}

void sim_disk_restart(struct sim_disk *disk)
{
    if (disk->is_off && !disk->keeps_cache) {
        sim_disk_crash(disk);
    }
    disk->is_off = false;
    disk->is_crash_armed = false;
    disk->keeps_cache = false;
    disk->fault = (struct fault){0};
    close_handles(disk);
}

void sim_disk_crash_after(struct sim_disk *disk, uint64_t call_count)
{
    disk->is_crash_armed = true;
    disk->crash_after = call_count;
    disk->keeps_cache = false;
}

void sim_disk_end_after(struct sim_disk *disk, uint64_t call_count)
{
    sim_disk_crash_after(disk, call_count);
    disk->keeps_cache = true;
}

bool sim_disk_is_off(const struct sim_disk *disk)
{
    return disk->is_off;
}

bool sim_disk_has_ended(const struct sim_disk *disk)
{
    return disk->is_off && disk->keeps_cache;
}

void sim_disk_fail_next(struct sim_disk *disk,
                        enum sim_disk_call kind,
                        uint64_t after_calls,
                        int error)
{
    disk->fault = (struct fault){.is_armed = true,
                                 .kind = kind,
                                 .after_calls = after_calls,
                                 .error = error};
}

bool sim_disk_has_failed(const struct sim_disk *disk)
{
    return disk->fault.has_struck;
}

/* ---- the calls --------------------------------------------------------------------- */

static struct handle *find_handle(struct sim_disk *disk, int id)
{
    for (size_t i = 0; i < disk->handle_count; i++) {
        if (disk->handles[i].id == id && disk->handles[i].inode != NONE) {
            return &disk->handles[i];
        }
    }
    return NULL;
}

/* NULL: a handle from before a restart. */
static struct inode *inode_of(struct sim_disk *disk, int id)
{
    const struct handle *handle = find_handle(disk, id);
    return handle == NULL ? NULL : disk->store.inodes[handle->inode];
}

int disk_add_handle(struct sim_disk *disk, int inode)
{
    size_t at = 0;
    while (at < disk->handle_count && disk->handles[at].inode != NONE) {
        at++;
    }
    if (at == disk->handle_count) {
        size_t count = disk->handle_count + 1;
        disk->handles = disk_store_grow(disk->handles, count, sizeof *disk->handles);
        disk->handle_count = count;
    }
    disk->handles[at] = (struct handle){.id = ++disk->last_handle_id, .inode = inode};
    disk->store.inodes[inode]->handle_count++;
    return disk->handles[at].id;
}

static int close_file(void *context, int handle)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_CLOSE);
    if (fate == FATE_IS_OFF || fate == FATE_LOSE_POWER) {
        return disk_error_of(disk, fate);
    }
    struct handle *closed = find_handle(disk, handle);
    if (closed == NULL) {
        return -EBADF;
    }
    disk->store.inodes[closed->inode]->handle_count--;
    closed->inode = NONE; // also when the close fails, as on Linux
    return fate == FATE_DO ? 0 : disk_error_of(disk, fate);
}

static int64_t
read_at(void *context, int handle, void *data, size_t bytes, uint64_t offset)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_READ);
    if (fate != FATE_DO) {
        return fate == FATE_FAIL ? disk_error_of(disk, fate)
                                 : -ENXIO; // no single sector's
    }
    CHECK(offset % PAGE_BYTES == 0);
    CHECK(bytes % PAGE_BYTES == 0);
    CHECK((uintptr_t)data % FILES_ALIGN_BYTES == 0);
    const struct inode *inode = inode_of(disk, handle);
    if (inode == NULL) {
        return -EBADF;
    }
    uint64_t there = offset < inode->cache_bytes ? inode->cache_bytes - offset : 0;
    size_t taken = bytes < there ? bytes : (size_t)there;
    for (size_t at = 0; at < taken; at += PAGE_BYTES) {
        size_t index = (size_t)(offset + at) / PAGE_BYTES;
        size_t part = taken - at < PAGE_BYTES ? taken - at : PAGE_BYTES;
        const struct page *page = index < inode->page_count ? inode->pages[index] : NULL;
        if (page != NULL && (page->rotten & ~page->dirty) != 0) {
            return -EIO;
        }
        if (page != NULL) {
            memcpy((uint8_t *)data + at, page->cache, part);
        } else {
            memset((uint8_t *)data + at, 0, part);
        }
    }
    disk->counters.bytes_read += taken;
    return (int64_t)taken;
}

static void put_span(struct sim_disk *disk,
                     struct inode *inode,
                     const struct span *span,
                     size_t taken,
                     bool is_any)
{
    disk_store_write(&disk->store, inode, span, taken, is_any);
    disk->counters.bytes_written += taken;
}

/* A write that does not do what it should: some of it may have happened. */
static int64_t write_partly(struct sim_disk *disk,
                            struct inode *inode,
                            const struct span *span,
                            enum fate fate,
                            bool is_through)
{
    if (fate == FATE_FAIL && disk->fault.error == SIM_DISK_SHORT_WRITE) {
        uint64_t sectors =
            disk_store_draw_below(&disk->store, span->bytes / SIM_DISK_SECTOR_BYTES);
        size_t taken = (size_t)sectors * SIM_DISK_SECTOR_BYTES;
        put_span(disk, inode, span, taken, false);
        return (int64_t)taken;
    }
    if (fate != FATE_IS_OFF) {
        // Through a page cache the write itself may have been whole: its sync failed.
        bool is_whole = fate == FATE_FAIL && !disk->is_direct && is_through &&
                        disk_store_toss(&disk->store);
        put_span(disk, inode, span, span->bytes, !is_whole);
    }
    return disk_error_of(disk, fate);
}

static int64_t
write_span_at(struct sim_disk *disk, int handle, const struct span *span, bool is_through)
{
    enum fate fate = disk_begin_call(disk, SIM_DISK_WRITE);
    if (fate == FATE_IS_OFF) {
        return -EIO;
    }
    CHECK(span->offset % PAGE_BYTES == 0);
    CHECK(span->bytes % PAGE_BYTES == 0);
    CHECK((uintptr_t)span->data % FILES_ALIGN_BYTES == 0);
    struct inode *inode = inode_of(disk, handle);
    if (inode == NULL) {
        return -EBADF;
    }
    uint64_t end = span->offset + span->bytes;
    disk->counters.writes++;
    disk->counters.syncs += is_through;
    if (end > inode_owned_bytes(inode) &&
        end - inode_owned_bytes(inode) >
            disk_store_free_bytes(&disk->store, disk->capacity_bytes)) {
        return -ENOSPC;
    }
    if (fate != FATE_DO) {
        int64_t result = write_partly(disk, inode, span, fate, is_through);
        if (fate == FATE_FAIL && is_through) {
            // Direct I/O leaves nothing in a cache; a page cache forgets that it owes
            // (fsyncgate).
            disk_store_flush_span(inode, span, disk->is_direct ? FLUSH_ALL : FLUSH_NONE);
        }
        return result;
    }
    put_span(disk, inode, span, span->bytes, false);
    inode->unwritten_bytes = smaller(inode->unwritten_bytes, inode->cache_bytes - end);
    if (is_through) {
        disk_store_flush_span(inode, span, FLUSH_ALL);
    }
    return (int64_t)span->bytes;
}

static int64_t
write_at(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    const struct span span = {.data = data, .bytes = bytes, .offset = offset};
    return write_span_at(disk_of(context), handle, &span, false);
}

static int64_t
write_through(void *context, int handle, const void *data, size_t bytes, uint64_t offset)
{
    const struct span span = {.data = data, .bytes = bytes, .offset = offset};
    return write_span_at(disk_of(context), handle, &span, true);
}

/* A call that fails may have allocated a part. */
static int allocate(void *context, int handle, uint64_t bytes)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_ALLOCATE);
    if (fate == FATE_IS_OFF || (fate == FATE_FAIL && disk->fault.error == EOPNOTSUPP)) {
        return disk_error_of(disk, fate);
    }
    struct inode *inode = inode_of(disk, handle);
    if (inode == NULL) {
        return -EBADF;
    }
    CHECK(inode->cache_bytes == 0 && bytes % PAGE_BYTES == 0);
    if (bytes > disk_store_free_bytes(&disk->store, disk->capacity_bytes)) {
        return -ENOSPC;
    }
    if (fate != FATE_DO) {
        inode->cache_bytes =
            disk_store_draw_below(&disk->store, bytes / PAGE_BYTES) * PAGE_BYTES;
        return disk_error_of(disk, fate);
    }
    inode->cache_bytes = inode->unwritten_bytes = bytes;
    return 0;
}

/* A call that fails may have taken effect. */
static int shrink(void *context, int handle, uint64_t bytes)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_SHRINK);
    if (fate == FATE_IS_OFF) {
        return -EIO;
    }
    struct inode *inode = inode_of(disk, handle);
    if (inode == NULL || inode->handle_count > 1) {
        return inode == NULL ? -EBADF : -EBUSY;
    }
    if (bytes > inode->cache_bytes) { // into reserved space, all of which stays
        CHECK(bytes <= inode->reserved_bytes);
        inode->cache_bytes = bytes;
    } else if (fate == FATE_DO || disk_store_toss(&disk->store)) {
        disk_store_shrink(&disk->store, inode, bytes);
    }
    return fate == FATE_DO ? 0 : disk_error_of(disk, fate);
}

static int reserve(void *context, int handle, uint64_t bytes)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_ALLOCATE);
    if (fate != FATE_DO) {
        return disk_error_of(disk, fate);
    }
    struct inode *inode = inode_of(disk, handle);
    if (inode == NULL) {
        return -EBADF;
    }
    uint64_t owned_bytes = inode_owned_bytes(inode);
    if (bytes > owned_bytes + disk_store_free_bytes(&disk->store, disk->capacity_bytes)) {
        return -ENOSPC;
    }
    inode->reserved_bytes = bytes > owned_bytes ? bytes : owned_bytes;
    return 0;
}

static int sync_file(void *context, int handle)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_SYNC);
    if (fate == FATE_IS_OFF) {
        return -EIO;
    }
    disk->counters.syncs++;
    struct inode *inode = inode_of(disk, handle);
    if (inode == NULL) {
        return -EBADF;
    }
    if (fate == FATE_DO) {
        disk_store_flush(&disk->store, inode, FLUSH_ALL);
        return 0;
    }
    if (fate == FATE_FAIL) {
        disk_store_flush(&disk->store, inode, FLUSH_NONE);
    }
    // When power is lost, what was dirty stays so: the crash decides about it.
    return disk_error_of(disk, fate);
}

static int64_t size_of(void *context, int handle)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_SIZE);
    if (fate != FATE_DO) {
        return disk_error_of(disk, fate);
    }
    const struct inode *inode = inode_of(disk, handle);
    return inode == NULL ? -EBADF : (int64_t)inode->cache_bytes;
}

static uint64_t count_used_bytes(const struct sim_disk *disk)
{
    return minus(disk->volume_bytes,
                 disk_store_free_bytes(&disk->store, disk->capacity_bytes));
}

static int identify(void *context, int handle, struct files_identity *out_place)
{
    struct sim_disk *disk = disk_of(context);
    enum fate fate = disk_begin_call(disk, SIM_DISK_SIZE);
    if (fate != FATE_DO) {
        return disk_error_of(disk, fate);
    }
    uint64_t number = ((const struct disk_view *)context)->directory;
    bool is_top = handle == FILES_DIRECTORY && number == 0;
    const struct inode *inode =
        handle == FILES_DIRECTORY
            ? disk_store_find_directory(&disk->store, &disk->store.cache, number)
            : inode_of(disk, handle);
    if (!is_top && inode == NULL) {
        return -EBADF;
    }
    out_place->id = is_top ? disk->store.place : inode->place;
    out_place->link_count = 1;
    out_place->used_bytes = is_top ? count_used_bytes(disk) : inode_owned_bytes(inode);
    out_place->unwritten_bytes =
        is_top ? 0 : smaller(inode->unwritten_bytes, inode->cache_bytes);
    return 0;
}

static uint64_t free_bytes(void *context)
{
    const struct sim_disk *disk = disk_of(context);
    return disk->says_room ? disk_store_free_bytes(&disk->store, disk->capacity_bytes)
                           : UINT64_MAX;
}

static bool is_direct(void *context)
{
    const struct sim_disk *disk = disk_of(context);
    return disk->is_direct;
}

struct files sim_disk_files(struct sim_disk *disk)
{
    return disk_with_names((struct files){
        .context = &disk->top,
        .close_file = close_file,
        .read_at = read_at,
        .write_at = write_at,
        .write_through = write_through,
        .allocate = allocate,
        .shrink = shrink,
        .reserve = disk->can_reserve ? reserve : NULL,
        .sync_file = sync_file,
        .size_of = size_of,
        .identify = identify,
        .free_bytes = free_bytes,
        .is_direct = is_direct,
    });
}

/* ---- the disk itself --------------------------------------------------------------- */

struct sim_disk *sim_disk_new(uint64_t seed, uint64_t capacity_bytes)
{
    struct sim_disk *disk = disk_store_grow(NULL, 1, sizeof *disk);
    *disk = (struct sim_disk){.top.disk = disk,
                              .volume_bytes = capacity_bytes,
                              .capacity_bytes = capacity_bytes};
    sim_disk_reset(disk, seed);
    return disk;
}

void sim_disk_reset(struct sim_disk *disk, uint64_t seed)
{
    disk_store_reset(&disk->store, seed);
    disk->is_direct = true;
    disk->says_room = false;
    disk->is_off = false;
    disk->is_crash_armed = false;
    disk->keeps_cache = false;
    disk->fault = (struct fault){0};
    disk->counters = (struct sim_disk_counters){0};
    disk->handle_count = 0;
}

void sim_disk_destroy(struct sim_disk **disk)
{
    disk_store_fini(&(*disk)->store);
    disk_store_fini(&(*disk)->image);
    free((*disk)->handles);
    free(*disk);
    *disk = NULL;
}

void sim_disk_set_direct(struct sim_disk *disk, bool is_direct_now)
{
    disk->is_direct = is_direct_now;
}

void sim_disk_set_can_reserve(struct sim_disk *disk, bool can_reserve)
{
    disk->can_reserve = can_reserve;
}

void sim_disk_set_says_room(struct sim_disk *disk, bool says_room)
{
    disk->says_room = says_room;
}

void sim_disk_set_capacity(struct sim_disk *disk, uint64_t capacity_bytes)
{
    disk->capacity_bytes = capacity_bytes;
}

struct sim_disk_counters sim_disk_counters_of(const struct sim_disk *disk)
{
    return disk->counters;
}
