#include "cli/guard.h"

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
    TURN_MS = 250,   // poll() does not count the time in which the machine is suspended
    KILLING_MS = 20, // between rounds of SIGKILL: a process may fork during one
};

struct guard {
    int owner;         // -1: it has died
    pid_t owner_group; // gets the terminal's signals
    pid_t command;     // 0: it has ended
    struct guard_order deadline;
    bool is_overdue;
    uint64_t kill_ms; // UINT64_MAX: the descendants are not being ended
};

static void end_all(struct guard *guard, uint64_t kill_ms)
{
    if (guard->kill_ms == UINT64_MAX) {
        (void)children_signal(SIGTERM);
        (void)children_signal(SIGCONT); // a stopped process could not clean up
    }
    guard->kill_ms = kill_ms < guard->kill_ms ? kill_ms : guard->kill_ms;
}

static void obey(struct guard *guard, const struct guard_order *order)
{
    pid_t group = guard->command > 0 ? getpgid(guard->command) : -1;
    if (order->verb == GUARD_DEADLINE) {
        guard->deadline = *order;
    } else if (order->verb == GUARD_END) {
        end_all(guard, order->kill_ms);
    } else if (order->verb == GUARD_SIGNAL && guard->command > 0) {
        (void)kill(guard->command, order->signal);
    } else if (group > 1 && group != guard->owner_group) {
        (void)kill(-group, order->signal);
    }
}

static void take_orders(struct guard *guard)
{
    struct guard_order order;
    ssize_t bytes = 0;
    while (guard->owner >= 0 &&
           (bytes = recv(guard->owner, &order, sizeof order, MSG_DONTWAIT)) > 0) {
        obey(guard, &order);
    }
    if (bytes == 0 || errno != EAGAIN) {
        guard->owner = -1;
        guard->kill_ms = 0;
    }
}

/* False: no descendant is left. */
static bool reap(struct guard *guard)
{
    struct guard_report report = {.is_overdue = guard->is_overdue};
    pid_t pid = 0;
    while ((pid = waitpid(-1, &report.status, WNOHANG)) > 0) {
        if (pid == guard->command) {
            guard->command = 0;
            (void)send(guard->owner, &report, sizeof report, MSG_NOSIGNAL);
        }
    }
    return pid == 0;
}

/* Sends the signals that are due. Returns the time until the next ones. */
static int keep_times(struct guard *guard)
{
    uint64_t now_ms = clock_boot_ms();
    if (now_ms >= guard->deadline.term_ms) {
        guard->is_overdue = true;
        end_all(guard, guard->deadline.kill_ms);
    }
    if (now_ms >= guard->kill_ms) {
        (void)children_signal(SIGKILL);
        return KILLING_MS;
    }
    bool is_term_next =
        now_ms < guard->deadline.term_ms && guard->deadline.term_ms < guard->kill_ms;
    uint64_t left_ms = (is_term_next ? guard->deadline.term_ms : guard->kill_ms) - now_ms;
    return left_ms < TURN_MS ? (int)left_ms : TURN_MS;
}

void guard_run(const struct child *child, int owner, const struct guard_order *deadline)
{
    struct guard guard = {.owner = owner,
                          .owner_group = getpgrp(),
                          .deadline = *deadline,
                          .kill_ms = UINT64_MAX};
    struct signalfd_siginfo info;
    sigset_t ended;
    (void)sigemptyset(&ended);
    (void)sigaddset(&ended, SIGCHLD);
    int signals = signalfd(-1, &ended, SFD_CLOEXEC | SFD_NONBLOCK);
    // The command stays in the owner's process group, and so keeps the terminal. The guard leaves
    // it and changes its name, to survive a SIGKILL for that group or for all named `consens`.
    struct child command = *child;
    command.takes_our_place = true;
    command.ends_with_us = true;
    (void)prctl(PR_SET_NAME, "command-guard");
    children_adopt();
    guard.command = child_start(&command);
    if (guard.command < 0) {
        _exit(CLI_OS_ERROR);
    }
    while (reap(&guard)) {
        take_orders(&guard);
        struct pollfd polled[] = {{.fd = guard.owner, .events = POLLIN},
                                  {.fd = signals, .events = POLLIN}};
        (void)poll(polled, 2, keep_times(&guard));
        while (read(signals, &info, sizeof info) > 0) { // it does not block
        }
    }
    _exit(CLI_OK);
}
