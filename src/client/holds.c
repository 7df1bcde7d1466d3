#include "client/holds.h"

#include "client/tries.h"

enum {
    READY_ID = 1,     // smaller than that of any call
    ASK_SHARE = 2,    // of the time-out: then a silent node is asked
    AGAIN_SHARE = 8,  // ... and so often
    ANSWER_SHARE = 4, // ... and has at least so long to answer
};

#define HOLD_ALWAYS_MS (UINT64_MAX / 2) // sums with times do not overflow

uint64_t holds_end_of(const struct consens_future *future)
{
    const struct consens_request *request = future->request;
    if (request->operation == OP_WATCH) {
        return HOLD_ALWAYS_MS;
    }
    return request->wait_ms == 0 ? 0 : future->deadline_ms - request->timeout_ms;
}

static uint64_t later(uint64_t left_ms, uint64_t right_ms)
{
    return left_ms > right_ms ? left_ms : right_ms;
}

static bool is_checked(const struct consens_future *future)
{
    return future->call.is_held && request_is_repeatable(future->request);
}

static uint64_t silent_since_ms(const struct link_health *health, const struct call *call)
{
    return later(health->ready_ms, call->sent_ms);
}

/* The client itself may have been paused, so the node gets time to answer a probe. */
static uint64_t leave_at_ms(const struct link_health *health,
                            const struct consens_future *future)
{
    uint64_t timeout_ms = future->request->timeout_ms;
    if (health->doubt_ms == 0) {
        return UINT64_MAX;
    }
    return later(silent_since_ms(health, &future->call) + timeout_ms,
                 health->doubt_ms + timeout_ms / ANSWER_SHARE);
}

bool holds_is_overdue(const struct agent *agent,
                      const struct consens_future *future,
                      uint64_t now_ms)
{
    const struct link_health *health = &agent->links.items[future->call.link].health;
    return is_checked(future) && now_ms >= leave_at_ms(health, future);
}

void holds_probe(struct agent *agent,
                 const struct consens_future *future,
                 uint64_t now_ms)
{
    const struct call *call = &future->call;
    struct link_health *health = &agent->links.items[call->link].health;
    uint64_t timeout_ms = future->request->timeout_ms;
    uint64_t pause_ms = timeout_ms / AGAIN_SHARE + 1;
    if (!is_checked(future)) {
        return;
    }
    uint64_t ask_ms = later(silent_since_ms(health, call) + timeout_ms / ASK_SHARE,
                            health->asked_ms + pause_ms);
    if (now_ms >= ask_ms) {
        tries_tell(agent, call->link, OP_READY, READY_ID);
        health->asked_ms = now_ms;
        health->doubt_ms = health->doubt_ms != 0 ? health->doubt_ms : now_ms;
        ask_ms = now_ms + pause_ms;
    }
    calls_note_time(agent, ask_ms);
    calls_note_time(agent, leave_at_ms(health, future));
}

void holds_note_answer(struct agent *agent,
                       uint32_t link,
                       const struct client_reply *reply,
                       uint64_t now_ms)
{
    struct link_health *health = &agent->links.items[link].health;
    bool is_probe = reply->id == READY_ID;
    // Only a node with a quorum sends a sync.
    if ((is_probe && reply->status == CS_OK) || reply->event == CLIENT_EVENT_SYNC) {
        *health = (struct link_health){.ready_ms = now_ms, .asked_ms = health->asked_ms};
    } else if (is_probe) {
        health->is_unready = true;
    } else if (reply->event != CLIENT_EVENT_NONE && health->doubt_ms != 0 &&
               !health->is_unready) {
        health->doubt_ms = now_ms; // the answer may be queued behind more events
    }
}

void holds_end(struct agent *agent, struct call *call)
{
    if (call->is_held && agent->links.items[call->link].state == LINK_READY) {
        tries_tell(agent, call->link, OP_CANCEL, tries_id(call));
    }
    call->is_held = false;
}

bool holds_is_void(const struct consens_future *future, uint64_t now_ms)
{
    return !request_is_write(future->request) && now_ms < future->call.hold_until_ms;
}
