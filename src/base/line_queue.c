#include "base/line_queue.h"

#include "base/check.h"
#include "base/extremes.h"

#include <stdlib.h>
#include <string.h>

/* Slots fall only if the node has restarted in place, while lines of its earlier run still wait. */
static void lower_slots(struct line_queue *queue, uint64_t slot)
{
    for (struct line_chunk *chunk = queue->first; chunk != nullptr; chunk = chunk->next) {
        chunk->slot = smaller(chunk->slot, slot);
    }
}

bool line_queue_push(struct line_queue *queue,
                     uint64_t slot,
                     const char *line,
                     size_t bytes)
{
    struct line_chunk *chunk = queue->last;
    CHECK(bytes <= LOG_LINE_BYTES);
    if (chunk != nullptr && slot < chunk->slot) {
        lower_slots(queue, slot);
    }
    if (chunk == nullptr || chunk->is_sealed || chunk->bytes + bytes > LOG_LINE_BYTES) {
        chunk = calloc(1, sizeof *chunk);
        if (chunk == nullptr) {
            return false;
        }
        chunk->slot = slot;
        *(queue->last != nullptr ? &queue->last->next : &queue->first) = chunk;
        queue->last = chunk;
        queue->bytes += sizeof *chunk;
    }
    memcpy(chunk->text + chunk->bytes, line, bytes);
    chunk->bytes += bytes;
    chunk->line_count++;
    queue->pushed_count++;
    return true;
}

const struct line_chunk *line_queue_seal(struct line_queue *queue)
{
    if (queue->first != nullptr) {
        queue->first->is_sealed = true;
    }
    return queue->first;
}

void line_queue_pop(struct line_queue *queue)
{
    struct line_chunk *chunk = queue->first;
    queue->first = chunk->next;
    queue->last = chunk->next != nullptr ? queue->last : nullptr;
    queue->bytes -= sizeof *chunk;
    queue->popped_count += chunk->line_count;
    free(chunk);
}

uint64_t line_queue_count_until(const struct line_queue *queue, uint64_t slot)
{
    uint64_t count = 0;
    for (const struct line_chunk *chunk = queue->first;
         chunk != nullptr && chunk->slot <= slot; chunk = chunk->next) {
        count += chunk->line_count;
    }
    return count;
}
