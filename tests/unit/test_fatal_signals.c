#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): sigaltstack, mincore
#include "base/fatal_signals.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/auxv.h>
#include <sys/mman.h>

#include <cmocka.h>

struct observed {
    stack_t before;
    stack_t stack;
    sigset_t mask;
    unsigned char is_resident; // the first page of the stack
    int error;
};

static void *observe(void *context)
{
    struct observed *out = context;
    (void)sigfillset(&out->mask);
    (void)pthread_sigmask(SIG_SETMASK, &out->mask, nullptr);
    (void)sigaltstack(nullptr, &out->before); // a sanitizer's
    errno = EDOM;
    fatal_signals_prepare_thread();
    out->error = errno;
    (void)pthread_sigmask(SIG_SETMASK, nullptr, &out->mask);
    (void)sigaltstack(nullptr, &out->stack);
    (void)mincore(out->stack.ss_sp, 1, &out->is_resident);
    return nullptr;
}

static struct observed run_thread(void)
{
    struct observed observed = {};
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, nullptr, observe, &observed), 0);
    assert_int_equal(pthread_join(thread, nullptr), 0);
    return observed;
}

static void a_program_that_uses_libconsens_keeps_its_mask_and_its_stack(void **state)
{
    (void)state;
    const struct observed thread = run_thread();
    assert_int_equal(sigismember(&thread.mask, SIGSEGV), 1);
    assert_ptr_equal(thread.stack.ss_sp, thread.before.ss_sp);
}

static void a_prepared_thread_has_an_untouched_stack_until_it_ends(void **state)
{
    (void)state;
    fatal_signals_enable();
    struct observed thread = run_thread();
    assert_int_equal(thread.error, EDOM);
    assert_int_equal(sigismember(&thread.mask, SIGSEGV), 0);
    assert_int_equal(sigismember(&thread.mask, SIGTERM), 1);
    assert_int_equal(thread.stack.ss_flags, 0);
    assert_true(thread.stack.ss_size > 2 * getauxval(AT_MINSIGSTKSZ));
    assert_int_equal(thread.is_resident, 0);
    assert_int_equal(mincore(thread.stack.ss_sp, 1, &thread.is_resident), -1);
    assert_int_equal(errno, ENOMEM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_that_uses_libconsens_keeps_its_mask_and_its_stack),
        cmocka_unit_test(a_prepared_thread_has_an_untouched_stack_until_it_ends),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
