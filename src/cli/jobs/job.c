#include "cli/jobs/job.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "base/log.h"
#include "cli/commands.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KILL_INTERVAL_MS = 20 }; // SIGKILL is repeated, as a process may fork meanwhile

/* ---- signals ------------------------------------------------------------------------ */

/* False for signals that report a fault of this process, and for most job control signals. */
static bool is_handled(int number)
{
    static const int HANDLED[] = {SIGHUP,   SIGINT,    SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2,
                                  SIGALRM,  SIGVTALRM, SIGPROF, SIGPOLL, SIGPWR,  SIGTSTP,
                                  SIGWINCH, SIGPIPE,   SIGCHLD, SIGCONT};
    bool is_listed = false;
    for (size_t i = 0; i < sizeof HANDLED / sizeof HANDLED[0]; i++) {
        is_listed = is_listed || number == HANDLED[i];
    }
    return is_listed || number >= SIGRTMIN;
}

void job_open(struct child_job *job)
{
    struct sigaction action;
    sigset_t handled;
    *job = (struct child_job){.socket = -1, .grace_ms = JOB_GRACE_MS};
    job_set_deadline(job, UINT64_MAX, UINT64_MAX);
    (void)signal(SIGCHLD, SIG_DFL); // an ignored SIGCHLD is never delivered
    (void)sigemptyset(&handled);
    for (int number = 1; number <= SIGRTMAX; number++) {
        // An ignored signal (nohup) stays ignored.
        if (is_handled(number) && sigaction(number, nullptr, &action) == 0 &&
            action.sa_handler != SIG_IGN) {
            (void)sigaddset(&handled, number);
        }
    }
    (void)pthread_sigmask(SIG_BLOCK, &handled, &job->old_mask);
    job->signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(job->signals >= 0);
}

/* Raises the signal with its default action, although it is blocked. */
static void raise_default(int number)
{
    sigset_t one;
    sigset_t old_mask;
    (void)sigemptyset(&one);
    (void)sigaddset(&one, number);
    (void)signal(number, SIG_DFL);
    (void)pthread_kill(pthread_self(), number);
    (void)pthread_sigmask(SIG_UNBLOCK, &one, &old_mask);
    (void)pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
}

static void send_request(const struct child_job *job,
                         const struct subreaper_request *request)
{
    if (job_is_running(job)) {
        (void)send(job->socket, request, sizeof *request, MSG_NOSIGNAL | MSG_DONTWAIT);
    }
}

static void
send_signal(const struct child_job *job, enum subreaper_action action, int number)
{
    send_request(job, &(struct subreaper_request){.action = action, .signal = number});
}

/* The terminal signals our whole process group, so the command misses them only if it has created
 * its own group, as timeout(1) does. A hangup is sent only to the session leader. */
static void forward_signal(struct child_job *job, int number, bool is_from_terminal)
{
    if (number == SIGTSTP) {
        // An orphaned group ignores SIGTSTP.
        send_signal(job, SUBREAPER_SIGNAL_GROUP, SIGSTOP);
        raise_default(SIGTSTP);
        send_signal(job, SUBREAPER_SIGNAL_GROUP, SIGCONT);
    } else if (!is_from_terminal) {
        send_signal(job, SUBREAPER_SIGNAL, number);
    } else if (number == SIGHUP && getsid(0) == getpid()) {
        send_signal(job, SUBREAPER_SIGNAL, SIGHUP);
        send_signal(job, SUBREAPER_SIGNAL, SIGCONT);
    } else {
        send_signal(job, SUBREAPER_SIGNAL_GROUP, number);
    }
    if (number != SIGTSTP && number != SIGCONT && number != SIGWINCH) {
        job->signal = number;
    }
    if (number == SIGHUP || number == SIGINT || number == SIGQUIT || number == SIGTERM) {
        job->is_interrupted = true;
    }
    if (number == SIGINT || number == SIGQUIT || number == SIGTERM) {
        job->stop_signal = number;
        job->stop_ends_ms =
            larger(job->stop_ends_ms,
                   is_from_terminal ? clock_now_ms() + job->grace_ms : UINT64_MAX);
    }
}

static void handle_signals(struct child_job *job)
{
    struct signalfd_siginfo info;
    while (read(job->signals, &info, sizeof info) > 0) {
        if (info.ssi_signo != SIGCHLD && info.ssi_signo != SIGPIPE) {
            forward_signal(job, (int)info.ssi_signo, info.ssi_code == SI_KERNEL);
        }
    }
}

void job_close(struct child_job *job, int fatal_signal)
{
    CHECK(!job_is_running(job));
    if (fatal_signal != 0) {
        raise_default(fatal_signal);
    }
    handle_signals(job);
    (void)close(job->signals);
    (void)pthread_sigmask(SIG_SETMASK, &job->old_mask, nullptr);
}

void job_wake(void)
{
    (void)kill(getpid(), SIGCHLD);
}

/* ---- the subreaper ------------------------------------------------------------------ */

void job_set_deadline(struct child_job *job, uint64_t term_ms, uint64_t kill_ms)
{
    job->deadline = (struct subreaper_request){.action = SUBREAPER_DEADLINE,
                                               .term_ms = term_ms,
                                               .kill_ms = kill_ms};
    send_request(job, &job->deadline);
}

/* Returns the subreaper's pid, or -1 with errno set. */
static pid_t
fork_subreaper(const struct child_job *job, const struct child *child, const int ends[2])
{
    sigset_t all;
    sigset_t old_mask;
    (void)sigfillset(&all);
    (void)fflush(nullptr); // the subreaper would print buffered output again
    (void)pthread_sigmask(SIG_SETMASK, &all, &old_mask);
    pid_t pid = fork();
    if (pid == 0) {
        (void)close(ends[0]);
        subreaper_run(child, ends[1], &job->deadline);
    }
    (void)pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
    return pid;
}

static bool is_in_foreground(void)
{
    return tcgetpgrp(STDIN_FILENO) == getpgrp();
}

bool job_start(struct child_job *job, struct child *child)
{
    int ends[2] = {-1, -1};
    job->has_terminal =
        is_in_foreground() && tcgetattr(STDIN_FILENO, &job->terminal) == 0;
    child->mask = &job->old_mask;
    bool is_open = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
    job->subreaper = is_open ? fork_subreaper(job, child, ends) : -1;
    if (job->subreaper < 0) {
        log_message("consens %s: \"%s\" cannot be run: %s", child->command,
                    child->argv[0], files_strerror(errno).text);
        (void)close(ends[0]);
    } else {
        children_adopt(); // in case the subreaper is killed
        job->socket = ends[0];
    }
    (void)close(ends[1]);
    job->code = CLI_OS_ERROR;
    job->killed_by = 0;
    job->command = child->command;
    job->has_ended = false;
    job->has_survivor = false;
    job->has_named_survivor = false;
    job->is_interrupted = false;
    job->is_overdue = false;
    return job_is_running(job);
}

bool job_is_running(const struct child_job *job)
{
    return job->socket >= 0;
}

void job_describe_failure(const struct child_job *job, struct error *out)
{
    if (job->has_survivor) {
        error_add(out, "%sleft a process that cannot be killed",
                  job->is_overdue ? "did not finish in time, and " : "");
    } else if (job->is_overdue) {
        error_add(out, "did not finish in time, and was terminated");
    } else if (job->killed_by != 0) {
        error_add(out, "was killed by signal %d", job->killed_by);
    } else {
        error_add(out, "exited with code %d", job->code);
    }
}

void job_end(struct child_job *job, uint64_t grace_ms)
{
    job->is_interrupted = true;
    send_request(job, &(struct subreaper_request){.action = SUBREAPER_END,
                                                  .kill_ms = clock_boot_ms() + grace_ms});
}

/*
 * A shell or a debugger gives the terminal to a process group of its own, and cannot return it if
 * it is killed. A group that still has processes, such as that of the user's shell, keeps it.
 */
static void reclaim_terminal(void)
{
    int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    pid_t group = terminal >= 0 ? tcgetpgrp(terminal) : -1;
    if (group > 1 && kill(-group, 0) != 0 && errno == ESRCH) {
        sigset_t stop; // would stop this process, which is in the background
        sigset_t old_mask;
        (void)sigemptyset(&stop);
        (void)sigaddset(&stop, SIGTTOU);
        (void)pthread_sigmask(SIG_BLOCK, &stop, &old_mask);
        (void)tcsetpgrp(terminal, getpgrp());
        (void)pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
    }
    (void)close(terminal);
}

static void name_survivor(struct child_job *job, pid_t pid)
{
    job->has_named_survivor = true;
    log_message("consens %s: SIGKILL has not ended process %d of the command, which may "
                "belong to another user or hang in the kernel; %s",
                job->command, (int)pid,
                job->awaits_survivors ? "waiting until it exits, or you end it"
                                      : "it still runs, so end it yourself");
}

static void forget_subreaper(struct child_job *job)
{
    reclaim_terminal();
    // A killed command may have left the echo off, and the shell sees only this process exit.
    if ((job->killed_by != 0 || job->is_interrupted) && job->has_terminal &&
        is_in_foreground()) {
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &job->terminal);
    }
    children_disown();
    (void)close(job->socket);
    job->socket = -1;
}

/* After a normal exit, the command's daemons keep running and are not adopted. */
static void dismiss_subreaper(struct child_job *job)
{
    children_disown();
    (void)kill(job->subreaper, SIGKILL);
    (void)child_wait(job->subreaper);
    forget_subreaper(job);
}

/* If the subreaper was killed, the processes of the job have become our children. */
static void reap_subreaper(struct child_job *job)
{
    int code = child_wait(job->subreaper);
    if (code != CLI_OK && code != CLI_OS_ERROR) {
        job->killed_by = SIGKILL;
        uint64_t end_ms = clock_boot_ms() + SUBREAPER_SURVIVAL_MS;
        pid_t left = 0;
        while ((left = children_signal(SIGKILL)) != 0 && !job->has_survivor) {
            if (clock_boot_ms() >= end_ms && !job->has_named_survivor) {
                name_survivor(job, left);
            }
            job->has_survivor = job->has_named_survivor && !job->awaits_survivors;
            (void)poll(nullptr, 0, KILL_INTERVAL_MS);
            while (waitpid(-1, nullptr, WNOHANG) > 0) {
            }
        }
        job->code = job->has_survivor ? CLI_OS_ERROR : code;
    }
    forget_subreaper(job);
}

static void receive_report(struct child_job *job)
{
    struct subreaper_report report;
    ssize_t bytes = recv(job->socket, &report, sizeof report, MSG_DONTWAIT);
    if (bytes == 0) {
        reap_subreaper(job);
    }
    if (bytes <= 0) {
        return; // includes ECONNRESET: the subreaper exited with a request unread
    }
    handle_signals(job); // a signal to the process group may have killed the command
    job->is_overdue = report.is_overdue != 0;
    if (report.has_survivor) {
        name_survivor(job, report.survivor);
        return;
    }
    job->code = child_exit_code(report.status);
    job->killed_by = WIFSIGNALED(report.status) ? WTERMSIG(report.status) : 0;
    job->has_ended = true;
    if (WIFEXITED(report.status) && !job->is_interrupted && !job->is_overdue &&
        (job->code == 0 || !job->must_succeed)) {
        dismiss_subreaper(job);
    } else {
        job_end(job, job->grace_ms);
    }
}

bool job_wait(struct child_job *job, int file, short events, int wait_ms)
{
    struct pollfd polled[] = {{.fd = file, .events = events},
                              {.fd = job->socket, .events = POLLIN},
                              {.fd = job->signals, .events = POLLIN}};
    if (job_is_running(job) && job->has_named_survivor && !job->awaits_survivors) {
        job->has_survivor = true;
        job->code = CLI_OS_ERROR;
        dismiss_subreaper(job);
        return false;
    }
    (void)poll(polled, 3, wait_ms);
    handle_signals(job);
    if (polled[1].revents != 0) {
        receive_report(job);
    }
    return polled[0].revents != 0;
}

void job_wake_callback(consens_future_t *future, void *context)
{
    (void)future;
    (void)context;
    job_wake();
}
