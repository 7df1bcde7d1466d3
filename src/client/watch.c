#include "client/watch.h"

_Static_assert((int)CONSENS_EVENT_CHANGES == (int)CLIENT_EVENT_CHANGES, "same numbers");
_Static_assert((int)CONSENS_EVENT_SYNC == (int)CLIENT_EVENT_SYNC, "same numbers");

void watch_take_event(struct consens_future *future, const struct client_reply *reply)
{
    struct call *call = &future->call;
    if (reply->event == CLIENT_EVENT_OTHER) {
        return;
    }
    // Each line says up to where the watch knows all, also while keys come in their own order.
    call->place.has_since = true;
    call->place.since = reply->revision;
    call->event_tries = call->try_count;
    call->lost_count = 0;
    struct outcome outcome = outcome_from_reply(reply, NULL);
    const struct consens_event event = {
        .kind = (enum consens_event_kind)reply->event,
        .revision = reply->revision,
        .items = outcome.answer.items,
        .item_count = outcome.answer.item_count,
    };
    future_tell(future, &event);
    outcome_fini(&outcome);
}

bool watch_may_move(const struct agent *agent,
                    struct call *call,
                    const struct client_reply *reply)
{
    return reply->status == CS_CHANGES_LOST &&
           ++call->lost_count < agent->links.address_count;
}
