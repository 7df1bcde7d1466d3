/*
 * Each step is durable before the next begins, so after a crash the names of the subdirectories
 * tell settle() where to go on. A "place" is such a subdirectory.
 */
#include "node/datadir/replace.h"

#include "engine/paxos/member.h"
#include "engine/wal/segment.h"
#include "engine/wal/spares.h"
#include "node/datadir/notes.h"

#include <errno.h>
#include <stdio.h>

#define NAME(part) DATADIR_NAMES[PART_##part]

/* ---- durable steps ---- */

struct work { // after the first error, further steps do nothing
    const struct files *files;
    int error;
    bool keeps_superseded;
};

struct path {
    char text[2 * FILES_NAME_BYTES];
};

/* Here and below, the place "" is the data directory itself. */
static struct path path_of(const char *place, const char *name)
{
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s%s%s", place,
                   place[0] != '\0' ? "/" : "", name);
    return path;
}

/* Opens a place, which the caller closes. False: this step or an earlier one has failed. */
static bool enter(struct work *work, const char *place, struct files *out)
{
    if (work->error == 0) {
        work->error = -work->files->open_inside(work->files->context, place, out);
    }
    return work->error == 0;
}

static void sync_place(struct work *work, const char *place)
{
    struct files inside;
    if (enter(work, place, &inside)) {
        work->error = -inside.sync_directory(inside.context);
        inside.close_inside(inside.context);
    }
}

static struct datadir_listing list(struct work *work, const char *place)
{
    struct datadir_listing listing = {};
    struct files inside;
    if (enter(work, place, &inside)) {
        work->error = datadir_list(&inside, &listing);
        inside.close_inside(inside.context);
    }
    return listing;
}

/* The place may exist already, because settling repeats an interrupted step. */
static void make_place(struct work *work, const char *place)
{
    if (work->error == 0) {
        int error = -work->files->make_directory(work->files->context, place);
        work->error = error == EEXIST ? 0 : error;
    }
    sync_place(work, "");
}

static void rename_durably(struct work *work, const char *from, const char *to)
{
    if (work->error == 0) {
        work->error = -work->files->rename_file(work->files->context, from, to);
    }
    sync_place(work, "");
}

static void
visit(struct work *work, const char *place, const struct files_listing *listing)
{
    struct files inside;
    if (enter(work, place, &inside)) {
        int error = -inside.list(inside.context, listing);
        work->error = work->error != 0 ? work->error : error;
        inside.close_inside(inside.context);
    }
}

struct sweep {
    struct work *work;
    const char *from;
    const char *to;
};

/* Moves or deletes one entry. Foreign files stay, unless their subdirectory is being deleted. */
static void sweep_file(void *context, const char *name)
{
    const struct sweep *sweep = context;
    const struct files *files = sweep->work->files;
    const struct path from = path_of(sweep->from, name);
    bool takes_all = sweep->to == nullptr && sweep->from[0] != '\0';
    if (sweep->work->error != 0 || strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
        (!takes_all && !datadir_is_node_file(name))) {
        return;
    }
    sweep->work->error = sweep->to == nullptr
                             ? -files->remove_file(files->context, from.text)
                             : -files->rename_file(files->context, from.text,
                                                   path_of(sweep->to, name).text);
}

/* Moves the node's files. If `to` is NULL it deletes them, and all else in a subdirectory. */
static void sweep_files(struct work *work, const char *from, const char *to)
{
    struct sweep sweep = {work, from, to};
    visit(work, from, &(const struct files_listing){sweep_file, &sweep});
    if (to != nullptr) {
        sync_place(work, to);
    }
    sync_place(work, from);
}

static void delete_place(struct work *work, const char *place)
{
    sweep_files(work, place, nullptr);
    if (work->error == 0) {
        work->error = -work->files->remove_directory(work->files->context, place);
    }
    sync_place(work, "");
}

/* Renames the place to the next free before-*-N, so that no files kept earlier are replaced. */
static struct datadir_name
keep_place(struct work *work, const char *place, enum datadir_kept kind)
{
    const struct datadir_name name =
        datadir_kept_name(kind, list(work, "").kept[kind] + 1);
    rename_durably(work, place, name.text);
    return name;
}

/* ---- stage and commit ---- */

int datadir_stage(const struct files *files, struct files *out_stage)
{
    struct work work = {.files = files};
    spares_remove(files); // the stage may need their space
    make_place(&work, NAME(STAGE));
    (void)enter(&work, NAME(STAGE), out_stage);
    return work.error;
}

/*
 * Writes the identity of the data directory into the staged superblock. Otherwise the files would
 * look like a copy once they have moved up, and a copy may not vote (M1).
 */
static int name_directory(const struct files *stage, const struct files *files)
{
    struct superblock_file file;
    struct superblock superblock = {};
    struct files_identity directory = {};
    superblock_init(&file, stage);
    int error = superblock_read(&file, &superblock) == SUPERBLOCK_VALID
                    ? -files->identify(files->context, FILES_DIRECTORY, &directory)
                    : EIO;
    superblock.directory_id = directory.id;
    error = error != 0 ? error : superblock_write(&file, &superblock);
    superblock_fini(&file);
    return error;
}

/*
 * The final rename makes the new files valid. The place for the old files and the mark of their
 * fate come first, so that settling needs neither free space nor this process.
 */
int datadir_commit(const struct files *files, enum datadir_fate fate)
{
    struct work work = {.files = files};
    struct files inside;
    if (list(&work, NAME(STAGE)).has_node_file && enter(&work, NAME(STAGE), &inside)) {
        work.error = name_directory(&inside, files);
        inside.close_inside(inside.context);
    }
    sync_place(&work, NAME(STAGE));
    make_place(&work, NAME(OLD));
    if (work.error == 0 && fate != FATE_REJOIN) {
        const char *mark = fate == FATE_DROP ? NAME(MARK_DROP) : NAME(MARK_RECOVERY);
        int handle =
            files->open_file(files->context, path_of(NAME(OLD), mark).text, true);
        work.error = handle < 0 ? -handle : -files->close_file(files->context, handle);
        sync_place(&work, NAME(OLD));
    }
    rename_durably(&work, NAME(STAGE), NAME(COMMITTED));
    return work.error;
}

/* ---- settling ---- */

/* True if the old files hold nothing that the cluster of the new ones lacks. */
static bool is_superseded(struct work *work)
{
    struct superblock old;
    struct superblock current;
    struct files inside;
    if (work->keeps_superseded || !enter(work, NAME(OLD), &inside)) {
        return false;
    }
    bool is_read = datadir_read_superblock(&inside, &old) &&
                   datadir_read_superblock(work->files, &current);
    inside.close_inside(inside.context);
    return is_read && (id_is_none(old.config.cluster_id) ||
                       id_equal(old.config.cluster_id, current.config.cluster_id));
}

/* Deletes an old file that only holds space (W9), since the new files need that. */
static void drop_if_spare(void *context, const char *name)
{
    enum segment_kind segment = SEGMENT_LOG;
    uint64_t number = 0;
    if (segment_parse_name(name, &segment, &number) && segment != SEGMENT_LOG) {
        sweep_file(&(struct sweep){context, NAME(OLD), nullptr}, name);
    }
}

/* Marks the replaced files for deletion, or keeps them if they may have a write's only copy. */
static void end_old_files(struct work *work, struct datadir_name *out_kept)
{
    const struct datadir_listing old = list(work, NAME(OLD));
    bool is_recovery = old.has[PART_MARK_RECOVERY];
    if (!old.has_node_file || old.has[PART_MARK_DROP] ||
        (!is_recovery && is_superseded(work))) {
        rename_durably(work, NAME(OLD), NAME(DROPPED));
        return;
    }
    visit(work, NAME(OLD), &(const struct files_listing){drop_if_spare, work});
    *out_kept = keep_place(work, NAME(OLD), is_recovery ? KEPT_RECOVERY : KEPT_REJOIN);
    if (work->error == 0 && is_recovery) { // if the mark stays, it does no harm
        (void)work->files->remove_file(work->files->context,
                                       path_of(out_kept->text, NAME(MARK_RECOVERY)).text);
    }
}

/*
 * Brings back the old files of an earlier release's interrupted recovery. That release moved the
 * superblock in last: while it is there, the files outside are the unfinished new ones.
 */
static void undo_recovering(struct work *work)
{
    if (list(work, NAME(RECOVERING)).has[PART_SUPERBLOCK]) {
        sweep_files(work, "", nullptr);
        rename_durably(work, path_of(NAME(RECOVERING), SUPERBLOCK_NAME).text,
                       SUPERBLOCK_NAME);
    }
    sync_place(work, NAME(RECOVERING));
    sweep_files(work, NAME(RECOVERING), "");
    delete_place(work, NAME(RECOVERING));
}

struct clash {
    struct work *work;
    bool is_found;
};

/* Notes whether moving this file back would overwrite one in the data directory. */
static void note_clash(void *context, const char *name)
{
    struct clash *clash = context;
    const struct files *files = clash->work->files;
    int handle = datadir_is_node_file(name)
                     ? files->open_file(files->context, name, false)
                     : -ENOENT;
    if (handle >= 0) {
        clash->is_found = true;
        (void)files->close_file(files->context, handle);
    } else if (handle != -ENOENT) {
        clash->work->error = -handle;
    }
}

/*
 * Moves back the files that 0.6.0 had begun to set aside, or keeps them if that would overwrite
 * any. If a name is in both places, a program that ignores the subdirectory has made new files
 * since.
 */
static void undo_aside(struct work *work, struct datadir_name *out_kept)
{
    struct clash clash = {.work = work};
    visit(work, NAME(ASIDE), &(const struct files_listing){note_clash, &clash});
    if (clash.is_found) {
        *out_kept = keep_place(work, NAME(ASIDE), KEPT_RECOVERY);
        return;
    }
    sweep_files(work, NAME(ASIDE), "");
    delete_place(work, NAME(ASIDE));
}

/*
 * Deletes the files of a restore that 0.6.0 left unfinished, but only if they have never started. A
 * release that does not know the note may have used the directory since. A superblock that is
 * damaged or unreadable does not rule that out.
 */
static void discard_restoring(struct work *work)
{
    struct wal_recovery unused = {};
    struct superblock_file file;
    struct superblock superblock = {};
    superblock_init(&file, work->files);
    enum superblock_status status = superblock_read(&file, &superblock);
    work->error = status == SUPERBLOCK_UNREADABLE ? file.error : 0;
    superblock_fini(&file);
    bool is_unstarted = status == SUPERBLOCK_VALID && superblock.config.started == 0 &&
                        datadir_find_usage(work->files, &unused) != USAGE_STARTED;
    if (status == SUPERBLOCK_ABSENT || is_unstarted) {
        sweep_files(work, "", nullptr);
    }
    work->error =
        work->error != 0 ? work->error : note_remove(work->files, NAME(RESTORING));
}

/* Takes one step of an unfinished replacement. A step may leave the subdirectory of the next. */
static void settle_part(struct work *work,
                        const struct datadir_listing *listing,
                        struct datadir_name *out_kept)
{
    const bool *has = listing->has;
    if (has[PART_RECOVERING]) {
        undo_recovering(work);
    } else if (has[PART_STAGE]) {
        delete_place(work, NAME(STAGE));
    } else if (has[PART_COMMITTED]) {
        // 0.6.0 makes the place only after its commit, and may have renamed it already.
        if (listing->has_node_file || has[PART_OLD]) {
            make_place(work, NAME(OLD));
            sweep_files(work, "", NAME(OLD));
        }
        rename_durably(work, NAME(COMMITTED), NAME(MOVING));
    } else if (has[PART_MOVING]) {
        sweep_files(work, NAME(MOVING), "");
        delete_place(work, NAME(MOVING));
    } else if (has[PART_DROPPED]) {
        delete_place(work, NAME(DROPPED));
    } else if (has[PART_OLD]) {
        end_old_files(work, out_kept);
    } else if (has[PART_ASIDE]) {
        undo_aside(work, out_kept);
    } else {
        discard_restoring(work);
    }
}

/* Finishes or undoes an interrupted replacement, so that only one set of files is in place. */
static int settle(struct work work, struct datadir_name *out_kept)
{
    *out_kept = (struct datadir_name){};
    for (;;) {
        // The process before may have ended between a change and its sync.
        sync_place(&work, "");
        const struct datadir_listing listing = list(&work, "");
        if (work.error != 0 || datadir_is_settled(&listing)) {
            return work.error;
        }
        settle_part(&work, &listing, out_kept);
    }
}

int datadir_settle(const struct files *files, struct datadir_name *out_kept)
{
    return settle((struct work){.files = files}, out_kept);
}

/* Settles for a recovery or a restore. The cluster may be lost, so a rejoin's old files stay. */
int datadir_salvage(const struct files *files, struct datadir_name *out_kept)
{
    return settle((struct work){files, .keeps_superseded = true}, out_kept);
}

/* Settles after a failure too, which discards the stage and frees its space. */
bool datadir_replace(const struct files *files,
                     struct datadir_change *change,
                     struct error *out_why)
{
    struct files stage;
    bool is_filled = false;
    int error = datadir_stage(files, &stage);
    if (error == 0) {
        is_filled =
            change->fill == nullptr || change->fill(&stage, change->context, out_why);
        stage.close_inside(stage.context);
    }
    error = is_filled ? datadir_commit(files, change->fate) : error;
    int unsettled = datadir_settle(files, &change->kept);
    error = error == 0 && is_filled ? unsettled : error;
    return error == 0 ? is_filled : error_set(out_why, "%s", files_strerror(error).text);
}
