// A queue finds the oldest write whose condition holds, and looks at few others.
#include "engine/service/pending/queues.h"

#include "engine/kv/txn/conditions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { WRITES = 20000, TEXT_BYTES = 8 };

static struct queues queues;
static struct kv *kv;
static struct waiter waiters[WRITES];
static struct condition conditions[WRITES];
static char texts[WRITES][TEXT_BYTES];
static uint64_t steps;

static int start(void **state)
{
    (void)state;
    queues_init(&queues);
    kv = kv_new();
    steps = 0;
    return 0;
}

static int stop(void **state)
{
    (void)state;
    for (size_t i = 0; i < WRITES; i++) {
        queues_remove(&queues, &waiters[i]);
    }
    queues_fini(&queues);
    kv_destroy(&kv);
    return 0;
}

static struct cs_view text_of(uint32_t number, char *text)
{
    (void)snprintf(text, TEXT_BYTES, "%05u", number % 100000);
    return view_of_text(text);
}

static void add(uint32_t index, uint32_t what, uint32_t relation, uint32_t operand)
{
    struct kv_obstacle obstacle;
    conditions[index] =
        (struct condition){.what = what, .relation = relation, .key = view_of_text("k")};
    if (what == CONDITION_VALUE) {
        conditions[index].text = text_of(operand, texts[index]);
    } else {
        conditions[index].number = operand;
    }
    (void)conditions_find_obstacle(kv, &conditions[index], 1, &obstacle);
    waiters[index].place = index;
    queues_add(&queues, &waiters[index], &obstacle);
}

static void write_key(uint32_t operation, uint32_t value)
{
    char text[TEXT_BYTES];
    struct response response;
    struct command command = {.op.number = operation, .op.key = view_of_text("k")};
    if (operation == OP_PUT) {
        command.op.value = text_of(value, text);
    }
    kv_apply(kv, &command, 0, &response);
}

/* After a change, as waits.c does it. Returns the index of the write that leaves; WRITES: none. */
static size_t serve(bool is_prefix)
{
    struct queue *queue = queues_find(&queues, view_of_text("k"), is_prefix);
    struct waiter *waiter = nullptr;
    queue_note_change(queue);
    while (queue_unblock(queue, kv)) {
        steps++;
    }
    while ((waiter = queue_first_ready(queue)) != nullptr) {
        struct kv_obstacle obstacle;
        steps++;
        if (!conditions_find_obstacle(kv, &conditions[waiter - waiters], 1, &obstacle)) {
            queues_remove(&queues, waiter);
            return (size_t)(waiter - waiters);
        }
        assert_true(queue_block(waiter, &obstacle));
    }
    return WRITES;
}

static uint32_t draw(uint32_t below)
{
    static uint64_t counter;
    counter++;
    return (uint32_t)(digest_words(&counter, 1).low % below);
}

static void the_oldest_write_whose_condition_holds_is_found(void **state)
{
    (void)state;
    enum { COUNT = 60, OPERANDS = 12 };
    for (uint32_t round = 0; round < 5000; round++) {
        for (uint32_t i = 0; i < COUNT; i++) {
            if (waiters[i].group == nullptr &&
                (round == 0 || draw(20) == 0 || i == COUNT - 1)) {
                add(i, draw(2) == 0 ? CONDITION_VALUE : CONDITION_VERSION,
                    RELATION_EQUAL + draw(4), draw(OPERANDS));
            }
        }
        write_key(draw(8) == 0 ? OP_DELETE : OP_PUT, draw(OPERANDS));
        size_t oldest = 0;
        while (oldest < COUNT &&
               (waiters[oldest].group == nullptr || !kv_holds(kv, &conditions[oldest]))) {
            oldest++;
        }
        assert_int_equal(serve(false), oldest < COUNT ? oldest : WRITES);
        queues_remove(&queues, &waiters[draw(COUNT - 1)]);
    }
}

static void hold_until(uint32_t index, struct condition condition)
{
    struct kv_obstacle obstacle;
    conditions[index] = condition;
    assert_true(conditions_find_obstacle(kv, &conditions[index], 1, &obstacle));
    waiters[index].place = index;
    queues_add(&queues, &waiters[index], &obstacle);
}

static void counters_are_ordered_with_their_sign(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 40; i++) { // -20 to 20, without 0
        hold_until(i, (struct condition){.what = CONDITION_NUMBER,
                                         .relation = RELATION_EQUAL,
                                         .key = view_of_text("k"),
                                         .number = (uint64_t)i - (i < 20 ? 20 : 19)});
    }
    for (uint32_t i = 0; i < 20; i++) {
        write_key(OP_PUT, i + 1);
        assert_int_equal(serve(false), 20 + i);
    }
}

static void ranges_with_one_prefix_are_judged_separately(void **state)
{
    (void)state;
    static const char *const STARTS[] = {"k1", "k2", "k", "k3", "k4"};
    for (uint32_t i = 0; i < 5; i++) {
        hold_until(i, (struct condition){.what = CONDITION_VERSION,
                                         .relation = RELATION_GREATER,
                                         .key = view_of_text(STARTS[i]),
                                         .end = view_of_text("k9")});
    }
    assert_int_equal(serve(true), WRITES);
    write_key(OP_PUT, 1);
    assert_int_equal(serve(true), 2);
    assert_int_equal(serve(true), WRITES);
}

static void each_change_takes_few_steps_however_many_conditions_differ(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < WRITES; i++) { // the youngest has the first turn
        add(i, CONDITION_VALUE, RELATION_EQUAL, WRITES - 1 - i);
    }
    for (uint32_t turn = 0; turn < WRITES; turn++) {
        write_key(OP_PUT, turn);
        assert_int_equal(serve(false), WRITES - 1 - turn);
    }
    assert_in_range(steps, WRITES, 4 * WRITES);
}

static void equal_conditions_are_judged_once(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < WRITES; i++) {
        add(i, CONDITION_VERSION, RELATION_EQUAL, 0);
    }
    for (uint32_t i = 0; i < WRITES; i++) {
        write_key(OP_PUT, 0);
        assert_int_equal(serve(false), WRITES);
        write_key(OP_DELETE, 0);
        assert_int_equal(serve(false), i);
    }
    assert_in_range(steps, WRITES, 4 * WRITES);
}

int main(void)
{
#define ON_STATE(test) cmocka_unit_test_setup_teardown(test, start, stop)
    const struct CMUnitTest tests[] = {
        ON_STATE(the_oldest_write_whose_condition_holds_is_found),
        ON_STATE(each_change_takes_few_steps_however_many_conditions_differ),
        ON_STATE(counters_are_ordered_with_their_sign),
        ON_STATE(ranges_with_one_prefix_are_judged_separately),
        ON_STATE(equal_conditions_are_judged_once),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
