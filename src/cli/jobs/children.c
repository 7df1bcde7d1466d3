/*
 * children.c - a command may exit before the processes that it has started. None of them may
 * outlive a lock, so orphans are adopted (PR_SET_CHILD_SUBREAPER), and descendants are found
 * through the parent pids in /proc.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memfd_create

#include "cli/jobs/children.h"

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    NOT_FOUND = 127,
    NOT_RUN = 126,
    STAT_BYTES = 256, // enough for the parent pid, the fourth field
};

/* ---- starting ----------------------------------------------------------------------- */

static bool is_same_name(const char *one, const char *other)
{
    size_t bytes = strcspn(one, "=");
    return strncmp(one, other, bytes + 1) == 0;
}

/* NULL: the variable is omitted. An empty token keeps the child's commands from acting as root. */
static char *hide_credential(char *variable)
{
    static char no_token[] = "CONSENS_TOKEN=";
    if (is_same_name(no_token, variable) || is_same_name("CONSENS_USER=", variable)) {
        return no_token;
    }
    const bool is_secret = is_same_name("CONSENS_PASSWORD=", variable) ||
                           is_same_name("CONSENS_SECRET=", variable) ||
                           is_same_name("CONSENS_PROXY_LOGIN=", variable);
    return is_secret ? nullptr : variable;
}

/* Returns the environment with the child's variables added or replaced. The caller frees the array,
 * but not the strings. */
static char **environment_of(const struct child *child)
{
    const char *const *variables = child->variables;
    size_t count = 0;
    size_t added = 0;
    while (environ[count] != nullptr) {
        count++;
    }
    while (variables != nullptr && variables[added] != nullptr) {
        added++;
    }
    char **all = alloc_zeroed(count + added + 1, sizeof *all);
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        char *kept = child->hides_credentials ? hide_credential(environ[i]) : environ[i];
        bool is_replaced = kept == nullptr;
        for (size_t k = 0; k < added; k++) {
            is_replaced = is_replaced || is_same_name(variables[k], kept);
        }
        if (!is_replaced) {
            all[used++] = kept;
        }
    }
    if (added > 0) {
        memcpy(&all[used], variables, added * sizeof *all);
    }
    return all;
}

/* True if this user can see a file of that name in a directory of `path`, executable or not. */
static bool is_in_path(const char *name, const char *path)
{
    for (;;) {
        char file[PATH_MAX];
        struct stat status;
        int bytes = (int)strcspn(path, ":"); // an empty entry is the current directory
        if (snprintf(file, sizeof file, "%.*s%s%s", bytes, path, bytes > 0 ? "/" : "",
                     name) < (int)sizeof file &&
            stat(file, &status) == 0 && !S_ISDIR(status.st_mode)) {
            return true;
        }
        if (path[bytes] == '\0') {
            return false;
        }
        path += bytes + 1;
    }
}

/* Returns the reason for the failure. execvp() also fails with EACCES or ENOTDIR for a missing
 * command if it cannot search an entry of PATH. As in bash, that command is not found. */
static int exec_command(char *const *argv)
{
    (void)execvp(argv[0], argv);
    int error = errno;
    const char *path = getenv("PATH"); // NOLINT(concurrency-mt-unsafe): one thread
    bool is_searched = path != nullptr && strchr(argv[0], '/') == nullptr;
    return is_searched && !is_in_path(argv[0], path) ? ENOENT : error;
}

/* Another thread may have held a lock at the fork, so only lock-free calls are allowed here. */
[[noreturn]] static void
exec_child(const struct child *child, char **environment, pid_t parent)
{
    if (child->dies_with_parent &&
        (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)) {
        _exit(NOT_RUN); // the parent exited before the prctl()
    }
    if (child->input >= 0 && dup2(child->input, STDIN_FILENO) < 0) {
        _exit(NOT_RUN);
    }
    if (child->mask != nullptr) {
        (void)pthread_sigmask(SIG_SETMASK, child->mask, nullptr);
    }
    environ = environment;
    int error = exec_command(child->argv);
    log_message("consens %s: \"%s\" cannot be run: %s", child->command, child->argv[0],
                files_strerror(error).text);
    _exit(error == ENOENT ? NOT_FOUND : NOT_RUN);
}

pid_t child_start(const struct child *child)
{
    char **environment = environment_of(child);
    pid_t parent = getpid();
    (void)fflush(nullptr);     // the child would print buffered output again
    int barrier[2] = {-1, -1}; // the child blocks until this pipe is closed
    pid_t pid = !child->detaches_parent || pipe2(barrier, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid == 0) {
        char byte = 0;
        (void)close(barrier[1]);
        while (read(barrier[0], &byte, 1) < 0 && errno == EINTR) {
        }
        exec_child(child, environment, parent);
    }
    if (pid < 0) {
        log_message("consens %s: \"%s\" cannot be run: %s", child->command,
                    child->argv[0], files_strerror(errno).text);
    }
    if (child->detaches_parent) {
        (void)setsid();
        (void)close(barrier[0]);
        (void)close(barrier[1]);
    }
    free(environment);
    return pid;
}

void child_become(const struct child *child)
{
    exec_child(child, environment_of(child), getppid());
}

int child_input(const void *data, size_t bytes)
{
    int file = memfd_create("consens", MFD_CLOEXEC);
    bool is_written = file >= 0 && write(file, data, bytes) == (ssize_t)bytes &&
                      lseek(file, 0, SEEK_SET) == 0;
    if (file >= 0 && !is_written) {
        (void)close(file);
    }
    return is_written ? file : -1;
}

int child_exit_code(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : CLI_SIGNALED + WTERMSIG(status);
}

int child_wait(pid_t pid)
{
    int status = 0;
    while (waitpid(pid, &status, 0) < 0) {
        CHECK(errno == EINTR);
    }
    return child_exit_code(status);
}

/* ---- signaling descendants --------------------------------------------------------- */

struct process {
    pid_t pid;
    pid_t parent;
    bool is_descendant;
};

void children_adopt(void)
{
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void children_disown(void)
{
    (void)prctl(PR_SET_CHILD_SUBREAPER, 0);
}

/* False: the process has exited. /proc/PID/stat is "PID (NAME) STATE PARENT ...", where NAME may
 * contain any character. */
static bool read_process(const char *name, struct process *out)
{
    char path[sizeof "/proc//stat" + 20];
    char text[STAT_BYTES] = "";
    char *end = nullptr;
    long pid = strtol(name, &end, 10);
    if (pid <= 0 || *end != '\0' ||
        snprintf(path, sizeof path, "/proc/%ld/stat", pid) >= (int)sizeof path) {
        return false;
    }
    FILE *file = fopen(path, "re");
    if (file == nullptr) {
        return false;
    }
    size_t bytes = fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    text[bytes] = '\0';
    const char *name_end = strrchr(text, ')');
    if (name_end == nullptr || strlen(name_end) < sizeof ") S 1" - 1) {
        return false;
    }
    *out = (struct process){
        .pid = (pid_t)pid,
        .parent = (pid_t)strtol(name_end + sizeof ") S" - 1, nullptr, 10),
    };
    return true; // even a zombie may have running threads
}

/* Appends a struct process for each process of the machine. Returns their number. */
static size_t read_processes(struct cs_buffer *out)
{
    struct process process;
    DIR *listing = opendir("/proc");
    if (listing == nullptr) {
        return 0;
    }
    const struct dirent *entry = nullptr;
    // No other thread uses this DIR, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    while ((entry = readdir(listing)) != nullptr) { // NOLINT(concurrency-mt-unsafe)
        if (read_process(entry->d_name, &process)) {
            buffer_append(out, &process, sizeof process);
        }
    }
    (void)closedir(listing);
    return out->bytes / sizeof process;
}

/* True if the parent is `self` or is already marked as a descendant. */
static bool has_marked_parent(const struct process *process,
                              const struct process *all,
                              size_t count,
                              pid_t self)
{
    bool is_descendant = process->parent == self;
    for (size_t i = 0; i < count && !is_descendant; i++) {
        is_descendant = all[i].is_descendant && all[i].pid == process->parent;
    }
    return is_descendant;
}

pid_t children_signal(int number)
{
    struct cs_buffer buffer = {};
    size_t count = read_processes(&buffer);
    struct process *all = (void *)buffer.data;
    pid_t self = getpid();
    bool has_changed = count > 0;
    pid_t named = 0;
    while (has_changed) { // each pass may reveal another generation
        has_changed = false;
        for (size_t i = 0; i < count; i++) {
            if (!all[i].is_descendant && has_marked_parent(&all[i], all, count, self)) {
                all[i].is_descendant = true;
                has_changed = true;
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (all[i].is_descendant &&
            ((kill(all[i].pid, number) != 0 && errno == EPERM) || named == 0)) {
            named = all[i].pid;
        }
    }
    buffer_fini(&buffer);
    return named;
}
