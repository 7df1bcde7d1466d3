/* `consens member ls`, `leader` and `status` against a node of the test's. */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): posix_openpt
#include "cli/cli.h"
#include "unit/support/fake_node.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

struct asking {
    int (*main_function)(int argc, char **argv);
    const char *words[8];
    struct scratch_run run;
};

static void *ask(void *context)
{
    struct asking *asking = context;
    scratch_run(asking->main_function, asking->words, &asking->run);
    return NULL;
}

static void respond(struct fake_node *node, const char *value) // NULL: the node refuses
{
    struct fake_call call = fake_node_take(node);
    const struct response reply = {.result.status = value != NULL ? CS_OK : CS_MALFORMED,
                                   .result.value = view_of_text(value)};
    fake_node_answer(node, &call, &reply);
    fake_call_fini(&call);
}

/* Runs `consens COMMAND WORD [MORE] --endpoints NODE`; the node answers with this value. */
static const struct scratch_run *
run_with(const char *value, const char *command, const char *word, const char *more)
{
    static struct asking asking;
    struct fake_node node = {0};
    pthread_t thread;
    fake_node_open(&node);
    asking = (struct asking){
        .main_function = cli_main,
        .words = {"consens", command, word, "--endpoints", node.endpoint, more}};
    assert_int_equal(pthread_create(&thread, NULL, ask, &asking), 0);
    respond(&node, value);
    assert_int_equal(pthread_join(thread, NULL), 0);
    fake_node_close(&node);
    return &asking.run;
}

static const char MEMBERS[] =
    "{\"node\":\"n1\",\"leader\":\"n2\",\"members\":["
    "{\"name\":\"n1\",\"seat\":0,\"role\":\"follower\",\"address\":\"tcp://a:1\","
    "\"durable\":12,\"decided\":11,\"behind\":0,\"unheard_ms\":null,\"later\":[1,2]},"
    "{\"name\":\"n,2\\\"\",\"seat\":1,\"role\":\"unheard\",\"address\":null,"
    "\"durable\":null,\"decided\":null,\"behind\":null,\"unheard_ms\":7000}],"
    "\"name\":\"x\"}";

static void members_are_listed_in_columns(void **state)
{
    (void)state;
    const struct scratch_run *run = run_with(MEMBERS, "member", "ls", NULL);
    assert_int_equal(run->code, 0);
    assert_string_equal(run->out,
                        "NAME  ROLE      ADDRESS    DURABLE  DECIDED  BEHIND  UNHEARD\n"
                        "n1    follower  tcp://a:1  12       11       0       -\n"
                        "n,2\"  unheard   -          -        -        -       7000\n");
    run = run_with(MEMBERS, "member", "ls", "--json");
    assert_memory_equal(run->out, MEMBERS, strlen(MEMBERS));
}

/* `members` is the list before a removal; NULL: the node refuses to send it. */
static const struct scratch_run *
change(const char *word, const char *members, enum cs_status status)
{
    static struct asking asking;
    struct fake_node node = {0};
    pthread_t thread;
    fake_node_open(&node);
    asking = (struct asking){
        .main_function = cli_main,
        .words = {"consens", "member", "--endpoints", node.endpoint, word, "ls"}};
    assert_int_equal(pthread_create(&thread, NULL, ask, &asking), 0);
    if (strcmp(word, "rm") == 0) {
        respond(&node, members);
    }
    struct fake_call call = fake_node_take(&node);
    assert_true(op_changes_members(call.request.command.op.number));
    assert_true(view_is_text(call.request.command.op.key, "ls"));
    fake_node_say(&node, &call, CS_UNKNOWN); // so the change is requested again
    fake_call_fini(&call);
    fake_node_serve(&node, status);
    assert_int_equal(pthread_join(thread, NULL), 0);
    fake_node_close(&node);
    return &asking.run;
}

static void a_change_of_members_is_retried_and_has_its_exit_code(void **state)
{
    (void)state;
    assert_int_equal(change("demote", NULL, CS_OK)->code, 0);
    assert_int_equal(change("rm", MEMBERS, CS_CHANGE_REFUSED)->code, 3);
    assert_int_equal(change("promote", NULL, CS_NOT_FOUND)->code, 1);
    const struct scratch_run *run = change("rm", MEMBERS, CS_NOT_FOUND);
    assert_int_equal(run->code, 0);
    assert_non_null(strstr(run->out, "ls is not a member; "));
    run =
        run_with("{\"members\":[{\"membership\":\"replica\"}]}", "member", "list", NULL);
    assert_non_null(strstr(run->out, "MEMBERSHIP\n"));
    assert_non_null(strstr(run->out, " replica\n"));
}

static void a_retry_does_not_deny_the_removal_by_the_first_try(void **state)
{
    (void)state;
    const struct scratch_run *run =
        change("rm", "{\"members\":[{\"name\":\"ls\"}]}", CS_NOT_FOUND);
    assert_int_equal(run->code, 0);
    assert_string_equal(run->out, "ls is no longer a member\n");
    run = change("rm", NULL, CS_NOT_FOUND);
    assert_int_equal(run->code, 0);
    assert_non_null(strstr(run->out, "may have removed it"));
}

static void keep_reports_the_removal_by_an_earlier_try(void **state)
{
    (void)state;
    static struct asking asking;
    struct fake_node node = {0};
    pthread_t thread;
    fake_node_open(&node);
    asking = (struct asking){.main_function = cli_main,
                             .words = {"consens", "member", "keep", "n1", "--remove",
                                       "--endpoints", node.endpoint}};
    assert_int_equal(pthread_create(&thread, NULL, ask, &asking), 0);
    fake_node_serve(&node, CS_NOT_FOUND); // the read before the list
    respond(&node, "{\"node\":\"n1\",\"leader\":\"n1\","
                   "\"members\":[{\"name\":\"n1\"},{\"name\":\"n2\"}]}");
    fake_node_serve(&node, CS_UNKNOWN);
    fake_node_serve(&node, CS_NOT_FOUND);
    assert_int_equal(pthread_join(thread, NULL), 0);
    fake_node_close(&node);
    assert_int_equal(asking.run.code, 0);
    assert_string_equal(asking.run.out, "n2 is no longer a member\n");
}

static void a_handover_prints_what_came_of_it(void **state)
{
    (void)state;
    const struct scratch_run *run = run_with("n2 leads now", "leader", "n2", NULL);
    assert_int_equal(run->code, 0);
    assert_string_equal(run->out, "n2 leads now\n");
    run = run_with("n2 leads now", "leader", "n2", "--json");
    assert_non_null(strstr(run->out, "\"value\":\"n2 leads now\""));
}

static void a_status_has_the_disk_in_one_line(void **state)
{
    (void)state;
    static const char status[] =
        "{\"node\":\"n1\",\"disk\":{\"log_bytes\":41,\"later\":[1,{\"a\":2}],"
        "\"saving\":false},\"members\":[{\"name\":\"n1\",\"heard\":true}],\"quorum\":1}";
    const struct scratch_run *run = run_with(status, "status", "--timeout=5s", NULL);
    assert_string_equal(run->out, "node: n1\n"
                                  "disk: log_bytes 41, later [1, {a 2}], saving false\n"
                                  "members: \n"
                                  "  - name n1, heard true\n"
                                  "quorum: 1\n");
}

/* Runs the command with a terminal as stdout, and then prints what that has shown. */
static int run_on_terminal(int argc, char **argv)
{
    int screen = posix_openpt(O_RDWR | O_NOCTTY);
    assert_int_equal(unlockpt(screen), 0);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread opens a terminal
    int terminal = open(ptsname(screen), O_WRONLY | O_NOCTTY);
    int before = dup(STDOUT_FILENO);
    assert_int_equal(dup2(terminal, STDOUT_FILENO), STDOUT_FILENO);
    assert_int_equal(setenv("NO_COLOR", "1", 1), 0); // NOLINT(concurrency-mt-unsafe)
    int code = cli_main(argc, argv);
    assert_int_equal(dup2(before, STDOUT_FILENO), STDOUT_FILENO);
    (void)close(terminal);
    for (char byte = 0; read(screen, &byte, 1) == 1;) {
        (void)fwrite(&byte, 1, byte != '\r', stdout);
    }
    (void)close(before);
    (void)close(screen);
    return code;
}

static const char *
show_status(const char *option, const char *status, const char *members)
{
    static struct asking asking;
    struct fake_node node = {0};
    pthread_t thread;
    fake_node_open(&node);
    asking = (struct asking){
        .main_function = run_on_terminal,
        .words = {"consens", "status", "--endpoints", node.endpoint, option}};
    assert_int_equal(pthread_create(&thread, NULL, ask, &asking), 0);
    respond(&node, status);
    respond(&node, members);
    assert_int_equal(pthread_join(thread, NULL), 0);
    fake_node_close(&node);
    assert_int_equal(asking.run.code, 0);
    assert_string_equal(asking.run.err, "");
    return asking.run.out;
}

static void a_terminal_gets_the_summary_first_and_no_control_codes(void **state)
{
    (void)state;
    assert_string_equal(
        show_status(
            "--all",
            "{\"node\":\"\xc2\x9b\",\"members\":[{\"name\":\"n1\"}],\"quorum\":1,"
            "\"warnings\":[\"a \\\"b\\\"\",\"c\\nd\"],\"summary\":\"\\u001b[2J.\"}",
            "{\"members\":[{\"name\":\"\\u0007\",\"unheard_ms\":9000}]}"),
        "?[2J.\n\n"
        "NAME  ROLE   STATE    LAG  SILENT FOR  URL  RELEASE\n"
        "\\x07  voter  unknown  -    9 s         -    -\n\n"
        "NAME  PEER ADDRESS  STORED SLOT  COMMITTED SLOT\n"
        "\\x07  -             -            -\n\n"
        "warning: a \"b\"\nwarning: c?d\n\n"
        "node: \\u009B\nquorum: 1\n");
}

static void a_terminal_gets_one_screen_however_much_is_wrong(void **state)
{
    (void)state;
    char status[2048] =
        "{\"node\":\"n1\",\"version\":\"1.2\",\"revision\":7,\"quorum\":4,"
        "\"summary\":\"Bad.\",\"warnings\":[\"first\"";
    char members[2048] = "{\"members\":[{\"name\":\"n1\"}";
    for (int i = 2; i <= 7; i++) {
        size_t at = strlen(status);
        (void)snprintf(status + at, sizeof status - at, ",\"%060d %070d\"%s", 0, i,
                       i == 7 ? "]}" : "");
        at = strlen(members);
        (void)snprintf(members + at, sizeof members - at,
                       ",{\"name\":\"n%d\",\"url\":\"%040d\"}%s", i, i,
                       i == 7 ? "]}" : "");
    }
    const char *out = show_status(NULL, status, members);
    // 11 rows up to the warnings, 7 for four of them, 3 after them, and 3 for the prompt.
    assert_ptr_equal(
        strstr(out, "Bad.\n\nNAME  ROLE   STATE    LAG  SILENT FOR  URL\nn1 "), out);
    assert_string_equal(
        strstr(out, "004\n\n"),
        "004\n\nNode n1, release 1.2: revision 7, 0 keys, 0 B\n"
        "No backup is known. --all shows 3 more warnings and all fields.\n");
    assert_non_null(strstr(show_status("--all", status, members), "007\n\nnode: n1\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_are_listed_in_columns),
        cmocka_unit_test(a_change_of_members_is_retried_and_has_its_exit_code),
        cmocka_unit_test(a_retry_does_not_deny_the_removal_by_the_first_try),
        cmocka_unit_test(keep_reports_the_removal_by_an_earlier_try),
        cmocka_unit_test(a_handover_prints_what_came_of_it),
        cmocka_unit_test(a_status_has_the_disk_in_one_line),
        cmocka_unit_test(a_terminal_gets_the_summary_first_and_no_control_codes),
        cmocka_unit_test(a_terminal_gets_one_screen_however_much_is_wrong),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
