/*
 * grpc.c - the thread: moves bytes between sockets and sessions, and enforces the limits of all
 * connections together. In one turn a connection is read once and written once.
 */
#include "etcd/grpc/grpc.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/descriptors.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/recycler.h"
#include "base/starvation.h"
#include "etcd/grpc/hub.h"
#include "etcd/grpc/session.h"
#include "etcd/grpc/victims.h"
#include "net/channel.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    EVENTS_MAX = 256,
    WRITE_BYTES = 256 * 1024, // to one connection in one turn
    ARRIVALS_MAX = 64,   // beyond the limit of connections, until others have made room
    CLOSING_MS = 1000,   // for the client to close after the last frame
    TURN_CLOSES = 16,    // for lack of memory
    STRANGERS_SHARE = 4, // of the open files
    STRANGERS_MIN = 16,
    STOP_MS = 500,
    HOLDING_MS = 10, // how often withheld connections are reconsidered
    LOG_EVERY_MS = 10 * 1000,
};

enum phase { SERVING, DRAINING, STOPPING };

STAILQ_HEAD(channel_list, channel);

struct grpc {
    struct grpc_setup setup;
    pthread_t thread;
    int waker; // eventfd
    pthread_mutex_t lock;
    // Under the lock:
    struct channel_list arrived;
    enum phase wanted_phase;
    // Private to the thread:
    struct hub hub;
    struct polled polled;
    enum phase phase;
    struct channel_list taken;  // arrivals of this turn
    bool may_withhold;          // some sessions
    struct client_list clients; // oldest first
    uint32_t client_count;
    struct cs_buffer scratch; // one read, or one write
    struct recycler recycler;
    uint64_t ticked_ms;
    uint64_t starvation;    // a cursor
    uint64_t counted_bytes; // in MEMORY_TRANSFERS
    uint64_t search_ms;     // until then, no idle connection is found to replace
    uint64_t stop_ms;
    uint64_t next_log_ms;
};

/* ---- one connection ---- */

static void drop(struct channel *channel)
{
    channel_destroy(&channel);
    descriptors_count(DESCRIPTORS_GRPC, -1);
}

static void close_client(struct grpc *grpc, struct client *client)
{
    session_fini(&client->session);
    TAILQ_REMOVE(&grpc->clients, client, links);
    // The analyzer cannot follow the lists' back links.
    CHECK(TAILQ_FIRST(&grpc->clients) != client &&
          TAILQ_LAST(&grpc->clients, client_list) != client &&
          TAILQ_FIRST(&grpc->hub.dirty) != &client->session);
    grpc->client_count--;
    (void)epoll_ctl(grpc->hub.poll, EPOLL_CTL_DEL, client->channel->descriptor, NULL);
    drop(client->channel);
    buffer_fini(&client->unsent);
    free(client);
}

static void check_certificate(struct client *client)
{
    struct refusal refusal = {0};
    if (!tls_check_client(client->channel->tls, &refusal)) {
        session_distrust(&client->session, refusal_detail(&refusal));
    }
}

static void take_event(struct grpc *grpc, struct client *client, uint32_t events)
{
    state_mark_dirty(&client->session);
    if (events == EPOLLOUT) {
        return;
    }
    grpc->scratch.bytes = 0;
    if (!channel_receive(client->channel, &grpc->scratch)) {
        close_client(grpc, client);
    } else if (client->closing_ms == 0) {
        check_certificate(client);
        session_receive(&client->session, view_of_buffer(&grpc->scratch));
    }
}

static bool update_poll(const struct grpc *grpc, struct client *client)
{
    bool wants_input = client->closing_ms != 0 || session_wants_input(&client->session);
    struct epoll_event event = {.events = (wants_input ? EPOLLIN : 0) |
                                          (client->unsent.bytes > 0 ? EPOLLOUT : 0),
                                .data.ptr = &client->polled};
    bool is_same = event.events == client->events;
    client->events = event.events;
    return is_same || epoll_ctl(grpc->hub.poll, EPOLL_CTL_MOD,
                                client->channel->descriptor, &event) == 0;
}

// Sends the rest of the last write, or else new frames. False: the client has disconnected.
static bool send_frames(struct grpc *grpc, struct client *client)
{
    struct cs_buffer *frames = &client->unsent;
    if (frames->bytes == 0) {
        frames = &grpc->scratch;
        frames->bytes = 0;
        session_send(&client->session, frames, WRITE_BYTES);
    }
    bool has_more = frames == &client->unsent || frames->bytes >= WRITE_BYTES;
    struct cs_view rest = view_of_buffer(frames);
    bool is_connected = channel_send(client->channel, &rest);
    if (rest.bytes < client->unsent.bytes) {
        client->session.has_drained = true;
    }
    if (rest.bytes == 0) {
        buffer_fini(&client->unsent);
    } else if (frames == &client->unsent) {
        memmove(frames->data, rest.data, rest.bytes);
        frames->bytes = rest.bytes;
    } else {
        buffer_append(&client->unsent, rest.data, rest.bytes);
    }
    if (has_more && rest.bytes == 0) {
        state_mark_dirty(&client->session);
    }
    return is_connected;
}

static void flush(struct grpc *grpc, struct client *client)
{
    struct session *session = &client->session;
    bool is_open =
        (client->closing_ms != 0 || send_frames(grpc, client)) && !session->is_broken;
    // The socket stays open for a while, because a reset could destroy the last responses.
    if (is_open && client->closing_ms == 0 && client->unsent.bytes == 0 &&
        session_is_over(session)) {
        client->closing_ms = grpc->hub.now_ms;
        channel_end(client->channel);
    }
    if (is_open && update_poll(grpc, client)) {
        session_count(session, smaller(client->unsent.capacity_bytes, WRITE_BYTES));
    } else {
        close_client(grpc, client);
    }
}

// A session that becomes dirty again gets the next turn.
static void flush_all(struct grpc *grpc)
{
    struct session_queue *dirty = &grpc->hub.dirty;
    const struct session *last = TAILQ_LAST(dirty, session_queue);
    bool is_done = last == NULL;
    while (!is_done) {
        struct session *session = TAILQ_FIRST(dirty);
        is_done = session == last;
        state_mark_clean(session);
        flush(grpc, (struct client *)session);
    }
}

/* ---- limits ---- */

static void log_closing(struct grpc *grpc, const char *address, const char *meaning)
{
    if (grpc->hub.now_ms >= grpc->next_log_ms) {
        grpc->next_log_ms = grpc->hub.now_ms + LOG_EVERY_MS;
        log_line(LOG_LEVEL_WARN, "event=grpc_connection_closed address=%s meaning=\"%s\"",
                 address, meaning);
    }
}

static void close_largest(struct grpc *grpc, victim_weight *weigh, const char *meaning)
{
    struct client *largest = victims_find_largest(&grpc->clients, weigh);
    log_closing(grpc, largest->channel->address, meaning);
    close_client(grpc, largest);
}

// GOAWAY leads the client to another node.
static void dismiss(struct grpc *grpc, struct client *client, const char *reason)
{
    log_closing(grpc, client->channel->address, reason);
    session_drain(&client->session, reason);
    (void)send_frames(grpc, client);
    close_client(grpc, client);
}

// Others may have caused the excess, and must then shed it.
static bool has_excess(struct grpc *grpc)
{
    memory_count(MEMORY_TRANSFERS, &grpc->counted_bytes, grpc->hub.memory_bytes);
    return grpc->hub.memory_bytes > state_share_bytes() && memory_excess() > 0;
}

static void limit_memory(struct grpc *grpc)
{
    const struct hub *hub = &grpc->hub;
    while (hub->strangers_bytes > memory_scale(LIMIT_GRPC_STRANGERS_BYTES)) {
        close_largest(grpc, victims_weigh_stranger,
                      "connections without a credential use too much memory");
    }
    for (int i = 0; i < TURN_CLOSES && memory_must_shed(hub->standing_bytes); i++) {
        dismiss(grpc, victims_find_largest(&grpc->clients, victims_weigh_standing),
                "the data needs the memory of connections, and this client holds most");
    }
    // Watches and connections are shed first, which takes a few turns.
    while (has_excess(grpc) && !memory_must_shed(hub->standing_bytes)) {
        close_largest(grpc, victims_weigh_transfers,
                      "gRPC clients use too much memory, and this one uses the most");
    }
}

// Why a new connection must replace another; NULL: it need not.
static const char *find_shortage(const struct grpc *grpc, const struct channel *channel)
{
    size_t strangers_bytes = grpc->hub.strangers_bytes;
    if (!share_fits_files(&channel->share,
                          minus(descriptors_max(DESCRIPTORS_GRPC), grpc->client_count)) ||
        strangers_bytes / SESSION_BYTES >=
            STRANGERS_MIN + descriptors_pool() / STRANGERS_SHARE) {
        return "gRPC connections are at their limit, which depends on open files";
    }
    size_t bytes = state_session_bytes(channel->tls != NULL);
    if (memory_room(MEMORY_CONNECTIONS) < strangers_bytes + bytes ||
        !share_fits_memory(&channel->share, bytes)) {
        return "the node has no memory for more connections";
    }
    return NULL;
}

static bool make_room(struct grpc *grpc, const struct channel *channel)
{
    const char *shortage = find_shortage(grpc, channel);
    if (shortage == NULL) {
        return true;
    }
    // A search visits all connections, and refused clients come again and again.
    bool may_find = grpc->hub.strangers_bytes > 0 || grpc->hub.now_ms >= grpc->search_ms;
    struct client *victim =
        may_find ? victims_find_replaceable(&grpc->clients, grpc->hub.now_ms) : NULL;
    // An address does not displace one that holds far less.
    if (victim != NULL &&
        (!victim->session.is_trusted ||
         2 * share_weight(&victim->channel->share) >= share_weight(&channel->share))) {
        dismiss(grpc, victim, shortage);
        return true;
    }
    log_closing(grpc, channel->address, shortage);
    if (may_find) {
        grpc->search_ms = grpc->hub.now_ms + SESSION_TICK_MS;
    }
    return false;
}

/* ---- the thread ---- */

static bool is_catching_up(const struct grpc *grpc)
{
    return atomic_load(&grpc->setup.progress->is_catching_up);
}

static void adopt(struct grpc *grpc, struct channel *channel)
{
    struct client *client = alloc_bytes(sizeof *client);
    *client = (struct client){.session = {.hub = &grpc->hub,
                                          .address = channel->address,
                                          .descriptor = channel->descriptor,
                                          .client_name = channel->client_name,
                                          .is_tls = channel->tls != NULL,
                                          .is_trusted = !grpc->setup.has_strangers,
                                          .is_withheld = is_catching_up(grpc)},
                              .channel = channel,
                              .polled = {SOURCE_SOCKET, client},
                              .events = EPOLLIN};
    TAILQ_INSERT_TAIL(&grpc->clients, client, links);
    grpc->client_count++;
    grpc->may_withhold = grpc->may_withhold || client->session.is_withheld;
    session_init(&client->session);
    check_certificate(client);
    session_receive(&client->session, view_of_buffer(&channel->input));
    buffer_fini(&channel->input);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &client->polled};
    if (epoll_ctl(grpc->hub.poll, EPOLL_CTL_ADD, channel->descriptor, &event) != 0) {
        close_client(grpc, client);
    }
}

static void enter_phase(struct grpc *grpc, enum phase phase)
{
    struct client *client = NULL;
    struct client *next = NULL;
    grpc->phase = phase;
    grpc->stop_ms = grpc->hub.now_ms + STOP_MS;
    // Calls that the engine has answered keep their response.
    while (phase == STOPPING && etcd_link_receive(grpc->hub.link)) {
    }
    TAILQ_FOREACH_SAFE(client, &grpc->clients, links, next)
    {
        if (client->session.is_withheld) {
            close_client(grpc, client);
        } else if (phase == STOPPING) {
            session_stop(&client->session);
        } else {
            session_drain(&client->session, REASON_STOPPING);
        }
    }
}

static void adopt_taken(struct grpc *grpc)
{
    while (!STAILQ_EMPTY(&grpc->taken)) {
        struct channel *channel = STAILQ_FIRST(&grpc->taken);
        STAILQ_REMOVE_HEAD(&grpc->taken, links);
        if (grpc->phase == SERVING && make_room(grpc, channel)) {
            adopt(grpc, channel);
        } else {
            drop(channel);
        }
    }
}

// gRPC clients use a connection once the server's SETTINGS have come. Until then they send their
// calls to other nodes, or wait.
static void maybe_greet(struct grpc *grpc)
{
    struct client *client = NULL;
    if (grpc->may_withhold && !is_catching_up(grpc)) {
        grpc->may_withhold = false;
        TAILQ_FOREACH(client, &grpc->clients, links)
        {
            state_greet(&client->session);
        }
    }
}

static void take_arrivals(struct grpc *grpc)
{
    eventfd_t ignored = 0;
    (void)eventfd_read(grpc->waker, &ignored);
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    STAILQ_CONCAT(&grpc->taken, &grpc->arrived);
    enum phase phase = grpc->wanted_phase;
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    if (phase != grpc->phase) {
        enter_phase(grpc, phase);
    }
}

static void tick(struct grpc *grpc)
{
    struct client *client = NULL;
    struct client *next = NULL;
    grpc->ticked_ms = grpc->hub.now_ms;
    grpc->hub.is_starved = starvation_poll(&grpc->starvation);
    recycler_empty(&grpc->recycler);
    TAILQ_FOREACH_SAFE(client, &grpc->clients, links, next)
    {
        if (client->session.is_withheld) {
            continue;
        }
        if (client->closing_ms == 0) {
            check_certificate(client);
            if (is_catching_up(grpc)) {
                session_drain(&client->session, "the node is catching up");
            }
            session_tick(&client->session);
            // EPOLLOUT needs a third of the socket's buffer, which hides a slow reader.
            if (client->unsent.bytes > 0) {
                state_mark_dirty(&client->session);
            }
        } else if (grpc->hub.now_ms - client->closing_ms >= CLOSING_MS) {
            close_client(grpc, client);
        }
    }
}

// The order keeps every event valid: input can destroy streams.
static void take_events(struct grpc *grpc, const struct epoll_event *events, int count)
{
    struct polled sources[EVENTS_MAX];
    bool is_woken = false;
    for (int i = 0; i < count; i++) {
        sources[i] = *(const struct polled *)events[i].data.ptr;
        is_woken = is_woken || sources[i].source == SOURCE_WAKER;
        hub_notice(&grpc->hub, &sources[i]);
    }
    for (int i = 0; i < count; i++) {
        if (sources[i].source == SOURCE_SOCKET) {
            take_event(grpc, sources[i].owner, events[i].events);
        }
    }
    if (is_woken) {
        take_arrivals(grpc);
    }
}

static void *run(void *context)
{
    struct grpc *grpc = context;
    struct hub *hub = &grpc->hub;
    struct progress *progress = grpc->setup.progress;
    struct epoll_event events[EVENTS_MAX];
#ifndef __SANITIZE_ADDRESS__ // it must see every free()
    recycler_use(&grpc->recycler);
#endif
    while (grpc->phase != STOPPING ||
           (grpc->client_count > 0 && hub->now_ms < grpc->stop_ms)) {
        int wait_ms =
            grpc->client_count > 0 || grpc->recycler.bytes > 0 ? SESSION_TICK_MS : -1;
        wait_ms = grpc->may_withhold ? HOLDING_MS : wait_ms;
        int count = epoll_wait(
            hub->poll, events, EVENTS_MAX,
            hub_has_work(hub) || memory_must_shed(hub->standing_bytes) ? 0 : wait_ms);
        hub->now_ms = clock_now_ms();
        take_events(grpc, events, count);
        if (hub->now_ms - grpc->ticked_ms >= SESSION_TICK_MS) {
            tick(grpc);
        }
        hub_advance(hub);
        // Only now is a client whose first response has just come no longer a stranger.
        adopt_taken(grpc);
        maybe_greet(grpc);
        flush_all(grpc);
        limit_memory(grpc);
        atomic_store_explicit(&progress->grpc_connections, grpc->client_count,
                              memory_order_relaxed);
        atomic_store_explicit(&progress->grpc_streams, hub->stream_count,
                              memory_order_relaxed);
    }
    struct client *client = NULL;
    struct client *next = NULL;
    TAILQ_FOREACH_SAFE(client, &grpc->clients, links, next)
    {
        close_client(grpc, client);
    }
    memory_count(MEMORY_TRANSFERS, &grpc->counted_bytes, 0);
    recycler_empty(&grpc->recycler);
    return NULL;
}

/* ---- other threads ---- */

struct grpc *grpc_start(const struct grpc_setup *setup)
{
    struct grpc *grpc = alloc_bytes(sizeof *grpc);
    *grpc = (struct grpc){.setup = *setup,
                          .waker = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                          .lock = PTHREAD_MUTEX_INITIALIZER,
                          .polled = {SOURCE_WAKER, grpc}};
    STAILQ_INIT(&grpc->arrived);
    STAILQ_INIT(&grpc->taken);
    TAILQ_INIT(&grpc->clients);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &grpc->polled};
    if (!hub_init(&grpc->hub, setup) || grpc->waker < 0 ||
        epoll_ctl(grpc->hub.poll, EPOLL_CTL_ADD, grpc->waker, &event) != 0 ||
        pthread_create(&grpc->thread, NULL, run, grpc) != 0) {
        grpc_destroy(&grpc);
    }
    return grpc;
}

void grpc_take(void *grpc_pointer, struct channel *channel)
{
    struct grpc *grpc = grpc_pointer;
    descriptors_count(DESCRIPTORS_GRPC, 1);
    bool has_room = descriptors_used(DESCRIPTORS_GRPC) <=
                    descriptors_max(DESCRIPTORS_GRPC) + ARRIVALS_MAX;
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    bool is_taken = has_room && grpc->wanted_phase == SERVING;
    if (is_taken) {
        STAILQ_INSERT_TAIL(&grpc->arrived, channel, links);
    }
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    if (is_taken) {
        CHECK(eventfd_write(grpc->waker, 1) == 0);
    } else {
        drop(channel);
    }
}

static void ask_phase(struct grpc *grpc, enum phase phase)
{
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    grpc->wanted_phase = phase;
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    CHECK(eventfd_write(grpc->waker, 1) == 0);
}

void grpc_drain(struct grpc *grpc)
{
    ask_phase(grpc, DRAINING);
}

void grpc_stop(struct grpc *grpc)
{
    ask_phase(grpc, STOPPING);
    CHECK(pthread_join(grpc->thread, NULL) == 0);
}

void grpc_destroy(struct grpc **grpc)
{
    struct grpc *ending = *grpc;
    *grpc = NULL;
    CHECK(STAILQ_EMPTY(&ending->arrived) && STAILQ_EMPTY(&ending->taken));
    hub_fini(&ending->hub);
    if (ending->waker >= 0) {
        (void)close(ending->waker);
    }
    buffer_fini(&ending->scratch);
    free(ending);
}
