#include "client/tries.h"

#include "base/check.h"
#include "base/entropy.h"
#include "base/extremes.h"
#include "base/limits.h"

enum { SLOT_BITS = 11, TRY_BITS = 16, NUMBER_BITS = 64 - TRY_BITS - SLOT_BITS };

static_assert(TRIES_SLOTS <= 1 << SLOT_BITS, "a slot's number fits");

#define TRY_MASK  (((uint64_t)1 << TRY_BITS) - 1)
#define SLOT_MASK (((uint64_t)1 << SLOT_BITS) - 1)
// The largest number that fits in an id; the numbers then wrap around to 1.
#define NUMBER_MAX (((uint64_t)1 << NUMBER_BITS) - 1)

/* ---- the session ------------------------------------------------------------------- */

static_assert((int)CONSENS_SESSION_WRITES_MAX == (int)LIMIT_SESSION_RESULTS,
              "a node keeps this many responses per session");

static bool *open_flag_of(struct session *session, uint64_t sequence)
{
    return &session->is_open[sequence % CONSENS_SESSION_WRITES_MAX];
}

void session_start(struct session *session, uint64_t id)
{
    *session = (struct session){.id = id, .lowest = 1, .next = 1};
}

static bool is_full(const struct session *session)
{
    return session->next - session->lowest >= CONSENS_SESSION_WRITES_MAX;
}

uint64_t session_take_number(struct session *session)
{
    CHECK(session->id != 0);
    if (is_full(session)) {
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

/* The index of a session; session_count: it is forgotten. */
static uint32_t find_session(const struct tries *tries, uint64_t id)
{
    uint32_t index = 0;
    while (index < tries->session_count && tries->sessions[index].id != id) {
        index++;
    }
    return index;
}

void tries_add_session(struct tries *tries, uint64_t id)
{
    CHECK(tries->session_count < CONSENS_SESSIONS_MAX);
    if (find_session(tries, id) == tries->session_count) { // a new cluster repeats ids
        session_start(&tries->sessions[tries->session_count++], id);
    }
}

void tries_forget_session(struct tries *tries, uint64_t id)
{
    tries->session_count = find_session(tries, id);
}

/* The index of the first session with a free number; session_count: none. */
static uint32_t find_free(const struct tries *tries)
{
    uint32_t index = 0;
    while (index < tries->session_count && is_full(&tries->sessions[index])) {
        index++;
    }
    return index;
}

bool tries_has_number(const struct tries *tries)
{
    return find_free(tries) < tries->session_count;
}

bool tries_give_number(struct tries *tries, struct client_call *call)
{
    uint32_t index = find_free(tries);
    if (index == tries->session_count) {
        return false;
    }
    call->session = tries->sessions[index].id;
    call->sequence = session_take_number(&tries->sessions[index]);
    return true;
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

void tries_add(struct tries *tries, struct consens_future *future)
{
    struct client_call *call = &future->call;
    CHECK(tries->free_count > 0);
    if (tries->last_number == NUMBER_MAX) {
        tries->last_number = 0;
    }
    call->number = ++tries->last_number;
    call->once_number = ++tries->call_count;
    call->slot = tries->free_slots[--tries->free_count];
    tries->slots[call->slot] = future;
}

void tries_remove(struct tries *tries, const struct client_call *call)
{
    uint32_t index = find_session(tries, call->session);
    if (index < tries->session_count) {
        session_release(&tries->sessions[index], call->session, call->sequence);
    }
    tries->slots[call->slot] = nullptr;
    tries->free_slots[tries->free_count++] = call->slot;
}

uint64_t tries_id(const struct client_call *call)
{
    return call->number << (TRY_BITS + SLOT_BITS) |
           (call->try_count & TRY_MASK) << SLOT_BITS | call->slot;
}

struct consens_future *tries_find(const struct tries *tries, uint64_t id)
{
    uint64_t slot = id & SLOT_MASK;
    struct consens_future *future = slot < TRIES_SLOTS ? tries->slots[slot] : nullptr;
    bool is_it = future != nullptr && future->call.number == id >> (TRY_BITS + SLOT_BITS);
    return is_it ? future : nullptr;
}

enum {
    MARGIN_SHARE = 8, // the node's timeout ends this much before ours
    MARGIN_MAX_MS = 200,
};

/*
 * True if an earlier try may be in the log. A timely refusal then changes nothing, while on slow
 * disks only a late result can complete the call.
 */
static bool may_be_logged(const struct consens_future *future)
{
    const struct client_call *call = &future->call;
    return call->is_in_doubt ||
           (request_op(future->request) == OP_SESSION && outcome_is_set(&call->outcome) &&
            call->outcome.answer.applied == CONSENS_APPLIED_UNKNOWN);
}

struct try_times
tries_plan(const struct consens_future *future, uint64_t failover_ms, uint64_t now_ms)
{
    const struct client_call *call = &future->call;
    uint64_t hold_ms = minus(call->hold_until_ms, now_ms);
    uint64_t left_ms = future->deadline_ms - now_ms - hold_ms;
    bool fails_over = request_is_repeatable(future->request) && left_ms > failover_ms;
    uint64_t wait_ms = fails_over ? failover_ms : left_ms;
    uint64_t margin_ms = smaller(wait_ms / MARGIN_SHARE, MARGIN_MAX_MS);
    bool stays_open = fails_over && may_be_logged(future);
    return (struct try_times){.hold_ms = hold_ms,
                              .wait_ms = wait_ms,
                              .timeout_ms = stays_open ? left_ms : wait_ms - margin_ms};
}

static bool sends_long_keys(const struct consens_future *future)
{
    uint32_t op = request_op(future->request);
    return request_may_get_long_keys(future->request) &&
           (future->call.needs_long_keys || (op != OP_GET && op != OP_HEAD));
}

bool tries_amend(struct consens_future *future, enum cs_status status)
{
    struct client_call *call = &future->call;
    if (status == CS_KEY_TOO_LONG && request_may_get_long_keys(future->request) &&
        !sends_long_keys(future)) {
        call->needs_long_keys = true;
        return true;
    }
    return false;
}

void tries_describe(const struct tries *tries,
                    const struct consens_future *future,
                    uint64_t timeout_ms,
                    uint64_t hold_ms,
                    struct try_message *out_message)
{
    const struct client_call *call = &future->call;
    struct request *wire = &out_message->request;
    *wire = future->request->base;
    wire->ticket = tries_id(call);
    wire->timeout_ms = timeout_ms;
    wire->wait_ms = op_takes(wire->command.op.number, TAKES_WAIT) ? hold_ms : 0;
    wire->watching = call->position;
    wire->has_unless_revision &= !call->omits_unless_revision;
    wire->wants_long_keys = sends_long_keys(future);
    if (request_needs_once(future->request)) {
        struct slot_key *once = &out_message->once;
        *once = slot_key_of(tries->client_id, (uint16_t)call->slot, call->once_number);
        wire->command.once = view_of(once->bytes, sizeof once->bytes);
    }
    if (call->sequence != 0) {
        uint32_t index = find_session(tries, call->session);
        wire->command.session = call->session;
        wire->command.sequence = call->sequence;
        wire->command.acknowledged = index < tries->session_count
                                         ? session_acknowledged(&tries->sessions[index])
                                         : 0;
    }
}
