/*
 * old_kernel.c - `old_kernel COMMAND...` runs the command as on Linux 4.18 for x86-64: later system
 * calls, advice for memory and options of sockets fail with that kernel's error.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): MADV_KEEPONFORK
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(field)                                                                      \
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define SKIP_UNLESS(test, value, count)                                                  \
    BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, count)
#define FAIL(error) BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (error))

int main(int argc, char **argv)
{
    struct sock_filter rules[] = {
        LOAD(nr),
        SKIP_UNLESS(BPF_JGT, SYS_rseq, 1),
        FAIL(ENOSYS),

        SKIP_UNLESS(BPF_JEQ, SYS_madvise, 3),
        LOAD(args[2]),
        SKIP_UNLESS(BPF_JGT, MADV_KEEPONFORK, 1),
        FAIL(EINVAL),

        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_getsockopt, 1, 0),
        SKIP_UNLESS(BPF_JEQ, SYS_setsockopt, 5),
        LOAD(args[1]),
        SKIP_UNLESS(BPF_JEQ, SOL_SOCKET, 3),
        LOAD(args[2]),
        SKIP_UNLESS(BPF_JGT, SO_ZEROCOPY, 1),
        FAIL(ENOPROTOOPT),

        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {.len = sizeof rules / sizeof rules[0], .filter = rules};
    if (argc > 1 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0) {
        execvp(argv[1], argv + 1);
    }
    perror("old_kernel");
    return 1;
}
