#include "engine/service/keys/revision_pins.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/kv/history/history.h"

#include <stdlib.h>

#define ROOM_BYTES_MAX ((uint64_t)1 << 48) // stands for a node without a budget

struct revision_pin {
    struct scan_step step;
    uint64_t until_ms;
    struct awaiter awaiter; // of the warning
};

void revision_pins_fini(struct revision_pins *pins)
{
    free(pins->table);
}

/* The last pin takes its place. */
static void end(struct revision_pins *pins, struct revision_pin *pin)
{
    responder_notify(pins->responder, &pin->awaiter, CS_NOT_FOUND);
    *pin = pins->table[--pins->count];
}

/* NULL: the table is full. */
static struct revision_pin *find_or_add(struct revision_pins *pins, uint64_t id)
{
    for (size_t i = 0; i < pins->count; i++) {
        if (pins->table[i].step.id == id) {
            return &pins->table[i];
        }
    }
    if (pins->count == REVISION_PINS_MAX) {
        return nullptr;
    }
    pins->table =
        alloc_room(pins->table, pins->count, &pins->capacity, sizeof *pins->table);
    pins->table[pins->count] = (struct revision_pin){};
    return &pins->table[pins->count++];
}

bool revision_pins_note(struct revision_pins *pins,
                        uint64_t client,
                        const struct request *request)
{
    const uint32_t operation = request->command.op.number;
    struct revision_pin *kept = find_or_add(pins, request->caller.scan.id);
    struct revision_pin unkept = {};
    struct revision_pin *pin = kept != nullptr ? kept : &unkept;
    pin->step = request->caller.scan;
    pin->until_ms = replica_now_ms(pins->replica) + PIN_IDLE_MS;
    if (operation == OP_READY) {
        responder_notify(pins->responder, &pin->awaiter, CS_NOT_FOUND);
        pin->awaiter = (struct awaiter){client, request->ticket, true};
    }
    if (kept == nullptr) {
        responder_notify(pins->responder, &pin->awaiter, CS_NOT_FOUND);
    } else if (operation == OP_CANCEL) {
        end(pins, pin);
    }
    return operation == OP_CANCEL || operation == OP_READY;
}

void revision_pins_note_undo(struct revision_pins *pins, uint64_t revision, bool has_more)
{
    const uint64_t id = UINT64_MAX - revision; // the ids of ranges count up from 1
    struct revision_pin *pin = revision > 0 ? find_or_add(pins, id) : nullptr;
    if (pin != nullptr) {
        pin->step = (struct scan_step){.id = id, .revision = revision};
        pin->until_ms = has_more ? replica_now_ms(pins->replica) + UNDO_PIN_IDLE_MS : 0;
    }
}

void revision_pins_flush(struct revision_pins *pins, uint64_t now_ms)
{
    if (pins->count == 0 && pins->revision == 0) {
        return;
    }
    const struct history *history = kv_history(replica_state(pins->replica));
    const uint64_t readable = history_oldest_readable(history);
    uint64_t oldest = 0;
    uint64_t rest_bytes = 0;
    for (size_t i = pins->count; i > 0; i--) {
        struct revision_pin *pin = &pins->table[i - 1];
        if (now_ms >= pin->until_ms || pin->step.revision < readable) {
            end(pins, pin);
        } else {
            oldest =
                oldest == 0 || pin->step.revision < oldest ? pin->step.revision : oldest;
            rest_bytes += pin->step.rest_bytes;
        }
    }
    const uint64_t used_bytes = minus(history_bytes(history), history->limits.bytes_max);
    const uint64_t room_bytes = memory_room(MEMORY_TRANSFERS);
    const uint64_t usable_bytes =
        (room_bytes < ROOM_BYTES_MAX ? room_bytes : ROOM_BYTES_MAX) + used_bytes;
    pins->revision = oldest;
    replica_hold_history(pins->replica, oldest, oldest != 0 ? usable_bytes / 4 * 3 : 0);
    bool is_time =
        used_bytes > rest_bytes ||
        (rest_bytes < usable_bytes && used_bytes > (usable_bytes - rest_bytes) / 2);
    for (size_t i = 0; is_time && i < pins->count; i++) {
        responder_notify(pins->responder, &pins->table[i].awaiter, CS_OK);
    }
}
