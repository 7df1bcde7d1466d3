#include "cli/cli.h"
#include "cli/remote/hints.h"

#include "cli/commands.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

static struct scratch_run run;

static void without_a_command_the_usage_goes_to_stderr(void **state)
{
    (void)state;
    scratch_run(cli_main, (const char *const[]){"consens", NULL}, &run);
    assert_int_equal(run.code, 2);
    assert_string_equal(run.out, "");
    assert_non_null(strstr(run.err, "usage: consens COMMAND [OPTIONS]"));
}

static void an_unknown_command_gets_the_nearest_name(void **state)
{
    (void)state;
    scratch_run(cli_main, (const char *const[]){"consens", "serve", NULL}, &run);
    assert_int_equal(run.code, 2);
    assert_string_equal(run.out, "");
    assert_string_equal(run.err,
                        "consens: unknown command \"serve\"; did you mean \"server\"?\n");
    scratch_run(cli_main, (const char *const[]){"consens", "--verzion", NULL}, &run);
    assert_int_equal(run.code, 2);
    assert_string_equal(run.err, "consens: unknown option \"--verzion\"; did you mean "
                                 "\"--version\"?\n");
}

static void words_of_other_stores_get_our_command(void **state)
{
    (void)state;
    static const struct {
        const char *given;
        const char *sentence; // what follows the name
    } ROWS[] = {
        {"set", "did you mean \"put\"?"},       {"SET", "did you mean \"put\"?"},
        {"rm", "did you mean \"del\"?"},        {"delete", "did you mean \"del\"?"},
        {"delte", "did you mean \"del\"?"},     {"remove", "did you mean \"del\"?"},
        {"stauts", "did you mean \"status\"?"}, {"list", "did you mean \"ls\"?"},
        {"lsit", "did you mean \"ls\"?"},       {"decr", "did you mean \"incr\"?"},
        {"wacth", "did you mean \"watch\"?"},   {"move", "see \"consens help\""},
    };
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        char expected[256];
        (void)snprintf(expected, sizeof expected, "consens: unknown command \"%s\"; %s\n",
                       ROWS[i].given, ROWS[i].sentence);
        scratch_run(cli_main, (const char *const[]){"consens", ROWS[i].given, NULL},
                    &run);
        assert_int_equal(run.code, 2);
        assert_string_equal(run.err, expected);
    }
}

static void options_may_precede_the_command(void **state)
{
    (void)state;
    static const struct {
        const char *words[7];
        const char *start; // of the error
    } ROWS[] = {
        {{"consens", "--json", "--timeout=1s", "get"}, "consens get: the key is missing"},
        {{"consens", "--config", "del", "get"}, "consens get: the key is missing"},
        {{"consens", "--keep", "put", "del"}, "consens put: the value is missing"},
        {{"consens", "--config", "version", "get"}, "consens get: the key is missing"},
        {{"consens", "--json", "--config", "dev", "del"},
         "consens del: the key is missing"},
        {{"consens", "--write-out", "get", "k"}, "consens: no command follows"},
        {{"consens", "--keep", "3", "snapshot", "save"},
         "consens snapshot save: the file"},
        {{"consens", "--json", "snapshot"}, "consens snapshot: the subcommand"},
        {{"consens", "--write-out=json", "get", "k"}, "consens get: unknown option"},
        {{"consens", "--json", "gte", "del"}, "consens: no command follows"},
        {{"consens", "--json", "--", "del"}, "consens: no command follows"},
        {{"consens", "--data", "server"}, "consens: no command follows"},
        {{"consens", "--name", "etcd"}, "consens: no command follows"},
    };
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        scratch_run(cli_main, ROWS[i].words, &run);
        assert_int_equal(run.code, 2);
        run.err[strlen(ROWS[i].start)] = '\0';
        assert_string_equal(run.err, ROWS[i].start);
    }
}

static void only_advised_commands_get_the_connection_options(void **state)
{
    (void)state;
    static const struct remote REMOTE = {
        .target = {.config = "`consens top`",
                   .secret = "no-file",
                   .user = "a:hidden",
                   .account = {.name = "a", .password = "hidden"}}};
    char text[LOG_LINE_BYTES] = "\"consens top\" `consens token new` `consens topic` "
                                "`consens ls --sizes` `consens top";
    hints_note_program("./etcd", "consens");
    hints_note(&REMOTE);
    log_set_rewriter(NULL);
    (void)hints_complete(text);
    assert_string_equal(
        text,
        "\"./etcd consens top --config '`consens top`' --user a\" "
        "`consens token new` `consens topic` "
        "`./etcd consens ls --sizes --config '`consens top`' --user a` `consens top");
    (void)snprintf(text, sizeof text, "%*s", LOG_LINE_BYTES - 9, "`consens top`");
    assert_int_equal(hints_complete(text), LOG_LINE_BYTES - 9);
}

static void commands_of_later_releases_are_unknown(void **state)
{
    (void)state;
    static const char *const LATER[] = {"doctor", "compact"};
    for (size_t i = 0; i < sizeof LATER / sizeof LATER[0]; i++) {
        scratch_run(cli_main, (const char *const[]){"consens", LATER[i], NULL}, &run);
        assert_int_equal(run.code, 2);
        assert_non_null(strstr(run.err, "consens: unknown command \""));
    }
    scratch_run(cli_main, (const char *const[]){"consens", "compact", NULL}, &run);
    assert_string_equal(run.err, "consens: unknown command \"compact\"; see "
                                 "\"consens help\"\n");
}

static void every_command_answers_help(void **state)
{
    (void)state;
    for (size_t i = 0; i < cli_command_count(); i++) {
        const struct cli_command *command = cli_command_at(i);
        assert_ptr_equal(cli_find_command(command->name), command);
        scratch_run(cli_main,
                    (const char *const[]){"consens", command->name, "--help", NULL},
                    &run);
        assert_int_equal(run.code, 0);
        assert_string_equal(run.err, "");
        assert_non_null(strstr(run.out, command->example));
        assert_non_null(strstr(run.out, command->usage));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_a_command_the_usage_goes_to_stderr),
        cmocka_unit_test(an_unknown_command_gets_the_nearest_name),
        cmocka_unit_test(words_of_other_stores_get_our_command),
        cmocka_unit_test(options_may_precede_the_command),
        cmocka_unit_test(only_advised_commands_get_the_connection_options),
        cmocka_unit_test(commands_of_later_releases_are_unknown),
        cmocka_unit_test(every_command_answers_help),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
