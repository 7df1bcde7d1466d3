/*
 * dev_run.c - the supervisor of `consens dev`: one loop that waits for signals, timers, the
 * output of the nodes and commands on stdin.
 *
 *   STARTING --all ready--> SERVING --signal--> STOPPING --all exited--> done
 *       \--one exited, or timeout----------------^
 */
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "base/plural.h"
#include "cli/commands.h"
#include "cli/dev/dev.h"
#include "cli/terminal/terminal.h"
#include "config/shell_command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    START_TIMEOUT_MS = 30 * 1000,
    STOP_TIMEOUT_MS = 5 * 1000, // until SIGKILL; a node's own limit is under 3 s
    // make and timeout forward a signal that their whole group has received.
    REPEAT_MS = 1000,
    PROBE_EVERY_MS = 5, // while a node starts or joins; a probe takes about 0.2 ms
    SLOW_SYNC_MS = 200,
    COMMAND_BYTES = 128,
    X11_PORT = 6000, // n4's by default; the Fetch standard forbids it
};

#define COMMANDS "add, add replica, rm NAME, promote NAME, demote NAME or ls"

enum state { STARTING, SERVING, STOPPING };

struct run {
    struct dev *dev;
    enum state state;
    uint64_t deadline_ms; // of STARTING and STOPPING
    uint64_t due_ms; // of the next readiness probe (STARTING) or fault phase (SERVING)
    bool has_served;
    bool is_faulty; // the faults are on
    int exit_code;
    int signals;       // signalfd
    sigset_t old_mask; // restored in the children
    pid_t parent;
    FILE *out; // for reports
    bool is_input_closed;
    char command[COMMAND_BYTES]; // the line of stdin so far
    size_t command_bytes;
    pid_t command_pid; // runs `consens member`; 0: none does
};

/* ---- output ---- */

__attribute__((format(printf, 2, 3))) static void
report(const struct run *run, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)fputs(terminal_has_color(run->out) ? "\033[1mdev |\033[0m " : "dev | ",
                run->out);
    (void)vfprintf(run->out, format, arguments);
    (void)fputc('\n', run->out);
    (void)fflush(run->out);
    va_end(arguments);
}

/* The members in turn; after the last one comes the first again. */
static const struct dev_node *member_at(const struct dev *dev, uint32_t index)
{
    uint32_t count = dev_count_members(dev);
    CHECK(count > 0);
    const struct dev_node *node = dev->nodes;
    for (index %= count; node->origin == DEV_ABSENT || index > 0; node++) {
        index -= node->origin != DEV_ABSENT;
    }
    return node;
}

static const char *remark_on_port(const struct dev_node *node)
{
    return node->port == X11_PORT ? "  (browsers refuse this port)" : "";
}

static void print_etcd(const struct dev *dev)
{
    (void)printf("\netcd's API is at ");
    for (uint32_t i = 0; i < dev_count_members(dev); i++) {
        (void)printf("%s127.0.0.1:%u", i > 0 ? "," : "", member_at(dev, i)->etcd_port);
    }
    (void)printf(":\n\n  etcdctl --endpoints 127.0.0.1:%u get mykey\n",
                 member_at(dev, 0)->etcd_port);
}

/* No value needs escaping. */
static void print_json(const struct dev *dev)
{
    for (uint32_t i = 0; i < dev_count_members(dev); i++) {
        const struct dev_node *node = member_at(dev, i);
        (void)printf("%s{\"name\":\"%s\",\"pid\":%ld,\"http\":\"http://127.0.0.1:%u\","
                     "\"client\":\"tcp://127.0.0.1:%u\"",
                     i == 0 ? "{\"nodes\":[" : "},", node->name, (long)node->pid,
                     node->port, node->client_port);
        if (dev->given.has_etcd) {
            (void)printf(",\"etcd\":\"http://127.0.0.1:%u\"", node->etcd_port);
        }
    }
    (void)puts("}]}");
    (void)fflush(stdout);
}

/* curl sends even the requests for localhost to a proxy. */
static void warn_of_proxy(void)
{
    // No other thread exists. NOLINTBEGIN(concurrency-mt-unsafe)
    const char *exempt = getenv(getenv("no_proxy") != nullptr ? "no_proxy" : "NO_PROXY");
    if ((getenv("http_proxy") != nullptr || getenv("all_proxy") != nullptr ||
         getenv("ALL_PROXY") != nullptr) &&
        (exempt == nullptr ||
         (strstr(exempt, "localhost") == nullptr && strcmp(exempt, "*") != 0))) {
        log_message("consens dev: curl would send these requests to your proxy. In its "
                    "terminal, first run:");
        log_message("  export no_proxy=\"localhost,127.0.0.1,${no_proxy:-$NO_PROXY}\"");
    }
    // NOLINTEND(concurrency-mt-unsafe)
}

static void print_ready(const struct dev *dev)
{
    uint32_t count = dev_count_members(dev);
    const uint32_t port = member_at(dev, 0)->port;
    (void)printf("\n%u %s ready.\n\n", count, count == 1 ? "node is" : "nodes are");
    for (uint32_t i = 0; i < count; i++) {
        const struct dev_node *node = member_at(dev, i);
        (void)printf("  %s  http://localhost:%u  tcp://localhost:%u  pid %ld%s\n",
                     node->name, node->port, node->client_port, (long)node->pid,
                     remark_on_port(node));
    }
    (void)printf("\nOpen the web page:\n  http://localhost:%u/-/ui/\n"
                 "Or write and read a key, in another terminal:\n"
                 "  curl -XPUT localhost:%u/mykey -d mydata\n"
                 "  curl -XGET localhost:%u/mykey\n"
                 "  curl -XGET localhost:%u/mykey\n",
                 port, port, member_at(dev, 1)->port, member_at(dev, 2)->port);
    if (dev->given.has_etcd) {
        print_etcd(dev);
    }
    (void)printf("\nTo change the members, type here: " COMMANDS ".\n"
                 "Ctrl-C stops %s; the data is kept for the next start.\n",
                 count == 1 ? "it" : "all");
    (void)fflush(stdout);
    warn_of_proxy();
}

/* ---- processes ---- */

static uint32_t count_running(const struct dev *dev)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        count += dev->nodes[i].pid > 0;
    }
    return count;
}

static bool has_ended(const struct run *run)
{
    bool will_restart = run->is_faulty && run->dev->victims[DEV_KILL] != nullptr;
    bool may_end = run->state == STOPPING || (run->state == SERVING && !will_restart);
    return may_end && count_running(run->dev) == 0;
}

/* Also clears all faults, because a paused node could not stop. */
static void stop(struct run *run)
{
    struct dev *dev = run->dev;
    run->state = STOPPING;
    run->deadline_ms = clock_now_ms() + STOP_TIMEOUT_MS;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        struct dev_node *node = &dev->nodes[i];
        atomic_store(&node->faults->is_isolated, false);
        atomic_store(&node->faults->sync_delay_ms, 0);
        dev_node_signal(node, SIGTERM);
        dev_node_signal(node, SIGCONT);
    }
}

static void start_node(struct run *run, struct dev_node *node)
{
    if (!dev_node_start(node, &run->old_mask)) {
        report(run, "%s cannot be started: %s", node->name, files_strerror(errno).text);
        run->exit_code = CLI_OS_ERROR;
        stop(run);
    }
    dev_write_pid(run->dev, node);
}

static void drop_node(struct run *run, struct dev_node *node)
{
    struct dev *dev = run->dev;
    for (int i = 0; i < DEV_FAULTS; i++) {
        dev->victims[i] = dev->victims[i] == node ? nullptr : dev->victims[i];
    }
    atomic_store(&node->faults->is_isolated, false);
    atomic_store(&node->faults->sync_delay_ms, 0);
    dev_drop_member(dev, node);
    report(run, "%s was removed", node->name);
    if (dev_count_members(dev) == 0) {
        report(run, "no node is left");
        run->exit_code = EXIT_FAILURE;
        stop(run);
    }
}

static void handle_exit(struct run *run, const struct dev_node *node, int status)
{
    bool is_signal = WIFSIGNALED(status);
    int number = is_signal ? WTERMSIG(status) : WEXITSTATUS(status);
    const char *how = is_signal ? "was killed by signal" : "exited with code";
    struct error command = {};
    // A node that has not set up its signal handling yet dies of the SIGTERM.
    if (run->state == STOPPING && (number == 0 || (is_signal && number == SIGTERM))) {
        return;
    }
    if (run->exit_code == CLI_OK && run->state != SERVING) {
        run->exit_code = is_signal ? CLI_SIGNALED + number : number;
    }
    switch (run->state) {
    case STARTING:
        report(run, "%s %s %d before the cluster was ready; see the log above",
               node->name, how, number);
        run->exit_code = run->exit_code == 0 ? EXIT_FAILURE : run->exit_code;
        stop(run);
        break;
    case SERVING:
        dev_add_program(&command);
        error_add(&command, " server --config ");
        shell_command_add_word(&command, run->dev->config, DEV_PLAIN);
        report(run, "%s %s %d; to restart it: %s --node %s", node->name, how, number,
               command.text, node->name);
        if (has_ended(run)) {
            report(run, "no node is left");
            run->exit_code = EXIT_FAILURE;
        }
        break;
    case STOPPING:
        report(run, "%s %s %d", node->name, how, number);
        break;
    }
}

static void watch_nodes(struct run *run)
{
    struct dev *dev = run->dev;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        struct dev_node *node = &dev->nodes[i];
        int status = 0;
        bool has_exited = dev_node_reap(node, &status);
        dev_node_print(node); // afterwards, to get its last lines
        if (!has_exited) {
            continue;
        }
        dev_write_pid(dev, node);
        bool is_injected = run->is_faulty && node == dev->victims[DEV_KILL];
        node->is_joining = false;
        if (WIFEXITED(status) && WEXITSTATUS(status) == DEV_EXIT_REMOVED) {
            drop_node(run, node);
        } else if (run->state != SERVING || !is_injected) {
            handle_exit(run, node, status);
        }
    }
    if (run->command_pid > 0 && waitpid(run->command_pid, nullptr, WNOHANG) != 0) {
        run->command_pid = 0;
    }
}

/* ---- commands ---- */

static void add_node(struct run *run, enum dev_origin origin)
{
    struct dev *dev = run->dev;
    struct dev_node *node = dev->nodes;
    if (dev_count_members(dev) == SETTINGS_NODES_MAX) {
        report(run, "a cluster has at most %d members", SETTINGS_NODES_MAX);
        return;
    }
    while (node->origin != DEV_ABSENT) {
        node++;
    }
    struct error why;
    if (!dev_claim_ports(dev, node, &why)) {
        dev->given.count = nullptr; // the members may have changed
        error_add(&why, ", so this cluster must be restarted to grow");
        dev_advise(dev, why.text, SETTINGS_NODES_MAX);
        return;
    }
    node->origin = origin;
    node->is_joining = true;
    if (dev_write_members(dev) != CLI_OK) {
        node->origin = DEV_ABSENT;
        node->is_joining = false;
        return;
    }
    start_node(run, node);
    report(run, "%s is joining, pid %ld", node->name, (long)node->pid);
}

static void run_command(struct run *run, char *line)
{
    static const char SPACES[] = " \t\r";
    char *rest = nullptr;
    char *word = strtok_r(line, SPACES, &rest);
    char *name = word != nullptr ? strtok_r(nullptr, SPACES, &rest) : nullptr;
    if (word == nullptr) {
        return;
    }
    bool is_short = name == nullptr || strtok_r(nullptr, SPACES, &rest) == nullptr;
    bool is_change = strcmp(word, "rm") == 0 || strcmp(word, "promote") == 0 ||
                     strcmp(word, "demote") == 0;
    if (is_short && strcmp(word, "add") == 0 &&
        (name == nullptr || strcmp(name, "replica") == 0)) {
        add_node(run, name == nullptr ? DEV_ADDED : DEV_ADDED_REPLICA);
    } else if (is_short && (name != nullptr ? is_change : strcmp(word, "ls") == 0)) {
        run->command_pid = dev_start_member_command(run->dev->config, word, name);
        if (run->command_pid < 0) {
            report(run, "%s cannot be run: %s", word, files_strerror(errno).text);
        }
    } else {
        report(run, "expected " COMMANDS);
    }
}

static bool is_any_joining(const struct dev *dev)
{
    bool is_any = false;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        is_any = is_any || dev->nodes[i].is_joining;
    }
    return is_any;
}

/* Commands run one at a time. A background job that reads its terminal would be stopped. */
static bool wants_input(const struct run *run)
{
    pid_t foreground = tcgetpgrp(STDIN_FILENO);
    return run->state == SERVING && !run->is_input_closed && run->command_pid <= 0 &&
           !is_any_joining(run->dev) && (foreground < 0 || foreground == getpgrp());
}

/* Reads byte by byte, so that later commands wait in the kernel. */
static void handle_input(struct run *run)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    for (int i = 0; i < COMMAND_BYTES && wants_input(run) && poll(&input, 1, 0) == 1;
         i++) {
        char byte = '\n';
        run->is_input_closed = read(STDIN_FILENO, &byte, 1) != 1;
        if (byte == '\n') {
            run->command[run->command_bytes] = '\0';
            run->command_bytes = 0;
            run_command(run, run->command);
        } else if (run->command_bytes + 1 < sizeof run->command) {
            run->command[run->command_bytes++] = byte;
        }
    }
}

static void probe_joining(struct run *run)
{
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX && run->state == SERVING; i++) {
        struct dev_node *node = &run->dev->nodes[i];
        if (node->is_joining && dev_node_is_ready(node)) {
            node->is_joining = false;
            report(run, "%s has joined: http://localhost:%u  tcp://localhost:%u%s",
                   node->name, node->port, node->client_port, remark_on_port(node));
        }
    }
}

/* ---- faults ---- */

static void inject_faults(struct run *run)
{
    struct dev_node *const *victims = run->dev->victims;
    double seconds = (double)run->dev->phase_ms / 1000;
    if (victims[DEV_KILL] != nullptr) {
        report(run, "kill -9 %s; it restarts in %.3g s", victims[DEV_KILL]->name,
               seconds);
        dev_node_signal(victims[DEV_KILL], SIGKILL);
    }
    if (victims[DEV_PAUSE] != nullptr) {
        report(run, "%s is paused for %.3g s (SIGSTOP)", victims[DEV_PAUSE]->name,
               seconds);
        dev_node_signal(victims[DEV_PAUSE], SIGSTOP);
    }
    if (victims[DEV_PARTITION] != nullptr) {
        report(run, "%s is partitioned from the other nodes for %.3g s",
               victims[DEV_PARTITION]->name, seconds);
        atomic_store(&victims[DEV_PARTITION]->faults->is_isolated, true);
    }
    if (victims[DEV_SLOW_DISK] != nullptr) {
        report(run, "%s has a slow disk for %.3g s: each sync takes %d ms longer",
               victims[DEV_SLOW_DISK]->name, seconds, SLOW_SYNC_MS);
        atomic_store(&victims[DEV_SLOW_DISK]->faults->sync_delay_ms, SLOW_SYNC_MS);
    }
}

static void clear_faults(struct run *run)
{
    struct dev_node *const *victims = run->dev->victims;
    struct dev_node *killed = victims[DEV_KILL];
    if (killed != nullptr && killed->pid == 0) {
        start_node(run, killed);
        report(run, "%s is restarted, pid %ld", killed->name, (long)killed->pid);
    }
    if (victims[DEV_PAUSE] != nullptr) {
        report(run, "%s is resumed (SIGCONT)", victims[DEV_PAUSE]->name);
        dev_node_signal(victims[DEV_PAUSE], SIGCONT);
    }
    if (victims[DEV_PARTITION] != nullptr) {
        report(run, "%s is reconnected", victims[DEV_PARTITION]->name);
        atomic_store(&victims[DEV_PARTITION]->faults->is_isolated, false);
    }
    if (victims[DEV_SLOW_DISK] != nullptr) {
        report(run, "%s has a fast disk again", victims[DEV_SLOW_DISK]->name);
        atomic_store(&victims[DEV_SLOW_DISK]->faults->sync_delay_ms, 0);
    }
}

/* ---- the event loop ---- */

static bool begin(struct run *run)
{
    struct dev *dev = run->dev;
    sigset_t mask;
    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, SIGINT);
    (void)sigaddset(&mask, SIGTERM);
    (void)sigaddset(&mask, SIGHUP);
    (void)sigaddset(&mask, SIGCHLD);
    CHECK(pthread_sigmask(SIG_BLOCK, &mask, &run->old_mask) == 0);
    run->signals = signalfd(-1, &mask, SFD_NONBLOCK | SFD_CLOEXEC);
    bool is_ready = run->signals >= 0;
    // No other thread exists. NOLINTNEXTLINE(concurrency-mt-unsafe)
    bool has_reader = terminal_is(stderr) || getenv("DEV_MAKE_COMMAND") != nullptr;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        dev->nodes[i].is_brief = has_reader && dev->given.log_level == nullptr;
        is_ready = dev_node_init(&dev->nodes[i]) && is_ready;
    }
    if (!is_ready) {
        log_message("consens dev: not enough memory or descriptors to start nodes");
        return false;
    }
    if (dev->chooses_ports) {
        // A program may close the pipe once it has the ports.
        (void)signal(SIGPIPE, SIG_IGN);
    }
    run->parent = getppid();
    run->out = dev->chooses_ports ? stderr : stdout;
    run->deadline_ms = clock_now_ms() + START_TIMEOUT_MS;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX && run->state == STARTING; i++) {
        if (dev->nodes[i].origin != DEV_ABSENT) {
            start_node(run, &dev->nodes[i]);
        }
    }
    return true;
}

static void wait_for_event(struct run *run)
{
    struct pollfd polled[SETTINGS_NODES_MAX + 2];
    const struct dev *dev = run->dev;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        polled[i] = (struct pollfd){.fd = dev->nodes[i].output, .events = POLLIN};
    }
    polled[SETTINGS_NODES_MAX] = (struct pollfd){.fd = run->signals, .events = POLLIN};
    polled[SETTINGS_NODES_MAX + 1] =
        (struct pollfd){.fd = wants_input(run) ? STDIN_FILENO : -1, .events = POLLIN};
    uint64_t now_ms = clock_now_ms();
    uint64_t due_ms = run->state == STOPPING ? run->deadline_ms : run->due_ms;
    uint64_t wait_ms = minus(due_ms, now_ms);
    uint64_t max_ms = is_any_joining(dev) ? PROBE_EVERY_MS : 1000;
    (void)poll(polled, SETTINGS_NODES_MAX + 2, (int)smaller(wait_ms, max_ms));
}

static void handle_signals(struct run *run)
{
    struct signalfd_siginfo info;
    while (read(run->signals, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGCHLD) {
            continue; // watch_nodes() polls every child
        }
        if (run->state == STOPPING) {
            if (clock_now_ms() + STOP_TIMEOUT_MS >= run->deadline_ms + REPEAT_MS) {
                run->deadline_ms = 0; // a later signal kills the nodes at once
            }
            continue;
        }
        (void)signal(SIGPIPE, SIG_IGN); // Ctrl-C has also ended the reader of a pipe
        if (terminal_is(run->out)) {
            (void)fputc('\n', run->out); // after the terminal's ^C
        }
        report(run, "stopping %s", plural_of(dev_count_members(run->dev), "node").text);
        stop(run);
    }
}

static void probe_nodes(struct run *run, uint64_t now_ms)
{
    struct dev *dev = run->dev;
    bool are_ready = true;
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX && are_ready; i++) {
        are_ready =
            dev->nodes[i].origin == DEV_ABSENT || dev_node_is_ready(&dev->nodes[i]);
    }
    if (are_ready) {
        run->state = SERVING;
        run->has_served = true;
        run->due_ms = dev->phase_ms > 0 ? now_ms + dev->phase_ms : UINT64_MAX;
        (dev->chooses_ports ? print_json : print_ready)(dev);
    } else if (now_ms >= run->deadline_ms) {
        report(run, "the cluster is not ready after %d s; see the log above",
               START_TIMEOUT_MS / 1000);
        run->exit_code = CLI_UNAVAILABLE;
        stop(run);
    } else {
        run->due_ms = now_ms + PROBE_EVERY_MS;
    }
}

static void handle_timers(struct run *run)
{
    struct dev *dev = run->dev;
    uint64_t now_ms = clock_now_ms();
    if (run->state == STOPPING) {
        for (uint32_t i = 0; now_ms >= run->deadline_ms && i < SETTINGS_NODES_MAX; i++) {
            dev_node_signal(&dev->nodes[i], SIGKILL);
        }
    } else if (dev->is_temporary && (getppid() != run->parent || ferror(stdout) != 0)) {
        // PR_SET_PDEATHSIG would also fire when only the parent's thread exits. A parent that
        // exited before begin() is noticed when the ports cannot be printed.
        report(run, "stopping: the parent process has exited, or stdout is closed");
        stop(run);
    } else if (run->state == STARTING && now_ms >= run->due_ms) {
        probe_nodes(run, now_ms);
    } else if (now_ms >= run->due_ms) {
        run->due_ms = now_ms + dev->phase_ms;
        run->is_faulty = !run->is_faulty;
        if (run->is_faulty) {
            inject_faults(run);
        } else {
            clear_faults(run);
        }
    }
}

int dev_run(struct dev *dev)
{
    // Without stdin, its descriptor will belong to something else.
    struct run run = {.dev = dev, .is_input_closed = fcntl(STDIN_FILENO, F_GETFD) < 0};
    if (!begin(&run)) {
        return CLI_OS_ERROR;
    }
    while (!has_ended(&run)) {
        wait_for_event(&run);
        handle_signals(&run);
        watch_nodes(&run);
        handle_timers(&run);
        probe_joining(&run);
        handle_input(&run);
    }
    if (run.state == STOPPING && !dev->is_temporary) {
        report(&run, "stopped; the data remains in %s", dev->data);
        // For example, the directory is damaged or a copy, or its quota is used up.
        if (!run.has_served && run.exit_code >= CLI_DAMAGED &&
            run.exit_code <= CLI_IO_ERROR && run.exit_code != CLI_OS_ERROR) {
            dev_advise(dev, "the cluster did not start", DEV_NEW_CLUSTER);
        }
    }
    (void)close(run.signals);
    for (uint32_t i = 0; i < SETTINGS_NODES_MAX; i++) {
        dev_node_fini(&dev->nodes[i]);
    }
    return run.exit_code;
}
