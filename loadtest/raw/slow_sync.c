/*
 * slow_sync MS PROGRAM [ARGUMENT]...: executes the program, and delays each of its syncs, like a
 * slow disk.
 *
 * A seccomp filter holds the calls, because LD_PRELOAD does not reach those of Go. It needs
 * Linux 5.19, but no root.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall, RWF_DSYNC
#include "program.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>

enum {
    SYNCS_MAX = 4, // syncs delayed concurrently; further ones queue
    // SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, which older headers lack. Without it, each signal
    // of Go's scheduler would restart the delay.
    WAIT_KILLABLE = 1 << 5,
};

/* Returns the descriptor that reports the held calls. */
static int hold_syncs(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fsync, 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fdatasync, 3, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_pwritev2, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[5])),
        BPF_JUMP(BPF_JMP | BPF_JSET, RWF_DSYNC, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog filter = {sizeof rules / sizeof rules[0], rules};
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    const long listener =
        syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                SECCOMP_FILTER_FLAG_NEW_LISTENER | WAIT_KILLABLE, &filter);
    if (listener < 0) {
        program_fail_errno("cannot delay syncs, which needs seccomp and Linux 5.19");
    }
    return (int)listener;
}

/* Runs in a child, which ends with the program. */
static void release_late(int listener, int delay_ms, pid_t program)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (getppid() == program) {
        struct seccomp_notif call = {};
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
            struct seccomp_notif_resp response = {.id = call.id,
                                                  .flags =
                                                      SECCOMP_USER_NOTIF_FLAG_CONTINUE};
            (void)poll(nullptr, 0, delay_ms);
            (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
        } else if (errno != ENOENT && errno != EINTR) {
            program_fail_errno("cannot wait for a sync");
        }
    }
}

int main(int argc, char **argv)
{
    int delay_ms = 0;
    if (argc < 3 ||
        !program_set_flag(&(struct program_flag){.number = &delay_ms}, argv[1])) {
        program_fail("usage", "loadtest-slow_sync MS PROGRAM [ARGUMENT]...");
    }
    const int listener = hold_syncs();
    const pid_t program = getpid();
    for (int i = 0; i < SYNCS_MAX; i++) {
        const pid_t child = fork();
        if (child < 0) {
            program_fail_errno("cannot fork");
        }
        if (child == 0) {
            release_late(listener, delay_ms, program);
            return 0;
        }
    }
    (void)execvp(argv[2], argv + 2);
    program_fail_errno(argv[2]);
}
