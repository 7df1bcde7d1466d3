#include "cli/jobs/subreaper.h"

#include "base/clock.h"
#include "cli/commands.h"

#include <errno.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    POLL_MAX_MS = 250,     // poll() does not count time spent in suspend
    KILL_INTERVAL_MS = 20, // SIGKILL is repeated, as a process may fork meanwhile
};

struct guard {
    int parent;         // socket; -1: the parent has died
    pid_t parent_group; // receives the terminal's signals
    pid_t command;      // 0: it has exited
    struct subreaper_request deadline;
    bool is_overdue;
    uint64_t kill_ms; // UINT64_MAX: termination has not begun
};

static void terminate_all(struct guard *guard, uint64_t kill_ms)
{
    if (guard->kill_ms == UINT64_MAX) {
        (void)children_signal(SIGTERM);
        (void)children_signal(SIGCONT); // a stopped process could not clean up
    }
    guard->kill_ms = kill_ms < guard->kill_ms ? kill_ms : guard->kill_ms;
}

static void handle_request(struct guard *guard, const struct subreaper_request *request)
{
    pid_t group = guard->command > 0 ? getpgid(guard->command) : -1;
    if (request->action == SUBREAPER_DEADLINE) {
        guard->deadline = *request;
    } else if (request->action == SUBREAPER_END) {
        terminate_all(guard, request->kill_ms);
    } else if (request->action == SUBREAPER_SIGNAL && guard->command > 0) {
        (void)kill(guard->command, request->signal);
    } else if (group > 1 && group != guard->parent_group) {
        (void)kill(-group, request->signal);
    }
}

static void receive_requests(struct guard *guard)
{
    struct subreaper_request request;
    ssize_t bytes = 0;
    while (guard->parent >= 0 &&
           (bytes = recv(guard->parent, &request, sizeof request, MSG_DONTWAIT)) > 0) {
        handle_request(guard, &request);
    }
    if (bytes == 0 || errno != EAGAIN) {
        guard->parent = -1;
        guard->kill_ms = 0;
    }
}

/* False: no descendant is left. */
static bool reap(struct guard *guard)
{
    struct subreaper_report report = {.is_overdue = guard->is_overdue};
    pid_t pid = 0;
    while ((pid = waitpid(-1, &report.status, WNOHANG)) > 0) {
        if (pid == guard->command) {
            guard->command = 0;
            (void)send(guard->parent, &report, sizeof report, MSG_NOSIGNAL);
        }
    }
    return pid == 0;
}

/* Sends the signals that are due. Returns the time until the next ones. */
static int send_due_signals(struct guard *guard)
{
    uint64_t now_ms = clock_boot_ms();
    if (now_ms >= guard->deadline.term_ms) {
        guard->is_overdue = true;
        terminate_all(guard, guard->deadline.kill_ms);
    }
    if (now_ms >= guard->kill_ms) {
        (void)children_signal(SIGKILL);
        return KILL_INTERVAL_MS;
    }
    bool is_term_next =
        now_ms < guard->deadline.term_ms && guard->deadline.term_ms < guard->kill_ms;
    uint64_t left_ms = (is_term_next ? guard->deadline.term_ms : guard->kill_ms) - now_ms;
    return left_ms < POLL_MAX_MS ? (int)left_ms : POLL_MAX_MS;
}

void subreaper_run(const struct child *child,
                   int parent,
                   const struct subreaper_request *deadline)
{
    struct guard guard = {.parent = parent,
                          .parent_group = getpgrp(),
                          .deadline = *deadline,
                          .kill_ms = UINT64_MAX};
    struct signalfd_siginfo info;
    sigset_t ended;
    (void)sigemptyset(&ended);
    (void)sigaddset(&ended, SIGCHLD);
    int signals = signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
    // The command stays in the parent's process group, and so keeps the terminal. The guard leaves
    // the group and renames itself, to survive a SIGKILL sent to the group or to every `consens`.
    struct child command = *child;
    command.detaches_parent = true;
    command.dies_with_parent = true;
    (void)prctl(PR_SET_NAME, "command-guard");
    children_adopt();
    guard.command = child_start(&command);
    if (guard.command < 0) {
        _exit(CLI_OS_ERROR);
    }
    while (reap(&guard)) {
        receive_requests(&guard);
        struct pollfd polled[] = {{.fd = guard.parent, .events = POLLIN},
                                  {.fd = signals, .events = POLLIN}};
        (void)poll(polled, 2, send_due_signals(&guard));
        while (read(signals, &info, sizeof info) > 0) { // drains the signalfd
        }
    }
    _exit(CLI_OK);
}
