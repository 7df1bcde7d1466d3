#include "sim/ledger.h"

#include "sim/world.h"

#include "base/check.h"
#include "base/digest.h"
#include "base/level.h"
#include "engine/wal/record.h"

struct logged_entry {
    struct paxos_entry entry;
    size_t payload_at;
    size_t previous; // the number of an earlier entry of its slot, from 1; 0: none
};

static const void *element(const struct cs_buffer *array, size_t index, size_t bytes)
{
    return index < array->bytes / bytes ? array->data + index * bytes : nullptr;
}

void ledger_reset(struct ledger *ledger)
{
    const struct model empty = {};
    ledger->entries.bytes = ledger->newest.bytes = ledger->payloads.bytes = 0;
    ledger->states.bytes = ledger->writes.bytes = ledger->texts.bytes = 0;
    ledger->applied = 0;
    ledger->level = LEVEL_PLAIN;
    buffer_append(&ledger->states, &empty, sizeof empty);
}

void ledger_fini(struct ledger *ledger)
{
    buffer_fini(&ledger->entries);
    buffer_fini(&ledger->newest);
    buffer_fini(&ledger->payloads);
    buffer_fini(&ledger->states);
    buffer_fini(&ledger->writes);
    buffer_fini(&ledger->texts);
}

/* ---- entries ---- */

static uint8_t *newest_of(struct ledger *ledger, cs_slot slot)
{
    while (ledger->newest.bytes <= slot * sizeof(uint64_t)) {
        store_u64(buffer_extend(&ledger->newest, sizeof(uint64_t)), 0);
    }
    return ledger->newest.data + slot * sizeof(uint64_t);
}

static const struct logged_entry *
find_entry(struct ledger *ledger, cs_slot slot, struct paxos_digest chain)
{
    size_t number = load_u64(newest_of(ledger, slot));
    const struct logged_entry *logged = nullptr;
    while ((logged = element(&ledger->entries, number - 1, sizeof *logged)) != nullptr &&
           !digest_is(logged->entry.chain, chain)) {
        number = logged->previous;
    }
    return logged;
}

void ledger_note_record(struct ledger *ledger, struct cs_view bytes)
{
    struct record record;
    struct logged_entry logged;
    struct cs_view payload;
    CHECK(record_unpack(bytes, &record));
    struct record_cursor cursor = record_entries(&record);
    while (record_take_entry(&cursor, &logged.entry, &payload)) {
        if (find_entry(ledger, logged.entry.slot, logged.entry.chain) == nullptr) {
            uint8_t *newest = newest_of(ledger, logged.entry.slot);
            logged.previous = load_u64(newest);
            logged.payload_at = ledger->payloads.bytes;
            buffer_append(&ledger->payloads, payload.data, payload.bytes);
            buffer_append(&ledger->entries, &logged, sizeof logged);
            store_u64(newest, ledger->entries.bytes / sizeof logged);
        }
    }
}

const struct paxos_entry *ledger_entry(struct ledger *ledger,
                                       cs_slot slot,
                                       struct paxos_digest chain,
                                       struct cs_view *out_payload)
{
    const struct logged_entry *logged = find_entry(ledger, slot, chain);
    CHECK(logged != nullptr);
    *out_payload =
        view_of(ledger->payloads.data + logged->payload_at, logged->entry.payload_bytes);
    return &logged->entry;
}

/* ---- states ---- */

uint64_t ledger_name(const struct command *command)
{
    const uint64_t parts[] = {command->op.number, command->op.lease,
                              (uint64_t)command->op.amount};
    return command->op.number == OP_TXN
               ? digest_128(command->branches.data, command->branches.bytes, 0).low
               : digest_128(parts, sizeof parts, 0).low;
}

static void
apply(struct ledger *ledger, const struct paxos_entry *entry, struct cs_view payload)
{
    struct model model;
    struct reader reader;
    struct command_origin origin;
    struct command command;
    uint32_t count = 0;
    uint32_t level = 0;
    memcpy(&model, ledger->states.data + ledger->states.bytes - sizeof model,
           sizeof model);
    if (model_expire(&model, entry->time_ms)) {
        buffer_append(&ledger->states, &model, sizeof model);
    }
    if (level_unpack(payload, &level)) {
        ledger->level = level > ledger->level ? level : ledger->level;
        return;
    }
    if (!batch_open(payload, &reader, &count)) {
        return;
    }
    for (; count > 0 && batch_take(&reader, &origin, &command); count--) {
        struct ledger_write write = {.name = ledger_name(&command),
                                     .slot = entry->slot,
                                     .state = ledger->states.bytes / sizeof model,
                                     .text_at = ledger->texts.bytes};
        model_run(&model, &command, false, entry->time_ms, &ledger->texts);
        write.text_bytes = ledger->texts.bytes - write.text_at;
        buffer_append(&ledger->states, &model, sizeof model);
        buffer_append(&ledger->writes, &write, sizeof write);
    }
}

void ledger_advance(struct world *world)
{
    struct ledger *ledger = &world->etcd.ledger;
    const struct shadow_log *chosen = &world->judge.chosen;
    while (ledger->applied < chosen->length) {
        cs_slot slot = ++ledger->applied;
        struct cs_view payload;
        const struct paxos_entry *entry =
            ledger_entry(ledger, slot, shadow_chain(chosen, slot), &payload);
        apply(ledger, entry, payload);
        if (ledger->writes.bytes > 0 && ledger->level < LEVEL_BASE) {
            report_fail(world, "K3", nullptr, slot, NO_BALLOT,
                        "a command precedes the cluster level");
        }
    }
}

const struct ledger_write *ledger_write(const struct ledger *ledger, size_t index)
{
    return element(&ledger->writes, index, sizeof(struct ledger_write));
}

const struct model *ledger_state(const struct ledger *ledger, size_t index)
{
    return element(&ledger->states, index, sizeof(struct model));
}

size_t ledger_find(const struct ledger *ledger, uint64_t revision)
{
    size_t low = 0;
    size_t high = ledger->states.bytes / sizeof(struct model);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct model *state = ledger_state(ledger, middle);
        if (state != nullptr && state->revision < revision) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t ledger_mark(const struct ledger *ledger, uint64_t revision)
{
    const struct model *last =
        ledger_state(ledger, ledger_find(ledger, revision + 1) - 1);
    CHECK(last != nullptr);
    return last->mark;
}
