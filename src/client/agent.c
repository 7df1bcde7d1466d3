#include "client/agent.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/entropy.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { MESSAGES_A_TURN = 1000, ITEMS_MAX = 1 + 2 * LINKS_MAX, LOOKUP_POLL_MS = 10 };

struct agent *agent_new(const struct endpoints *endpoints)
{
    void *zmq_context = zmq_ctx_new();
    if (zmq_context == NULL) {
        return NULL;
    }
    // The first socket starts libzmq's threads: now, while there is room for them.
    void *first = zmq_socket(zmq_context, ZMQ_PAIR);
    if (first == NULL) {
        (void)zmq_ctx_term(zmq_context);
        return NULL;
    }
    (void)zmq_close(first);
    struct agent *agent = calloc(1, sizeof *agent);
    CHECK(agent != NULL);
    links_init(&agent->links, endpoints, zmq_context);
    for (uint32_t i = 0; i < AGENT_SLOTS; i++) {
        agent->free_slots[i] = i;
    }
    agent->free_count = AGENT_SLOTS;
    agent->once_name[0] = entropy_draw_u64();
    agent->once_name[1] = entropy_draw_u64();
    agent->scan_at_ms = UINT64_MAX;
    TAILQ_INIT(&agent->active);
    (void)zmq_msg_init(&agent->message);
    return agent;
}

void agent_destroy(struct agent **agent_slot)
{
    struct agent *agent = *agent_slot;
    if (agent == NULL) {
        return;
    }
    links_fini(&agent->links);
    (void)zmq_msg_close(&agent->message);
    (void)zmq_ctx_term(agent->links.zmq_context);
    outcome_fini(&agent->session_refusal);
    buffer_fini(&agent->packed);
    free(agent);
    *agent_slot = NULL;
}

bool agent_take_submitted(struct agent *agent)
{
    struct consens_client *client = agent->client;
    struct future_list list = STAILQ_HEAD_INITIALIZER(list);
    uint64_t count = 0;
    CHECK(pthread_mutex_lock(&client->lock) == 0);
    if (client->is_woken) {
        client->is_woken = false;
        CHECK(read(client->wake_descriptor, &count, sizeof count) > 0);
        agent->must_scan = true; // the scan finds cancelled calls
    }
    STAILQ_CONCAT(&list, &client->submitted);
    bool is_closing = client->is_closing;
    CHECK(pthread_mutex_unlock(&client->lock) == 0);
    while (!STAILQ_EMPTY(&list)) {
        struct consens_future *future = STAILQ_FIRST(&list);
        STAILQ_REMOVE_HEAD(&list, in_submitted);
        calls_take(agent, future);
    }
    return !is_closing;
}

/* ---- links ------------------------------------------------------------------------- */

static void lose_link(struct agent *agent, uint32_t index, uint64_t now_ms)
{
    links_fail(&agent->links, index, now_ms);
    calls_lose_link(agent, index, now_ms);
}

/* False: the node sent something that is not an answer of the protocol. */
static bool receive(struct agent *agent, uint32_t index, uint64_t now_ms)
{
    struct link *link = &agent->links.items[index];
    bool is_one = false;
    for (int i = 0; i < MESSAGES_A_TURN; i++) {
        if (!link_receive(link, &agent->message, &is_one)) {
            return true;
        }
        struct client_reply reply;
        struct cs_view bytes =
            view_of(zmq_msg_data(&agent->message), zmq_msg_size(&agent->message));
        if (!is_one || !client_reply_unpack(bytes, &reply) || !outcome_can_hold(&reply)) {
            link->trouble = LINK_IS_OTHER;
            return false;
        }
        calls_answer(agent, index, &reply, now_ms);
    }
    return true;
}

/* Reads answers before events: the node may have answered and then closed the connection. */
static void serve_link(struct agent *agent, uint32_t index, uint64_t now_ms)
{
    struct link *link = &agent->links.items[index];
    if (link->state == LINK_CLOSED) {
        return;
    }
    enum link_state before = link->state;
    bool is_well = receive(agent, index, now_ms);
    if (is_well && !link_look(link, now_ms)) {
        const char *trouble = link->trouble;
        (void)receive(agent, index, now_ms);
        link->trouble = trouble;
        is_well = false;
    }
    if (!is_well) {
        lose_link(agent, index, now_ms);
    } else if (link->state != before) {
        agent->must_scan = true;
    }
}

/* ---- the loop ---------------------------------------------------------------------- */

bool agent_serve(struct agent *agent, uint64_t now_ms)
{
    for (uint32_t i = 0; i < agent->links.count; i++) {
        serve_link(agent, i, now_ms);
    }
    if (links_take_names(&agent->links)) {
        agent->must_scan = true;
    }
    if (agent->must_scan || now_ms >= agent->scan_at_ms) {
        calls_scan(agent, now_ms);
    }
    return client_run_callbacks(agent->client);
}

uint64_t agent_next_ms(const struct agent *agent)
{
    uint64_t until_ms = agent->must_scan ? 0 : agent->scan_at_ms;
    for (uint32_t i = 0; i < agent->links.count; i++) {
        const struct link *link = &agent->links.items[i];
        if (link->state == LINK_CONNECTING && link->due_ms < until_ms) {
            until_ms = link->due_ms;
        }
    }
    return until_ms;
}

static void wait_for_news(struct agent *agent)
{
    zmq_pollitem_t items[ITEMS_MAX] = {
        {.fd = agent->client->wake_descriptor, .events = ZMQ_POLLIN}};
    int count = 1;
    for (uint32_t i = 0; i < agent->links.count; i++) {
        const struct link *link = &agent->links.items[i];
        if (link->state == LINK_CLOSED) {
            continue;
        }
        items[count++] = (zmq_pollitem_t){.socket = link->dealer, .events = ZMQ_POLLIN};
        items[count++] = (zmq_pollitem_t){.socket = link->monitor, .events = ZMQ_POLLIN};
    }
    uint64_t until_ms = agent_next_ms(agent);
    uint64_t now_ms = clock_now_ms(); // callbacks may have taken long
    uint64_t wait_ms = until_ms > now_ms ? until_ms - now_ms : 0;
    if (links_are_asking(&agent->links) && wait_ms > LOOKUP_POLL_MS) {
        wait_ms = LOOKUP_POLL_MS;
    }
    (void)zmq_poll(items, count, wait_ms < INT_MAX ? (long)wait_ms : -1);
}

/* Runs callbacks until none is left, as a callback may send requests and set callbacks. */
static void end(struct consens_client *client)
{
    bool is_closed = false;
    calls_end_all(client->agent);
    while (!is_closed) {
        (void)client_run_callbacks(client);
        CHECK(pthread_mutex_lock(&client->lock) == 0);
        client->is_closed = TAILQ_EMPTY(&client->callbacks);
        is_closed = client->is_closed;
        CHECK(pthread_mutex_unlock(&client->lock) == 0);
    }
}

void *agent_run(void *context)
{
    struct consens_client *client = context;
    struct agent *agent = client->agent;
    agent->client = client;
    while (agent_take_submitted(agent)) {
        if (!agent_serve(agent, clock_now_ms())) {
            wait_for_news(agent);
        }
    }
    end(client);
    return NULL;
}
