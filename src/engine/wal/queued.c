#include "engine/wal/queued.h"

#include "base/alloc.h"
#include "engine/wal/record.h"

#include "base/check.h"

#include <stdlib.h>

struct queued_record {
    struct queued_record *next;
    size_t bytes;
    struct cs_view prefix; // record_pack_prefix(); stored after `payloads`
    uint32_t payload_count;
    struct shared *payloads[];
};

struct queued_record *queued_record_new(const struct paxos_persist *persist,
                                        const struct paxos_entry *entries,
                                        struct shared *const *payloads,
                                        const struct paxos_config *config,
                                        const struct paxos_watermark *watermarks)
{
    uint32_t count = persist->entry_count;
    size_t prefix_bytes = record_prefix_bytes(persist, config);
    struct queued_record *record =
        alloc_bytes(sizeof *record + count * sizeof(struct shared *) + prefix_bytes);
    uint8_t *prefix = (uint8_t *)&record->payloads[count];
    record->next = nullptr;
    record->bytes = record_pack_prefix(prefix, persist, entries, config, watermarks);
    record->prefix = view_of(prefix, prefix_bytes);
    record->payload_count = count;
    for (uint32_t i = 0; i < count; i++) {
        CHECK(entries[i].payload_bytes == shared_view(payloads[i]).bytes);
        record->payloads[i] = shared_retain(payloads[i]);
    }
    return record;
}

size_t queued_record_bytes(const struct queued_record *record)
{
    return record->bytes;
}

void queued_record_pack(const struct queued_record *record, uint8_t *to)
{
    size_t at = record->prefix.bytes;
    memcpy(to, record->prefix.data, at);
    for (uint32_t i = 0; i < record->payload_count; i++) {
        struct cs_view payload = shared_view(record->payloads[i]);
        memcpy(to + at, payload.data, payload.bytes);
        at += payload.bytes;
    }
    memset(to + at, 0, record->bytes - at);
}

void queued_record_destroy(struct queued_record **record)
{
    struct queued_record *self = *record;
    *record = nullptr;
    for (uint32_t i = 0; i < self->payload_count; i++) {
        shared_release(&self->payloads[i]);
    }
    free(self);
}

void record_queue_push(struct record_queue *queue, struct queued_record **record)
{
    if (queue->first == nullptr) {
        queue->first = *record;
    } else {
        queue->last->next = *record;
    }
    queue->last = *record;
    queue->bytes += (*record)->bytes;
    *record = nullptr;
}

struct cs_view
record_queue_pack(const struct record_queue *queue, uint8_t *to, size_t bytes_max)
{
    size_t bytes = 0;
    for (const struct queued_record *record = queue->first;
         record != nullptr && bytes + record->bytes <= bytes_max; record = record->next) {
        queued_record_pack(record, to + bytes);
        bytes += record->bytes;
    }
    CHECK(bytes > 0);
    return view_of(to, bytes);
}

void record_queue_drop(struct record_queue *queue, size_t bytes)
{
    CHECK(bytes <= queue->bytes);
    size_t left_bytes = queue->bytes - bytes;
    while (queue->bytes > left_bytes) {
        struct queued_record *record = queue->first;
        queue->first = record->next;
        queue->bytes -= record->bytes;
        queued_record_destroy(&record);
    }
    CHECK(queue->bytes == left_bytes);
}
