// Watches with ranges, previous items and the option `etcd`, and `progress` (K10, K11).
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "protocol/wire/client_response.h"
#include "unit/support/draw.h"
#include "unit/support/nodes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum {
    TIMEOUT_MS = 500,
    BEYOND_TIMEOUT_MS = 1000,
    TEXT_BYTES = 4096,
    REVISIONS_MAX = 8192
};

static struct nodes *nodes;
static struct kv *kv;
static bool is_slow;
static uint32_t change_count;
static char heard[TEXT_BYTES]; // as "REVISION+KEY", "REVISION-KEY", with "<OLD REVISION"

static void append(char *text, uint64_t revision, char sign, struct cs_view key)
{
    size_t bytes = strlen(text);
    (void)snprintf(text + bytes, TEXT_BYTES - bytes, "%llu%c%.*s ",
                   (unsigned long long)revision, sign, (int)key.bytes,
                   (const char *)key.data);
}

static bool take_event(void *context, uint32_t seat, const struct response *response)
{
    (void)context;
    (void)seat;
    struct response_item item;
    struct response_item old;
    struct cs_view rest = response->result.value;
    change_count += is_slow ? 0 : response->list_count;
    while (!is_slow && response->list_count < 10 && response_item_take(&rest, &item)) {
        const bool is_put = item.reason == REASON_WRITTEN;
        append(heard, is_put ? item.modified_revision : response->revision,
               is_put ? '+' : '-', item.key);
        if (response_item_take(&item.previous, &old)) {
            append(heard, old.modified_revision, '=', old.value);
        }
    }
    return !is_slow;
}

static int start(void **state)
{
    (void)state;
    nodes = nodes_new(1);
    nodes->tell = take_event;
    (void)nodes_run_until_led(nodes);
    nodes_run(nodes, 300);
    kv = nodes->node[0].replica->kv;
    is_slow = false;
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void apply(struct operation operation)
{
    struct response response;
    kv_apply(kv, &(struct command){.op = operation}, 0, &response);
}

static void put(const char *key, const char *value)
{
    apply((struct operation){.number = OP_PUT,
                             .key = view_of_text(key),
                             .value = view_of_text(value)});
}

static void erase(const char *key)
{
    apply((struct operation){.number = OP_DELETE, .key = view_of_text(key)});
}

/* As after a start from a snapshot. */
static void forget_history(void)
{
    history_forget(&kv->history, kv_revision(kv));
}

static uint64_t ask(struct request request)
{
    request.ticket = ++nodes->last_ticket;
    request.timeout_ms = TIMEOUT_MS;
    nodes_request(nodes, 0, &request);
    return request.ticket;
}

/* Of the range from "b" to "d". */
static uint64_t watch(uint64_t since, uint16_t flags)
{
    heard[0] = '\0';
    return ask((struct request){.command.op = {.number = OP_WATCH,
                                               .key = view_of_text("b"),
                                               .end = view_of_text("d"),
                                               .flags = flags},
                                .watching = {.has_since = true, .since = since},
                                .is_etcd = true});
}

/* Returns 0 if the watch was alive, else the oldest revision that its end names. */
static uint64_t finish(uint64_t ticket)
{
    nodes_run(nodes, 40);
    nodes_request(nodes, 0,
                  &(struct request){.ticket = ticket, .command.op.number = OP_CANCEL});
    const struct response last = nodes_answer_to(nodes, ticket)->reply;
    assert_int_equal(last.result.status,
                     last.oldest_revision == 0 ? CS_OK : CS_CHANGES_LOST);
    if (nodes->answers[nodes->answer_count - 1].ticket == ticket) { // the table is small
        buffer_fini(&nodes->answers[--nodes->answer_count].value);
    }
    return last.oldest_revision;
}

static void assert_hears(uint64_t ticket, const char *expected)
{
    assert_int_equal(finish(ticket), 0);
    assert_string_equal(heard, expected);
}

static void a_range_has_previous_items_from_the_mark_on(void **state)
{
    (void)state;
    put("b", "x");
    put("d", "outside");
    put("b", "y");
    erase("b");
    assert_hears(watch(0, OPERATION_PREV_ITEM), "1+b 3+b 1=x 4-b 3=y ");
    apply((struct operation){.number = OP_COMPACT, .amount = 3});
    assert_hears(watch(2, OPERATION_PREV_ITEM), "3+b 4-b 3=y ");
    assert_int_equal(finish(watch(1, 0)), 3);
    assert_string_equal(heard, "");
}

static void a_start_in_the_future_is_awaited(void **state)
{
    (void)state;
    uint64_t ticket = watch(2, 0);
    nodes_run(nodes, BEYOND_TIMEOUT_MS);
    uint64_t progress = ask((struct request){.command.op.number = OP_PROGRESS});
    assert_int_equal(nodes_await(nodes, progress, 2)->reply.result.status,
                     CS_FUTURE_REVISION);
    put("b", "");
    put("b", "");
    forget_history(); // it needs neither of them
    put("c", "");
    assert_hears(ticket, "3+c ");
}

static void progress_follows_the_events_of_its_own_connection(void **state)
{
    (void)state;
    const struct request progress = {.command.op.number = OP_PROGRESS};
    put("a", "");
    assert_int_equal(nodes_await(nodes, ask(progress), 2)->reply.revision, 1);
    (void)watch(1, 0);
    nodes_run(nodes, 2);
    is_slow = true;
    put("b", "");
    put("a", "");
    uint64_t other =
        ask((struct request){.command.op.number = OP_PROGRESS, .connection = 7});
    assert_int_equal(nodes_await(nodes, other, 2)->reply.revision, 3);
    assert_int_equal(
        nodes_await(nodes, ask(progress), BEYOND_TIMEOUT_MS)->reply.result.status,
        CS_TIMED_OUT);
    uint64_t ticket = ask(progress);
    nodes_run(nodes, 50);
    is_slow = false;
    const struct response answer = nodes_await(nodes, ticket, 50)->reply;
    assert_int_equal(answer.result.status, CS_OK);
    assert_int_equal(answer.revision, 3);
    assert_string_equal(heard, "2+b ");
}

static void old_values_do_not_push_out_the_changes(void **state)
{
    (void)state;
    enum { KEYS = 400, VALUE_BYTES = 64 * 1024 }; // more than the whole history
    static const uint8_t value[VALUE_BYTES];
    char key[16];
    for (int i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "b%d", i);
        apply((struct operation){.number = OP_PUT,
                                 .key = view_of_text(key),
                                 .value = view_of(value, sizeof value)});
    }
    uint64_t native =
        ask((struct request){.command.op.number = OP_WATCH, .watching.is_every = true});
    uint64_t demanding = watch(KEYS, OPERATION_PREV_ITEM);
    nodes_run(nodes, 2);
    change_count = 0;
    put("c", "");
    is_slow = true;
    uint64_t clear = ask(
        (struct request){.command.op = {.number = OP_CLEAR, .key = view_of_text("b")}});
    assert_int_equal(nodes_await(nodes, clear, TIMEOUT_MS)->reply.revision, KEYS + 2);
    nodes_run(nodes,
              (uint64_t)21 * 1000); // the history keeps everything for them so long (V7)
    is_slow = false;
    assert_int_equal(finish(demanding), KEYS + 3);
    assert_int_equal(finish(native), 0);
    assert_int_equal(change_count, 1 + 1 + KEYS);
}

static void a_recovery_needs_tombstones_and_has_no_previous_items(void **state)
{
    (void)state;
    put("b", "x");
    put("c", "");
    forget_history();
    assert_hears(watch(1, OPERATION_PREV_ITEM), "2+c "); // a new key has none
    erase("b");
    put("a", "");
    forget_history();
    assert_hears(watch(2, 0), "3-b ");
    assert_int_equal(finish(watch(2, OPERATION_PREV_ITEM)), 4);
    deletions_forget(&kv->deletions, 3);
    assert_hears(watch(3, OPERATION_PREV_ITEM), "");
    assert_int_equal(finish(watch(2, 0)), 4);
}

static void a_watch_may_start_at_the_revision_of_a_restore(void **state)
{
    (void)state;
    put("b", "x");
    kv_leave_cluster(kv, 10, 1);
    assert_int_equal(finish(watch(9, 0)), 11);
    assert_hears(watch(10, OPERATION_PREV_ITEM), "");
    put("b", "y");
    assert_hears(watch(10, 0), "12+b ");
}

static struct {
    char sign; // 0: outside the range
    const char *key;
} changes[REVISIONS_MAX];

static void change_any(uint64_t *seed)
{
    static const char *const KEYS[] = {"a", "d", "e", "b", "bz", "c", "cz"};
    uint32_t index = draw_below(seed, 7);
    struct kv_item item;
    bool is_erased =
        kv_get(kv, view_of_text(KEYS[index]), &item) == CS_OK && draw_below(seed, 2) == 0;
    if (is_erased) {
        erase(KEYS[index]);
    } else {
        put(KEYS[index], "");
    }
    changes[kv_revision(kv)].key = KEYS[index];
    changes[kv_revision(kv)].sign = (char)(index < 3 ? 0 : is_erased ? '-' : '+');
}

/* Keys change before and during a scan of several turns. */
static void a_recovery_is_exact_and_fails_only_for_a_gap(void **state)
{
    (void)state;
    enum { FILLERS = 4500, ROUNDS = 200 };
    char key[16];
    uint64_t seed = 1;
    uint32_t lost_count = 0;
    for (int i = 0; i < FILLERS; i++) {
        (void)snprintf(key, sizeof key, "bz%d", i);
        put(key, "");
    }
    for (int round = 0; round < ROUNDS; round++) {
        change_any(&seed);
        uint64_t since = kv_revision(kv) - 1;
        for (uint32_t i = draw_below(&seed, 3); i > 0; i--) {
            change_any(&seed);
        }
        uint64_t floor = kv_revision(kv);
        forget_history();
        for (uint32_t i = draw_below(&seed, 4); i > 0; i--) {
            change_any(&seed);
        }
        uint64_t lowest =
            kv_revision(kv) > floor ? floor + 1 : floor; // never a future one
        uint64_t ticket = watch(since, 0);
        for (int i = 0; i < 4; i++) {
            nodes_flush(nodes, 0);
            change_any(&seed);
        }
        char expected[TEXT_BYTES] = "";
        bool has_gap = false;
        for (uint64_t revision = since + 1; revision <= kv_revision(kv); revision++) {
            if (changes[revision].sign != 0) {
                append(expected, revision, changes[revision].sign,
                       view_of_text(changes[revision].key));
                has_gap |= revision > since + 1 && revision <= floor;
            }
        }
        uint64_t oldest = finish(ticket);
        assert_in_range(oldest, has_gap ? lowest : 0, has_gap ? floor + 1 : 0);
        assert_string_equal(heard, has_gap ? "" : expected);
        lost_count += has_gap;
    }
    assert_in_range(lost_count, ROUNDS / 5, ROUNDS * 4 / 5);
}

/* The turns of finish() would not suffice for reading the whole history. */
static void a_resumed_watch_skips_only_the_changes_of_other_keys(void **state)
{
    (void)state;
    enum { CHANGES = 300000, APART = 40009 };
    char expected[TEXT_BYTES] = "";
    kv_keep_history(kv, (struct history_limits){.bytes_max = 1 << 26});
    put("a", "");
    const uint64_t since = kv_revision(kv);
    for (uint32_t i = 1; i <= CHANGES; i++) {
        const char *own = i % 2 == 0 ? "b" : "c";
        put(i % 2 == 0 ? "a" : "d", "");
        if (i % APART == 0 || i % APART == APART - 1 || i == CHANGES) {
            put(own, "");
            append(expected, kv_revision(kv), '+', view_of_text(own));
        }
    }
    const uint64_t first = watch(since, 0);
    nodes_run(nodes, 1000); // it builds the index
    assert_hears(first, expected);
    assert_hears(watch(since, 0), expected);
}

int main(void)
{
#define ON_NODE(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODE(a_range_has_previous_items_from_the_mark_on),
        ON_NODE(a_resumed_watch_skips_only_the_changes_of_other_keys),
        ON_NODE(a_start_in_the_future_is_awaited),
        ON_NODE(progress_follows_the_events_of_its_own_connection),
        ON_NODE(old_values_do_not_push_out_the_changes),
        ON_NODE(a_recovery_needs_tombstones_and_has_no_previous_items),
        ON_NODE(a_watch_may_start_at_the_revision_of_a_restore),
        ON_NODE(a_recovery_is_exact_and_fails_only_for_a_gap),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
