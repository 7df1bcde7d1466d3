#include "client/holds.h"

#include "base/extremes.h"
#include "client/links.h"
#include "client/tries.h"

enum {
    READY_ID = 1, // smaller than the id of any call
    // Divisors of the request's timeout:
    PROBE_SHARE = 2,    // silence before the first probe
    REPEAT_SHARE = 8,   // interval between probes
    RESPONSE_SHARE = 4, // minimum time for the node to respond
};

#define HOLD_ALWAYS_MS (UINT64_MAX / 2) // adding a time to it cannot overflow

void holds_begin(struct consens_future *future)
{
    const struct consens_request *request = future->request;
    future->call.position = request->base.watching;
    if (request_op(request) == OP_WATCH) {
        future->call.hold_until_ms = HOLD_ALWAYS_MS;
    } else if (request->base.wait_ms > 0) {
        future->call.hold_until_ms = future->deadline_ms - request->base.timeout_ms;
    }
}

static bool is_checked(const struct consens_future *future)
{
    return future->call.is_held && request_is_repeatable(future->request);
}

static uint64_t silent_since_ms(const struct link_health *health,
                                const struct client_call *call)
{
    return larger(health->ready_ms, call->sent_ms);
}

/* The client itself may have been paused, so the node always gets time to respond to a probe. */
static uint64_t leave_at_ms(const struct link_health *health,
                            const struct consens_future *future)
{
    uint64_t timeout_ms = future->request->base.timeout_ms;
    if (health->doubt_ms == 0) {
        return UINT64_MAX;
    }
    return larger(silent_since_ms(health, &future->call) + timeout_ms,
                  health->doubt_ms + timeout_ms / RESPONSE_SHARE);
}

bool holds_is_overdue(const struct link *link,
                      const struct consens_future *future,
                      uint64_t now_ms)
{
    return is_checked(future) && now_ms >= leave_at_ms(&link->health, future);
}

uint64_t
holds_probe(struct link *link, const struct consens_future *future, uint64_t now_ms)
{
    const struct client_call *call = &future->call;
    struct link_health *health = &link->health;
    uint64_t timeout_ms = future->request->base.timeout_ms;
    uint64_t pause_ms = timeout_ms / REPEAT_SHARE + 1;
    if (!is_checked(future)) {
        return UINT64_MAX;
    }
    uint64_t probe_ms = larger(silent_since_ms(health, call) + timeout_ms / PROBE_SHARE,
                               health->probed_ms + pause_ms);
    if (now_ms >= probe_ms) {
        (void)links_send_operation(link, OP_READY, READY_ID);
        health->probed_ms = now_ms;
        health->doubt_ms = health->doubt_ms != 0 ? health->doubt_ms : now_ms;
        probe_ms = now_ms + pause_ms;
    }
    return smaller(probe_ms, leave_at_ms(health, future));
}

void holds_note_response(struct link *link,
                         const struct response *response,
                         uint64_t now_ms)
{
    struct link_health *health = &link->health;
    bool is_probe = response->id == READY_ID;
    // Only a node with a quorum sends a sync.
    if ((is_probe && response->result.status == CS_OK) ||
        response->event == WATCH_EVENT_SYNC) {
        *health =
            (struct link_health){.ready_ms = now_ms, .probed_ms = health->probed_ms};
    } else if (is_probe) {
        health->is_unready = true;
    } else if (response->event != WATCH_EVENT_NONE && health->doubt_ms != 0 &&
               !health->is_unready) {
        health->doubt_ms = now_ms; // the response may be queued after more events
    }
}

void holds_end(struct link *link, struct client_call *call)
{
    if (call->is_held && link->state == LINK_READY) {
        (void)links_send_operation(link, OP_CANCEL, tries_id(call));
    }
    call->is_held = false;
}

bool holds_must_ignore(const struct consens_future *future, uint64_t now_ms)
{
    return !request_is_write(future->request) && now_ms < future->call.hold_until_ms;
}

bool holds_must_settle(const struct consens_future *future,
                       const struct response *response)
{
    return future->call.is_in_doubt && future->request->base.wait_ms > 0 &&
           response->result.status == CS_PRECONDITION;
}

static_assert((int)CONSENS_EVENT_CHANGES == (int)WATCH_EVENT_CHANGES, "same numbers");
static_assert((int)CONSENS_EVENT_SYNC == (int)WATCH_EVENT_SYNC, "same numbers");

void holds_take_event(struct consens_future *future, const struct response *response)
{
    struct client_call *call = &future->call;
    if (response->event == WATCH_EVENT_OTHER) {
        return;
    }
    // Every event carries a safe revision to resume from, even while keys arrive in key order.
    call->position.has_since = true;
    call->position.since = response->revision;
    call->event_tries = call->try_count;
    call->lost_count = 0;
    struct outcome outcome = outcome_from_reply(response, nullptr);
    const struct consens_event event = {
        .kind = (enum consens_event_kind)response->event,
        .revision = response->revision,
        .items = outcome.answer.items,
        .item_count = outcome.answer.item_count,
    };
    future_notify(future, &(struct client_event){event, response->has_more}.event);
    outcome_fini(&outcome);
}

bool holds_may_move(struct client_call *call,
                    const struct response *response,
                    uint32_t node_count)
{
    return response->result.status == CS_CHANGES_LOST && ++call->lost_count < node_count;
}
