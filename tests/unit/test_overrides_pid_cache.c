// The program's getpid().
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): syscall
#include "net/overrides/pid_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void a_parent_and_its_child_each_get_their_own_pid(void **state)
{
    (void)state;
    assert_int_equal(pid_cache_get(), syscall(SYS_getpid));
    pid_cache_start();
    pid_t child = fork();
    if (child == 0) {
        _exit(pid_cache_get() == syscall(SYS_getpid) ? 0 : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(pid_cache_get(), syscall(SYS_getpid));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_parent_and_its_child_each_get_their_own_pid),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
