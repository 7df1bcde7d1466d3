#include "client/tries.h"

#include "wire/slot_key.h"

enum { SLOT_BITS = 11, TRY_BITS = 16, NUMBER_BITS = 64 - TRY_BITS - SLOT_BITS };

_Static_assert(AGENT_SLOTS <= 1 << SLOT_BITS, "a slot's number fits");

#define TRY_MASK  (((uint64_t)1 << TRY_BITS) - 1)
#define SLOT_MASK (((uint64_t)1 << SLOT_BITS) - 1)
// The id has room for numbers up to this one; the next one is 1 again.
#define NUMBER_MAX (((uint64_t)1 << NUMBER_BITS) - 1)

uint64_t tries_number(struct agent *agent)
{
    if (agent->last_number == NUMBER_MAX) {
        agent->last_number = 0;
    }
    return ++agent->last_number;
}

uint64_t tries_id(const struct call *call)
{
    return call->number << (TRY_BITS + SLOT_BITS) |
           (call->try_count & TRY_MASK) << SLOT_BITS | call->slot;
}

struct consens_future *tries_find(const struct agent *agent, uint64_t id)
{
    uint64_t slot = id & SLOT_MASK;
    struct consens_future *future = slot < AGENT_SLOTS ? agent->slots[slot] : NULL;
    bool is_it = future != NULL && future->call.number == id >> (TRY_BITS + SLOT_BITS);
    return is_it ? future : NULL;
}

static bool
send_request(struct agent *agent, uint32_t link, const struct request *request)
{
    agent->packed.bytes = 0;
    client_request_pack(&agent->packed, request);
    return link_send(&agent->links.items[link], view_of_buffer(&agent->packed));
}

bool tries_send(struct agent *agent,
                const struct consens_future *future,
                uint64_t timeout_ms,
                uint64_t hold_ms)
{
    const struct call *call = &future->call;
    const struct slot_key once =
        slot_key_of(agent->once_name, (uint16_t)call->slot, call->once_number);
    struct request wire = request_for_wire(future->request);
    wire.ticket = tries_id(call);
    wire.timeout_ms = timeout_ms;
    wire.wait_ms = op_takes(wire.command.operation, TAKES_WAIT) ? hold_ms : 0;
    wire.watching = call->place;
    if (request_needs_once(future->request)) {
        wire.command.once = view_of(once.bytes, sizeof once.bytes);
    }
    if (call->sequence != 0) {
        wire.command.session = call->session;
        wire.command.sequence = call->sequence;
        // Acknowledgements are for the current session only.
        wire.command.acknowledged = call->session == agent->session.id
                                        ? session_acknowledged(&agent->session)
                                        : 0;
    }
    return send_request(agent, call->link, &wire);
}

void tries_tell(struct agent *agent, uint32_t link, uint32_t operation, uint64_t id)
{
    const struct request request = {.ticket = id,
                                    .command = {.operation = operation},
                                    .timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    (void)send_request(agent, link, &request);
}
