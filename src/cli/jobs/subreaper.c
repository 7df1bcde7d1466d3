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
    SURVIVOR_REPORT_MS = 60 * 1000,
};

struct subreaper {
    int parent;         // socket; -1: the parent has died
    pid_t parent_group; // receives the terminal's signals
    pid_t command;      // 0: it has exited
    struct subreaper_request deadline;
    bool is_overdue;
    uint64_t kill_ms;   // UINT64_MAX: termination has not begun
    uint64_t killed_ms; // the first SIGKILL; 0: none
    uint64_t report_ms; // a survivor is reported no earlier
};

static void terminate_all(struct subreaper *subreaper, uint64_t kill_ms)
{
    if (subreaper->kill_ms == UINT64_MAX) {
        (void)children_signal(SIGTERM);
        (void)children_signal(SIGCONT); // a stopped process could not clean up
    }
    subreaper->kill_ms = kill_ms < subreaper->kill_ms ? kill_ms : subreaper->kill_ms;
}

static void handle_request(struct subreaper *subreaper,
                           const struct subreaper_request *request)
{
    pid_t group = subreaper->command > 0 ? getpgid(subreaper->command) : -1;
    if (request->action == SUBREAPER_DEADLINE) {
        subreaper->deadline = *request;
    } else if (request->action == SUBREAPER_END) {
        terminate_all(subreaper, request->kill_ms);
    } else if (request->action == SUBREAPER_SIGNAL && subreaper->command > 0) {
        (void)kill(subreaper->command, request->signal);
    } else if (group > 1 && group != subreaper->parent_group) {
        (void)kill(-group, request->signal);
    }
}

static void receive_requests(struct subreaper *subreaper)
{
    struct subreaper_request request;
    ssize_t bytes = 0;
    while (subreaper->parent >= 0 && (bytes = recv(subreaper->parent, &request,
                                                   sizeof request, MSG_DONTWAIT)) > 0) {
        handle_request(subreaper, &request);
    }
    if (bytes == 0 || errno != EAGAIN) {
        subreaper->parent = -1;
        subreaper->kill_ms = 0;
    }
}

/* False: no descendant is left. */
static bool reap(struct subreaper *subreaper)
{
    struct subreaper_report report = {.is_overdue = subreaper->is_overdue};
    pid_t pid = 0;
    while ((pid = waitpid(-1, &report.status, WNOHANG)) > 0) {
        if (pid == subreaper->command) {
            subreaper->command = 0;
            (void)send(subreaper->parent, &report, sizeof report, MSG_NOSIGNAL);
        }
    }
    return pid == 0;
}

/* SIGKILL does not end a process of another user, or one that hangs in the kernel. Returns the time
 * until the next attempt. */
static int kill_all(struct subreaper *subreaper, uint64_t now_ms)
{
    const struct subreaper_report report = {.is_overdue = subreaper->is_overdue,
                                            .has_survivor = true,
                                            .survivor = children_signal(SIGKILL)};
    subreaper->killed_ms = subreaper->killed_ms != 0 ? subreaper->killed_ms : now_ms;
    if (now_ms < subreaper->killed_ms + SUBREAPER_SURVIVAL_MS) {
        return KILL_INTERVAL_MS;
    }
    if (subreaper->parent < 0) {
        _exit(CLI_OK);
    }
    if (now_ms >= subreaper->report_ms) {
        subreaper->report_ms = now_ms + SURVIVOR_REPORT_MS;
        (void)send(subreaper->parent, &report, sizeof report,
                   MSG_NOSIGNAL | MSG_DONTWAIT);
    }
    return POLL_MAX_MS;
}

/* Sends the signals that are due. Returns the time until the next ones. */
static int send_due_signals(struct subreaper *subreaper)
{
    uint64_t now_ms = clock_boot_ms();
    if (now_ms >= subreaper->deadline.term_ms) {
        subreaper->is_overdue = true;
        terminate_all(subreaper, subreaper->deadline.kill_ms);
    }
    if (now_ms >= subreaper->kill_ms) {
        return kill_all(subreaper, now_ms);
    }
    bool is_term_next = now_ms < subreaper->deadline.term_ms &&
                        subreaper->deadline.term_ms < subreaper->kill_ms;
    uint64_t left_ms =
        (is_term_next ? subreaper->deadline.term_ms : subreaper->kill_ms) - now_ms;
    return left_ms < POLL_MAX_MS ? (int)left_ms : POLL_MAX_MS;
}

void subreaper_run(const struct child *child,
                   int parent,
                   const struct subreaper_request *deadline)
{
    struct subreaper subreaper = {.parent = parent,
                                  .parent_group = getpgrp(),
                                  .deadline = *deadline,
                                  .kill_ms = UINT64_MAX};
    struct signalfd_siginfo info;
    sigset_t ended;
    (void)sigemptyset(&ended);
    (void)sigaddset(&ended, SIGCHLD);
    int signals = signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
    // The command stays in the parent's process group to keep the terminal. The subreaper leaves
    // the group and renames itself, to survive a SIGKILL sent to the group or to every `consens`.
    struct child command = *child;
    command.detaches_parent = true;
    command.dies_with_parent = true;
    (void)prctl(PR_SET_NAME, "command-guard");
    children_adopt();
    subreaper.command = child_start(&command);
    if (subreaper.command < 0) {
        _exit(CLI_OS_ERROR);
    }
    while (reap(&subreaper)) {
        receive_requests(&subreaper);
        struct pollfd polled[] = {{.fd = subreaper.parent, .events = POLLIN},
                                  {.fd = signals, .events = POLLIN}};
        (void)poll(polled, 2, send_due_signals(&subreaper));
        while (read(signals, &info, sizeof info) > 0) { // drains the signalfd
        }
    }
    _exit(CLI_OK);
}
