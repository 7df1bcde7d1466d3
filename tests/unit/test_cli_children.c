#include "cli/jobs/children.h"

#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static char *const *words;
static const char *const *variables;
static int input = -1;
static struct scratch_run run;

static int start_and_wait(int argc, char **argv)
{
    (void)argc;
    const struct child child = {.command = argv[0],
                                .argv = words,
                                .variables = variables,
                                .input = input};
    pid_t pid = child_start(&child);
    return pid > 0 ? child_wait(pid) : -1;
}

static void run_script(const char *script)
{
    static char shell[] = "sh";
    static char option[] = "-c";
    static char text[256];
    static char *script_words[] = {shell, option, text, NULL};
    (void)snprintf(text, sizeof text, "%s", script);
    words = script_words;
    scratch_run(start_and_wait, (const char *const[]){"watch", NULL}, &run);
}

static void a_child_has_variables_and_input(void **state)
{
    (void)state;
    variables = (const char *const[]){"TERM=ours", "CONSENS_KEY=a b", NULL};
    input = child_input("text", 4);
    run_script("cat; echo \" $TERM $CONSENS_KEY ${HOME:+home}\"; env | grep -c ^TERM=");
    assert_int_equal(close(input), 0);
    input = -1;
    variables = NULL;
    assert_int_equal(run.code, 0);
    assert_string_equal(run.out, "text ours a b home\n1\n");
}

static void exit_codes_are_those_of_a_shell(void **state)
{
    (void)state;
    static char missing[] = "no-such-command";
    static char directory[] = "/";
    run_script("exit 7");
    assert_int_equal(run.code, 7);
    run_script("kill -TERM $$");
    assert_int_equal(run.code, 128 + SIGTERM);
    words = (char *const[]){missing, NULL};
    scratch_run(start_and_wait, (const char *const[]){"watch", NULL}, &run);
    assert_int_equal(run.code, 127);
    assert_string_equal(run.err, "consens watch: \"no-such-command\" cannot be run: No "
                                 "such file or directory\n");
    words = (char *const[]){directory, NULL};
    scratch_run(start_and_wait, (const char *const[]){"watch", NULL}, &run);
    assert_int_equal(run.code, 126);
}

/* Root can read every directory, so it runs the command as another user. */
static int start_as_user(int argc, char **argv)
{
    const uid_t nobody = 65534;
    uid_t own = geteuid();
    if (own == 0 && seteuid(nobody) != 0) {
        return -1;
    }
    int code = start_and_wait(argc, argv);
    return seteuid(own) == 0 ? code : -1;
}

static int run_with_path(const char *path, const char *command)
{
    static char name[32];
    static char *command_words[] = {name, NULL};
    (void)snprintf(name, sizeof name, "%s", command);
    words = command_words;
    variables = (const char *const[]){path, NULL};
    scratch_run(start_as_user, (const char *const[]){"lock", NULL}, &run);
    variables = NULL;
    return run.code;
}

static void entries_of_path_that_cannot_be_searched_are_skipped(void **state)
{
    (void)state;
    scratch_write("text", "");
    assert_int_equal(chmod(".", 0755), 0);
    assert_int_equal(mkdir("closed", 0), 0);
    assert_int_equal(run_with_path("PATH=closed:/bin", "no-such-command"), 127);
    assert_string_equal(run.err, "consens lock: \"no-such-command\" cannot be run: No "
                                 "such file or directory\n");
    assert_int_equal(run_with_path("PATH=/bin:text", "no-such-command"), 127);
    assert_int_equal(run_with_path("PATH=.", "closed"), 127);
    assert_int_equal(run_with_path("PATH=closed:/bin", "true"), 0);
    assert_int_equal(run_with_path("PATH=closed:.", "text"), 126);
    assert_int_equal(run_with_path("PATH=closed:", "text"), 126);
    assert_int_equal(run_with_path("PATH=/bin", "closed/command"), 126);
    assert_int_equal(rmdir("closed"), 0);
}

static void signals_reach_what_a_child_has_left(void **state)
{
    (void)state;
    int status = 0;
    int ended = 0;
    children_adopt();
    assert_false(children_signal(0));
    // Two sleeps are left to nobody, one of them in a session of its own, and one in a subshell's
    // place.
    run_script("(sleep 1000 & : >one; exec sleep 1000) & (setsid sleep 1000 & : >two) &"
               "until [ -e one ] && [ -e two ]; do sleep 0.01; done");
    assert_int_equal(run.code, 0);
    while (children_signal(SIGKILL)) {
        while (waitpid(-1, &status, WNOHANG) > 0) {
            ended++;
        }
    }
    while (waitpid(-1, &status, 0) > 0) {
        ended++;
    }
    assert_in_range(ended, 3, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_child_has_variables_and_input),
        cmocka_unit_test(exit_codes_are_those_of_a_shell),
        cmocka_unit_test(entries_of_path_that_cannot_be_searched_are_skipped),
        cmocka_unit_test(signals_reach_what_a_child_has_left),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
