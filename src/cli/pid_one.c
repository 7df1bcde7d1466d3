#include "cli/pid_one.h"

#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static bool has_terminal(void)
{
    int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (terminal >= 0) {
        (void)close(terminal);
    }
    return terminal >= 0 || tcgetpgrp(STDIN_FILENO) >= 0; // /dev may be empty
}

static void reap(pid_t child)
{
    int status = 0;
    pid_t pid = 0;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == child) {
            _exit(WIFEXITED(status) ? WEXITSTATUS(status)
                                    : CLI_SIGNALED + WTERMSIG(status));
        }
    }
}

/*
 * A second SIGTERM or SIGINT stops a node at once, so no signal may arrive twice. The terminal
 * signals the whole process group, except for a hangup, which only the session leader gets.
 */
static bool has_child_got(const siginfo_t *info)
{
    bool is_hangup = info->si_signo == SIGHUP || info->si_signo == SIGCONT;
    return info->si_code == SI_KERNEL && !(is_hangup && getsid(0) == getpid());
}

[[noreturn]] static void supervise(pid_t child, const sigset_t *signals)
{
    for (;;) {
        siginfo_t info;
        int number = sigwaitinfo(signals, &info);
        if (number == SIGCHLD) {
            reap(child);
        } else if (number > 0 && !has_child_got(&info)) {
            (void)kill(child, number);
        }
    }
}

void pid_one_leave(void)
{
    if (getpid() != 1) {
        return;
    }
    sigset_t all;
    sigset_t old_mask;
    struct sigaction old_action;
    const struct sigaction by_default = {.sa_handler = SIG_DFL};
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all,
                          &old_mask);                   // a blocked signal is not dropped
    (void)sigaction(SIGCHLD, &by_default, &old_action); // if ignored, it loses the status
    pid_t child = fork();
    if (child < 0) {
        log_message("consens: cannot start a process: %s; raise the container's limit",
                    files_strerror(errno).text);
        _exit(CLI_OS_ERROR);
    }
    if (child > 0) {
        supervise(child, &all);
    }
    if (!has_terminal()) { // a signal to the group of PID 1 then arrives once, too
        (void)setpgid(0, 0);
    }
    (void)sigaction(SIGCHLD, &old_action, nullptr);
    (void)pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
}
