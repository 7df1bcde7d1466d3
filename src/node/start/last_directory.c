#include "node/start/last_directory.h"

#include "base/fs/files.h"
#include "base/fs/path.h"
#include "base/text.h"
#include "config/environment.h"
#include "node/start/nearby_data.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* False if the result is too long. */
static bool
join(const char *first, const char *separator, const char *second, struct path *out)
{
    return snprintf(out->text, sizeof out->text, "%s%s%s", first, separator, second) <
           PATH_MAX;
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
    const bool has_state = state != nullptr && state[0] == '/';
    const char *base = has_state ? state : environment_read("HOME", texts[1]);
    *out = (struct note){};
    if (!settings->checks_every_host || settings->as_etcd.is_on ||
        settings->faults != nullptr || base == nullptr || base[0] != '/' ||
        !join(base,
              has_state ? "/consens/last-directory/"
                        : "/.local/state/consens/last-directory/",
              settings->nodes[settings->node_index].http, &out->path)) {
        return false;
    }
    out->home_bytes = has_state ? 0 : strlen(base);
    FILE *file = fopen(out->path.text, "re");
    if (file != nullptr) {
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
    for (char *at = strchr(text + 1, '/'); at != nullptr; at = strchr(at + 1, '/')) {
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
    if (file == nullptr) {
        return;
    }
    const bool is_written = fprintf(file, "%s\n", directory->text) > 0;
    if (fclose(file) != 0 || !is_written ||
        rename(temporary.text, note->path.text) != 0) {
        (void)unlink(temporary.text);
    }
}

/* ---- the two steps ---- */

/* The port is then in use too, which the start reports. */
static bool is_in_use(const char *directory)
{
    struct files files;
    struct error unused;
    const int error =
        files_inspect_directory(&files, directory, unused.text, sizeof unused.text);
    if (error == 0) {
        files_close_directory(&files);
    }
    return error == -EWOULDBLOCK;
}

/* True if `last` is the directory of a node of another name in the same server/data. */
static bool is_renamed(const struct settings *settings, const char *last)
{
    struct path sibling;
    return strcmp(settings->data, settings->data_directory) != 0 &&
           join(settings->data, "", strrchr(last, '/'), &sibling) &&
           nearby_data_is_same(sibling.text, last);
}

bool last_directory_find(const struct settings *settings, struct error *out_why)
{
    struct note note;
    const char *last = note.last.text;
    const char *name = settings->nodes[settings->node_index].name;
    if (settings->is_join || !read_note(settings, &note) || last[0] != '/' ||
        !(text_begins(settings->data, SETTINGS_DATA_DEFAULT) ||
          is_renamed(settings, last)) ||
        !nearby_data_is_node(last) || is_in_use(last)) {
        return false;
    }
    // A named node keeps its files in DATA/NAME.
    const char *slash = strrchr(last, '/');
    (void)error_set(out_why,
                    "%s would serve an empty store from %s, but "
                    "the last node at this address has its data in %s. ",
                    name, settings->data_directory, last);
    if (is_renamed(settings, last)) {
        error_add(out_why, "To serve that, call this node %s again", slash + 1);
    } else {
        error_add(
            out_why, "To serve that, pass --data %.*s",
            (int)(strcmp(slash + 1, name) == 0 ? (size_t)(slash - last) : strlen(last)),
            last);
    }
    error_add(out_why,
              ". For an empty store, which keeps that data, use another port or another "
              "--data, or delete the note %s",
              note.path.text);
    return true;
}

/* A new directory does not exist yet, so its path is not resolved. */
static bool make_absolute(const char *directory, struct path *out)
{
    struct path working;
    if (directory[0] == '/') {
        return join("", "", directory, out);
    }
    return getcwd(working.text, sizeof working.text) != nullptr &&
           join(working.text, "/", directory + (text_begins(directory, "./") ? 2 : 0),
                out);
}

void last_directory_record(const struct settings *settings)
{
    struct note note;
    struct path own;
    if (read_note(settings, &note) && make_absolute(settings->data_directory, &own) &&
        !nearby_data_is_same(note.last.text, own.text) && !is_in_use(note.last.text)) {
        write_note(&note, &own);
    }
}
