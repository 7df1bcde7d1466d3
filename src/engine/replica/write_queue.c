#include "engine/replica/write_queue.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "base/prefetch.h"
#include "engine/kv/txn/renewal.h"

#include <stdlib.h>

enum {
    SMALL_ITEM_BYTES = 512,
// AddressSanitizer finds a use after free only if the item is really freed.
#ifdef __SANITIZE_ADDRESS__
    SPARE_ITEMS_MAX = 1,
#else
    SPARE_ITEMS_MAX = 4096,
#endif
};

static struct write_item *take_spare(struct write_queue *queue)
{
    struct write_item *item = queue->spare;
    queue->spare = item->next_spare;
    queue->spare_count--;
    return item;
}

struct write_item *write_item_new(struct write_queue *queue,
                                  const struct command_origin *origin,
                                  const struct command *command)
{
    size_t bytes_max = command_bytes_max(command);
    size_t item_bytes = sizeof(struct write_item) + bytes_max;
    bool is_small = item_bytes <= SMALL_ITEM_BYTES;
    struct write_item *item = is_small && queue->spare != nullptr
                                  ? take_spare(queue)
                                  : alloc_bytes(is_small ? SMALL_ITEM_BYTES : item_bytes);
    prefetch(queue->spare, is_small ? item_bytes : 0);
    *item = (struct write_item){.origin = *origin,
                                .is_small = is_small,
                                .may_renew = kv_may_renew(&command->op)};
    struct cs_buffer packed = {.data = item->command, .capacity_bytes = bytes_max};
    command_pack(&packed, command);
    CHECK(packed.data == item->command); // a full buffer would have been reallocated
    item->command_bytes = (uint32_t)packed.bytes;
    return item;
}

struct command write_item_command(const struct write_item *item)
{
    struct command command = {};
    struct reader reader = reader_over(view_of(item->command, item->command_bytes), true);
    bool is_read = command_unpack(&reader, &command);
    CHECK(is_read); // packed here
    return command;
}

uint32_t write_item_bytes(const struct write_item *item)
{
    return item->command_bytes;
}

bool write_item_is_in_flight(const struct write_item *item)
{
    return item->state == WRITE_SENT || item->state == WRITE_PROPOSED;
}

/*
 * A write in flight cannot be recalled. This only keeps it from being resent if its frame is lost.
 */
void write_item_cancel(struct write_item *item)
{
    item->is_cancelled = true;
}

void write_item_destroy(struct write_queue *queue, struct write_item **item)
{
    CHECK((*item)->state == WRITE_IDLE);
    if ((*item)->is_small && queue->spare_count < SPARE_ITEMS_MAX) {
        (*item)->next_spare = queue->spare;
        queue->spare = *item;
        queue->spare_count++;
    } else {
        free(*item);
    }
    *item = nullptr;
}

void write_queue_init(struct write_queue *queue)
{
    *queue = (struct write_queue){};
    TAILQ_INIT(&queue->items);
}

void write_queue_fini(struct write_queue *queue)
{
    struct write_item *item = TAILQ_FIRST(&queue->items);
    while (item != nullptr) {
        struct write_item *next = TAILQ_NEXT(item, in_queue);
        write_queue_remove(queue, item);
        free(item);
        item = next;
    }
    while (queue->spare != nullptr) {
        free(take_spare(queue));
    }
    batch_fini(&queue->builder);
}

void write_queue_push(struct write_queue *queue, struct write_item *item)
{
    CHECK(item->state == WRITE_IDLE);
    item->state = WRITE_QUEUED;
    item->is_timed = false;
    queue->may_have_unadmitted |= !item->is_admitted;
    TAILQ_INSERT_TAIL(&queue->items, item, in_queue);
    queue->bytes += item->command_bytes;
    if (item->is_foreign) {
        queue->foreign_count++;
        queue->foreign_bytes += item->command_bytes;
    } else {
        queue->own_count++;
    }
    if (item->place_count > 0) {
        fair_table_add(&queue->foreign_places, item->team, item->place_count);
    }
}

void write_queue_remove(struct write_queue *queue, struct write_item *item)
{
    CHECK(item->state == WRITE_QUEUED);
    item->state = WRITE_IDLE;
    TAILQ_REMOVE(&queue->items, item, in_queue);
    queue->bytes -= item->command_bytes;
    if (item->is_foreign) {
        queue->foreign_count--;
        queue->foreign_bytes -= item->command_bytes;
    } else {
        queue->own_count--;
    }
    if (item->place_count > 0) {
        fair_table_remove(&queue->foreign_places, item->team, item->place_count);
    }
}

struct write_pack write_queue_pack(struct write_queue *queue,
                                   const struct replica_settings *limits)
{
    struct batch_builder *builder = &queue->builder;
    struct write_pack pack = {};
    batch_start(builder);
    // Growing step by step would copy large commands again.
    uint64_t count = (uint64_t)queue->own_count + queue->foreign_count;
    CHECK((count == 0) == TAILQ_EMPTY(&queue->items));
    CHECK(queue->foreign_bytes <= queue->bytes);
    uint64_t bytes = queue->bytes + count * BATCH_ELEMENT_HEAD_BYTES_MAX;
    (void)buffer_reserve(&builder->bytes, smaller(bytes, limits->batch_bytes_max));
    const struct write_item *item = nullptr;
    TAILQ_FOREACH(item, &queue->items, in_queue)
    {
        if (pack.count > 0 &&
            (pack.count >= limits->batch_commands_max ||
             batch_bytes_after(builder, item->command_bytes) > limits->batch_bytes_max)) {
            break;
        }
        batch_append(builder, &item->origin, view_of(item->command, item->command_bytes));
        pack.count++;
        pack.members_mask |= 1u << item->origin.member_index;
    }
    pack.payload = batch_seal(builder);
    return pack;
}
