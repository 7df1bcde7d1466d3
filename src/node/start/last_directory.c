#include "node/start/last_directory.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/fs/path.h"
#include "base/text.h"
#include "config/environment.h"
#include "config/names.h"
#include "engine/replica/origin.h"
#include "engine/wal/snapshot_files.h"
#include "engine/wal/superblock.h"
#include "node/datadir/inspect.h"
#include "node/start/nearby_data.h"
#include "node/start/offline_replay.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    // A larger directory counts as written without a replay, which would delay the start.
    UNWRITTEN_SLOTS_MAX = 256,
    UNWRITTEN_SNAPSHOT_BYTES_MAX = 64 * 1024,
    TYPOS_MAX = 2, // in a path
};

/* False if the result is too long. */
static bool
join(const char *first, const char *separator, const char *second, struct path *out)
{
    return snprintf(out->text, sizeof out->text, "%s%s%s", first, separator, second) <
           PATH_MAX;
}

/* ---- the contents of a directory ---- */

enum contents { CONTENTS_UNWRITTEN, CONTENTS_WRITTEN, CONTENTS_IN_USE };

static bool is_small(const char *directory, const struct superblock *superblock)
{
    char name[FILES_NAME_BYTES];
    struct path path;
    struct stat snapshot = {};
    snapshot_name(name, SNAPSHOT_FINISHED, superblock->base.slot);
    if (join(directory, "/", name, &path)) {
        (void)stat(path.text, &snapshot); // the replay misses it too
    }
    return superblock->length <= superblock->base.slot + UNWRITTEN_SLOTS_MAX &&
           snapshot.st_size <= UNWRITTEN_SNAPSHOT_BYTES_MAX;
}

/* A member may lag, but then the notes of the others keep a new cluster from forming. */
static bool has_first_revision(const struct files *files)
{
    struct offline_replay replay;
    struct error unused = {};
    if (offline_replay_read_files(files, &replay, &unused) != 0) {
        return false;
    }
    struct kv *initial = kv_new();
    CHECK(initial != NULL);
    const bool is_first = kv_revision(replay.kv) == kv_revision(initial);
    kv_destroy(&initial);
    kv_destroy(&replay.kv);
    return is_first && replay.damage.text[0] == '\0';
}

/* In doubt, a node's directory is written. */
static enum contents inspect(const char *directory)
{
    struct files files;
    struct superblock superblock;
    struct error unused;
    if (!nearby_data_is_node(directory)) {
        return CONTENTS_UNWRITTEN;
    }
    const int error =
        files_inspect_directory(&files, directory, unused.text, sizeof unused.text);
    if (error != 0) {
        return error == -EWOULDBLOCK ? CONTENTS_IN_USE : CONTENTS_WRITTEN;
    }
    const bool is_unwritten =
        datadir_read_superblock(&files, &superblock) &&
        !origin_is_one(superblock.base.origin) &&
        (superblock.config.member_count == 0 ||
         (is_small(directory, &superblock) && has_first_revision(&files)));
    files_close_directory(&files);
    return is_unwritten ? CONTENTS_UNWRITTEN : CONTENTS_WRITTEN;
}

/* ---- the note ---- */

struct note {
    struct path path;
    size_t home_bytes; // of the path's beginning that is never created
    struct path last;  // the directory that it names; "": none
};

/* False if this node keeps no note. Only `consens dev` sets `faults`. */
static bool read_note(const struct settings *settings, struct note *out)
{
    char texts[2][ENVIRONMENT_TEXT_BYTES];
    const char *state = environment_read("XDG_STATE_HOME", texts[0]);
    const bool has_state = state != NULL && state[0] == '/';
    const char *base = has_state ? state : environment_read("HOME", texts[1]);
    *out = (struct note){};
    if (!settings->checks_every_host || settings->as_etcd.is_on ||
        settings->faults != NULL || base == NULL || base[0] != '/' ||
        !join(base,
              has_state ? "/consens/last-directory/"
                        : "/.local/state/consens/last-directory/",
              settings->nodes[settings->node_index].http, &out->path)) {
        return false;
    }
    out->home_bytes = has_state ? 0 : strlen(base);
    FILE *file = fopen(out->path.text, "re");
    if (file != NULL) {
        const size_t bytes = fread(out->last.text, 1, sizeof out->last.text, file);
        out->last.text[bytes > 0 ? bytes - 1 : 0] = '\0'; // in place of the newline
        (void)fclose(file);
    }
    return true;
}

/* Under sudo, the home may be another user's, who could not use the new directories. */
static bool make_parents(struct note *note)
{
    char *text = note->path.text;
    bool is_own = false; // the last directory
    for (char *at = strchr(text + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        struct stat status;
        *at = '\0';
        if (is_own && (size_t)(at - text) > note->home_bytes) {
            (void)mkdir(text, 0700);
        }
        is_own = stat(text, &status) == 0 && status.st_uid == geteuid();
        *at = '/';
    }
    return is_own;
}

static void write_note(struct note *note, const struct path *directory)
{
    struct path temporary;
    if (!join(note->path.text, ".", "new", &temporary) || !make_parents(note)) {
        return;
    }
    FILE *file = fopen(temporary.text, "we");
    if (file == NULL) {
        return;
    }
    const bool is_written = fprintf(file, "%s\n", directory->text) > 0;
    if (fclose(file) != 0 || !is_written ||
        rename(temporary.text, note->path.text) != 0) {
        (void)unlink(temporary.text);
    }
}

/* ---- the comparison ---- */

static const char *without_dot(const char *path)
{
    return text_begins(path, "./") ? path + 2 : path;
}

/* A new directory does not exist yet, so its path is not resolved. */
static bool make_absolute(const char *directory, struct path *out)
{
    struct path working;
    if (directory[0] == '/') {
        return join("", "", directory, out);
    }
    return getcwd(working.text, sizeof working.text) != NULL &&
           join(working.text, "/", without_dot(directory), out);
}

/* Paths that differ only in a number, as data1 and data2, are meant to differ. */
static bool is_misspelled(const char *given, const char *meant)
{
    while (*given != '\0' && *given == *meant) {
        given++;
        meant++;
    }
    const char *const digits = "0123456789";
    return strcmp(given + strspn(given, digits), meant + strspn(meant, digits)) != 0 &&
           name_distance(given, meant) <= TYPOS_MAX;
}

/* True if `last` is the directory of a node of another name in the same server/data. */
static bool is_renamed(const struct settings *settings, const char *last)
{
    struct path sibling;
    return strcmp(settings->data, settings->data_directory) != 0 &&
           join(settings->data, "", strrchr(last, '/'), &sibling) &&
           nearby_data_is_same(sibling.text, last);
}

/*
 * True for the default path, the same relative path in another working directory, a misspelled one,
 * and a renamed node. Any other path says that the user wants another store.
 */
static bool may_be_mistake(const struct settings *settings, const char *last)
{
    const char *relative = without_dot(settings->data_directory);
    const char *end = last + minus(strlen(last), strlen(relative));
    struct path own;
    return text_begins(settings->data, SETTINGS_DATA_DEFAULT) ||
           is_renamed(settings, last) ||
           (end > last && end[-1] == '/' && strcmp(end, relative) == 0) ||
           (make_absolute(settings->data_directory, &own) &&
            is_misspelled(own.text, last));
}

/* The contents of the noted directory, if the node's own has no writes and may be a mistake. */
static enum contents find_hidden(const struct settings *settings, const struct note *note)
{
    const char *last = note->last.text;
    if (last[0] != '/' || nearby_data_is_same(last, settings->data_directory) ||
        inspect(settings->data_directory) != CONTENTS_UNWRITTEN) {
        return CONTENTS_UNWRITTEN;
    }
    const enum contents contents = inspect(last);
    return contents == CONTENTS_IN_USE || may_be_mistake(settings, last)
               ? contents
               : CONTENTS_UNWRITTEN;
}

bool last_directory_has_data(const struct settings *settings, struct error *out_advice)
{
    struct note note;
    if (!read_note(settings, &note) || find_hidden(settings, &note) != CONTENTS_WRITTEN) {
        return false;
    }
    // A named node keeps its files in DATA/NAME.
    const char *last = note.last.text;
    const char *slash = strrchr(last, '/');
    const bool is_named =
        strcmp(slash + 1, settings->nodes[settings->node_index].name) == 0;
    (void)error_set(out_advice, "the last node at this address has its data in %s. ",
                    last);
    if (is_renamed(settings, last)) {
        error_add(out_advice, "To serve that, call this node %s again", slash + 1);
    } else {
        error_add(out_advice, "To serve that, pass --data %.*s",
                  (int)(is_named ? (size_t)(slash - last) : strlen(last)), last);
    }
    error_add(out_advice,
              ". For an empty store, which keeps that data, use another port or a "
              "clearly different --data, or delete the note %s",
              note.path.text);
    return true;
}

void last_directory_record(const struct settings *settings)
{
    struct note note;
    struct path own;
    if (read_note(settings, &note) && make_absolute(settings->data_directory, &own) &&
        !nearby_data_is_same(note.last.text, own.text) &&
        find_hidden(settings, &note) == CONTENTS_UNWRITTEN) {
        write_note(&note, &own);
    }
}
