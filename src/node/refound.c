#include "node/refound.h"

#include "base/clock.h"
#include "node/book_store.h"
#include "node/boot.h"
#include "node/restore.h"
#include "node/state_file.h"
#include "replica/origin.h"
#include "wal/restored.h"
#include "wal/superblock.h"
#include "wire/card.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ASIDE            RESTORED_RECOVERING_NAME
#define ASIDE_SUPERBLOCK ASIDE "/" SUPERBLOCK_NAME

/* Functions that return an int return 0 or an errno, unless they take an error. */

struct path {
    char text[REFOUND_PATH_BYTES];
};

static struct path path_of(const struct refound *refound, const char *name)
{
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s/%s",
                   refound->settings->data_directory, name);
    return path;
}

/* Tells a missing file from a failing disk: the answer decides which files are deleted. */
static int look_for(const struct refound *refound, const char *name, bool *out_exists)
{
    *out_exists = access(path_of(refound, name).text, F_OK) == 0;
    return *out_exists || errno == ENOENT ? 0 : errno;
}

static int fail(const struct refound *refound, const char *why, struct error *out_error)
{
    (void)error_set(
        out_error,
        "the data directory %s cannot be written: %s. Its old files are intact. Free "
        "space on its disk or repair the disk, and run this command again",
        refound->settings->data_directory, why);
    return ENGINE_EXIT_DISK_FAILED;
}

/* ---- the old files ---- */

struct sweep {
    const struct files *files;
    int error; // the first one
};

static int move_aside(const struct files *files, const char *name)
{
    char to[sizeof ASIDE + FILES_NAME_BYTES];
    (void)snprintf(to, sizeof to, ASIDE "/%s", name);
    return -files->rename_file(files->context, name, to);
}

static void move_unless_superblock(void *context, const char *name)
{
    struct sweep *sweep = context;
    if (sweep->error == 0 && restored_is_node_file(name) &&
        strcmp(name, SUPERBLOCK_NAME) != 0) {
        sweep->error = move_aside(sweep->files, name);
    }
}

static void remove_node_file(void *context, const char *name)
{
    struct sweep *sweep = context;
    if (sweep->error == 0 && restored_is_node_file(name)) {
        sweep->error = -sweep->files->remove_file(sweep->files->context, name);
    }
}

static int sync_both(const struct refound *refound)
{
    int error = files_sync_parent(path_of(refound, ASIDE_SUPERBLOCK).text);
    return error != 0 ? error : -refound->files.sync_directory(refound->files.context);
}

static int sweep_files(const struct refound *refound,
                       void (*on_name)(void *context, const char *name))
{
    const struct files *files = &refound->files;
    struct sweep sweep = {.files = files};
    const struct files_listing listing = {.on_name = on_name, .context = &sweep};
    int error = sync_both(refound);
    error = error != 0 ? error : -files->list(files->context, &listing);
    error = error != 0 ? error : sweep.error;
    return error != 0 ? error : sync_both(refound);
}

/* Step 2. Once the superblock has moved, every file of a node outside belongs to step 3. */
static int finish_moving(struct refound *refound)
{
    int error = look_for(refound, ASIDE_SUPERBLOCK, &refound->is_begun);
    if (error == 0 && !refound->is_begun) {
        error = sweep_files(refound, move_unless_superblock);
        error = error != 0 ? error : move_aside(&refound->files, SUPERBLOCK_NAME);
        refound->is_begun = error == 0;
    }
    return error;
}

/* Step 4. */
static int keep_old_files(struct refound *refound)
{
    const struct files *files = &refound->files;
    char name[FILES_NAME_BYTES];
    bool is_taken = true;
    int error = 0;
    for (unsigned number = 1; is_taken; number++) {
        (void)snprintf(name, sizeof name, REFOUND_KEPT_FORMAT, number);
        error = look_for(refound, name, &is_taken);
    }
    memcpy(refound->kept, path_of(refound, name).text, sizeof refound->kept);
    error = error != 0 ? error : -files->rename_file(files->context, ASIDE, name);
    return error != 0 ? error : -files->sync_directory(files->context);
}

/* ---- the new cluster ---- */

/*
 * The Config has a generation, so it holds the node's name and counts whichever other nodes the
 * settings list. The node keeps its seat among those: they expect it there.
 */
static struct paxos_config draw_config(const struct settings *settings,
                                       struct paxos_id origin)
{
    uint32_t seat = settings->node_index;
    const struct settings_node *own = &settings->nodes[seat];
    uint64_t site = digest_128(own->peer_advertise, strlen(own->peer_advertise), 0).low;
    struct paxos_id incarnation = boot_draw_id();
    struct paxos_config config = {
        .cluster_id =
            origin_draw_cluster_id(origin, site, clock_wall_us(), boot_draw_id()),
        .epoch = 1,
        .member_count = seat + 1,
        .started = 1,
        .generation = REFOUND_GENERATION,
        .vacant = (1u << seat) - 1,
        .founders = incarnation.high ^ incarnation.low,
    };
    config.node[seat] = seat + 1;
    config.incarnation[seat] = incarnation;
    config.name[seat] = card_name_digest(own->name);
    return config;
}

/* Step 3. */
static int write_cluster(const struct refound *refound,
                         const struct survivor *survivor,
                         struct error *out_error)
{
    struct snapshot_head head = survivor->head;
    head.digest =
        head.state; // there is no backup file from which the origin could follow
    restore_prepare(survivor->kv, &head, "", ORIGIN_JUMP_BY_CLOCK);
    struct wal_base base = snapshot_base_of(&head);
    base.origin = head.cluster_id;
    struct paxos_config config = draw_config(refound->settings, base.origin);
    config.cluster_id =
        origin_mark_successor(config.cluster_id, survivor->head.cluster_id);
    int error = sweep_files(refound, remove_node_file);
    error = error != 0 ? error : restored_format_member(&refound->files, &base, &config);
    if (error != 0) {
        return fail(refound, files_strerror(error).text, out_error);
    }
    struct error why = {0};
    return state_file_write(&refound->files, survivor->kv, &head, &why)
               ? ENGINE_EXIT_OK
               : fail(refound, why.text, out_error);
}

/* ---- the steps ---- */

/* The new Config gives the node the name of its settings, so a mistake would rename it. */
static bool is_own_directory(const struct refound *refound, struct error *out_error)
{
    const struct settings *settings = refound->settings;
    struct book_store store = {0};
    struct address_book book;
    book_store_load(&store, &refound->files, &book);
    book_store_fini(&store);
    const char *name = book.cards[book.own_seat].name;
    const char *given = settings->nodes[settings->node_index].name;
    return name[0] == '\0' || strcmp(name, given) == 0 ||
           error_set(
               out_error,
               "the data directory %s belongs to %s, not to %s. Nothing was changed. "
               "Pass the options with which that node was started",
               settings->data_directory, name, given);
}

int refound_open(struct refound *out_refound,
                 const struct settings *settings,
                 struct survivor *out_survivor,
                 struct error *out_error)
{
    *out_refound = (struct refound){.settings = settings};
    struct files *files = &out_refound->files;
    const char *directory = settings->data_directory;
    // Inspected first, because opening would create a directory that is missing.
    int refused = files_inspect_directory(files, directory, out_error->text,
                                          sizeof out_error->text);
    files_close_directory(files);
    if (refused != 0 || files_open_directory(files, directory, out_error->text,
                                             sizeof out_error->text) != 0) {
        return ENGINE_EXIT_DIRECTORY;
    }
    return refound_read(out_refound, out_survivor, out_error);
}

int refound_read(struct refound *refound,
                 struct survivor *out_survivor,
                 struct error *out_error)
{
    if (!is_own_directory(refound, out_error)) {
        return ENGINE_EXIT_DIRECTORY;
    }
    bool is_resumed = false;
    int error = look_for(refound, ASIDE, &is_resumed);
    error = is_resumed ? finish_moving(refound) : error;
    if (error != 0) {
        return fail(refound, files_strerror(error).text, out_error);
    }
    return is_resumed
               ? survivor_read(path_of(refound, ASIDE).text, out_survivor, out_error)
               : survivor_read_locked(&refound->files, refound->settings->data_directory,
                                      out_survivor, out_error);
}

int refound_write(struct refound *refound,
                  const struct survivor *survivor,
                  struct error *out_error)
{
    int error = 0;
    if (!refound->is_begun) {
        const struct path aside = path_of(refound, ASIDE);
        error = mkdir(aside.text, 0700) == 0 ? finish_moving(refound) : errno;
    }
    if (error == 0) {
        int code = write_cluster(refound, survivor, out_error);
        if (code != ENGINE_EXIT_OK) {
            return code;
        }
        error = keep_old_files(refound);
    }
    return error == 0 ? ENGINE_EXIT_OK
                      : fail(refound, files_strerror(error).text, out_error);
}

void refound_close(struct refound *refound)
{
    files_close_directory(&refound->files);
}
