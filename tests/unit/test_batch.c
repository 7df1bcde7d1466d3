/*
 * Waiting writes and their packing: first in first out, within the limits, nothing lost.
 */
#include "engine/replica/write_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct write_item *
push(struct write_queue *queue, uint32_t seat, uint64_t request_id, const char *value)
{
    struct command_origin origin = {.member_index = seat,
                                    .boot = 3,
                                    .request_id = request_id};
    struct command command = {
        .op.number = OP_PUT,
        .op.key = view_of("k", 1),
        .op.value = view_of_text(value),
    };
    struct write_item *item = write_item_new(queue, &origin, &command);
    item->is_foreign = seat != 0;
    write_queue_push(queue, item);
    return item;
}

static void batch_packs_in_order_of_arrival(void **state)
{
    (void)state;
    struct write_queue queue;
    write_queue_init(&queue);
    struct replica_settings limits = {.batch_commands_max = 10, .batch_bytes_max = 10000};
    (void)push(&queue, 0, 1, "one");
    (void)push(&queue, 2, 2, "two");
    struct write_pack pack = write_queue_pack(&queue, &limits);
    assert_int_equal(pack.count, 2);
    assert_int_equal(pack.members_mask, 0x5);
    struct reader reader;
    uint32_t count = 0;
    assert_true(batch_open(pack.payload, &reader, &count));
    assert_int_equal(count, 2);
    const char *values[] = {"one", "two"};
    for (uint64_t i = 0; i < 2; i++) {
        struct command_origin origin;
        struct command command;
        assert_true(batch_take(&reader, &origin, &command));
        assert_int_equal(origin.request_id, i + 1);
        assert_memory_equal(command.op.value.data, values[i], 3);
    }
    assert_true(reader_end(&reader));
    write_queue_fini(&queue);
}

static void batch_stops_at_the_count_limit(void **state)
{
    (void)state;
    struct write_queue queue;
    write_queue_init(&queue);
    struct replica_settings limits = {.batch_commands_max = 3, .batch_bytes_max = 10000};
    for (uint64_t id = 1; id <= 5; id++) {
        (void)push(&queue, 0, id, "v");
    }
    assert_int_equal(write_queue_pack(&queue, &limits).count, 3);
    assert_int_equal(queue.own_count, 5); // unchanged until the caller removes them
    write_queue_fini(&queue);
}

static void batch_stops_at_the_byte_limit_but_takes_one(void **state)
{
    (void)state;
    struct write_queue queue;
    write_queue_init(&queue);
    (void)push(&queue, 0, 1, "a value of some length");
    (void)push(&queue, 0, 2, "a value of some length");
    (void)push(&queue, 0, 3, "a value of some length");
    struct replica_settings limits = {.batch_commands_max = 10, .batch_bytes_max = 100};
    struct write_pack pack = write_queue_pack(&queue, &limits);
    assert_int_equal(pack.count, 2);
    assert_true(pack.payload.bytes <= 100);
    limits.batch_bytes_max = 1;
    assert_int_equal(write_queue_pack(&queue, &limits).count, 1);
    write_queue_fini(&queue);
}

static void queue_removes_from_any_place(void **state)
{
    (void)state;
    struct write_queue queue;
    write_queue_init(&queue);
    struct write_item *items[3];
    for (uint64_t i = 0; i < 3; i++) {
        items[i] = push(&queue, i == 1 ? 1 : 0, i + 1, "v");
    }
    assert_int_equal(queue.own_count, 2);
    assert_int_equal(queue.foreign_count, 1);
    assert_int_equal(queue.foreign_bytes, items[1]->command_bytes);
    write_queue_remove(&queue, items[1]);
    assert_ptr_equal(TAILQ_FIRST(&queue.items), items[0]);
    assert_ptr_equal(TAILQ_NEXT(items[0], in_queue), items[2]);
    assert_int_equal(queue.foreign_count, 0);
    assert_int_equal(queue.foreign_bytes, 0);
    write_queue_remove(&queue, items[2]);
    assert_ptr_equal(TAILQ_LAST(&queue.items, write_items), items[0]);
    write_queue_remove(&queue, items[0]);
    assert_null(TAILQ_FIRST(&queue.items));

    for (int i = 0; i < 3; i++) {
        write_item_destroy(&queue, &items[i]);
        assert_null(items[i]);
    }
    write_queue_fini(&queue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(batch_packs_in_order_of_arrival),
        cmocka_unit_test(batch_stops_at_the_count_limit),
        cmocka_unit_test(batch_stops_at_the_byte_limit_but_takes_one),
        cmocka_unit_test(queue_removes_from_any_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
