#include "engine/wal/restored.h"

#include "engine/paxos/member.h"
#include "engine/wal/internal.h"
#include "engine/wal/snapshot_files.h"

#include <errno.h>
#include <string.h>

static bool is_never_started(const struct superblock *superblock)
{
    return !id_is_none(superblock->base.origin) && superblock->boot == 0;
}

/* Detects any file that an unfinished restore would not leave. */
static void note_name(void *context, const char *name)
{
    static const char *const ALLOWED[] = {".",
                                          "..",
                                          "lost+found",
                                          SUPERBLOCK_NAME,
                                          SUPERBLOCK_PREPARE_NAME,
                                          SOURCE_NOTE_NAME,
                                          (SOURCE_NOTE_NAME "-new")};
    bool *is_used = context;
    enum snapshot_kind kind = SNAPSHOT_FINISHED;
    cs_slot slot = 0;
    bool is_allowed = snapshot_parse_name(name, &kind, &slot) && kind == SNAPSHOT_PREPARE;
    for (size_t i = 0; i < sizeof ALLOWED / sizeof ALLOWED[0]; i++) {
        is_allowed = is_allowed || strcmp(name, ALLOWED[i]) == 0;
    }
    *is_used = *is_used || !is_allowed;
}

static int check_unused(struct superblock_file *file)
{
    bool is_used = false;
    const struct files_listing listing = {.on_name = note_name, .context = &is_used};
    int error = -file->files->list(file->files->context, &listing);
    if (error != 0 || is_used) {
        return error != 0 ? error : ENOTEMPTY;
    }
    struct superblock found;
    enum superblock_status status = superblock_read(file, &found);
    bool is_unused = status == SUPERBLOCK_ABSENT ||
                     (status == SUPERBLOCK_VALID && is_never_started(&found));
    return is_unused ? 0 : ENOTEMPTY;
}

static struct superblock superblock_after(const struct wal_base *base,
                                          struct paxos_id incarnation)
{
    return (struct superblock){
        .incarnation = incarnation,
        .decided = base->slot,
        .length = base->slot,
        .chain = base->chain,
        .base = *base,
    };
}

int restored_format(const struct files *files,
                    const struct wal_base *base,
                    struct paxos_id incarnation)
{
    struct superblock_file file;
    superblock_init(&file, files);
    int error = check_unused(&file);
    superblock_fini(&file);
    if (error == 0) {
        struct files without_spares = *files;
        without_spares.reserve = nullptr;
        error = snapshot_remove_others(&without_spares, 0);
    }
    return error == 0 ? restored_format_cleared(files, base, incarnation) : error;
}

int restored_format_cleared(const struct files *files,
                            const struct wal_base *base,
                            struct paxos_id incarnation)
{
    struct superblock_file file;
    struct superblock superblock = superblock_after(base, incarnation);
    superblock_init(&file, files);
    int error = superblock_make(&file, &superblock);
    superblock_fini(&file);
    return error;
}

int restored_format_member(const struct files *files,
                           const struct wal_base *base,
                           const struct paxos_config *config)
{
    struct superblock_file file;
    struct superblock superblock =
        superblock_after(base, config->incarnation[config->member_count - 1]);
    superblock.config = *config;
    superblock_init(&file, files);
    int error = superblock_make(&file, &superblock);
    superblock_fini(&file);
    return error;
}

/*
 * When a cluster replaces etcd, all nodes must begin with the same data, so a node may exchange its
 * imported snapshot for a peer's. This records the id of the new data (`origin`). The directory
 * gets a new id too (`incarnation`), which voids any member list that a peer made with the old one.
 * A directory that already has a member list is bound to its data, and yields EIO.
 */
int restored_change_origin(const struct files *files,
                           struct paxos_id origin,
                           struct paxos_id incarnation)
{
    struct superblock_file file;
    struct superblock superblock = {};
    superblock_init(&file, files);
    bool is_free = superblock_read(&file, &superblock) == SUPERBLOCK_VALID &&
                   superblock.config.member_count == 0;
    superblock.base.origin = origin;
    superblock.member = incarnation;
    int error = is_free ? superblock_write(&file, &superblock) : EIO;
    superblock_fini(&file);
    return error;
}

enum wal_status restored_check_finished(struct wal *wal)
{
    const struct files *files = &wal->files;
    char name[FILES_NAME_BYTES];
    if (!is_never_started(&wal->superblock)) {
        return WAL_OK;
    }
    snapshot_name(name, SNAPSHOT_FINISHED, wal->superblock.base.slot);
    int handle = files->open_file(files->context, name, false);
    if (handle >= 0) {
        (void)files->close_file(files->context, handle);
    }
    if (handle != -ENOENT) {
        return WAL_OK;
    }
    return wal_set_error(wal, WAL_DAMAGED,
                         "the restore of this data directory did not finish: %s is "
                         "missing. Run consens snapshot restore for this node again.",
                         name);
}

void restored_draw_incarnation(struct wal *wal, struct wal_recovery *recovery)
{
    bool has_config = !id_is_none(wal->state.config.cluster_id);
    if (id_is_none(wal->superblock.base.origin) || has_config) {
        return;
    }
    if (recovery->is_fresh || recovery->staleness != WAL_STALE_NONE) {
        wal->superblock.member = wal->settings.fresh_incarnation;
        recovery->staleness = WAL_STALE_NONE; // a new node has nothing to forget
    }
}
