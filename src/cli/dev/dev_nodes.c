#define _GNU_SOURCE                                                                      \
    1 // NOLINT(bugprone-reserved-identifier): MAP_ANONYMOUS, pipe2, FNM_EXTMATCH

#include "cli/dev/dev_nodes.h"

#include "base/check.h"
#include "base/level.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/terminal/terminal.h"
#include "node/fetch.h"
#include "node/server.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

// Information, and what `dev` reports itself: a node's addresses, and that a node is down.
#define ROUTINE                                                                          \
    "@(+([! ]) info|consens +([! ]): node|web page on|etcd's API on|"                    \
    "* event=peer_lost|* name=unreachable) *"

enum {
    READ_BYTES = 16 * 1024,
    LINE_BYTES_MAX = 8 * 1024, // longer lines are split
    PROBE_MS = 500,
};

bool dev_node_init(struct dev_node *node)
{
    void *page = mmap(nullptr, sizeof *node->faults, PROT_READ | PROT_WRITE,
                      // cppcheck-suppress invalidFunctionArg ; -1 is right here
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    node->output = -1;
    if (page == MAP_FAILED) {
        return false;
    }
    node->faults = page;
    return true;
}

void dev_node_fini(struct dev_node *node)
{
    if (node->output >= 0) {
        (void)close(node->output);
    }
    if (node->faults != nullptr) {
        (void)munmap(node->faults, sizeof *node->faults);
    }
    buffer_fini(&node->line);
}

[[noreturn]] static void
run_child(struct dev_node *node, pid_t parent, int output, const sigset_t *mask)
{
    int null_input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
    if (getppid() != parent) {
        _exit(EXIT_FAILURE); // the parent exited before the prctl()
    }
    (void)setpgid(0, 0);
    CHECK(null_input >= 0);
    CHECK(dup2(null_input, STDIN_FILENO) >= 0);
    CHECK(dup2(output, STDOUT_FILENO) >= 0);
    CHECK(dup2(output, STDERR_FILENO) >= 0);
    CHECK(pthread_sigmask(SIG_SETMASK, mask, nullptr) == 0);
    node->settings.faults = node->faults;
    int code = server_run(&node->settings, RELEASE_VERSION);
    // The node's threads have ended. NOLINTNEXTLINE(concurrency-mt-unsafe)
    exit(code == 0 && server_was_removed() ? DEV_EXIT_REMOVED : code);
}

bool dev_node_start(struct dev_node *node, const sigset_t *mask)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    (void)fflush(nullptr); // the child would print buffered output again
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid == 0) {
        (void)close(ends[0]);
        run_child(node, parent, ends[1], mask);
    }
    int error = errno;
    (void)close(ends[1]);
    if (pid < 0) {
        (void)close(ends[0]);
        errno = error;
        return false;
    }
    if (node->output >= 0) {
        (void)close(node->output);
    }
    CHECK(fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0);
    node->output = ends[0];
    node->pid = pid;
    // A restarted node must not wait for the others to adopt.
    node->settings.is_adopt = false;
    return true;
}

pid_t dev_start_member_command(char *config, char *word, char *name)
{
    (void)fflush(nullptr);
    pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    char *words[] = {
        (char[]){"member"}, (char[]){"--config"}, config, word, name, nullptr};
    const struct cli_command member = {.run_client = cli_run_member};
    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
    // The variables are meant for another cluster.
    // No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)
    (void)clearenv();
    int code = cli_run_client(&member, name != nullptr ? 5 : 4, words);
    exit(console_flush(code));
    // NOLINTEND(concurrency-mt-unsafe)
}

void dev_node_signal(const struct dev_node *node, int number)
{
    if (node->pid > 0) {
        (void)kill(node->pid, number);
    }
}

bool dev_node_reap(struct dev_node *node, int *out_status)
{
    if (node->pid <= 0 || waitpid(node->pid, out_status, WNOHANG) != node->pid) {
        return false;
    }
    node->pid = 0;
    return true;
}

static void print_line(const struct dev_node *node, size_t bytes)
{
    static const int COLOURS[SETTINGS_NODES_MAX] = {36, 33, 35, 32, 34, 96, 93};
    char head[128];
    (void)snprintf(head, sizeof head, "%.*s", (int)bytes, (const char *)node->line.data);
    if (node->is_brief && fnmatch(ROUTINE, head, FNM_EXTMATCH) == 0) {
        return;
    }
    if (terminal_has_color(stderr)) {
        (void)fprintf(stderr, "\033[%dm%s |\033[0m ", COLOURS[node->number - 1],
                      node->name);
    } else {
        (void)fprintf(stderr, "%s | ", node->name);
    }
    (void)fwrite(node->line.data, 1, bytes, stderr);
    (void)fputc('\n', stderr);
}

void dev_node_print(struct dev_node *node)
{
    struct cs_buffer *line = &node->line;
    for (ssize_t got = 1; got > 0 && node->output >= 0;) {
        uint8_t *to = buffer_extend(line, READ_BYTES);
        got = read(node->output, to, READ_BYTES);
        line->bytes -= READ_BYTES - (got > 0 ? (size_t)got : 0);
        if (got == 0) {
            (void)close(node->output);
            node->output = -1;
        }
        const uint8_t *end = nullptr;
        while ((end = memchr(line->data, '\n', line->bytes)) != nullptr) {
            print_line(node, (size_t)(end - line->data));
            size_t taken = (size_t)(end - line->data) + 1;
            memmove(line->data, line->data + taken, line->bytes - taken);
            line->bytes -= taken;
        }
        if (line->bytes > (got == 0 ? 0 : LINE_BYTES_MAX)) { // the last needs no newline
            print_line(node, line->bytes);
            line->bytes = 0;
        }
    }
}

static int try_address(const struct sockaddr *address, socklen_t bytes)
{
    int yes = 1;
    int handle = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (handle < 0) {
        return errno;
    }
    // As in the nodes: connections of an earlier run in TIME_WAIT must not block the port.
    (void)setsockopt(handle, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    int error = bind(handle, address, bytes) == 0 ? 0 : errno;
    (void)close(handle);
    return error;
}

int dev_try_port(uint32_t port)
{
    const struct sockaddr_in v4 = {.sin_family = AF_INET,
                                   .sin_port = htons((uint16_t)port),
                                   .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6,
                                    .sin6_port = v4.sin_port,
                                    .sin6_addr = in6addr_loopback};
    // The nodes do not listen on ::1, but clients of `localhost` try that address first.
    return try_address((const void *)&v6, sizeof v6) == EADDRINUSE
               ? EADDRINUSE
               : try_address((const void *)&v4, sizeof v4);
}

bool dev_node_is_ready(const struct dev_node *node)
{
    const struct fetch_request request = {
        .address = address_of_ipv4(INADDR_LOOPBACK, node->port),
        .path = "/-/ready",
        .patience_ms = PROBE_MS};
    struct fetch_response response;
    struct error unused;
    void (*before)(int) = signal(SIGPIPE, SIG_IGN); // the node may be killed meanwhile
    (void)fetch_get(&request, &response, &unused);
    (void)signal(SIGPIPE, before);
    json_decref(response.body);
    return response.status == 200;
}
