/*
 * Watches on real replicas. Each watcher here keeps a copy of its keys as a client would, from
 * nothing but the lines. At each sync that copy must be the state of the node.
 */
#include "base/limits/memory.h"
#include "engine/kv/state.h"
#include "engine/replica/internal.h"
#include "engine/service/state.h"
#include "unit/support/draw.h"
#include "unit/support/nodes.h"
#include "unit/support/watched_copy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { COPIES_MAX = 8, PATIENCE_MS = 3000 };

static struct nodes *nodes;
static struct copy copies[COPIES_MAX];
static uint32_t copy_count;

/* ---- the client's end -------------------------------------------------------------- */

static struct copy *copy_of(uint64_t ticket)
{
    uint32_t at = 0;
    while (at < copy_count && copies[at].ticket != ticket) {
        at++;
    }
    assert_true(at < copy_count);
    return &copies[at];
}

static bool take_line(void *context, uint32_t seat, const struct response *reply)
{
    (void)context;
    return copy_take_line(copy_of(reply->id), replica_state(nodes->node[seat].replica),
                          reply);
}

static struct copy *
watch(uint32_t seat, const char *prefix, const struct watching *watching)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_WATCH, .op.key = view_of_text(prefix)},
        .timeout_ms = PATIENCE_MS,
        .watching = *watching};
    struct copy *copy = &copies[copy_count++];
    *copy = (struct copy){.ticket = request.ticket,
                          .seat = seat,
                          .prefix = prefix,
                          .reads = ALL_LINES,
                          .is_whole = watching->has_since && watching->since == 0};
    nodes_request(nodes, seat, &request);
    return copy;
}

/* The table of answers is small. */
static void forget_last_answer(void)
{
    nodes->answer_count--;
    buffer_fini(&nodes->answers[nodes->answer_count].value);
}

static void cancel(const struct copy *copy)
{
    const struct request request = {.ticket = copy->ticket,
                                    .command = {.op.number = OP_CANCEL}};
    nodes_request(nodes, copy->seat, &request);
}

/* The same client with a new watch, which goes on where the last one was. */
static void resume(struct copy *copy, uint32_t seat, bool is_every)
{
    const struct request request = {
        .ticket = ++nodes->last_ticket,
        .command = {.op.number = OP_WATCH, .op.key = view_of_text(copy->prefix)},
        .timeout_ms = PATIENCE_MS,
        .watching = {.has_since = true, .since = copy->revision, .is_every = is_every}};
    if (nodes->node[copy->seat].replica != NULL &&
        nodes_answer_to(nodes, copy->ticket) == NULL) {
        cancel(copy);
        forget_last_answer();
    }
    copy->ticket = request.ticket;
    copy->seat = seat;
    copy->reads = ALL_LINES;
    nodes_request(nodes, seat, &request);
}

static void await_sync(const struct copy *copy)
{
    uint32_t syncs = copy->events[WATCH_EVENT_SYNC];
    for (int i = 0; i < PATIENCE_MS && copy->events[WATCH_EVENT_SYNC] == syncs; i++) {
        nodes_run(nodes, 1);
    }
    assert_true(copy->events[WATCH_EVENT_SYNC] > syncs);
}

/* ---- fixture ----------------------------------------------------------------------- */

static const struct watching FROM_NOW_ON;
static const struct watching ALL = {.has_since = true};

static void begin(uint32_t count)
{
    copy_count = 0;
    nodes = nodes_new(count);
    nodes->tell = take_line;
}

static int start(void **state)
{
    (void)state;
    begin(3);
    (void)nodes_run_until_led(nodes);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    nodes_free(&nodes);
    return 0;
}

static void await_write(uint64_t ticket)
{
    const struct response reply = nodes_await(nodes, ticket, 1000)->reply;
    assert_int_equal(status_applied(reply.result.status), CS_APPLIED_YES);
    forget_last_answer();
    nodes_run(nodes, 110); // the others learn of it with a heartbeat
}

static void write_key(const char *key)
{
    await_write(nodes_put(nodes, 0, key, "v"));
}

/* Each has one letter. */
static void write_keys(const char *keys)
{
    for (; *keys != '\0'; keys++) {
        write_key((const char[]){*keys, '\0'});
    }
}

static void remove_key(const char *key)
{
    await_write(nodes_delete(nodes, 0, key));
}

static void write_command(const struct command *command)
{
    const struct request request = {.ticket = ++nodes->last_ticket,
                                    .command = *command,
                                    .timeout_ms = 1000};
    nodes_request(nodes, 0, &request);
    await_write(request.ticket);
}

/* As if many other changes had come. */
static void overwrite_news(uint32_t seat)
{
    struct kv *kv = nodes->node[seat].replica->kv;
    history_forget(&kv->history, kv_revision(kv));
}

/* ---- up to date -------------------------------------------------------------------- */

static void each_change_below_the_prefix_is_told(void **state)
{
    (void)state;
    write_key("a/1");
    struct copy *copy = watch(1, "a/", &FROM_NOW_ON);
    struct copy *one = watch(1, "a/2", &(struct watching){.is_exact = true});
    await_sync(copy);
    write_key("a/2");
    write_key("b/1");
    write_key("a/2");
    write_key("a/22");
    assert_int_equal(copy->events[WATCH_EVENT_CHANGES], 3);
    assert_int_equal(one->events[WATCH_EVENT_CHANGES], 2);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 0);
}

static void a_key_that_went_is_told_with_the_reason(void **state)
{
    (void)state;
    struct copy *copy = watch(2, "", &ALL);
    await_sync(copy);
    write_key("a");
    remove_key("a");
    await_sync(copy);
    assert_int_equal(copy->reason, REASON_DELETED);
    write_command(&(struct command){.op.number = OP_PUT,
                                    .op.key = view_of_text("host"),
                                    .op.ttl_ms = 500});
    write_command(&(struct command){.op.number = OP_PUT,
                                    .op.key = view_of_text("service"),
                                    .op.owner = view_of_text("host")});
    uint32_t lines = copy->events[WATCH_EVENT_CHANGES];
    for (int i = 0; i < PATIENCE_MS && copy->reason != REASON_OWNER_DELETED; i++) {
        nodes_run(nodes, 1);
    }
    assert_int_equal(copy->count, 0);
    assert_true(copy->events[WATCH_EVENT_CHANGES] <= lines + 2); // both went in one line
}

static void all_changes_of_a_revision_come_in_one_line(void **state)
{
    (void)state;
    write_key("a/1");
    write_key("a/2");
    write_key("b");
    struct copy *copy = watch(1, "a/", &ALL);
    await_sync(copy);
    uint32_t lines = copy->events[WATCH_EVENT_CHANGES];
    write_command(&(struct command){.op.number = OP_CLEAR, .op.key = view_of_text("a")});
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_CHANGES], lines + 1);
    assert_int_equal(copy->count, 0);
}

static void many_lines_leave_together_and_few_at_once(void **state)
{
    (void)state;
    enum { PUTS_PER_MS = 20, LOAD_MS = 48, LATE_MS = 2 };
    const uint32_t seat = nodes_run_until_led(nodes);
    const struct copy *copy = watch(seat, "k", &FROM_NOW_ON);
    const struct kv *kv = replica_state(nodes->node[seat].replica);
    uint32_t sendings = 0;
    uint32_t held_ms = 0;
    await_sync(copy);
    for (int ms = 0; ms < LOAD_MS; ms++) {
        uint64_t before = copy->revision;
        for (int i = 0; i < PUTS_PER_MS; i++) {
            (void)nodes_put(nodes, seat, "k", "v");
        }
        nodes_run(nodes, 1);
        while (nodes->answer_count > 0) {
            forget_last_answer();
        }
        sendings += copy->revision > before;
        held_ms += copy->revision < kv_revision(kv);
        assert_in_range(kv_revision(kv) - copy->revision, 0, LATE_MS * PUTS_PER_MS);
    }
    assert_true(held_ms > 0);
    assert_in_range(sendings, 1, LOAD_MS / LATE_MS + 1);
    nodes_run(nodes, 2 * LATE_MS); // the last ones need no further write
    assert_int_equal(copy->items, LOAD_MS * PUTS_PER_MS);
    nodes_run(nodes, LATE_MS);
    for (int i = 0; i < LATE_MS; i++) {
        (void)nodes_await(nodes, nodes_put(nodes, seat, "k", "v"), 1000);
        nodes_flush(nodes, seat);
        assert_int_equal(copy->revision, kv_revision(kv));
    }
}

static const struct copy *watch_five_times(uint32_t seat)
{
    const struct copy *copy = NULL;
    for (int i = 0; i < 5; i++) {
        copy = watch(seat, "k", &FROM_NOW_ON);
        await_sync(copy);
    }
    return copy;
}

static void put_within_one_ms(uint32_t seat)
{
    const uint64_t ticket = nodes_put(nodes, seat, "k", "v");
    nodes_flush(nodes, seat);
    (void)nodes_await(nodes, ticket, 1);
    forget_last_answer();
}

/* Returns the simulated time that these puts take, if each awaits its event. */
static uint64_t put_and_await_events(const struct copy *copy, uint32_t count)
{
    const uint64_t began_ms = nodes->now_ms;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t items = copy->items;
        put_within_one_ms(copy->seat);
        for (int ms = 0; ms < PATIENCE_MS && copy->items == items; ms++) {
            nodes_run(nodes, 1);
        }
    }
    return nodes->now_ms - began_ms;
}

static void a_writer_that_awaits_its_events_meets_few_pauses(void **state)
{
    (void)state;
    enum { PUTS = 200 }; // of 1 ms each, and 2 ms with a pause
    const struct copy *copy = watch_five_times(nodes_run_until_led(nodes));
    assert_in_range(put_and_await_events(copy, PUTS), PUTS, PUTS + PUTS / 20);
}

static void pauses_return_for_a_writer_that_does_not_wait(void **state)
{
    (void)state;
    enum { SETTLING_MS = 130, LOAD_MS = 100 };
    const struct copy *copy = watch_five_times(nodes_run_until_led(nodes));
    uint32_t sendings = 0;
    (void)put_and_await_events(copy, 200);
    for (int ms = 0; ms < SETTLING_MS + LOAD_MS; ms++) {
        const uint64_t before = copy->revision;
        put_within_one_ms(copy->seat);
        sendings += ms >= SETTLING_MS && copy->revision > before;
    }
    assert_int_equal(sendings, LOAD_MS / 2);
}

static void a_watch_ahead_of_its_node_begins_when_that_has_caught_up(void **state)
{
    (void)state;
    const uint32_t leader = nodes_run_until_led(nodes);
    const uint32_t follower = (leader + 1) % 3;
    nodes_run(nodes, 500);
    put_within_one_ms(leader);
    put_within_one_ms(leader);
    assert_int_equal(kv_revision(replica_state(nodes->node[follower].replica)), 1);
    const struct copy *copy =
        watch(follower, "other", &(struct watching){.has_since = true, .since = 2});
    nodes_flush(nodes, follower);
    nodes_run(nodes, 1);
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 1);
}

static void syncs_come_while_there_is_a_quorum(void **state)
{
    (void)state;
    struct copy *copy = watch(0, "a", &ALL);
    await_sync(copy);
    nodes_run(nodes, 14000);
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 1); // the revision has not risen
    nodes_run(nodes, 2500);
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 2);
    write_key("b"); // of others, but it raises the revision
    nodes_run(nodes, 2500);
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 3);
    (void)nodes_put(nodes, 0, "b", "v");
    await_sync(copy);
    nodes_run(nodes, 13000); // the next one is due before the watch ends
    nodes_kill(nodes, 1);
    nodes_kill(nodes, 2);
    nodes_run(nodes, 20000);
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 4);
}

/* ---- behind ------------------------------------------------------------------------ */

static void since_0_begins_with_the_whole_state(void **state)
{
    (void)state;
    write_keys("ab");
    struct copy *copy = watch(1, "", &ALL);
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_RESET], 1);
    assert_int_equal(copy->count, 2);
}

static void a_client_goes_on_at_another_node(void **state)
{
    (void)state;
    write_keys("ab");
    struct copy *copy = watch(1, "", &ALL);
    await_sync(copy);
    nodes_kill(nodes, 1);
    remove_key("a");
    write_keys("cc");
    uint32_t items = copy->items;
    resume(copy, 2, false);
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 0);
    assert_int_equal(copy->events[WATCH_EVENT_RESET], 1);
    assert_int_equal(copy->items, items + 3);
}

static void a_client_may_ask_for_only_the_latest_values(void **state)
{
    (void)state;
    write_keys("accc");
    struct watching latest = {.has_since = true, .since = 1, .is_latest = true};
    struct copy *copy = watch(1, "", &latest);
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 1);
    assert_int_equal(copy->items, 1);
    latest.since = copy->revision; // with nothing missed there is nothing to skip
    copy = watch(2, "", &latest);
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 0);
}

static void a_client_is_told_that_an_erased_value_is_left_out(void **state)
{
    (void)state;
    write_keys("abcbcb");
    write_command(
        &(struct command){.op = {.number = OP_ERASE, .key = view_of_text("b")}});
    struct watching since = {.has_since = true, .since = 1};
    struct copy *all = watch(1, "", &since);
    await_sync(all);
    assert_int_equal(all->events[WATCH_EVENT_SKIPPED], 1);
    assert_int_equal(all->items, 3); // c twice, and the current value of b
    since.is_every = true;
    struct copy *other = watch(2, "c", &since);
    const struct copy *every = watch(2, "", &since);
    await_sync(other);
    assert_int_equal(other->items, 2);
    assert_int_equal(nodes_await(nodes, every->ticket, 1000)->reply.result.status,
                     CS_CHANGES_LOST);
}

static bool is_for_others(void *context, const struct nodes_frame *frame)
{
    return frame->to != *(const uint32_t *)context;
}

static void a_node_that_lags_shows_a_new_watch_no_erased_value(void **state)
{
    (void)state;
    write_keys("abbb");
    uint32_t lagging = nodes_run_until_led(nodes) == 1 ? 2 : 1;
    nodes->filter = is_for_others;
    nodes->context = &lagging;
    write_command(
        &(struct command){.op = {.number = OP_ERASE, .key = view_of_text("b")}});
    struct copy *copy =
        watch(lagging, "", &(struct watching){.has_since = true, .since = 1});
    nodes_run(nodes, 50);
    assert_int_equal(copy->items, 0);
    nodes->filter = nullptr;
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 1);
    assert_int_equal(copy->items, 1); // the current value
}

static void where_removed_keys_are_forgotten_the_state_comes_anew(void **state)
{
    (void)state;
    write_keys("ab");
    struct copy *copy = watch(1, "", &ALL);
    await_sync(copy);
    nodes_kill(nodes, 1);
    remove_key("a");
    struct kv *kv = nodes->node[2].replica->kv;
    deletions_forget(&kv->deletions, kv_revision(kv));
    overwrite_news(2);
    resume(copy, 2, false);
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_RESET], 2);
    assert_int_equal(copy->count, 1);
}

static void a_slow_client_skips_and_ends_with_the_same_state(void **state)
{
    (void)state;
    write_key("a");
    struct copy *copy = watch(1, "", &ALL);
    await_sync(copy);
    copy->reads = 0;
    write_key("b");
    copy->reads = ALL_LINES;
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 0); // the change was still there
    copy->reads = 0;
    write_key("c");
    remove_key("a");
    overwrite_news(1);
    copy->reads = ALL_LINES;
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 1);
    assert_int_equal(copy->count, 2);
}

static void changes_behind_a_walk_are_told_or_walked_to_again(void **state)
{
    (void)state;
    enum { KEYS = 40, VALUE_BYTES = 3000 }; // more than one line of a walk
    char value[VALUE_BYTES + 1] = "";
    char key[KEY_BYTES];
    memset(value, 'v', VALUE_BYTES);
    for (int i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%02d", i);
        await_write(nodes_put(nodes, 0, key, value));
    }
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct copy *copy = watch(1, "", &ALL);
        copy->reads = 2; // the reset, and the first line
        nodes_run(nodes, 10);
        assert_true(copy->count > 1 && copy->count < KEYS / 2 + 10);
        write_key("k00");
        remove_key("k01");
        write_key("k01");
        remove_key("k39");
        if (is_lost) {
            overwrite_news(1);
        }
        copy->reads = ALL_LINES;
        await_sync(copy);
        write_key("k39");
    }
}

static void a_slow_client_holds_up_nobody(void **state)
{
    (void)state;
    struct copy *slow = watch(1, "", &ALL);
    struct copy *copy = watch(1, "", &ALL);
    await_sync(copy);
    slow->reads = 0;
    write_keys("abc");
    assert_int_equal(copy->count, 3);
}

/* Some clients stop reading, miss news, or go on elsewhere; each sync compares their copies. */
static void copies_are_right_at_each_sync_whatever_happens(void **state)
{
    (void)state;
    enum { STEPS = 400, KEYS = 30, VALUE_BYTES = 3000 };
    static const char *const prefixes[] = {"", "k", "k1", "k2"};
    char value[VALUE_BYTES + 1];
    char key[KEY_BYTES];
    uint64_t seed = 1;
    memset(value, 'v', VALUE_BYTES);
    value[VALUE_BYTES] = '\0';
    for (uint32_t i = 0; i < 4; i++) {
        (void)watch(i % 3, prefixes[i], &ALL);
    }
    for (int i = 0; i < STEPS; i++) {
        struct copy *copy = &copies[draw_below(&seed, copy_count)];
        uint32_t act = draw_below(&seed, 20);
        (void)snprintf(key, sizeof key, "k%u", draw_below(&seed, KEYS));
        uint64_t ticket =
            act % 4 == 0 ? nodes_delete(nodes, 0, key) : nodes_put(nodes, 0, key, value);
        nodes_run(nodes, draw_below(&seed, 3));
        if (act < 8) {
            copy->reads = act < 3 ? ALL_LINES : act - 3;
        } else if (act == 8) {
            overwrite_news(draw_below(&seed, 3));
        } else if (act == 9) {
            resume(copy, draw_below(&seed, 3), false);
        }
        (void)nodes_await(nodes, ticket, 1000);
        forget_last_answer();
    }
    uint32_t skipped = 0;
    for (uint32_t i = 0; i < copy_count; i++) {
        copies[i].reads = ALL_LINES;
    }
    nodes_run(nodes, 3000);
    for (uint32_t i = 0; i < copy_count; i++) {
        assert_false(copies[i].is_catching);
        assert_int_equal(copies[i].revision,
                         kv_revision(replica_state(nodes->node[0].replica)));
        skipped += copies[i].events[WATCH_EVENT_SKIPPED];
    }
    assert_true(skipped > 5);
}

/* ---- every change ------------------------------------------------------------------ */

static void assert_lost(const struct copy *copy)
{
    const struct nodes_answer *last = nodes_await(nodes, copy->ticket, 100);
    assert_int_equal(last->reply.result.status, CS_CHANGES_LOST);
}

static void who_wants_every_change_gets_it_or_learns_that_it_is_lost(void **state)
{
    (void)state;
    write_keys("aa");
    struct copy *copy = watch(1, "a", &(struct watching){.is_every = true});
    await_sync(copy);
    write_keys("aa");
    await_sync(copy);
    uint64_t from = copy->revision;
    copy->reads = 0;
    write_keys("aba");
    uint32_t lines = copy->events[WATCH_EVENT_CHANGES];
    resume(copy, 1, true); // after a short break
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_CHANGES], lines + 2);
    write_key("a"); // it goes on with its own
    write_key("b");
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_CHANGES], lines + 3);
    assert_int_equal(copy->events[WATCH_EVENT_SKIPPED], 0);
    overwrite_news(1);
    copy->revision = from;
    resume(copy, 1, true);
    assert_lost(copy);
    copy->revision = kv_revision(replica_state(nodes->node[1].replica));
    resume(copy, 1, true); // it goes on, and is too slow
    await_sync(copy);
    copy->reads = 0;
    write_key("a");
    overwrite_news(1);
    assert_lost(copy);
    resume(copy, 2, true); // nobody has watched at this node before
    await_sync(copy);
    assert_int_equal(copy->events[WATCH_EVENT_CHANGES], lines + 4);
}

/* ---- beginning and end ------------------------------------------------------------- */

static void a_node_that_starts_takes_watches_and_answers_later(void **state)
{
    (void)state;
    nodes_free(&nodes);
    begin(3);
    struct copy *copy = watch(1, "", &FROM_NOW_ON);
    nodes_flush(nodes, 1);
    assert_null(nodes_answer_to(nodes, copy->ticket));
    assert_int_equal(copy->events[WATCH_EVENT_SYNC], 0);
    await_sync(copy);
}

static void a_cancelled_watch_has_a_last_answer(void **state)
{
    (void)state;
    const struct copy *copy = watch(1, "", &FROM_NOW_ON);
    await_sync(copy);
    cancel(copy);
    cancel(copy); // it has ended
    assert_int_equal(nodes_status_of(nodes, copy->ticket), CS_OK);
    write_key("a"); // nodes.c fails if a line follows
}

static void a_node_that_stops_lets_its_watchers_go(void **state)
{
    (void)state;
    const struct copy *copy = watch(1, "", &FROM_NOW_ON);
    await_sync(copy);
    const struct copy *fresh = watch(1, "", &FROM_NOW_ON);
    service_stop(nodes->node[1].service, nodes->now_ms);
    const struct copy *late = watch(1, "", &FROM_NOW_ON);
    assert_int_equal(nodes_status_of(nodes, copy->ticket), CS_STOPPING);
    assert_int_equal(nodes_status_of(nodes, fresh->ticket), CS_STOPPING);
    assert_int_equal(nodes_status_of(nodes, late->ticket), CS_STOPPING);
}

static void what_cannot_be_watched_is_refused(void **state)
{
    (void)state;
    const struct copy *none = watch(1, "", &(struct watching){.is_exact = true});
    assert_int_equal(nodes_status_of(nodes, none->ticket), CS_MALFORMED);
    struct request request = {.command = {.op.number = OP_WATCH}};
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    // A connection gets a seventh of the reserve that others have left.
    memory_set(MEMORY_CONNECTIONS,
               memory_room_for_watches() - (uint64_t)700 * LIMIT_WATCH_BYTES);
    for (int i = 0; i <= 100; i++) {
        request.ticket = ++nodes->last_ticket;
        nodes_request(nodes, 1, &request);
    }
    assert_int_equal(nodes->answer_count, 2);
    assert_int_equal(nodes_status_of(nodes, request.ticket), CS_OVERLOADED);
    request.ticket = ++nodes->last_ticket;
    request.caller.source = 7;
    nodes_request(nodes, 1, &request);
    assert_null(nodes_answer_to(nodes, request.ticket));
    memory_set(MEMORY_CONNECTIONS, 0);
    memory_set_budget(0);
}

static void the_largest_holder_yields_its_memory_to_the_data(void **state)
{
    (void)state;
    enum { KEPT = MEMORY_CLIENTS_MIN_BYTES / 8 * 7 / LIMIT_WATCH_BYTES };
    enum { WATCHES = KEPT + 100 };
    const struct watches *watches = &nodes->node[1].service->watches;
    struct request request = {.command = {.op.number = OP_WATCH}, .timeout_ms = 5000};
    const struct copy *oldest = watch(1, "", &FROM_NOW_ON);
    for (int i = 0; i < WATCHES; i++) {
        request.ticket = ++nodes->last_ticket;
        nodes_request(nodes, 1, &request);
    }
    struct request small = request;
    small.ticket = ++nodes->last_ticket;
    small.caller.source = 7;
    nodes_request(nodes, 1, &small);
    assert_int_equal(watches->count, WATCHES + 2);
    memory_set_budget(MEMORY_FIXED_BYTES); // as if the data took all
    admission_flush(&nodes->node[1].service->admission);
    assert_int_equal(watches->count, KEPT);
    assert_null(nodes_answer_to(nodes, small.ticket));
    assert_int_equal(nodes_status_of(nodes, request.ticket), CS_OVERLOADED);
    assert_int_equal(TAILQ_FIRST(&watches->all)->ticket, oldest->ticket);
    memory_set_budget(0);
}

int main(void)
{
#define ON_NODES(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_NODES(each_change_below_the_prefix_is_told),
        ON_NODES(a_key_that_went_is_told_with_the_reason),
        ON_NODES(all_changes_of_a_revision_come_in_one_line),
        ON_NODES(many_lines_leave_together_and_few_at_once),
        ON_NODES(a_writer_that_awaits_its_events_meets_few_pauses),
        ON_NODES(pauses_return_for_a_writer_that_does_not_wait),
        ON_NODES(a_watch_ahead_of_its_node_begins_when_that_has_caught_up),
        ON_NODES(syncs_come_while_there_is_a_quorum),
        ON_NODES(since_0_begins_with_the_whole_state),
        ON_NODES(a_client_goes_on_at_another_node),
        ON_NODES(a_client_may_ask_for_only_the_latest_values),
        ON_NODES(a_client_is_told_that_an_erased_value_is_left_out),
        ON_NODES(a_node_that_lags_shows_a_new_watch_no_erased_value),
        ON_NODES(where_removed_keys_are_forgotten_the_state_comes_anew),
        ON_NODES(a_slow_client_skips_and_ends_with_the_same_state),
        ON_NODES(changes_behind_a_walk_are_told_or_walked_to_again),
        ON_NODES(a_slow_client_holds_up_nobody),
        ON_NODES(copies_are_right_at_each_sync_whatever_happens),
        ON_NODES(who_wants_every_change_gets_it_or_learns_that_it_is_lost),
        ON_NODES(a_node_that_starts_takes_watches_and_answers_later),
        ON_NODES(a_cancelled_watch_has_a_last_answer),
        ON_NODES(a_node_that_stops_lets_its_watchers_go),
        ON_NODES(what_cannot_be_watched_is_refused),
        ON_NODES(the_largest_holder_yields_its_memory_to_the_data),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
