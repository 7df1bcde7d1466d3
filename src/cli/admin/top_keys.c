#include "cli/admin/top_keys.h"

#include "base/spare.h"
#include "cli/commands.h"
#include "cli/terminal/terminal.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

enum { CHECK_EVERY_MS = 200 }; // `fg` sends no signal to a job that is running

static struct {
    pthread_t thread;
    atomic_bool is_closing;
    sigset_t old_mask;
    sigset_t signals;     // blocked until the modes are restored
    int pending;          // readable while one of them is pending
    bool has_terminal;    // the modes are changed
    struct termios found; // before the change
    struct termios set;   // after it
} keys;

/* Turns off line editing and echo. False: the process is not in the foreground. */
static bool take_terminal(void)
{
    if (tcgetpgrp(STDIN_FILENO) != getpgrp()) {
        return false;
    }
    if (!keys.has_terminal && tcgetattr(STDIN_FILENO, &keys.found) == 0) {
        keys.set = keys.found;
        keys.set.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        keys.set.c_cc[VMIN] = 0; // read() never blocks
        keys.set.c_cc[VTIME] = 0;
        keys.has_terminal = tcsetattr(STDIN_FILENO, TCSANOW, &keys.set) == 0;
    }
    return keys.has_terminal;
}

/* If a parent has ended or stopped first, the shell may have set its own modes. They stay. */
static void restore_terminal(void)
{
    struct termios now;
    if (keys.has_terminal && tcgetattr(STDIN_FILENO, &now) == 0 &&
        now.c_lflag == keys.set.c_lflag && now.c_cc[VMIN] == 0) {
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys.found);
    }
    keys.has_terminal = false;
}

[[noreturn]] static void quit(void)
{
    restore_terminal();
    (void)pthread_sigmask(SIG_UNBLOCK, &keys.signals, nullptr);
    flockfile(stdout); // a screen that is being drawn has turned off line wrapping
    (void)fflush(stdout);
    _exit(CLI_OK);
}

static void *read_keys(void *unused)
{
    sigset_t all; // with SIGTTIN and SIGTTOU, so that this thread never stops the job
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, nullptr);
    thread_set_name("keys");
    while (!atomic_load(&keys.is_closing)) {
        struct pollfd inputs[] = {
            {.fd = keys.pending, .events = POLLIN},
            {.fd = take_terminal() ? STDIN_FILENO : -1, .events = POLLIN}};
        char key = '\0';
        (void)poll(inputs, 2, CHECK_EVERY_MS);
        if (inputs[0].revents != 0) {
            restore_terminal();
            // The signal takes its usual effect here.
            (void)pthread_sigmask(SIG_UNBLOCK, &keys.signals, nullptr);
            (void)pthread_sigmask(SIG_BLOCK, &keys.signals, nullptr);
        } else if (inputs[1].revents != 0 && read(STDIN_FILENO, &key, 1) == 1 &&
                   (key == 'q' || key == 'Q')) {
            quit();
        }
    }
    restore_terminal();
    return unused;
}

bool top_keys_open(void)
{
    // SIGCONT: after SIGSTOP, the shell has replaced the modes.
    static const int SIGNALS[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, SIGCONT};
    (void)sigemptyset(&keys.signals);
    for (size_t i = 0; i < sizeof SIGNALS / sizeof SIGNALS[0]; i++) {
        (void)sigaddset(&keys.signals, SIGNALS[i]);
    }
    keys.pending = terminal_is(stdin) ? signalfd(-1, &keys.signals, SFD_CLOEXEC) : -1;
    if (keys.pending < 0) {
        return false;
    }
    (void)pthread_sigmask(SIG_BLOCK, &keys.signals, &keys.old_mask);
    if (pthread_create(&keys.thread, nullptr, read_keys, nullptr) != 0) {
        (void)pthread_sigmask(SIG_SETMASK, &keys.old_mask, nullptr);
        (void)close(keys.pending);
        return false;
    }
    return true;
}

void top_keys_close(void)
{
    atomic_store(&keys.is_closing, true);
    (void)pthread_join(keys.thread, nullptr);
    (void)pthread_sigmask(SIG_SETMASK, &keys.old_mask, nullptr);
    (void)close(keys.pending);
}
