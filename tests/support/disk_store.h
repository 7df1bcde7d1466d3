/*
 * disk_store.h - what a simulated disk is made of: pages, files (inodes), directories,
 * chance. disk.c puts calls, faults and power on top.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SUPPORT_DISK_STORE_H
#define CONSENS_TESTS_SUPPORT_DISK_STORE_H

#include "support/disk.h"

enum {
    PAGE_BYTES = 4096,
    SECTORS_PER_PAGE = PAGE_BYTES / SIM_DISK_SECTOR_BYTES,
    ALL_SECTORS = (1 << SECTORS_PER_PAGE) - 1,
    NONE = -1,
};

struct page {
    uint8_t cache[PAGE_BYTES];
    uint8_t media[PAGE_BYTES];
    uint8_t dirty;     // a bit a sector: in the cache, not yet on the media
    uint8_t rotten;    // a bit a sector: on the media, and cannot be read
    bool is_listed;    // among its inode's dirty pages
    bool is_apart;     // cache and media may differ
    struct page *next; // among the free ones
};

struct inode {
    bool is_used;
    uint64_t directory; // the number of a subdirectory, which copies keep; 0: a file
    uint32_t handle_count;
    uint64_t place; // what files.identify answers: another one in every copy of a file
    uint64_t cache_bytes;     // the file's size
    uint64_t media_bytes;     // the size that a crash is sure to leave
    uint64_t reserved_bytes;  // its space, if that is more than its size
    uint64_t unwritten_bytes; // at its end, since it was allocated
    struct page **pages;      // NULL: reads zero
    size_t page_count;
    size_t *dirty_pages;
    size_t dirty_count;
    size_t dirty_capacity;
};

struct path {
    uint64_t directory; // 0: the data directory
    char text[FILES_NAME_BYTES];
};

struct name {
    struct path path;
    int inode;
};

struct directory { // with the names in its subdirectories
    struct name *names;
    size_t count;
    size_t capacity;
};

enum change_kind { CHANGE_CREATE, CHANGE_RENAME, CHANGE_REMOVE };

struct change { // of the directory, not yet durable
    enum change_kind kind;
    int inode; // CREATE
    struct path from;
    struct path to; // the same, unless it is a RENAME
    bool is_synced;
};

struct disk_store {
    uint64_t random[4];
    uint64_t place; // of the directory
    uint64_t last_place;
    struct page *free_pages;
    struct inode **inodes;
    size_t inode_count;
    struct directory cache; // what open_file() and list() see
    struct directory media; // what a crash is sure to leave
    struct change *changes; // from media to cache, in order
    size_t change_count;
    size_t change_capacity;
};

enum flush { FLUSH_ALL, FLUSH_ANY, FLUSH_NONE };

struct span {
    const uint8_t *data;
    size_t bytes;
    uint64_t offset;
};

/* Empty, with another seed; memory is kept. fini() frees it. */
void disk_store_reset(struct disk_store *store, uint64_t seed);
void disk_store_fini(struct disk_store *store);

/* realloc() that does not fail. */
void *disk_store_grow(void *memory, size_t count, size_t item_bytes);

bool disk_store_toss(struct disk_store *store);
uint64_t disk_store_draw_below(struct disk_store *store, uint64_t bound);

int disk_store_take_inode(struct disk_store *store);

/* Follows SUBDIRECTORY/FILE from the directory in `path`. False: there is no such subdirectory. */
bool disk_store_resolve(const struct disk_store *store,
                        const struct directory *directory,
                        const char *text,
                        struct path *path);
/* NULL: there is no such name. */
struct name *disk_store_find_path(const struct directory *directory,
                                  const struct path *path);
/* Both steps, from the data directory. */
struct name *disk_store_find_name(const struct disk_store *store,
                                  const struct directory *directory,
                                  const char *text);
/* The subdirectory of this number; NULL if it has no name. */
const struct inode *disk_store_find_directory(const struct disk_store *store,
                                              const struct directory *directory,
                                              uint64_t number);
void disk_store_change(struct disk_store *store, const struct change *change);
/* The directory of this number becomes durable as the cache has it. */
void disk_store_sync_directory(struct disk_store *store, uint64_t number);

/*
 * Writes whole sectors into the cache: all of the first `taken` bytes, or of them any
 * subset.
 */
void disk_store_write(struct disk_store *store,
                      struct inode *inode,
                      const struct span *span,
                      size_t taken,
                      bool is_any);
/* Cuts the file in the cache. A crash may keep the old size, with any sectors zeroed. */
void disk_store_shrink(struct disk_store *store, struct inode *inode, uint64_t bytes);
/* The span's dirty sectors are clean afterwards; they reach the media with FLUSH_ALL. */
void disk_store_flush_span(struct inode *inode,
                           const struct span *span,
                           enum flush flush);
/* What was dirty is clean afterwards; how much of it reached the media is `flush`. */
void disk_store_flush(struct disk_store *store, struct inode *inode, enum flush flush);
/* A page to scribble on, made if it was never written. */
struct page *disk_store_page(struct disk_store *store, struct inode *inode, size_t index);

/* What was there is gone; no read of the page succeeds until it is written again. */
void disk_store_rot(struct disk_store *store, struct inode *inode, size_t index);

/* What is left of `capacity_bytes` beside files that a name or a handle leads to. */
static inline uint64_t inode_owned_bytes(const struct inode *inode)
{
    return inode->reserved_bytes > inode->cache_bytes ? inode->reserved_bytes
                                                      : inode->cache_bytes;
}

uint64_t disk_store_free_bytes(const struct disk_store *store, uint64_t capacity_bytes);

/* `to` becomes a disk with the files that `from` has on its media; its chance goes on. */
void disk_store_copy_media(struct disk_store *to, const struct disk_store *from);

/* Directory and files are where they never were: what was copied file by file. */
void disk_store_move(struct disk_store *store);

/* Power is lost and comes back; no handle is open. */
void disk_store_crash(struct disk_store *store);

#endif
