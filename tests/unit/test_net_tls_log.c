// The rate limit of the log of failed handshakes. tests/system/http/https.sh checks the words.
#include "net/http/tls_log.h"

#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static int fail_often(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    struct tls_log log = {};
    for (int i = 0; i < TLS_LOG_LINES + 100; i++) {
        tls_log_cause(&log, "127.0.0.2", TLS_CAUSE_TIMEOUT);
    }
    tls_log_cause(&log, "127.0.0.3", TLS_CAUSE_CA);
    log.rates[TLS_CAUSE_TIMEOUT].until_ms = 0;
    tls_log_cause(&log, "127.0.0.4", TLS_CAUSE_TIMEOUT);
    return 0;
}

static void each_cause_is_limited_alone_and_omitted_lines_are_counted(void **state)
{
    (void)state;
    static struct scratch_run run;
    size_t line_count = 0;
    scratch_run(fail_often, (const char *const[]){nullptr}, &run);
    for (const char *at = run.err; *at != '\0'; at++) {
        line_count += *at == '\n' ? 1 : 0;
    }
    assert_int_equal(line_count, TLS_LOG_LINES + 2);
    assert_non_null(strstr(run.err, "address=127.0.0.3 cause=ca omitted=0"));
    assert_non_null(strstr(run.err, "address=127.0.0.4 cause=timeout omitted=100"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_cause_is_limited_alone_and_omitted_lines_are_counted),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
