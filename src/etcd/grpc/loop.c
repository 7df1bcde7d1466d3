/*
 * loop.c - the event loop of one gRPC thread. A turn reads and writes each connection at most once,
 * so that a busy one cannot starve the others. A dirty session is one that may have output.
 */
#include "etcd/grpc/loop.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/digest.h"
#include "base/extremes.h"
#include "base/limits/starvation.h"
#include "etcd/grpc/goaway.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/session.h"
#include "etcd/grpc/thread_state.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

enum {
    EVENTS_MAX = 256,
    NEW_STREAMS_MAX = 2048,   // in a turn, apart from those of the last socket
    WRITE_BYTES = 256 * 1024, // to one connection in one turn
    CLOSING_MS = 1000,        // for the client to close after the last frame
    STOP_MS = 500,
    HOLDING_MS = 10, // how often withheld connections are reconsidered
    // A cut-off node greets so late that a client repeats its refused call on another node (N5).
    GREETING_MS = 500,
};

/* ---- one connection ---- */

// Closes a connection that has no session, so that choose_loop() no longer counts it.
void loop_drop(struct loop *loop, struct h2_connection *h2)
{
    loop->h2_count--;
    h2_connection_destroy(&h2);
}

bool loop_pass_on(struct loop *loop, struct h2_connection *h2)
{
    struct grpc *grpc = loop->all;
    struct loop *next =
        &grpc->loops[(loop - grpc->loops + 1) % grpc->quotas.thread_count];
    CHECK(pthread_mutex_lock(&grpc->lock) == 0);
    const bool is_passed =
        ++h2->pass_count < grpc->quotas.thread_count && grpc->wanted_phase == SERVING;
    if (is_passed) {
        loop->h2_count--;
        next->h2_count++;
        STAILQ_INSERT_TAIL(&next->arrived, h2, links);
        CHECK(eventfd_write(next->waker, 1) == 0);
    }
    CHECK(pthread_mutex_unlock(&grpc->lock) == 0);
    return is_passed;
}

static void close_client(struct loop *loop, struct grpc_client *client)
{
    session_fini(&client->session);
    node_quotas_publish(&loop->thread_state);
    node_quotas_withdraw(
        &loop->thread_state); // without clients, the thread has no further turn
    TAILQ_REMOVE(&loop->clients, client, siblings);
    // The analyzer cannot follow the lists' back links.
    CHECK(TAILQ_FIRST(&loop->clients) != client &&
          TAILQ_LAST(&loop->clients, client_list) != client &&
          TAILQ_FIRST(&loop->thread_state.dirty) != &client->session);
    loop->all->setup.progress->grpc_connections--;
    (void)epoll_ctl(loop->thread_state.poll, EPOLL_CTL_DEL, client->h2->descriptor,
                    nullptr);
    loop_drop(loop, client->h2);
    buffer_fini(&client->unsent);
    free(client);
}

// A certificate can expire or be revoked long after the handshake.
static void check_certificate(struct grpc_client *client)
{
    struct refusal refusal = {};
    if (!tls_check_client(client->h2->tls, &refusal)) {
        session_distrust(&client->session, &refusal);
    }
}

static void take_event(struct loop *loop, struct grpc_client *client, uint32_t events)
{
    state_mark_dirty(&client->session);
    if (events == EPOLLOUT) {
        return;
    }
    loop->scratch.bytes = 0;
    if (!h2_connection_receive(client->h2, &loop->scratch)) {
        close_client(loop, client);
    } else if (client->closing_ms == 0) {
        check_certificate(client);
        session_receive(&client->session, view_of_buffer(&loop->scratch));
    }
}

// Stops reading from a client that does not read its replies. False: epoll has failed.
static bool update_poll(const struct loop *loop, struct grpc_client *client)
{
    bool wants_input = client->closing_ms != 0 || session_wants_input(&client->session);
    struct epoll_event event = {.events = (wants_input ? EPOLLIN : 0) |
                                          (client->unsent.bytes > 0 ? EPOLLOUT : 0),
                                .data.ptr = client};
    bool is_same = event.events == client->events;
    client->events = event.events;
    return is_same || epoll_ctl(loop->thread_state.poll, EPOLL_CTL_MOD,
                                client->h2->descriptor, &event) == 0;
}

// Sends the rest of the last write, or else new frames. False: the client has disconnected.
static bool send_frames(struct loop *loop, struct grpc_client *client)
{
    struct cs_buffer *frames = &client->unsent;
    if (frames->bytes == 0) {
        frames = &loop->scratch;
        frames->bytes = 0;
        session_send(&client->session, frames, WRITE_BYTES);
    }
    bool has_more = frames == &client->unsent || frames->bytes >= WRITE_BYTES;
    struct cs_view rest = view_of_buffer(frames);
    bool is_connected = h2_connection_send(client->h2, &rest);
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

// Addresses may share a mark, which costs a client one further attempt to connect.
static atomic_bool *find_mark(const struct loop *loop, const char *address)
{
    return &loop->all->is_sent_away[digest_64(address, strlen(address), 0) % MARK_COUNT];
}

// Only a new connection reaches another node (H4). gRPC takes the next address of a name only after
// a connection has failed, so loop_adopt() closes one. A client that has named this very node is
// spared, because its back-off would keep it from the status and from local reads.
static void maybe_let_go(const struct loop *loop, struct grpc_session *session)
{
    const struct etcd *etcd = loop->all->setup.etcd;
    if (session->has_refused && etcd_is_cut_off(etcd)) {
        if (etcd_may_name_others(etcd,
                                 view_of(session->authority, session->authority_bytes))) {
            atomic_store(find_mark(loop, session->address), true);
        }
        goaway_drain(session, REASON_CUT_OFF);
    }
    session->has_refused = false;
}

static void flush(struct loop *loop, struct grpc_client *client)
{
    struct grpc_session *session = &client->session;
    maybe_let_go(loop, session);
    bool is_open =
        (client->closing_ms != 0 || send_frames(loop, client)) && !session->is_broken;
    // The socket stays open for a while, because a reset could destroy the last responses.
    if (is_open && client->closing_ms == 0 && client->unsent.bytes == 0 &&
        session_is_over(session)) {
        client->closing_ms = loop->thread_state.now_ms;
        h2_connection_end(client->h2);
    }
    if (is_open && update_poll(loop, client)) {
        session_count(session, smaller(client->unsent.capacity_bytes, WRITE_BYTES));
    } else {
        close_client(loop, client);
    }
}

// Writes each dirty session once. A session that becomes dirty again gets the next turn.
static void flush_all(struct loop *loop)
{
    struct grpc_session_queue *dirty = &loop->thread_state.dirty;
    const struct grpc_session *last = TAILQ_LAST(dirty, grpc_session_queue);
    bool is_done = last == nullptr;
    while (!is_done) {
        struct grpc_session *session = TAILQ_FIRST(dirty);
        is_done = session == last;
        state_mark_clean(session);
        flush(loop, (struct grpc_client *)session);
    }
}

void loop_close(struct grpc_client *client)
{
    close_client((struct loop *)client->session.thread_state, client);
}

// Tries to send GOAWAY before it closes, which leads the client to another node.
void loop_dismiss(struct grpc_client *client, const char *reason)
{
    goaway_drain(&client->session, reason);
    (void)send_frames((struct loop *)client->session.thread_state, client);
    loop_close(client);
}

/* ---- the thread ---- */

static bool is_catching_up(const struct loop *loop)
{
    return atomic_load(&loop->all->setup.progress->is_catching_up);
}

// gRPC clients use a connection once the server's SETTINGS have come. Until then they send their
// calls to other nodes, or wait.
static bool must_withhold(const struct loop *loop, uint64_t age_ms)
{
    return is_catching_up(loop) ||
           (age_ms < GREETING_MS && etcd_is_cut_off(loop->all->setup.etcd));
}

// Starts to serve a connection from the listener, beginning with the bytes already read.
void loop_adopt(struct loop *loop, struct h2_connection *h2)
{
    if (atomic_exchange(find_mark(loop, h2->address), false) &&
        etcd_is_cut_off(loop->all->setup.etcd)) {
        loop_drop(loop, h2);
        return;
    }
    struct grpc_client *client = alloc_bytes(sizeof *client);
    *client =
        (struct grpc_client){.session = {.thread_state = &loop->thread_state,
                                         .address = h2->address,
                                         .descriptor = h2->descriptor,
                                         .client_name = h2->client_name,
                                         .is_tls = h2->tls != nullptr,
                                         .is_trusted = !loop->all->setup.has_strangers,
                                         .is_withheld = must_withhold(loop, 0)},
                             .h2 = h2,
                             .events = EPOLLIN};
    TAILQ_INSERT_TAIL(&loop->clients, client, siblings);
    loop->all->setup.progress->grpc_connections++;
    loop->may_withhold = loop->may_withhold || client->session.is_withheld;
    session_init(&client->session);
    check_certificate(client);
    session_receive(&client->session, view_of_buffer(&h2->input));
    buffer_fini(&h2->input);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};
    if (epoll_ctl(loop->thread_state.poll, EPOLL_CTL_ADD, h2->descriptor, &event) != 0) {
        close_client(loop, client);
    }
}

// Begins to drain or to stop. A connection that was never greeted has run no call, and just closes.
static void enter_phase(struct loop *loop, enum loop_phase phase)
{
    struct grpc_client *client = nullptr;
    struct grpc_client *next = nullptr;
    loop->phase = phase;
    loop->stop_ms = loop->thread_state.now_ms + STOP_MS;
    // Calls that the engine has answered keep their response.
    while (phase == STOPPING && etcd_link_receive(loop->thread_state.link)) {
    }
    TAILQ_FOREACH_SAFE(client, &loop->clients, siblings, next)
    {
        if (client->session.is_withheld) {
            close_client(loop, client);
        } else if (phase == STOPPING) {
            session_stop(&client->session);
        } else {
            goaway_drain(&client->session, REASON_STOPPING);
        }
    }
}

// Sends the withheld SETTINGS that are due.
static void maybe_greet(struct loop *loop)
{
    struct grpc_client *client = nullptr;
    if (loop->may_withhold && !is_catching_up(loop)) {
        loop->may_withhold = false;
        TAILQ_FOREACH(client, &loop->clients, siblings)
        {
            if (!must_withhold(loop,
                               loop->thread_state.now_ms - client->session.opened_ms)) {
                state_greet(&client->session);
            }
            loop->may_withhold = loop->may_withhold || client->session.is_withheld;
        }
    }
}

// Fetches the new connections and the phase that other threads have left under the lock.
static void take_arrivals(struct loop *loop)
{
    eventfd_t ignored = 0;
    (void)eventfd_read(loop->waker, &ignored);
    CHECK(pthread_mutex_lock(&loop->all->lock) == 0);
    STAILQ_CONCAT(&loop->taken, &loop->arrived);
    enum loop_phase phase = loop->all->wanted_phase;
    CHECK(pthread_mutex_unlock(&loop->all->lock) == 0);
    if (phase != loop->phase) {
        enter_phase(loop, phase);
    }
}

// The periodic work that no event triggers: deadlines, certificates, and freeing cached memory.
static void tick(struct loop *loop)
{
    struct grpc_client *client = nullptr;
    struct grpc_client *next = nullptr;
    loop->ticked_ms = loop->thread_state.now_ms;
    loop->thread_state.is_starved = starvation_poll(&loop->starvation);
    block_cache_empty(&loop->block_cache);
    TAILQ_FOREACH_SAFE(client, &loop->clients, siblings, next)
    {
        if (client->session.is_withheld) {
            continue;
        }
        if (client->closing_ms == 0) {
            check_certificate(client);
            if (is_catching_up(loop)) {
                goaway_drain(&client->session, "the node is catching up");
            }
            session_tick(&client->session);
            // EPOLLOUT needs a third of the socket's buffer, which hides a slow reader.
            if (client->unsent.bytes > 0) {
                state_mark_dirty(&client->session);
            }
        } else if (loop->thread_state.now_ms - client->closing_ms >= CLOSING_MS) {
            close_client(loop, client);
        }
    }
}

// An event points to a flag within the loop, or else to a client. Arrivals come last, because a new
// phase frees clients to which other events may point.
// The budget sees new streams only at the end of the turn, so further sockets wait for the next
// one. The first place rotates, so that none waits for long.
static void take_events(struct loop *loop, const struct epoll_event *events, int count)
{
    const uint64_t streams_max = loop->thread_state.stream_count + NEW_STREAMS_MAX;
    const uint32_t first = loop->turn_count++;
    for (uint32_t i = 0; (int)i < count; i++) {
        const struct epoll_event *event =
            &events[((uint64_t)first + i) % (uint32_t)count];
        void *source = event->data.ptr;
        if ((uintptr_t)source - (uintptr_t)loop < sizeof *loop) {
            *(bool *)source = true;
        } else if (loop->thread_state.stream_count < streams_max) {
            take_event(loop, source, event->events);
        }
    }
    if (loop->is_woken) {
        loop->is_woken = false;
        take_arrivals(loop);
    }
}

void loop_receive(struct loop *loop)
{
    struct thread_state *thread_state = &loop->thread_state;
    struct epoll_event events[EVENTS_MAX];
    int wait_ms = !TAILQ_EMPTY(&loop->clients) || loop->block_cache.bytes > 0
                      ? SESSION_TICK_MS
                      : -1;
    wait_ms = wait_ms > 0 && memory_must_shed() ? LIMIT_SHED_MS : wait_ms;
    wait_ms = loop->may_withhold ? HOLDING_MS : wait_ms;
    bool has_work = thread_state_has_work(thread_state);
    int count =
        epoll_wait(thread_state->poll, events, EVENTS_MAX, has_work ? 0 : wait_ms);
    thread_state->now_ms = clock_now_ms();
    take_events(loop, events, count);
    if (thread_state->now_ms - loop->ticked_ms >= SESSION_TICK_MS) {
        tick(loop);
    }
    thread_state_advance(thread_state);
}

void loop_send(struct loop *loop)
{
    maybe_greet(loop);
    flush_all(loop);
    // MEMORY_FIXED_BYTES allows for only one full block cache.
    if (loop->block_cache.bytes * loop->all->quotas.thread_count >
            BLOCK_CACHE_BYTES_MAX &&
        !memory_is_ample()) {
        block_cache_empty(&loop->block_cache);
    }
    node_quotas_publish(&loop->thread_state);
}
