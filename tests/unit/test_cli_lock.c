/* `consens lock` against a node of the test's, which may stop answering. */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): memmem

#include "base/clock.h"
#include "cli/cli.h"
#include "protocol/api/lock.h"
#include "unit/support/fake_node.h"
#include "unit/support/scratch.h"

#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { TTL_MS = 1000, HOUR_MS = 3600 * 1000, WORDS_MAX = 15, CREATED = 41 };
// A touch then takes more than a third of the TTL.
enum { SLOW_TTL_MS = 6000, SLOW_TOUCH_MS = 2050, SLOW_TOUCHES_MAX = 64 };

struct locking {
    struct fake_node node;
    const char *words[WORDS_MAX + 1];
    struct scratch_run run;
    atomic_bool is_over;
    bool is_long;         // the TTL is an hour
    enum cs_status touch; // what a touch is answered
    uint32_t touches_max; // after so many the node is silent
    uint32_t touches;
    bool has_late_grants;
    uint32_t grants;
    bool is_slow;
    struct slow_touch {
        struct fake_call call;
        uint64_t due_ms;
    } slow[SLOW_TOUCHES_MAX];
    uint32_t slow_count;
    uint32_t slow_answered;
    enum watch_event event; // the watch gets it at once; with CHANGES the key is deleted
    bool is_gone_at_release;
    bool is_interrupted; // a SIGTERM comes in place of the grant
    uint32_t deletes;
    uint64_t rival_created; // of an etcd client's key; 0: there is none
    uint64_t touched_ms;    // when the last touch was answered, or the lock was given
};

static void *run(void *context)
{
    struct locking *locking = context;
    sigset_t none;
    (void)sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
    scratch_run(cli_main, locking->words, &locking->run);
    atomic_store(&locking->is_over, true);
    return NULL;
}

static void tell(struct locking *locking, const struct fake_call *call)
{
    struct cs_buffer items = {0};
    bool is_change = locking->event == WATCH_EVENT_CHANGES;
    if (!call->request.watching.is_exact) {
        return; // of the contenders
    }
    assert_in_range(call->request.watching.since, CREATED, CREATED + 1);
    if (is_change) {
        const struct response_item item = {.key = view_of_text("l"),
                                           .reason = REASON_DELETED};
        response_item_pack(&items, &item);
    }
    const struct response reply = {.result.status = CS_OK,
                                   .revision = CREATED + 1,
                                   .event = locking->event,
                                   .is_list = is_change,
                                   .list_count = is_change,
                                   .result.value = view_of_buffer(&items)};
    if (locking->event != WATCH_EVENT_NONE) {
        fake_node_answer(&locking->node, call, &reply);
    }
    buffer_fini(&items);
}

static void list_contenders(struct locking *locking, const struct fake_call *call)
{
    const struct response_item marker = {.key = view_of_text("l/" LOCK_MARKER),
                                         .modified_revision = CREATED,
                                         .created_revision = CREATED,
                                         .version = 1};
    const struct response_item rival = {.key = view_of_text("l/7"),
                                        .modified_revision = locking->rival_created,
                                        .created_revision = locking->rival_created,
                                        .version = 1,
                                        .lease = 7};
    struct cs_buffer items = {0};
    response_item_pack(&items, &marker);
    if (locking->rival_created != 0) {
        response_item_pack(&items, &rival);
    }
    const struct response reply = {.result.has_value = true,
                                   .result.value = view_of_buffer(&items),
                                   .revision = CREATED,
                                   .is_list = true,
                                   .list_count = 1 + (locking->rival_created != 0)};
    fake_node_answer(&locking->node, call, &reply);
    buffer_fini(&items);
}

static bool contains(const struct fake_call *call, const char *text)
{
    return memmem(call->bytes.data, call->bytes.bytes, text, strlen(text)) != NULL;
}

/* Also tells a withdrawal the fencing token. */
static void grant(struct locking *locking, const struct fake_call *call)
{
    struct cs_buffer results = {0};
    if (locking->is_interrupted && contains(call, "put")) {
        assert_int_equal(kill(getpid(), SIGTERM), 0);
        return;
    }
    if (locking->has_late_grants) {
        (void)poll(NULL, 0, TTL_MS / 3 + 10);
    }
    locking->grants++;
    locking->touched_ms = clock_now_ms();
    key_result_pack(&results, &(struct key_result){.status = CS_CREATED,
                                                   .created_revision = CREATED});
    const struct response reply = {.revision = CREATED,
                                   .results = view_of_buffer(&results)};
    fake_node_answer(&locking->node, call, &reply);
    buffer_fini(&results);
}

/* A release has the fencing token, and the other transactions have the holder's name. */
static void serve_txn(struct locking *locking, const struct fake_call *call)
{
    char holder[32];
    (void)snprintf(holder, sizeof holder, ", process %ld", (long)getpid());
    if (!contains(call, "delete")) {
        assert_true(contains(call, holder));
        assert_int_equal(contains(call, "l/" LOCK_MARKER), contains(call, "put"));
        grant(locking, call);
    } else {
        assert_int_equal(call->request.command.fence_created, CREATED);
        locking->deletes++;
        fake_node_say(&locking->node, call,
                      locking->is_gone_at_release ? CS_PRECONDITION : CS_OK);
    }
}

static void serve(struct locking *locking, const struct fake_call *call)
{
    struct response reply = {.result.status = CS_OK, .revision = CREATED};
    switch ((int)call->request.command.op.number) {
    case OP_READY:
    case OP_CANCEL:
        return;
    case OP_WATCH:
        tell(locking, call);
        return;
    case OP_LIST:
        list_contenders(locking, call);
        return;
    case OP_TXN:
        serve_txn(locking, call);
        return;
    default:
        assert_int_equal(call->request.command.op.number, OP_TOUCH);
        assert_int_equal(call->request.command.op.ttl_ms, locking->is_long   ? HOUR_MS
                                                          : locking->is_slow ? SLOW_TTL_MS
                                                                             : TTL_MS);
        assert_int_equal(call->request.command.fence_created, CREATED);
        locking->touches++;
        if (locking->touches > locking->touches_max) {
            return;
        }
        reply.result.status = locking->touch;
        locking->touched_ms = clock_now_ms();
        break;
    }
    fake_node_answer(&locking->node, call, &reply);
}

static void take_call(struct locking *locking)
{
    struct fake_call call = fake_node_take(&locking->node);
    if (locking->is_slow && call.request.command.op.number == OP_TOUCH) {
        assert_true(locking->slow_count < SLOW_TOUCHES_MAX);
        locking->slow[locking->slow_count++] =
            (struct slow_touch){call, clock_now_ms() + SLOW_TOUCH_MS};
        return;
    }
    serve(locking, &call);
    fake_call_fini(&call);
}

static void answer_slow_touches(struct locking *locking)
{
    while (locking->slow_answered < locking->slow_count &&
           locking->slow[locking->slow_answered].due_ms <= clock_now_ms()) {
        struct fake_call *call = &locking->slow[locking->slow_answered++].call;
        serve(locking, call);
        fake_call_fini(call);
    }
}

/* Runs `consens lock l -- sh -c SCRIPT`. Returns how long after the last touch it ended. */
static uint64_t hold(struct locking *locking, const char *script)
{
    pthread_t thread;
    fake_node_open(&locking->node);
    const char *const words[] = {"consens",     "lock", "l",  "--ttl", "1s",
                                 "--endpoints", "",     "--", "sh",    "-c"};
    memcpy(locking->words, words, sizeof words);
    locking->words[4] = locking->is_long ? "1h" : locking->is_slow ? "6s" : "1s";
    locking->words[3] = locking->rival_created != 0 ? "--wait" : "--ttl";
    locking->words[6] = locking->node.endpoint;
    locking->words[10] = script;
    assert_int_equal(pthread_create(&thread, NULL, run, locking), 0);
    while (!atomic_load(&locking->is_over)) {
        if (!fake_node_is_quiet(&locking->node, 5)) {
            take_call(locking);
        }
        answer_slow_touches(locking);
    }
    uint64_t ended_ms = clock_now_ms();
    assert_int_equal(pthread_join(thread, NULL), 0);
    for (uint32_t i = locking->slow_answered; i < locking->slow_count; i++) {
        fake_call_fini(&locking->slow[i].call);
    }
    fake_node_close(&locking->node);
    return ended_ms - locking->touched_ms;
}

#define FOR_EVER "trap '' TERM; while :; do sleep 0.01; done"

static void the_command_has_the_lock_as_its_fence(void **state)
{
    (void)state;
    struct locking locking = {.touch = CS_OK, .touches_max = UINT32_MAX};
    (void)hold(&locking,
               "until [ -e go ]; do sleep 0.4; >go; done; echo $CONSENS_FENCE; exit 7");
    assert_string_equal(locking.run.out, "l=41\n");
    assert_int_equal(locking.run.code, 7);
    assert_int_equal(locking.deletes, 1);
    assert_in_range(locking.touches, 1, 6);
}

static void renewals_that_take_a_third_of_the_ttl_keep_the_lock(void **state)
{
    (void)state;
    struct locking locking = {.is_slow = true, .touch = CS_OK, .touches_max = UINT32_MAX};
    (void)hold(&locking, "sleep 5.5");
    assert_string_equal(locking.run.err, "");
    assert_int_equal(locking.run.code, 0);
}

static void a_command_ends_before_its_lock_does(void **state)
{
    (void)state;
    struct locking locking = {.touch = CS_OK, .touches_max = 1};
    // It is killed after 833 ms. A busy machine may need longer, but not as long again.
    assert_in_range(hold(&locking, FOR_EVER), TTL_MS * 2 / 3, 2 * TTL_MS);
    assert_int_equal(locking.run.code, 3);
    assert_string_equal(locking.run.err, "consens lock: l could not be renewed in time; "
                                         "terminating the command\n");
    assert_int_equal(locking.deletes, 0);
}

static void a_revoked_token_ends_the_command_with_exit_code_6(void **state)
{
    (void)state;
    // The reset makes it renew at once. No deadline of the lock can end the command.
    struct locking locking = {.is_long = true,
                              .event = WATCH_EVENT_RESET,
                              .touch = CS_UNAUTHORIZED,
                              .touches_max = UINT32_MAX};
    (void)hold(&locking, "exec sleep 20");
    assert_int_equal(locking.run.code, 6);
    assert_non_null(strstr(locking.run.err, "revoked. Pass a token with --token-file"));
    assert_non_null(strstr(locking.run.err, "); it is left to expire; terminating"));
    assert_int_equal(locking.deletes, 0);
}

static void a_lock_that_is_gone_ends_its_command(void **state)
{
    (void)state;
    struct locking locking = {.touch = CS_PRECONDITION, .touches_max = UINT32_MAX};
    (void)hold(&locking, "while :; do sleep 0.01; done");
    assert_int_equal(locking.run.code, 3);
    assert_string_equal(locking.run.err,
                        "consens lock: l was lost; terminating the command\n");
    assert_int_equal(locking.touches, 1);
}

static void it_gives_up_if_every_grant_has_expired(void **state)
{
    (void)state;
    struct locking locking = {.has_late_grants = true,
                              .touch = CS_PRECONDITION,
                              .touches_max = UINT32_MAX};
    (void)hold(&locking, "true");
    assert_int_equal(locking.run.code, 3);
    assert_string_equal(locking.run.err,
                        "consens lock: l was lost before the command started\n");
    assert_true(locking.grants >= 3); // the client may repeat a request
}

static void a_delete_of_the_key_is_acted_on_at_once(void **state)
{
    (void)state;
    struct locking locking = {.is_long = true, .event = WATCH_EVENT_CHANGES};
    (void)hold(&locking, "exec sleep 10");
    assert_int_equal(locking.run.code, 3);
    assert_int_equal(locking.touches, 0);
}

static void after_a_reset_a_touch_tells_whether_the_lock_is_held(void **state)
{
    (void)state;
    struct locking locking = {.is_long = true,
                              .event = WATCH_EVENT_RESET,
                              .touch = CS_PRECONDITION,
                              .touches_max = UINT32_MAX};
    (void)hold(&locking, "exec sleep 10");
    assert_int_equal(locking.run.code, 3);
}

static void a_loss_that_the_release_finds_is_exit_code_3(void **state)
{
    (void)state;
    struct locking locking = {.is_long = true, .is_gone_at_release = true};
    (void)hold(&locking, "true");
    assert_int_equal(locking.run.code, 3);
    assert_string_equal(locking.run.err,
                        "consens lock: l was lost before the command finished\n");
}

static void a_grant_that_crosses_a_signal_is_released(void **state)
{
    (void)state;
    struct locking locking = {.is_long = true, .is_interrupted = true};
    (void)hold(&locking, "echo ran");
    assert_int_equal(locking.run.code, 128 + SIGTERM);
    assert_string_equal(locking.run.out, "");
    assert_true(locking.deletes > 0);
}

static void only_an_earlier_etcd_client_keeps_the_command_from_running(void **state)
{
    (void)state;
    struct locking locking = {.rival_created = CREATED - 1};
    (void)hold(&locking, "echo ran");
    assert_string_equal(locking.run.out, "");
    assert_int_equal(locking.run.code, 3);
    assert_int_equal(locking.deletes, 1);
    locking = (struct locking){.rival_created = CREATED + 1};
    (void)hold(&locking, "echo ran");
    assert_string_equal(locking.run.out, "ran\n");
}

int main(void)
{
    sigset_t all; // for the thread that runs the command line, which is alone elsewhere
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_command_has_the_lock_as_its_fence),
        cmocka_unit_test(renewals_that_take_a_third_of_the_ttl_keep_the_lock),
        cmocka_unit_test(a_command_ends_before_its_lock_does),
        cmocka_unit_test(a_revoked_token_ends_the_command_with_exit_code_6),
        cmocka_unit_test(a_lock_that_is_gone_ends_its_command),
        cmocka_unit_test(it_gives_up_if_every_grant_has_expired),
        cmocka_unit_test(a_delete_of_the_key_is_acted_on_at_once),
        cmocka_unit_test(after_a_reset_a_touch_tells_whether_the_lock_is_held),
        cmocka_unit_test(a_loss_that_the_release_finds_is_exit_code_3),
        cmocka_unit_test(only_an_earlier_etcd_client_keeps_the_command_from_running),
        cmocka_unit_test(a_grant_that_crosses_a_signal_is_released),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
