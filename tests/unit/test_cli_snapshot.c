/*
 * `consens snapshot`: usage, and what verify prints. Backups of real nodes:
 * tests/system/75_backup.sh.
 */
#include "cli/cli.h"

#include "unit/support/backup_file.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct scratch_run run;

#define RUN(...)                                                                         \
    scratch_run(cli_main, (const char *const[]){"consens", "snapshot", __VA_ARGS__}, &run)

static void wrong_usage_is_explained(void **state)
{
    (void)state;
    RUN(NULL);
    assert_int_equal(run.code, 2);
    assert_string_equal(run.err, "consens snapshot: the subcommand is missing; "
                                 "use save, verify, restore or convert\n");
    RUN("resore", "f", NULL);
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, "did you mean \"restore\"?"));
    RUN("verify", NULL);
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, "the file is missing"));
    RUN("save", "a", "b", NULL);
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, "unexpected argument \"b\""));
    RUN("save", "--nodes", "a", "b", NULL);
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, "unknown option \"--nodes\""));
    RUN("--help", NULL);
    assert_int_equal(run.code, 0);
    assert_non_null(strstr(run.out, "usage: consens snapshot save FILE"));
}

static void verify_says_what_is_in_a_file(void **state)
{
    (void)state;
    backup_file_write(3000);
    RUN("verify", BACKUP_NAME, NULL);
    assert_int_equal(run.code, 0);
    assert_non_null(strstr(run.out, "revision: 3001\nkeys: 3000\nslot: 7\n"));
    assert_non_null(
        strstr(run.out, "cluster_id: 00000000000000010000000000000002\nwritten: 20"));
    backup_file_damage(5000);
    RUN("verify", "--json", BACKUP_NAME, NULL);
    assert_int_equal(run.code, 0);
    assert_non_null(strstr(run.out, "\"healed\":1,\"lost\":0}"));
}

static void a_file_that_cannot_be_repaired_is_an_error(void **state)
{
    (void)state;
    backup_file_write(3000);
    backup_file_damage(5000);
    backup_file_damage(1500000);
    RUN("verify", BACKUP_NAME, NULL);
    assert_int_equal(run.code, 65);
    assert_non_null(strstr(run.out, "damaged places that cannot: 2\n"));
    assert_non_null(strstr(run.err, "consens snapshot: " BACKUP_NAME " is damaged"));
    RUN("verify", "none", NULL);
    assert_int_equal(run.code, 2);
    assert_string_equal(run.out, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wrong_usage_is_explained),
        cmocka_unit_test(verify_says_what_is_in_a_file),
        cmocka_unit_test(a_file_that_cannot_be_repaired_is_an_error),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
