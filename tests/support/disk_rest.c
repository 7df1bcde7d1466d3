/*
 * disk_rest.c - a simulated disk at rest: rot, images of an earlier time, copies.
 */
#include "support/disk_parts.h"

#include "base/check.h"

#include <stdlib.h>
#include <string.h>

/* NULL if a process would not find the file, or it is shorter. */
static struct inode *
find_file(const struct sim_disk *disk, const char *name, uint64_t bytes_min)
{
    const struct name *found =
        disk_store_find_name(&disk->store, &disk->store.cache, name);
    struct inode *inode = found != NULL ? disk->store.inodes[found->inode] : NULL;
    return inode != NULL && bytes_min <= inode->cache_bytes ? inode : NULL;
}

bool sim_disk_has_bytes(const struct sim_disk *disk, const char *name, uint64_t bytes)
{
    return find_file(disk, name, bytes) != NULL;
}

bool sim_disk_overwrite(struct sim_disk *disk,
                        const char *name,
                        uint64_t offset,
                        const void *data,
                        size_t bytes)
{
    struct inode *inode = find_file(disk, name, offset + bytes);
    if (inode == NULL) {
        return false;
    }
    size_t part = 0;
    for (size_t done = 0; done < bytes; done += part) {
        size_t at = (size_t)(offset + done) % PAGE_BYTES;
        struct page *page =
            disk_store_page(&disk->store, inode, (size_t)(offset + done) / PAGE_BYTES);
        part = PAGE_BYTES - at < bytes - done ? PAGE_BYTES - at : bytes - done;
        memcpy(page->cache + at, (const uint8_t *)data + done, part);
        memcpy(page->media + at, (const uint8_t *)data + done, part);
    }
    return true;
}

bool sim_disk_make_unreadable(struct sim_disk *disk, const char *name, uint64_t offset)
{
    CHECK(offset % PAGE_BYTES == 0);
    struct inode *inode = find_file(disk, name, offset + 1);
    if (inode == NULL) {
        return false;
    }
    disk_store_rot(&disk->store, inode, (size_t)offset / PAGE_BYTES);
    return true;
}

bool sim_disk_remove(struct sim_disk *disk, const char *name)
{
    const struct name *found =
        disk_store_find_name(&disk->store, &disk->store.cache, name);
    if (found == NULL) {
        return false;
    }
    const struct change change = {.kind = CHANGE_REMOVE,
                                  .from = found->path,
                                  .to = found->path};
    disk_store_change(&disk->store, &change);
    disk_store_sync_directory(&disk->store, change.from.directory);
    return true;
}

void sim_disk_keep_image(struct sim_disk *disk)
{
    disk_store_copy_media(&disk->image, &disk->store);
}

void sim_disk_put_image_back(struct sim_disk *disk)
{
    sim_disk_restart(disk);
    disk_store_copy_media(&disk->store, &disk->image);
}

void sim_disk_put_image_beside(struct sim_disk *disk, const char *kept)
{
    struct disk_store *store = &disk->store;
    const struct name *name = disk_store_find_name(store, &store->media, kept);
    CHECK(name != NULL);
    const struct inode *before = store->inodes[name->inode];
    uint64_t place = before->place;
    size_t bytes = (size_t)before->media_bytes;
    uint8_t *data = disk_store_grow(NULL, bytes, 1);
    CHECK(sim_disk_read_media(disk, kept, 0, data, bytes));
    sim_disk_put_image_back(disk);
    CHECK(sim_disk_overwrite(disk, kept, 0, data, bytes));
    name = disk_store_find_name(store, &store->media, kept);
    store->inodes[name->inode]->place = place;
    free(data);
}

void sim_disk_copy_image(struct sim_disk *to, const struct sim_disk *from)
{
    sim_disk_restart(to);
    disk_store_copy_media(&to->store, &from->image);
}

void sim_disk_move(struct sim_disk *disk)
{
    disk_store_move(&disk->store);
}

bool sim_disk_read_media(const struct sim_disk *disk,
                         const char *name,
                         uint64_t offset,
                         void *data,
                         size_t bytes)
{
    const struct name *found =
        disk_store_find_name(&disk->store, &disk->store.media, name);
    if (found == NULL || offset + bytes > disk->store.inodes[found->inode]->media_bytes) {
        return false;
    }
    const struct inode *inode = disk->store.inodes[found->inode];
    size_t part = 0;
    for (size_t done = 0; done < bytes; done += part) {
        size_t index = (size_t)(offset + done) / PAGE_BYTES;
        size_t from = (size_t)(offset + done) % PAGE_BYTES;
        const struct page *page = index < inode->page_count ? inode->pages[index] : NULL;
        part = PAGE_BYTES - from < bytes - done ? PAGE_BYTES - from : bytes - done;
        if (page == NULL) {
            memset((uint8_t *)data + done, 0, part);
        } else {
            memcpy((uint8_t *)data + done, page->media + from, part);
        }
    }
    return true;
}

void sim_disk_list(const struct sim_disk *disk, const struct files_listing *listing)
{
    disk_list(&disk->top, listing);
}
