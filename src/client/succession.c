#include "client/succession.h"

#include "client/completion.h"
#include "client/holds.h"

static bool is_new(const struct link *link, uint64_t known_cluster)
{
    const struct link_identity *identity = &link->report.identity;
    return known_cluster != 0 && identity->cluster != 0 &&
           identity->cluster != known_cluster && !identity->is_restored;
}

/* A write in doubt ends as unknown instead. */
static void
end_call(struct calls *calls, struct consens_future *future, const struct link *link)
{
    bool is_every = future->call.position.is_every;
    struct outcome refusal = outcome_of(
        is_every ? CONSENS_CHANGES_LOST : CONSENS_NEW_CLUSTER, CONSENS_APPLIED_NO,
        "another cluster now responds, as after an empty start, so earlier revisions and "
        "locks are void; check the nodes, and read the keys again",
        link->endpoint);
    complete_refused(calls, future, &refusal);
}

static bool can_start_again(const struct consens_future *future)
{
    const struct client_call *call = &future->call;
    bool has_position = call->position.since != 0 || call->event_tries > 0;
    return !call->is_in_doubt && !(call->position.is_every && has_position) &&
           !request_names_revision(future->request);
}

static void start_again(struct consens_future *future)
{
    struct client_call *call = &future->call;
    call->state = CALL_WAITING;
    call->due_ms = 0;
    call->session = 0;
    call->sequence = 0;
    call->position.since = 0; // the node begins with a reset
    if (future->request->base.has_unless_revision) {
        call->omits_unless_revision = true;
        call->hold_until_ms = 0;
    }
}

static void leave_cluster(struct calls *calls, const struct link *link)
{
    struct consens_future *future = nullptr;
    struct consens_future *next = nullptr;
    bool is_bound = calls->has_result && atomic_load(&calls->client->is_bound);
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        struct client_call *call = &future->call;
        call->is_in_doubt |=
            call->state == CALL_SENT && request_is_write(future->request);
        holds_end(calls_link_of(calls, call), call);
        if (call_opens_session(future)) { // its late response would bring an old session
            complete_silently(calls, future);
        } else if (is_bound || !can_start_again(future)) {
            end_call(calls, future, link);
        } else {
            start_again(future);
        }
    }
    calls->tries.session_count = 0;
    calls->opener_failover_ms = 0;
    calls->must_scan = true;
    if (!is_bound) {
        calls->links.cluster = link->report.identity.cluster;
    }
}

bool succession_admits(struct calls *calls, struct consens_future *future, uint32_t link)
{
    const struct link *item = &calls->links.items[link];
    if (is_new(item, calls->links.cluster)) {
        leave_cluster(calls, item);
        return false;
    }
    if (is_new(item, future->request->cluster)) {
        end_call(calls, future, item);
        return false;
    }
    if (item->report.identity.cluster != 0) {
        calls->links.cluster = item->report.identity.cluster;
    }
    return true;
}

bool succession_accepts(struct calls *calls,
                        struct consens_future *future,
                        uint32_t index,
                        const struct response *response,
                        uint64_t now_ms)
{
    struct link *link = &calls->links.items[index];
    const struct link_identity *identity = &link->report.identity;
    if (link->state == LINK_READY && identity->cluster == 0 && !identity->is_asked &&
        !identity->is_withheld && response_is_result(response->result.status)) {
        links_ask_identity(link,
                           now_ms); // its cluster has formed since the last question
    }
    // A late response to an earlier try must not bring the client back to the old cluster.
    return !call_awaits(&future->call, index, response->id) ||
           succession_admits(calls, future, index);
}
