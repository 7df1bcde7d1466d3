/*
 * The exit code of each kind of answer: the whole command against a node of the test's.
 */
#include "cli/remote/remote.h"

#include "cli/cli.h"
#include "protocol/wire/branches.h"
#include "unit/support/fake_node.h"
#include "unit/support/scratch.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { WORDS_MAX = 16 };

struct asking {
    const char *words[WORDS_MAX];
    struct scratch_run run;
    atomic_bool is_over;
    char value[32]; // that the node got last, as all that follows
    char fence[32];
    uint64_t wait_ms;
    struct command command; // without its views
};

static void *ask(void *context)
{
    struct asking *asking = context;
    scratch_run(cli_main, asking->words, &asking->run);
    atomic_store(&asking->is_over, true);
    return NULL;
}

/* The code of `consens COMMAND... --endpoints NODE` if the node says this to every try. */
static void
run_against(enum cs_status status, const char *const *command, struct asking *asking)
{
    struct fake_node node = {0};
    pthread_t thread;
    size_t count = 0;
    fake_node_open(&node);
    asking->words[count++] = "consens";
    for (; *command != NULL; command++) {
        assert_true(count < WORDS_MAX - 3);
        asking->words[count++] = *command;
    }
    asking->words[count++] = "--endpoints";
    asking->words[count++] = node.endpoint;
    asking->words[count] = NULL;
    assert_int_equal(pthread_create(&thread, NULL, ask, asking), 0);
    while (!atomic_load(&asking->is_over)) {
        if (!fake_node_is_quiet(&node, 5)) {
            struct fake_call call = fake_node_take(&node);
            struct cs_view value = call.request.command.op.value;
            (void)snprintf(asking->value, sizeof asking->value, "%.*s", (int)value.bytes,
                           (const char *)value.data);
            struct cs_view fence = call.request.command.fence;
            (void)snprintf(asking->fence, sizeof asking->fence, "%.*s", (int)fence.bytes,
                           (const char *)fence.data);
            asking->wait_ms = call.request.wait_ms;
            asking->command = call.request.command;
            fake_node_say(&node, &call, status);
            fake_call_fini(&call);
        }
    }
    assert_int_equal(pthread_join(thread, NULL), 0);
    fake_node_close(&node);
}

/* What may be retried is retried for so long: time enough for a first answer. */
#define WITHIN "--timeout", "1200ms"

static void every_kind_of_answer_has_its_exit_code(void **state)
{
    (void)state;
    static const struct {
        enum cs_status status;
        int code;
        const char *command[WORDS_MAX];
        const char *word; // on stderr
    } ROWS[] = {
        {CS_OK, 0, {"get", "k"}, ""},
        {CS_NOT_FOUND, 1, {"get", "k"}, "not_found: "},
        {CS_NOT_FOUND,
         1,
         {"get", "/a/b"},
         "the HTTP path /a/b is the key \"a/b\", and the key \"/a/b\" has the path "
         "/%2Fa/b\n"},
        {CS_TOO_LARGE, 2, {"put", "k", "v", "--at-most-once"}, "too_large: "},
        {CS_PRECONDITION,
         3,
         {"put", "k", "v", "--at-most-once", "--if-absent"},
         "precondition_failed: "},
        {CS_NO_QUORUM, 4, {"get", "k", WITHIN}, "no_quorum: "},
        {CS_UNKNOWN, 5, {"put", "k", "v", "--at-most-once"}, "outcome_unknown: "},
        {CS_TIMED_OUT, 7, {"get", "k", "--min-revision", "99", WITHIN}, "timed_out: "},
        {CS_TIMED_OUT, 7, {"del", "k", WITHIN}, "timed_out: "},
        {CS_UNKNOWN, 5, {"import", "keys", WITHIN}, "and perhaps more"},
        {CS_NO_QUORUM, 4, {"import", "keys", WITHIN}, "nothing was written"},
        {CS_MALFORMED, 2, {"leader", "n9"}, "malformed: "},
        {CS_PRECONDITION, 3, {"leader", "n3"}, "precondition_failed: "},
    };
    scratch_write("keys", "{\"key\":\"k\",\"value\":\"v\"}\n");
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct asking asking = {0};
        run_against(ROWS[i].status, ROWS[i].command, &asking);
        if (asking.run.code != ROWS[i].code ||
            strstr(asking.run.err, ROWS[i].word) == NULL) {
            fail_msg("%s: %d, not %d: %s", ROWS[i].word, asking.run.code, ROWS[i].code,
                     asking.run.err);
        }
    }
}

static void a_value_is_the_word_that_text_gives(void **state)
{
    (void)state;
    static const struct {
        const char *command[WORDS_MAX];
        const char *value;
    } ROWS[] = {
        {{"put", "k", "--at-most-once", "--text", "-"}, "-"},
        {{"put", "k", "--at-most-once", "--text", "@home"}, "@home"},
        {{"put", "k", "--at-most-once", "--text", "-1"}, "-1"},
        {{"put", "k", "--at-most-once", "--text", "--"}, "--"},
        {{"put", "k", "--at-most-once", "--text", "--json"}, "--json"},
        {{"put", "k", "--at-most-once", "--text="}, ""},
    };
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct asking asking = {0};
        run_against(CS_CREATED, ROWS[i].command, &asking);
        assert_string_equal(asking.run.out, "created\n");
        assert_string_equal(asking.value, ROWS[i].value);
    }
}

static void options_of_a_write_go_with_it(void **state)
{
    (void)state;
    struct asking asking = {0};
    run_against(CS_CREATED,
                (const char *const[]){"put", "k", "v", "--at-most-once", "--ttl=90s",
                                      "--owner=o", "--wait=1s", "--fence=a%3D/=b=41",
                                      "--prev", NULL},
                &asking);
    assert_int_equal(asking.run.code, 0);
    assert_int_equal(asking.command.op.ttl_ms, 90000);
    assert_in_range(asking.wait_ms, 1, 1000);
    assert_string_equal(asking.fence, "a=/=b");
    assert_int_equal(asking.command.fence_created, 41);
    assert_int_equal(asking.command.op.flags, OPERATION_PREV);
}

static void a_fence_of_the_environment_counts_for_writes(void **state)
{
    (void)state;
    struct asking asking = {0};
    assert_int_equal(setenv("CONSENS_FENCE", "lock=7", 1), 0);
    run_against(CS_DELETED, (const char *const[]){"del", "k", "--at-most-once", NULL},
                &asking);
    assert_string_equal(asking.fence, "lock");
    assert_int_equal(asking.command.fence_created, 7);
    asking = (struct asking){0};
    run_against(CS_OK, (const char *const[]){"get", "k", NULL}, &asking);
    assert_string_equal(asking.fence, "");
    asking = (struct asking){0};
    run_against(
        CS_DELETED,
        (const char *const[]){"del", "k", "--at-most-once", "--fence=other=8", NULL},
        &asking);
    assert_string_equal(asking.fence, "other");
    assert_int_equal(unsetenv("CONSENS_FENCE"), 0);
}

static void quiet_prints_only_what_went_wrong(void **state)
{
    (void)state;
    struct asking asking = {0};
    run_against(CS_CREATED,
                (const char *const[]){"put", "k", "v", "--at-most-once", "--quiet", NULL},
                &asking);
    assert_int_equal(asking.run.code, 0);
    assert_string_equal(asking.run.out, "");
    asking = (struct asking){0};
    run_against(CS_NOT_FOUND,
                (const char *const[]){"del", "k", "--at-most-once", "--quiet", NULL},
                &asking);
    assert_int_equal(asking.run.code, 1);
    assert_string_equal(asking.run.err, "consens del: not_found: not found\n");
}

struct refusal {
    const char *words[WORDS_MAX]; // behind `consens`
    const char *sentence;         // behind "consens COMMAND: "
};

#define NO_SUBCOMMAND                                                                    \
    "expected ls, rm NAME, promote NAME, demote NAME or keep NAME... To add a member, "  \
    "start it with \"consens server --join=URL\""
#define SEE_HELP(command) "; see \"consens help " command "\"; "
#define DASH_VALUE        "pass a value that begins with \"-\" with --text or after --"
#define DASH_KEY          "pass a key that begins with \"-\" after --"

static void a_refusal_is_one_sentence_that_names_what_is_wrong(void **state)
{
    (void)state;
    static const struct refusal ROWS[] = {
        {{"get"}, "the key is missing: consens get KEY"},
        {{"member", "keep", "--remove"}, NO_SUBCOMMAND},
        {{"member", "demote", "n1", "--remove"},
         "only keep takes --remove, --promote and --wait"},
        {{"put"}, "the key is missing: consens put KEY VALUE"},
        {{"put", "k"}, "the value is missing; pass a text, - for stdin or --file FILE"},
        {{"put", "k", "a", "b"},
         "unexpected argument \"b\"; put a value with spaces in quotes"},
        {{"put", "k", "v", "--text", "w"},
         "unexpected argument \"v\"; an option already sets the value"},
        {{"del", "a", "b"}, "unexpected argument \"b\"; it takes one key"},
        {{"put", "k", "v", "--fence", "lock"},
         "invalid fencing token \"lock\": expected KEY=TOKEN, such as "
         "locks/deploy=41"},
        {{"put", "k", "v", "--wait", "61s"},
         "--wait: \"61s\" is invalid: expected a duration from 1ms to 60s such as 50ms "
         "or 2s (units: ms, s, m, h, d)"},
        {{"incr", "k", "1.5"},
         "invalid amount \"1.5\": expected an integer, such as 1 or -5"},
        {{"incr", "k", "1", "-2"},
         "unexpected argument \"-2\"; it takes a key and a number"},
        {{"ls", "a", "b"}, "unexpected argument \"b\"; it takes one prefix"},
        {{"watch", "a", "b"}, "unexpected argument \"b\"; put the command after --"},
        {{"watch", "a", "--"}, "the command after -- is missing"},
        {{"lock", "--", "ls"}, "the name is missing: consens lock NAME -- COMMAND"},
        {{"lock", "l", "ls"},
         "unexpected argument \"ls\"; put the command after --: consens lock NAME -- "
         "COMMAND [ARGUMENT...]"},
        {{"lock", "l"}, "the command is missing: consens lock l -- COMMAND"},
        {{"edit"}, "the key is missing: consens edit KEY"},
        {{"status", "n1"}, "unexpected argument \"n1\"; it takes only options"},
        {{"leader"}, "the name of a node is missing: consens leader NAME"},
        {{"leader", "n1", "n2"}, "unexpected argument \"n2\"; it takes one name"},
        {{"member"}, NO_SUBCOMMAND},
        {{"member", "add"}, NO_SUBCOMMAND},
        {{"put", "k", "-1"}, "unknown option \"-1\"" SEE_HELP("put") DASH_VALUE},
        {{"put", "k", "-12"}, "unknown option \"-12\"" SEE_HELP("put") DASH_VALUE},
        {{"get", "-k"}, "unknown option \"-k\"" SEE_HELP("get") DASH_KEY},
        {{"put", "k", "@home"},
         "a value that begins with \"@\" could be a file or a text: use --file FILE or "
         "--text WORD"},
        {{"put", "k", "--file", "."}, ". cannot be read: Is a directory"},
        {{"put", "k", "--file", "f", "--text", "w"}, "use either --text or --file"},
        {{"get", "k", "--endpoints", "localhost"},
         "invalid endpoint \"localhost\": it must begin with http:// or https:// "
         "for an HTTP port, or with tcp:// for a client port, or be HOST:PORT"},
    };
    static struct scratch_run run;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        const char *words[WORDS_MAX + 1] = {"consens"};
        char expected[512];
        memcpy(words + 1, ROWS[i].words, sizeof ROWS[i].words);
        (void)snprintf(expected, sizeof expected, "consens %s: %s\n", words[1],
                       ROWS[i].sentence);
        scratch_run(cli_main, words, &run);
        assert_int_equal(run.code, 2);
        assert_string_equal(run.out, "");
        assert_string_equal(run.err, expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_value_is_the_word_that_text_gives),
        cmocka_unit_test(options_of_a_write_go_with_it),
        cmocka_unit_test(a_fence_of_the_environment_counts_for_writes),
        cmocka_unit_test(quiet_prints_only_what_went_wrong),
        cmocka_unit_test(a_refusal_is_one_sentence_that_names_what_is_wrong),
        cmocka_unit_test(every_kind_of_answer_has_its_exit_code),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
