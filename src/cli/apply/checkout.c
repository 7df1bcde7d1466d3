#define _GNU_SOURCE // environ, pipe2()

#include "cli/apply/checkout.h"

#include "base/text.h"
#include "cli/deliver/disk_tree.h"

#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 16, READ_BYTES = 64 * 1024 };

/* `arguments` ends with NULL. True if git exits with 0. */
static bool run_git(const char *path, const char *const *arguments, struct cs_buffer *out)
{
    const char *argv[ARGUMENTS_MAX] = {"git", "-C", path, "-c", "core.fsmonitor=false"};
    for (size_t i = 0; arguments[i] != nullptr; i++) {
        argv[5 + i] = arguments[i];
    }
    union {
        const char **given;
        char **taken; // posix_spawnp() changes none
    } words = {argv};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    pid_t child = 0;
    int status = -1;
    posix_spawn_file_actions_t actions;
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    (void)posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY,
                                           0);
    const bool is_started =
        posix_spawnp(&child, "git", &actions, nullptr, words.taken, environ) == 0;
    (void)posix_spawn_file_actions_destroy(&actions);
    (void)close(ends[1]);
    ssize_t got = 0;
    while ((got = read(ends[0], buffer_reserve(out, READ_BYTES), READ_BYTES)) > 0) {
        out->bytes += (size_t)got;
    }
    (void)close(ends[0]);
    return is_started && waitpid(child, &status, 0) == child && status == 0 && got == 0;
}

bool checkout_encloses(const char *path, bool *out_has_rules)
{
    char above[PATH_MAX + sizeof GIT_IGNORE];
    (void)snprintf(above, sizeof above, "%s", path);
    *out_has_rules = false;
    for (char *end = strrchr(above, '/'); end != nullptr; end = strrchr(above, '/')) {
        memcpy(end + 1, GIT_IGNORE, sizeof GIT_IGNORE);
        *out_has_rules |= access(above, F_OK) == 0;
        memcpy(end + 1, GIT_NAME, sizeof GIT_NAME);
        if (access(above, F_OK) == 0) {
            return true;
        }
        *end = '\0';
    }
    return false;
}

bool checkout_list_ignored(const char *path,
                           bool may_be_ignored,
                           struct cs_view prefix,
                           struct key_list *ignored)
{
    static const char *const ITSELF[] = {"check-ignore", "-q", ".", nullptr};
    static const char *const LIST[] = {
        "ls-files",           "-z",          "--others", "--ignored",
        "--exclude-standard", "--directory", nullptr};
    struct cs_buffer names = {};
    struct cs_view name;
    bool is_known =
        (may_be_ignored && run_git(path, ITSELF, &names)) || run_git(path, LIST, &names);
    for (struct cs_view rest = view_of_buffer(&names);
         is_known && text_take_part(&rest, '\0', &name) && name.bytes > 0;) {
        name.bytes -= name.data[name.bytes - 1] == '/';
        is_known = key_list_add(ignored, prefix, (struct kv_item){.key = name});
    }
    key_list_sort(ignored);
    buffer_fini(&names);
    return is_known;
}

bool checkout_find_missing(const char *path, int directory, struct cs_buffer *out_name)
{
    struct cs_buffer lines = {};
    struct cs_view line;
    bool is_found = false;
    (void)run_git(path, (const char *const[]){"ls-files", "-z", "-t", nullptr}, &lines);
    buffer_append(&lines, "", 1);
    for (struct cs_view rest = view_of_buffer(&lines);
         !is_found && text_take_part(&rest, '\0', &line);) {
        is_found = view_begins_with(line, view_of_text("S ")) &&
                   !disk_tree_has(directory, (const char *)line.data + 2);
        if (is_found) {
            buffer_append(out_name, line.data + 2, line.bytes - 2);
        }
    }
    buffer_fini(&lines);
    return is_found;
}
