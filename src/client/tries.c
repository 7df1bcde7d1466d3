#include "client/tries.h"

#include "base/check.h"
#include "base/entropy.h"
#include "base/limits.h"
#include "wire/slot_key.h"

enum { SLOT_BITS = 11, TRY_BITS = 16, NUMBER_BITS = 64 - TRY_BITS - SLOT_BITS };

_Static_assert(TRIES_SLOTS <= 1 << SLOT_BITS, "a slot's number fits");

#define TRY_MASK  (((uint64_t)1 << TRY_BITS) - 1)
#define SLOT_MASK (((uint64_t)1 << SLOT_BITS) - 1)
// The largest number that fits in an id; the numbers then wrap around to 1.
#define NUMBER_MAX (((uint64_t)1 << NUMBER_BITS) - 1)

/* ---- the session ------------------------------------------------------------------- */

_Static_assert((int)CONSENS_SESSION_WRITES_MAX == (int)LIMIT_SESSION_RESULTS,
               "a node keeps this many responses per session");

static bool *open_flag_of(struct session *session, uint64_t sequence)
{
    return &session->is_open[sequence % CONSENS_SESSION_WRITES_MAX];
}

void session_start(struct session *session, uint64_t id)
{
    *session = (struct session){.id = id, .lowest = 1, .next = 1};
}

uint64_t session_take_number(struct session *session)
{
    CHECK(session->id != 0);
    uint64_t in_flight = session->next - session->lowest;
    if (in_flight >= CONSENS_SESSION_WRITES_MAX) {
        return 0;
    }
    *open_flag_of(session, session->next) = true;
    return session->next++;
}

void session_release(struct session *session, uint64_t id, uint64_t sequence)
{
    if (id == 0 || id != session->id) {
        return;
    }
    CHECK(sequence >= session->lowest);
    CHECK(sequence < session->next);
    *open_flag_of(session, sequence) = false;
    while (session->lowest < session->next && !*open_flag_of(session, session->lowest)) {
        session->lowest++;
    }
}

uint64_t session_acknowledged(const struct session *session)
{
    return session->lowest - 1;
}

/* ---- ids and messages -------------------------------------------------------------- */

void tries_init(struct tries *tries)
{
    *tries = (struct tries){.free_count = TRIES_SLOTS,
                            .client_id = {entropy_draw_u64(), entropy_draw_u64()}};
    for (uint32_t i = 0; i < TRIES_SLOTS; i++) {
        tries->free_slots[i] = i;
    }
}

void tries_fini(struct tries *tries)
{
    buffer_fini(&tries->packed);
}

void tries_add(struct tries *tries, struct consens_future *future)
{
    struct call *call = &future->call;
    CHECK(tries->free_count > 0);
    if (tries->last_number == NUMBER_MAX) {
        tries->last_number = 0;
    }
    call->number = ++tries->last_number;
    call->once_number = ++tries->call_count;
    call->slot = tries->free_slots[--tries->free_count];
    tries->slots[call->slot] = future;
}

void tries_remove(struct tries *tries, const struct call *call)
{
    if (call->sequence != 0) {
        session_release(&tries->session, call->session, call->sequence);
    }
    tries->slots[call->slot] = NULL;
    tries->free_slots[tries->free_count++] = call->slot;
}

uint64_t tries_id(const struct call *call)
{
    return call->number << (TRY_BITS + SLOT_BITS) |
           (call->try_count & TRY_MASK) << SLOT_BITS | call->slot;
}

struct consens_future *tries_find(const struct tries *tries, uint64_t id)
{
    uint64_t slot = id & SLOT_MASK;
    struct consens_future *future = slot < TRIES_SLOTS ? tries->slots[slot] : NULL;
    bool is_it = future != NULL && future->call.number == id >> (TRY_BITS + SLOT_BITS);
    return is_it ? future : NULL;
}

bool tries_send(struct tries *tries,
                struct link *link,
                const struct consens_future *future,
                uint64_t timeout_ms,
                uint64_t hold_ms)
{
    const struct call *call = &future->call;
    const struct slot_key once =
        slot_key_of(tries->client_id, (uint16_t)call->slot, call->once_number);
    struct request wire = future->request->base;
    wire.ticket = tries_id(call);
    wire.timeout_ms = timeout_ms;
    wire.wait_ms = op_takes(wire.command.op.number, TAKES_WAIT) ? hold_ms : 0;
    wire.watching = call->position;
    wire.past.preferred = call->omits_preference ? 0 : wire.past.preferred;
    if (request_needs_once(future->request)) {
        wire.command.once = view_of(once.bytes, sizeof once.bytes);
    }
    if (call->sequence != 0) {
        wire.command.session = call->session;
        wire.command.sequence = call->sequence;
        // Acknowledgements are for the current session only.
        wire.command.acknowledged = call->session == tries->session.id
                                        ? session_acknowledged(&tries->session)
                                        : 0;
    }
    tries->packed.bytes = 0;
    client_request_pack(&tries->packed, &wire);
    return link_send(link, view_of_buffer(&tries->packed));
}
