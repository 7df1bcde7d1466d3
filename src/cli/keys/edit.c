/*
 * edit.c - `consens edit KEY`: opens the value in an editor and writes it back with a
 * compare-and-swap. If that fails, the temporary file is kept so that no text is lost.
 */
#include "base/fs/files.h"
#include "base/log.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/jobs/children.h"
#include "cli/remote/input.h"
#include "cli/remote/remote.h"
#include "client/request.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH_BYTES = 1024, NAME_BYTES_MAX = 64, FILE_MODE = 0600 };

struct edit {
    const struct remote *remote;
    const char *key;
    uint64_t cluster;  // of `revision`
    uint64_t revision; // of the key; 0: it does not exist
    struct cs_buffer before;
    struct cs_buffer after;
    char directory[PATH_BYTES];
    char path[2 * PATH_BYTES]; // the temporary file in `directory`
};

static int fail(const struct edit *edit, const char *action, int error)
{
    log_message("consens edit: %s cannot be %s: %s", edit->path, action,
                files_strerror(error).text);
    return CLI_IO_ERROR;
}

/* ---- the file ----------------------------------------------------------------------- */

/* Names the file after the key's last segment, so that editors can detect the file type. */
static void name_file(struct edit *edit)
{
    const char *slash = strrchr(edit->key, '/');
    const char *name = slash != nullptr && slash[1] != '\0' ? slash + 1 : edit->key;
    int count = snprintf(edit->path, sizeof edit->path, "%s/", edit->directory);
    size_t used = (size_t)count;
    for (size_t i = 0; i < NAME_BYTES_MAX && name[i] != '\0'; i++) {
        char byte = name[i];
        bool is_plain = strchr(TEXT_ALPHANUMERIC, byte) != nullptr ||
                        (i > 0 && (byte == '.' || byte == '-'));
        edit->path[used++] = is_plain ? byte : '_';
    }
    edit->path[used] = '\0';
}

static int write_file(struct edit *edit)
{
    // No other thread exists. NOLINTNEXTLINE(concurrency-mt-unsafe)
    const char *parent = getenv("TMPDIR");
    (void)snprintf(edit->directory, sizeof edit->directory, "%s/consens-edit-XXXXXX",
                   parent != nullptr && parent[0] != '\0' ? parent : "/tmp");
    if (mkdtemp(edit->directory) == nullptr) {
        (void)snprintf(edit->path, sizeof edit->path, "%s", edit->directory);
        return fail(edit, "created", errno);
    }
    name_file(edit);
    int handle = open(edit->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    FILE *file = handle >= 0 ? fdopen(handle, "wb") : nullptr;
    size_t bytes = edit->before.bytes;
    bool is_written = file != nullptr &&
                      (bytes == 0 || fwrite(edit->before.data, 1, bytes, file) == bytes);
    is_written = file != nullptr && fclose(file) == 0 && is_written;
    return is_written ? CLI_OK : fail(edit, "written", errno);
}

/* Counts trailing carriage returns. */
static size_t count_returns(const struct cs_buffer *text)
{
    size_t count = 0;
    while (count < text->bytes && text->data[text->bytes - 1 - count] == '\r') {
        count++;
    }
    return count;
}

/* Editors append LF or CRLF. Removes it if the original value had no final newline. */
static void drop_line_end(struct edit *edit)
{
    const struct cs_buffer *before = &edit->before;
    struct cs_buffer *after = &edit->after;
    bool had_one = before->bytes > 0 && before->data[before->bytes - 1] == '\n';
    if (!had_one && after->bytes > 0 && after->data[after->bytes - 1] == '\n') {
        after->bytes--;
        after->bytes -= count_returns(after) > count_returns(before) ? 1 : 0;
    }
}

static int read_file(struct edit *edit)
{
    enum { READ_BYTES = CONSENS_VALUE_BYTES_MAX + 3 }; // too large even without a CRLF
    int error = input_read_file(edit->path, READ_BYTES, &edit->after);
    if (error != 0) {
        return fail(edit, "read", error);
    }
    drop_line_end(edit);
    return CLI_OK;
}

/* Also removes the editor's swap and backup files. */
static void remove_files(const struct edit *edit)
{
    DIR *listing = opendir(edit->directory);
    if (listing == nullptr) {
        return;
    }
    const struct dirent *entry = nullptr;
    // No other thread uses this DIR, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((entry = readdir(listing)) != nullptr) {       // NOLINT(concurrency-mt-unsafe)
        (void)unlinkat(dirfd(listing), entry->d_name, 0); // fails for "." and ".."
    }
    (void)closedir(listing);
    (void)rmdir(edit->directory);
}

/* ---- the editor --------------------------------------------------------------------- */

static const char *find_editor(void)
{
    static const char *const NAMES[] = {"VISUAL", "EDITOR"};
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        // No other thread exists. NOLINTNEXTLINE(concurrency-mt-unsafe)
        const char *editor = getenv(NAMES[i]);
        if (editor != nullptr && editor[0] != '\0') {
            return editor;
        }
    }
    return "vi";
}

static void ignore(int number)
{
    (void)number;
}

/* Only the editor should react to Ctrl-C. A handler is reset by exec, whereas SIG_IGN would be
 * inherited. */
static void handle_interrupts(void (*handler)(int number))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART};
    (void)sigemptyset(&action.sa_mask);
    (void)sigaction(SIGINT, &action, nullptr);
    (void)sigaction(SIGQUIT, &action, nullptr);
}

static int run_editor(const struct edit *edit)
{
    const char *editor = find_editor();
    struct cs_buffer script = {};
    static const char end[] = " \"$1\"";
    text_append(&script, editor);
    buffer_append(&script, end, sizeof end);
    char shell[] = "sh";
    char option[] = "-c";
    char path[sizeof edit->path];
    memcpy(path, edit->path, sizeof path);
    char *const argv[] = {shell, option, (char *)script.data, shell, path, nullptr};
    const struct child child = {.command = "edit", .argv = argv, .input = -1};
    handle_interrupts(ignore);
    pid_t pid = child_start(&child);
    int code = pid > 0 ? child_wait(pid) : CLI_OS_ERROR;
    handle_interrupts(SIG_DFL);
    buffer_fini(&script);
    if (code != 0) {
        log_message("consens edit: the editor \"%s\" exited with code %d; nothing "
                    "was written",
                    editor, code);
        return CLI_NOT_APPLIED;
    }
    return CLI_OK;
}

/* ---- the key ------------------------------------------------------------------------ */

static int read_key(struct edit *edit)
{
    consens_future_t *future = nullptr;
    consens_request_t *request = consens_request_get(edit->key, strlen(edit->key));
    int code = remote_call(edit->remote, request, nullptr, &future);
    if (code != CLI_OK) {
        return code;
    }
    const struct consens_answer *answer = consens_future_get(future);
    code =
        answer->code == CONSENS_NOT_FOUND ? CLI_OK : remote_check(edit->remote, answer);
    if (answer->code == CONSENS_OK) {
        buffer_append(&edit->before, answer->value, answer->value_bytes);
        edit->revision = answer->item_revision;
        edit->cluster = answer->cluster;
    }
    consens_future_destroy(&future);
    return code;
}

/* Keeps the key's TTL and owner. */
static int write_key(const struct edit *edit)
{
    if (edit->after.bytes == 0 && !edit->remote->allows_empty) {
        log_message("consens edit: the text is empty, so nothing was written; to store "
                    "an empty value, add --allow-empty");
        return CLI_USAGE;
    }
    consens_request_t *request = consens_request_put(edit->key, strlen(edit->key),
                                                     edit->after.data, edit->after.bytes);
    consens_request_set_condition(request, CONSENS_IF_REVISION, edit->revision);
    consens_request_set_keep(request);
    request->cluster = edit->cluster;
    return remote_run(edit->remote, request, remote_print_word, remote_print_json);
}

/* Returns the exit code. Keeps the file if it has changes that were not stored. */
static int change(struct edit *edit)
{
    int code = run_editor(edit);
    int read_code = read_file(edit);
    bool is_new = read_code != CLI_OK || view_compare(view_of_buffer(&edit->before),
                                                      view_of_buffer(&edit->after)) != 0;
    if (code == CLI_OK && read_code == CLI_OK) {
        if (is_new) {
            code = write_key(edit);
        } else {
            log_message("consens edit: nothing was changed");
        }
    }
    if (code == CLI_OK || !is_new || (read_code == CLI_OK && edit->after.bytes == 0)) {
        remove_files(edit);
    } else {
        log_message("consens edit: your text is in %s", edit->path);
    }
    return code == CLI_OK ? read_code : code;
}

const struct cli_option cli_edit_options[] = {{"allow-empty", nullptr,
                                               CLI_FIELD(struct remote, allows_empty),
                                               "store the text even if it is empty"},
                                              {}};

int cli_run_edit(struct remote *remote)
{
    struct edit edit = {.remote = remote};
    if (!cli_require_argument(remote->command, &remote->arguments, "key")) {
        return CLI_USAGE;
    }
    edit.key = remote->arguments.values[0];
    int code = read_key(&edit);
    code = code == CLI_OK ? write_file(&edit) : code;
    code = code == CLI_OK ? change(&edit) : code;
    buffer_fini(&edit.before);
    buffer_fini(&edit.after);
    return code;
}
