#include "service/keys/revision_pins.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "kv/history/history.h"
#include "limits/memory.h"

#include <stdlib.h>

#define ROOM_BYTES_MAX ((uint64_t)1 << 48) // stands for a node without a budget

struct revision_pin {
    struct scan_step step;
    uint64_t until_ms;
    struct awaiter awaiter; // of the warning
};

void revision_pins_fini(struct revision_pins *holds)
{
    free(holds->table);
}

/* The last hold takes its place. */
static void end(struct revision_pins *holds, struct revision_pin *hold)
{
    responder_notify(holds->responder, &hold->awaiter, CS_NOT_FOUND);
    *hold = holds->table[--holds->count];
}

/* NULL: the table is full. */
static struct revision_pin *find_or_add(struct revision_pins *holds, uint64_t id)
{
    for (size_t i = 0; i < holds->count; i++) {
        if (holds->table[i].step.id == id) {
            return &holds->table[i];
        }
    }
    if (holds->count == REVISION_PINS_MAX) {
        return NULL;
    }
    holds->table =
        alloc_room(holds->table, holds->count, &holds->capacity, sizeof *holds->table);
    holds->table[holds->count] = (struct revision_pin){0};
    return &holds->table[holds->count++];
}

bool revision_pins_note(struct revision_pins *holds,
                        uint64_t client,
                        const struct request *request)
{
    const uint32_t operation = request->command.op.number;
    struct revision_pin *kept = find_or_add(holds, request->caller.scan.id);
    struct revision_pin unkept = {0};
    struct revision_pin *hold = kept != NULL ? kept : &unkept;
    hold->step = request->caller.scan;
    hold->until_ms = replica_now_ms(holds->replica) + HOLD_IDLE_MS;
    if (operation == OP_READY) {
        responder_notify(holds->responder, &hold->awaiter, CS_NOT_FOUND);
        hold->awaiter = (struct awaiter){client, request->ticket, true};
    }
    if (kept == NULL) {
        responder_notify(holds->responder, &hold->awaiter, CS_NOT_FOUND);
    } else if (operation == OP_CANCEL) {
        end(holds, hold);
    }
    return operation == OP_CANCEL || operation == OP_READY;
}

void revision_pins_flush(struct revision_pins *holds, uint64_t now_ms)
{
    if (holds->count == 0 && holds->revision == 0) {
        return;
    }
    const struct history *history = kv_history(replica_state(holds->replica));
    const uint64_t readable = history_oldest_readable(history);
    uint64_t oldest = 0;
    uint64_t rest_bytes = 0;
    for (size_t i = holds->count; i > 0; i--) {
        struct revision_pin *hold = &holds->table[i - 1];
        if (now_ms >= hold->until_ms || hold->step.revision < readable) {
            end(holds, hold);
        } else {
            oldest = oldest == 0 || hold->step.revision < oldest ? hold->step.revision
                                                                 : oldest;
            rest_bytes += hold->step.rest_bytes;
        }
    }
    const uint64_t used_bytes = minus(history_bytes(history), history->limits.bytes_max);
    const uint64_t room_bytes = memory_room(MEMORY_TRANSFERS);
    const uint64_t usable_bytes =
        (room_bytes < ROOM_BYTES_MAX ? room_bytes : ROOM_BYTES_MAX) + used_bytes;
    holds->revision = oldest;
    replica_hold_history(holds->replica, oldest, oldest != 0 ? usable_bytes / 4 * 3 : 0);
    bool is_time =
        used_bytes > rest_bytes ||
        (rest_bytes < usable_bytes && used_bytes > (usable_bytes - rest_bytes) / 2);
    for (size_t i = 0; is_time && i < holds->count; i++) {
        responder_notify(holds->responder, &holds->table[i].awaiter, CS_OK);
    }
}
