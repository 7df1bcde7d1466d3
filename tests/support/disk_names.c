/*
 * disk_names.c - the calls on the directories of a simulated disk.
 */
#include "support/disk_parts.h"

#include "base/check.h"

#include <errno.h>
#include <stdlib.h>

struct entry {
    struct path path;
    bool has_parent;
    int inode;          // NONE: there is no such name
    uint64_t directory; // its number, if it is a subdirectory
};

static struct entry look_up(const struct disk_view *view, const char *text)
{
    const struct disk_store *store = &view->disk->store;
    struct entry entry = {.path.directory = view->directory, .inode = NONE};
    entry.has_parent =
        (view->directory == 0 ||
         disk_store_find_directory(store, &store->cache, view->directory) != nullptr) &&
        disk_store_resolve(store, &store->cache, text, &entry.path);
    const struct name *name =
        entry.has_parent ? disk_store_find_path(&store->cache, &entry.path) : nullptr;
    if (name != nullptr) {
        entry.inode = name->inode;
        entry.directory = store->inodes[name->inode]->directory;
    }
    return entry;
}

static int check_absent(const struct entry *entry)
{
    if (!entry->has_parent) {
        return -ENOENT;
    }
    return entry->inode == NONE ? 0 : -EEXIST;
}

static int check_present(const struct entry *entry, bool is_directory)
{
    if (entry->inode == NONE) {
        return -ENOENT;
    }
    if (is_directory) {
        return entry->directory != 0 ? 0 : -ENOTDIR;
    }
    return entry->directory == 0 ? 0 : -EISDIR;
}

static int
check_removable(const struct sim_disk *disk, const struct entry *entry, bool is_directory)
{
    int result = check_present(entry, is_directory);
    for (size_t i = 0; result == 0 && is_directory && i < disk->store.cache.count; i++) {
        result = disk->store.cache.names[i].path.directory == entry->directory
                     ? -ENOTEMPTY
                     : 0;
    }
    return result;
}

/* Counts a call. `result` is that of a sound disk, and becomes that of this one. */
static int call(struct sim_disk *disk, enum sim_disk_call kind, int result)
{
    enum fate fate = disk_begin_call(disk, kind);
    return fate == FATE_DO ? result : disk_error_of(disk, fate);
}

/* The same for a change, which may take effect although the power fails. */
static bool takes_effect(struct sim_disk *disk, enum sim_disk_call kind, int *result)
{
    enum fate fate = disk_begin_call(disk, kind);
    bool is_done =
        *result == 0 &&
        (fate == FATE_DO || (fate == FATE_LOSE_POWER && disk_store_toss(&disk->store)));
    *result = fate == FATE_DO ? *result : disk_error_of(disk, fate);
    return is_done;
}

static int create(struct sim_disk *disk, const struct path *path)
{
    const struct change change = {.kind = CHANGE_CREATE,
                                  .inode = disk_store_take_inode(&disk->store),
                                  .from = *path,
                                  .to = *path};
    disk_store_change(&disk->store, &change);
    return change.inode;
}

static int open_file(void *context, const char *name, bool is_new)
{
    struct sim_disk *disk = disk_of(context);
    struct entry entry = look_up(context, name);
    int result = is_new ? check_absent(&entry)
                        : call(disk, SIM_DISK_OPEN, check_present(&entry, false));
    if (is_new && takes_effect(disk, SIM_DISK_OPEN, &result)) {
        entry.inode = create(disk, &entry.path);
    }
    return result == 0 ? disk_add_handle(disk, entry.inode) : result;
}

static int make_directory(void *context, const char *name)
{
    struct sim_disk *disk = disk_of(context);
    const struct entry entry = look_up(context, name);
    CHECK(entry.path.directory == 0);
    int result = check_absent(&entry);
    if (result == 0 && disk_store_free_bytes(&disk->store, disk->capacity_bytes) == 0) {
        result = -ENOSPC;
    }
    if (takes_effect(disk, SIM_DISK_OPEN, &result)) {
        int inode = create(disk, &entry.path);
        disk->store.inodes[inode]->directory = disk->store.inodes[inode]->place;
    }
    return result;
}

static int rename_file(void *context, const char *from, const char *to)
{
    struct sim_disk *disk = disk_of(context);
    const struct entry source = look_up(context, from);
    const struct entry target = look_up(context, to);
    CHECK(source.directory == 0 || target.path.directory == 0);
    int result = source.inode == NONE ? -ENOENT : check_absent(&target);
    if (result == -EEXIST) {
        result = check_removable(disk, &target, source.directory != 0);
    }
    if (takes_effect(disk, SIM_DISK_RENAME, &result)) {
        const struct change change = {.kind = CHANGE_RENAME,
                                      .from = source.path,
                                      .to = target.path};
        disk_store_change(&disk->store, &change);
    }
    return result;
}

static int remove_entry(const struct disk_view *view, const char *name, bool is_directory)
{
    const struct entry entry = look_up(view, name);
    int result = check_removable(view->disk, &entry, is_directory);
    if (takes_effect(view->disk, SIM_DISK_REMOVE, &result)) {
        const struct change change = {.kind = CHANGE_REMOVE,
                                      .from = entry.path,
                                      .to = entry.path};
        disk_store_change(&view->disk->store, &change);
    }
    return result;
}

static int remove_file(void *context, const char *name)
{
    return remove_entry(context, name, false);
}

static int remove_directory(void *context, const char *name)
{
    return remove_entry(context, name, true);
}

static int sync_directory(void *context)
{
    const struct disk_view *view = context;
    int result = call(view->disk, SIM_DISK_SYNC_DIRECTORY, 0);
    if (result == 0) {
        view->disk->counters.syncs++;
        disk_store_sync_directory(&view->disk->store, view->directory);
    }
    return result;
}

void disk_list(const struct disk_view *view, const struct files_listing *listing)
{
    const struct directory *cache = &view->disk->store.cache;
    struct path *paths = disk_store_grow(nullptr, cache->count + 1, sizeof *paths);
    size_t count = 0;
    for (size_t i = 0; i < cache->count; i++) {
        if (cache->names[i].path.directory == view->directory) {
            paths[count++] = cache->names[i].path;
        }
    }
    for (size_t i = 0; i < count; i++) {
        listing->on_name(listing->context, paths[i].text);
    }
    free(paths);
}

static int list(void *context, const struct files_listing *listing)
{
    int result = call(disk_of(context), SIM_DISK_LIST, 0);
    if (result == 0) {
        disk_list(context, listing);
    }
    return result;
}

static int open_inside(void *context, const char *name, struct files *out_files)
{
    const struct disk_view *view = context;
    const struct entry entry = look_up(view, name);
    bool is_same = name[0] == '\0';
    int result =
        call(view->disk, SIM_DISK_OPEN, is_same ? 0 : check_present(&entry, true));
    if (result == 0) {
        struct disk_view *inside = disk_store_grow(nullptr, 1, sizeof *inside);
        *inside =
            (struct disk_view){view->disk, is_same ? view->directory : entry.directory};
        *out_files = sim_disk_files(view->disk);
        out_files->context = inside;
    }
    return result;
}

static void close_inside(void *context)
{
    CHECK(context != &disk_of(context)->top);
    free(context);
}

struct files disk_with_names(struct files files)
{
    files.open_file = open_file;
    files.rename_file = rename_file;
    files.remove_file = remove_file;
    files.sync_directory = sync_directory;
    files.list = list;
    files.make_directory = make_directory;
    files.remove_directory = remove_directory;
    files.open_inside = open_inside;
    files.close_inside = close_inside;
    return files;
}
