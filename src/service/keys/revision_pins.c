#include "service/keys/revision_pins.h"

#include "base/extremes.h"
#include "kv/history/history.h"
#include "limits/memory.h"

#define ROOM_BYTES_MAX ((uint64_t)1 << 48) // stands for a node without a budget

struct hold {
    struct scan_step step;
    uint64_t until_ms;
    bool awaits_warning; // with this request:
    uint64_t client;
    uint64_t ticket;
};

static struct hold *first_of(const struct revision_pins *holds)
{
    return (void *)holds->table.data;
}

static size_t count_of(const struct revision_pins *holds)
{
    return holds->table.bytes / sizeof(struct hold);
}

void revision_pins_fini(struct revision_pins *holds)
{
    buffer_fini(&holds->table);
}

static void respond(struct revision_pins *holds, struct hold *hold, enum cs_status status)
{
    if (hold->awaits_warning) {
        const struct requester stranger = {.client = hold->client,
                                           .ticket = hold->ticket};
        struct response response = {.result.status = status};
        hold->awaits_warning = false;
        responder_send(holds->responder, &stranger, &response);
    }
}

/* The last hold takes its place. */
static void end(struct revision_pins *holds, struct hold *hold)
{
    respond(holds, hold, CS_NOT_FOUND);
    *hold = first_of(holds)[count_of(holds) - 1];
    holds->table.bytes -= sizeof *hold;
}

/* NULL: the table is full. */
static struct hold *find_or_add(struct revision_pins *holds, uint64_t id)
{
    for (size_t i = 0; i < count_of(holds); i++) {
        if (first_of(holds)[i].step.id == id) {
            return &first_of(holds)[i];
        }
    }
    if (count_of(holds) == REVISION_PINS_MAX) {
        return NULL;
    }
    buffer_append(&holds->table, &(struct hold){0}, sizeof(struct hold));
    return &first_of(holds)[count_of(holds) - 1];
}

bool revision_pins_note(struct revision_pins *holds,
                        uint64_t client,
                        const struct request *request)
{
    const uint32_t operation = request->command.op.number;
    struct hold *kept = find_or_add(holds, request->caller.scan.id);
    struct hold unkept = {0};
    struct hold *hold = kept != NULL ? kept : &unkept;
    hold->step = request->caller.scan;
    hold->until_ms = replica_now_ms(holds->replica) + HOLD_IDLE_MS;
    if (operation == OP_READY) {
        respond(holds, hold, CS_NOT_FOUND);
        hold->awaits_warning = true;
        hold->client = client;
        hold->ticket = request->ticket;
    }
    if (kept == NULL) {
        respond(holds, hold, CS_NOT_FOUND);
    } else if (operation == OP_CANCEL) {
        end(holds, hold);
    }
    return operation == OP_CANCEL || operation == OP_READY;
}

void revision_pins_flush(struct revision_pins *holds, uint64_t now_ms)
{
    if (count_of(holds) == 0 && holds->revision == 0) {
        return;
    }
    const struct history *history = kv_history(replica_state(holds->replica));
    const uint64_t readable = history_oldest_readable(history);
    uint64_t oldest = 0;
    uint64_t rest_bytes = 0;
    for (size_t i = count_of(holds); i > 0; i--) {
        struct hold *hold = &first_of(holds)[i - 1];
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
    for (size_t i = 0; is_time && i < count_of(holds); i++) {
        respond(holds, &first_of(holds)[i], CS_OK);
    }
}
