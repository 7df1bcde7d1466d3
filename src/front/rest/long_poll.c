#include "front/rest/long_poll.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"

#include <stdlib.h>

// Otherwise the request could acquire a lock that nobody knows of.
static void cancel(struct long_poll *poll)
{
    if (!poll->is_cancelled && !poll->has_response) {
        engine_client_cancel(poll->client);
        poll->is_cancelled = true;
    }
}

static bool is_over(struct http_wait *wait, bool has_client_gone)
{
    struct long_poll *poll = (struct long_poll *)wait;
    if (has_client_gone) {
        cancel(poll);
    }
    // Drops late responses to earlier long polls.
    while (!poll->has_response && engine_client_take(poll->client, &poll->response)) {
        poll->has_response = poll->response.id == poll->ticket;
    }
    if (clock_now_ms() >= poll->deadline_ms || atomic_load(poll->is_stopping)) {
        cancel(poll);
        return true;
    }
    return poll->has_response;
}

static void put_back(struct http_wait *wait)
{
    struct long_poll *poll = (struct long_poll *)wait;
    struct long_poll_store *store = poll->store;
    cancel(poll);
    engine_client_release(poll->client);
    CHECK(pthread_mutex_lock(&store->lock) == 0);
    poll->next = store->first;
    store->first = poll;
    CHECK(pthread_mutex_unlock(&store->lock) == 0);
}

struct long_poll *long_poll_open(struct long_poll_store *store, void *zmq_context)
{
    CHECK(pthread_mutex_lock(&store->lock) == 0);
    struct long_poll *poll = store->first;
    store->first = poll != NULL ? poll->next : NULL;
    CHECK(pthread_mutex_unlock(&store->lock) == 0);
    if (poll != NULL) {
        return poll;
    }
    struct engine_client *client = engine_client_open(zmq_context);
    if (client == NULL) {
        return NULL;
    }
    poll = alloc_bytes(sizeof *poll);
    *poll = (struct long_poll){.wait = {.is_over = is_over,
                                        .destroy = put_back,
                                        .descriptor = engine_client_descriptor(client)},
                               .store = store,
                               .client = client,
                               .is_cancelled = true};
    return poll;
}

bool long_poll_send(struct long_poll *poll,
                    struct request *request,
                    uint64_t wait_ms,
                    const atomic_bool *is_stopping)
{
    if (!engine_client_send(poll->client, request)) {
        return false;
    }
    poll->is_stopping = is_stopping;
    poll->ticket = request->ticket;
    poll->condition_revision = request->command.condition_revision;
    poll->deadline_ms = clock_now_ms() + wait_ms;
    poll->is_cancelled = false;
    poll->has_response = false;
    return true;
}

void long_poll_close_all(struct long_poll_store *store)
{
    while (store->first != NULL) {
        struct long_poll *poll = store->first;
        store->first = poll->next;
        engine_client_close(&poll->client);
        free(poll);
    }
}
