/* `consens watch` against a node of the test's, which says what a watch may hear. */
#include "base/clock.h"
#include "cli/cli.h"
#include "unit/support/fake_node.h"
#include "unit/support/scratch.h"

#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { WORDS_MAX = 15 };

struct session {
    struct fake_node node;
    pthread_t thread;
    const char *words[WORDS_MAX + 1];
    struct scratch_run run;
    struct fake_call call; // of the watch
};

static struct session watching;

static void *run(void *context)
{
    (void)context;
    scratch_run(cli_main, watching.words, &watching.run);
    return NULL;
}

/* Items without a value went. Others have the event's revision unless they have their own. */
static void tell_all(enum watch_event event,
                     uint64_t revision,
                     const struct response_item *all,
                     uint32_t count)
{
    struct cs_buffer items = {0};
    for (uint32_t i = 0; i < count; i++) {
        struct response_item item = all[i];
        item.has_value = item.value.data != NULL;
        item.modified_revision =
            item.modified_revision > 0 ? item.modified_revision : revision;
        response_item_pack(&items, &item);
    }
    const struct response reply = {.result.status = CS_OK,
                                   .revision = revision,
                                   .event = event,
                                   .is_list = count > 0,
                                   .list_count = count,
                                   .result.value = view_of_buffer(&items)};
    fake_node_answer(&watching.node, &watching.call, &reply);
    buffer_fini(&items);
}

static void tell(enum watch_event event, uint64_t revision, struct response_item item)
{
    tell_all(event, revision, &item, item.key.bytes > 0);
}

#define PUT(name, text)                                                                  \
    (struct response_item)                                                               \
    {                                                                                    \
        .key = view_of_text(name), .value = view_of_text(text)                           \
    }
#define GONE(name, why)                                                                  \
    (struct response_item)                                                               \
    {                                                                                    \
        .key = view_of_text(name), .reason = (why)                                       \
    }
#define NOTHING (struct response_item){.version = 0}

/* Runs `consens WORDS... --endpoints NODE -- COMMAND...`. It asks for the keys first, of which
 * there are a1 and a2 at revision 5. */
static void begin(const char *const *words, const char *const *command)
{
    struct cs_buffer items = {0};
    const struct response_item first = PUT("a1", "");
    struct response_item second = PUT("a2", "");
    second.created_revision = 4;
    size_t count = 0;
    fake_node_open(&watching.node);
    memset(watching.words, 0, sizeof watching.words);
    for (; *words != NULL; words++) {
        watching.words[count++] = *words;
    }
    watching.words[count++] = "--endpoints";
    watching.words[count++] = watching.node.endpoint;
    for (; command != NULL && *command != NULL; command++) {
        watching.words[count++] = *command;
    }
    assert_int_equal(pthread_create(&watching.thread, NULL, run, NULL), 0);
    struct fake_call list = fake_node_take(&watching.node);
    assert_int_equal(list.request.command.op.number, OP_LIST);
    response_item_pack(&items, &first);
    response_item_pack(&items, &second);
    const struct response reply = {.result.status = CS_OK,
                                   .revision = 5,
                                   .is_list = true,
                                   .list_count = 2,
                                   .result.value = view_of_buffer(&items)};
    fake_node_answer(&watching.node, &list, &reply);
    fake_call_fini(&list);
    buffer_fini(&items);
    watching.call = fake_node_take(&watching.node);
    assert_int_equal(watching.call.request.command.op.number, OP_WATCH);
}

/* The node refuses to go on. */
static void end(void)
{
    assert_true(watching.call.request.wants_users);
    fake_node_say(&watching.node, &watching.call, CS_MALFORMED);
    assert_int_equal(pthread_join(watching.thread, NULL), 0);
    fake_call_fini(&watching.call);
    fake_node_close(&watching.node);
    assert_int_equal(watching.run.code, 2);
}

static void each_change_is_a_line(void **state)
{
    (void)state;
    char text[400];
    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    begin((const char *const[]){"consens", "watch", "a", NULL}, NULL);
    assert_true(watching.call.request.watching.has_since);
    assert_int_equal(watching.call.request.watching.since, 5);
    tell(WATCH_EVENT_CHANGES, 6, PUT("a1", "one\ntwo\\\t\x1b"));
    tell(WATCH_EVENT_CHANGES, 7, GONE("a1", REASON_EXPIRED));
    tell(WATCH_EVENT_SYNC, 7, NOTHING);
    tell(WATCH_EVENT_CHANGES, 8, PUT("a\n", text));
    end();
    char expected[500];
    (void)snprintf(expected, sizeof expected,
                   "6 put a1 one\\ntwo\\\\\\t\\x1b\n7 expired a1\n8 put a\\n %s\n", text);
    assert_string_equal(watching.run.out, expected);
    assert_non_null(strstr(watching.run.err, "consens watch: malformed: "));
}

static void in_json_the_lines_are_those_of_the_node(void **state)
{
    (void)state;
    begin((const char *const[]){"consens", "watch", "--json", "--since", "2", NULL},
          NULL);
    assert_int_equal(watching.call.request.watching.since, 2);
    tell(WATCH_EVENT_SKIPPED, 6, NOTHING);
    tell(WATCH_EVENT_CHANGES, 6, GONE("a1", REASON_OWNER_DELETED));
    tell(WATCH_EVENT_SYNC, 7, NOTHING);
    end();
    static const char expected[] =
        "{\"skipped\":true}\n"
        "{\"revision\":6,\"changes\":[{\"key\":\"a1\",\"reason\":\"owner\"}]}\n"
        "{\"sync\":7}\n"
        "{\"code\":\"malformed\",";
    assert_memory_equal(watching.run.out, expected, sizeof expected - 1);
}

/* Waits until the command has written so much. */
static void await_told(const char *expected)
{
    char told[256] = "";
    uint64_t deadline_ms = clock_now_ms() + FAKE_PATIENCE_MS;
    while (strcmp(told, expected) != 0) {
        assert_true(clock_now_ms() < deadline_ms);
        FILE *file = fopen("told", "r");
        size_t bytes = file != NULL ? fread(told, 1, sizeof told - 1, file) : 0;
        told[bytes] = '\0';
        (void)poll(NULL, 0, 1);
        if (file != NULL) {
            (void)fclose(file);
        }
    }
}

static void a_command_hears_also_of_what_a_reset_leaves_out(void **state)
{
    (void)state;
    static const char script[] = "echo $CONSENS_REVISION $CONSENS_REASON $CONSENS_KEY "
                                 "$(cat) >>told";
    begin((const char *const[]){"consens", "watch", "a", NULL},
          (const char *const[]){"--", "sh", "-c", script, NULL});
    tell(WATCH_EVENT_CHANGES, 6, PUT("a3", "three"));
    await_told("6 put a3 three\n");
    tell(WATCH_EVENT_CHANGES, 7, GONE("a3", REASON_DELETED));
    tell(WATCH_EVENT_RESET, 0, NOTHING);
    tell(WATCH_EVENT_CHANGES, 8, PUT("a2", "two"));
    tell(WATCH_EVENT_SYNC, 9, NOTHING);
    tell(WATCH_EVENT_SYNC, 10, NOTHING);
    end();
    await_told("6 put a3 three\n"
               "7 deleted a3\n"
               "8 put a2 two\n"
               "9 deleted a1\n");
}

static void each_line_has_a_number_to_resume_from(void **state)
{
    (void)state;
    struct response_item two[] = {PUT("a1", "x"), PUT("a b", "y z")};
    const struct response_item owned[] = {GONE("a1", REASON_DELETED),
                                          GONE("a2", REASON_OWNER_DELETED)};
    begin((const char *const[]){"consens", "watch", "a", NULL}, NULL);
    tell_all(WATCH_EVENT_CHANGES, 8, two, 2);
    two[0].modified_revision = 12;
    two[1].modified_revision = 10;
    tell(WATCH_EVENT_SKIPPED, 8, NOTHING);
    tell_all(WATCH_EVENT_CHANGES, 8, two, 2);
    tell(WATCH_EVENT_SYNC, 12, NOTHING);
    tell_all(WATCH_EVENT_CHANGES, 20, owned, 2);
    tell(WATCH_EVENT_CHANGES, 21, PUT("a\xc2\x9b", "\x9b"));
    end();
    assert_non_null(strstr(watching.run.err, "intermediate values are missing"));
    assert_string_equal(watching.run.out, "7 put a1 x\n8 put a\\x20b y z\n"
                                          "8 put a1 x\n8 put a\\x20b y z\n"
                                          "19 deleted a1\n19 owner a2\n"
                                          "21 put a\\xc2\\x9b \\x9b\n");
}

/* `consens watch WORDS...` hears a reset that names no key. */
static void reset(const char *prefix, const char *option, const char *value)
{
    begin((const char *const[]){"consens", "watch", prefix, option, value, NULL}, NULL);
    tell(WATCH_EVENT_RESET, 0, NOTHING);
    tell(WATCH_EVENT_SYNC, 9, NOTHING);
    end();
}

static void lines_report_the_deletes_of_a_reset_and_invent_none(void **state)
{
    (void)state;
    reset("a", NULL, NULL);
    assert_string_equal(watching.run.out, "0 deleted a1\n9 deleted a2\n");
    reset("a1", "--exact", NULL);
    assert_string_equal(watching.run.out, "9 deleted a1\n");
    reset("a", "--since", "0");
    assert_string_equal(watching.run.out, "");
}

/* Keys may have been deleted between revision 3 and the list of the keys at the start. */
static void a_watch_that_may_have_missed_deletes_fails(void **state)
{
    (void)state;
    const char *const *commands[] = {nullptr,
                                     (const char *const[]){"--", "true", nullptr}};
    for (size_t i = 0; i < 2; i++) {
        begin((const char *const[]){"consens", "watch", "a", "--since", "3", nullptr},
              commands[i]);
        tell(WATCH_EVENT_RESET, 0, NOTHING);
        assert_int_equal(pthread_join(watching.thread, nullptr), 0);
        fake_call_fini(&watching.call);
        fake_node_close(&watching.node);
        assert_int_equal(watching.run.code, 4);
        assert_string_equal(watching.run.out, "");
        assert_non_null(strstr(watching.run.err, "which keys were deleted"));
    }
}

static void a_command_hears_each_change(void **state)
{
    (void)state;
    static const char script[] = "echo $CONSENS_SINCE $CONSENS_KEY $(cat)";
    const struct response_item zero = {.key = view_of("a1\0b", 4),
                                       .reason = REASON_DELETED};
    begin((const char *const[]){"consens", "watch", "a", NULL},
          (const char *const[]){"--", "sh", "-c", script, NULL});
    tell(WATCH_EVENT_CHANGES, 6, PUT("a1", "one"));
    tell(WATCH_EVENT_CHANGES, 7, PUT("a1", "two"));
    tell(WATCH_EVENT_CHANGES, 8, PUT("a1", "three"));
    tell(WATCH_EVENT_CHANGES, 9, zero);
    tell(WATCH_EVENT_CHANGES, 10, PUT("a1", "four"));
    end();
    assert_string_equal(watching.run.out, "6 a1 one\n7 a1 two\n8 a1 three\n10 a1 four\n");
    assert_non_null(strstr(watching.run.err, "not run for \"deleted a1\\x00b\""));
}

int main(void)
{
    sigset_t ended; // for the thread that runs the command line, which is alone elsewhere
    (void)sigemptyset(&ended);
    (void)sigaddset(&ended, SIGCHLD);
    (void)pthread_sigmask(SIG_BLOCK, &ended, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_a_line),
        cmocka_unit_test(in_json_the_lines_are_those_of_the_node),
        cmocka_unit_test(a_command_hears_also_of_what_a_reset_leaves_out),
        cmocka_unit_test(each_line_has_a_number_to_resume_from),
        cmocka_unit_test(lines_report_the_deletes_of_a_reset_and_invent_none),
        cmocka_unit_test(a_watch_that_may_have_missed_deletes_fails),
        cmocka_unit_test(a_command_hears_each_change),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
