/*
 * listener.c - every descriptor is polled with EPOLLONESHOT, and armed only while the listener
 * holds its connection. So no event refers to a connection that a worker owns.
 */
#include "net/http/listener.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/limits/socket_memory.h"
#include "base/socket.h"
#include "base/spare.h"
#include "net/http/connection_limit.h"
#include "net/http/h2_connection.h"
#include "net/http/handshakes.h"
#include "net/overrides/seam.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

enum {
    EVENTS_MAX = 64,
    ACCEPTS_MAX = 64,    // in one turn
    BUSY_TURNS_MAX = 16, // in a row without a step of a handshake
    TICK_MS = 100,       // the precision of the deadlines
    RETRY_MS = 10,       // while no connection can be accepted
    QUEUED_TIMES = 6,    // handshake_ms, with the wait for a place
    DISCARD_BYTES = 64 * 1024,
    CONNECTION_BYTES = 368 + SOCKET_MEMORY_IDLE_BYTES,
};

enum state { // the order matters for find_oldest()
    // After a reply:
    IDLE,
    LATER_HEAD,
    // Strangers whose memory counts:
    ESTABLISHED, // has finished its handshake
    FIRST_HEAD,
    // Others that can be closed at little cost:
    SILENT,
    HANDSHAKE,
    SENDING, // as CLOSING, but the kernel holds a stranger's large reply
    CLOSING,
    STATES
};

struct listener {
    struct listener_limits limits;
    struct listener_workers workers;
    struct ports ports;
    int poll;
    pthread_t thread;
    atomic_bool is_ending;
    // Private to the thread:
    bool must_accept[PORTS_MAX]; // the socket is not armed
    struct handshakes handshakes;
    struct tls_log log;
    uint64_t counted; // bytes in MEMORY_CONNECTIONS
    uint64_t shed_ms; // of the next search
    pthread_mutex_t lock;
    // Under the lock:
    struct connection_list held[STATES]; // each ordered by since_ms
    uint32_t counts[STATES];
    size_t bytes[STATES]; // the memory of these connections
    struct preauth strangers;
};

/* ---- holding a connection ---------------------------------------------------------- */

static bool
arm(const struct listener *listener, int operation, int descriptor, void *data)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = data};
    return epoll_ctl(listener->poll, operation, descriptor, &event) == 0;
}

// For a connection that leaves the listener without an event.
static void disarm(const struct listener *listener, const struct connection *connection)
{
    CHECK(epoll_ctl(listener->poll, EPOLL_CTL_DEL, connection->descriptor, nullptr) == 0);
}

static void count_input(struct listener *listener, struct connection *connection)
{
    listener->bytes[connection->state] -= connection->counted_bytes;
    connection->counted_bytes = connection_count_bytes(connection);
    listener->bytes[connection->state] += connection->counted_bytes;
}

static void
hold(struct listener *listener, struct connection *connection, enum state state)
{
    connection->state = state;
    connection->since_ms = clock_now_ms();
    TAILQ_INSERT_TAIL(&listener->held[state], connection, links);
    listener->counts[state]++;
    count_input(listener, connection);
}

static void unlist(struct listener *listener, struct connection *connection)
{
    if (connection->state == HANDSHAKE) {
        handshakes_remove(&listener->handshakes, connection);
    }
    TAILQ_REMOVE(&listener->held[connection->state], connection, links);
    listener->counts[connection->state]--;
    listener->bytes[connection->state] -= connection->counted_bytes;
    connection->counted_bytes = 0;
}

void listener_drop(struct listener *listener, struct connection *connection)
{
    (void)listener;
    connection_destroy(connection);
}

static void close_held(struct listener *listener, struct connection *connection)
{
    unlist(listener, connection);
    preauth_remove(&listener->strangers, &connection->stranger);
    connection_destroy(connection);
}

// Arms a held connection, or closes it if the kernel has no memory for that.
static void await_input(struct listener *listener, struct connection *connection)
{
    if (!arm(listener, EPOLL_CTL_MOD, connection->descriptor, connection) &&
        !arm(listener, EPOLL_CTL_ADD, connection->descriptor, connection)) {
        close_held(listener, connection);
    }
}

// An incomplete head goes to a worker as it is, and is refused there.
static void hand_over(struct listener *listener, struct connection *connection)
{
    unlist(listener, connection);
    preauth_remove(&listener->strangers, &connection->stranger);
    if (h2_connection_is_wanted(connection)) {
        (void)epoll_ctl(listener->poll, EPOLL_CTL_DEL, connection->descriptor, nullptr);
        listener->workers.take_h2(listener->workers.h2_context,
                                  h2_connection_new(connection));
        connection_destroy(connection);
        return;
    }
    if (connection->head_bytes == 0) {
        connection->head_bytes = connection->input.bytes;
    }
    listener->workers.take(listener->workers.context, connection);
}

/* ---- events ------------------------------------------------------------------------ */

static void discard_input(struct listener *listener, struct connection *connection)
{
    char ignored[DISCARD_BYTES];
    // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the socket is non-blocking
    ssize_t got = read(connection->descriptor, ignored, sizeof ignored);
    if (got > 0 || (got < 0 && errno == EAGAIN)) {
        await_input(listener, connection);
    } else if (got < 0 || !connection_is_sending(connection)) { // it may still be reading
        close_held(listener, connection);
    }
}

static void await_handshake(struct listener *listener, struct connection *connection)
{
    unlist(listener, connection);
    hold(listener, connection, HANDSHAKE);
    handshakes_add(
        &listener->handshakes, connection,
        preauth_count_alike(&connection->stranger) >
            smaller(listener->strangers.share, handshakes_share(&listener->handshakes)));
}

static void receive(struct listener *listener, struct connection *connection)
{
    bool is_open = connection_receive_head(connection);
    if (connection->wants_tls) {
        await_handshake(listener, connection);
        return;
    }
    if (connection->head_bytes == 1 && connection->input.data[0] == TLS_FIRST_BYTE &&
        !connection->role.allows_tls) {
        tls_log_cause(&listener->log, connection->address, TLS_CAUSE_NO_TLS);
    }
    if (connection->head_bytes > 0 || (!is_open && connection->input.bytes > 0)) {
        hand_over(listener, connection);
        return;
    }
    if (!is_open) {
        // Some clients check the name only after the handshake.
        if (connection->tls != nullptr) {
            tls_explain(connection->tls, connection->address, &listener->log);
        }
        close_held(listener, connection);
        return;
    }
    enum state receiving = connection->is_stranger ? FIRST_HEAD : LATER_HEAD;
    if (connection->state != receiving && connection_has_input(connection)) {
        unlist(listener, connection);
        hold(listener, connection, receiving);
    }
    count_input(listener, connection);
    await_input(listener, connection);
}

/* ---- handshakes -------------------------------------------------------------------- */

// Computes without the lock: only this thread takes a connection from the listener.
static void step_handshake(struct listener *listener, struct connection *connection)
{
    enum tls_step step = handshakes_step(&listener->handshakes, connection);
    if (step != TLS_ESTABLISHED && step != TLS_FAILED) {
        return;
    }
    if (step == TLS_FAILED) {
        tls_explain(connection->tls, connection->address, &listener->log);
        connection_begin_closing(connection); // a reset could destroy the alert
    }
    CHECK(pthread_mutex_lock(&listener->lock) == 0);
    unlist(listener, connection);
    if (step == TLS_FAILED) {
        hold(listener, connection, CLOSING);
        await_input(listener, connection);
    } else {
        hold(listener, connection, ESTABLISHED);
        receive(listener, connection);
    }
    CHECK(pthread_mutex_unlock(&listener->lock) == 0);
}

// Returns whether another step may be possible at once.
static bool step_handshakes(struct listener *listener)
{
    struct connection *connection = handshakes_take_ready(&listener->handshakes);
    bool was_ready = connection != nullptr;
    if (was_ready) {
        step_handshake(listener, connection);
    }
    connection = handshakes_find_due(&listener->handshakes);
    if (connection != nullptr) {
        step_handshake(listener, connection);
    }
    return was_ready || handshakes_find_due(&listener->handshakes) != nullptr ||
           handshakes_find_stalled(&listener->handshakes) != nullptr;
}

/* ---- limits ------------------------------------------------------------------------ */

// Closes the connection, unless a request has arrived whose event is still pending.
static void evict(struct listener *listener, struct connection *connection)
{
    disarm(listener, connection);
    if (connection->state == HANDSHAKE) {
        bool is_late =
            clock_now_ms() - connection->since_ms >= listener->limits.handshake_ms;
        tls_log_cause(&listener->log, connection->address,
                      is_late ? TLS_CAUSE_TIMEOUT : TLS_CAUSE_OVERLOAD);
        close_held(listener, connection);
    } else if (connection->state < SENDING && connection_receive_head(connection) &&
               connection->head_bytes > 0) {
        hand_over(listener, connection);
    } else {
        close_held(listener, connection);
    }
}

static void expire(struct listener *listener, enum state state, uint32_t limit_ms)
{
    uint64_t now_ms = clock_now_ms();
    struct connection *next = nullptr;
    for (struct connection *oldest = TAILQ_FIRST(&listener->held[state]);
         oldest != nullptr && now_ms - oldest->since_ms >= limit_ms; oldest = next) {
        next = TAILQ_NEXT(oldest, links);
        if (oldest->input.bytes == 0) {
            evict(listener, oldest);
        } else {
            disarm(listener, oldest);
            (void)connection_receive_head(oldest);
            hand_over(listener, oldest);
        }
    }
}

// Among the states from `first` to `last`. NULL: there is none.
static struct connection *
find_oldest(const struct listener *listener, enum state first, enum state last)
{
    struct connection *oldest = nullptr;
    for (uint32_t state = first; state <= last; state++) {
        struct connection *one = TAILQ_FIRST(&listener->held[state]);
        if (one != nullptr && (oldest == nullptr || one->since_ms < oldest->since_ms)) {
            oldest = one;
        }
    }
    return oldest;
}

static void maybe_shed(struct listener *listener)
{
    if (!memory_must_shed() || clock_now_ms() < listener->shed_ms) {
        return;
    }
    listener->shed_ms = clock_now_ms() + TICK_MS;
    for (int state = 0; state < SENDING; state++) {
        struct connection *connection = nullptr;
        struct connection *next = nullptr;
        TAILQ_FOREACH_SAFE(connection, &listener->held[state], links, next)
        {
            if (limit_must_shed(&connection->share)) {
                limit_count_closed_connection();
                evict(listener, connection);
            }
        }
    }
}

static void enforce_limits(struct listener *listener)
{
    const struct listener_limits *limits = &listener->limits;
    expire(listener, SILENT, limits->idle_ms);
    expire(listener, ESTABLISHED, limits->idle_ms);
    expire(listener, IDLE, limits->idle_ms);
    expire(listener, FIRST_HEAD, limits->first_head_ms);
    expire(listener, LATER_HEAD, limits->later_head_ms);
    expire(listener, HANDSHAKE, QUEUED_TIMES * limits->handshake_ms);
    struct connection *late = nullptr;
    while ((late = handshakes_find_older(&listener->handshakes, limits->handshake_ms)) !=
           nullptr) {
        handshakes_note_stalled(&listener->handshakes);
        evict(listener, late);
    }
    expire(listener, SENDING, limits->idle_ms);
    expire(listener, CLOSING, limits->closing_ms);
    struct connection *stalled = handshakes_find_stalled(&listener->handshakes);
    if (stalled != nullptr) {
        handshakes_note_stalled(&listener->handshakes);
        evict(listener, stalled);
    }
    const size_t *bytes = listener->bytes;
    while (bytes[ESTABLISHED] + bytes[FIRST_HEAD] > limits->partial_bytes) {
        evict(listener, find_oldest(listener, ESTABLISHED, FIRST_HEAD));
    }
    while (bytes[LATER_HEAD] > limits->partial_bytes) {
        evict(listener, TAILQ_FIRST(&listener->held[LATER_HEAD]));
    }
    while (bytes[SENDING] > limits->partial_bytes) {
        evict(listener, TAILQ_FIRST(&listener->held[SENDING]));
    }
}

// The refused connections of the largest caller get no grace, or all others would queue behind
// them.
static bool is_replaceable(const struct listener *listener,
                           const struct connection *connection)
{
    return connection != nullptr &&
           (clock_now_ms() - connection->since_ms >= listener->limits.grace_ms ||
            (connection->state == CLOSING && connection->is_refused));
}

// Follows the order in listener.h. NULL: none can be replaced yet.
static struct connection *find_victim(const struct listener *listener)
{
    const struct preauth *strangers = &listener->strangers;
    struct connection *victim = (struct connection *)preauth_find_excess(strangers);
    if (!is_replaceable(listener, victim)) {
        enum state first = strangers->count > strangers->share ? ESTABLISHED : IDLE;
        victim = find_oldest(listener, first, CLOSING);
        victim = victim != nullptr && victim->state == IDLE
                     ? connection_limit_find_idle(victim, listener->limits.grace_ms)
                     : victim;
    }
    return is_replaceable(listener, victim) ? victim : nullptr;
}

// True if a connection must close. Also counts their memory; that of strangers has its own limit.
// So have the requests in progress, which must not keep new clients out.
static bool is_crowded(struct listener *listener)
{
    uint32_t count = descriptors_used(DESCRIPTORS_HTTP);
    size_t bytes = listener->bytes[IDLE] + listener->bytes[LATER_HEAD];
    uint64_t known_count = count - listener->strangers.count;
    memory_count(MEMORY_CONNECTIONS, &listener->counted,
                 known_count * CONNECTION_BYTES + bytes);
    return count > smaller(connection_limit_max(), listener->limits.connections) ||
           listener->strangers.count > memory_scale(LIMIT_HTTP_ALL_STRANGERS) ||
           listener->strangers.count > descriptors_pool() / 4 * 3 ||
           (limit_is_memory_short() &&
            listener->counts[IDLE] + listener->counts[LATER_HEAD] > CONNECTION_LIMIT_MIN);
}

// Gets back to the limit, which the last accepted connection may exceed. False: not yet possible.
static bool make_room(struct listener *listener)
{
    while (is_crowded(listener)) {
        struct connection *victim = find_victim(listener);
        if (victim == nullptr) {
            return false;
        }
        limit_count_closed_connection();
        evict(listener, victim);
    }
    return true;
}

/* ---- the thread -------------------------------------------------------------------- */

static void adopt(struct listener *listener,
                  const struct port *port,
                  int descriptor,
                  const struct sockaddr_storage *address)
{
    char host[INET6_ADDRSTRLEN] = "";
    socket_format_host(address, host);
    struct connection *connection = connection_new(descriptor, port->role, host);
    connection->is_stranger = true;
    connection->is_new = port->role.allows_tls;
    socket_memory_add(descriptor);
    preauth_add(&listener->strangers, &connection->stranger, address);
    hold(listener, connection, SILENT);
    await_input(listener, connection);
}

// False: further connections must wait in the kernel's backlog for now.
static bool accept_some(struct listener *listener, const struct port *port)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        struct sockaddr_storage address = {};
        if (!make_room(listener) || !socket_memory_may_accept()) {
            return false;
        }
        int descriptor = seam_accept_client(port->socket, &address);
        if (descriptor < 0) {
            return errno == EAGAIN || errno == ECONNABORTED;
        }
        adopt(listener, port, descriptor, &address);
    }
    return make_room(listener);
}

// Returns whether connections are still waiting. The ports take turns at going first, since at the
// limit of connections the first one gets all the room.
static bool accept_all(struct listener *listener, uint32_t turn)
{
    bool must_accept = false;
    for (uint32_t i = 0; i < listener->ports.count; i++) {
        uint32_t index = (turn + i) % listener->ports.count;
        struct port *port = &listener->ports.items[index];
        if (listener->must_accept[index] && accept_some(listener, port) &&
            arm(listener, EPOLL_CTL_MOD, port->socket, port)) {
            listener->must_accept[index] = false;
        }
        must_accept = must_accept || listener->must_accept[index];
    }
    return must_accept;
}

static void take_event(struct listener *listener, void *source)
{
    uintptr_t offset = (uintptr_t)source - (uintptr_t)listener->ports.items;
    if (offset < sizeof listener->ports.items) {
        listener->must_accept[offset / sizeof(struct port)] = true;
    } else if (source != &listener->handshakes) { // which only ends the wait
        struct connection *connection = source;
        if (connection->state >= SENDING) {
            discard_input(listener, connection);
        } else {
            receive(listener, connection);
        }
    }
}

static void *run(void *context)
{
    thread_set_name("listener");
    struct listener *listener = context;
    struct epoll_event events[EVENTS_MAX];
    bool must_accept = false;
    bool has_handshake = false;
    uint32_t busy_turns = 0;
    for (uint32_t turn = 0; !atomic_load(&listener->is_ending); turn++) {
        // A stream returns its connection without waking this thread.
        bool has_clients = descriptors_used(DESCRIPTORS_STREAMS) > 0 ||
                           descriptors_used(DESCRIPTORS_HTTP) > 0;
        int wait_ms = has_clients ? TICK_MS : -1;
        wait_ms = must_accept ? RETRY_MS : wait_ms;
        wait_ms = has_handshake ? 0 : wait_ms;
        int count = epoll_wait(listener->poll, events, EVENTS_MAX, wait_ms);
        CHECK(pthread_mutex_lock(&listener->lock) == 0);
        for (int i = 0; i < count; i++) {
            take_event(listener, events[i].data.ptr);
        }
        // These close other connections, so they must follow the events.
        enforce_limits(listener);
        maybe_shed(listener);
        (void)make_room(listener);
        must_accept = accept_all(listener, turn);
        CHECK(pthread_mutex_unlock(&listener->lock) == 0);
        // Requests may be among the events that are still pending, so those come first.
        busy_turns = count == EVENTS_MAX ? (busy_turns + 1) % BUSY_TURNS_MAX : 0;
        has_handshake = busy_turns > 0 || step_handshakes(listener);
    }
    return nullptr;
}

/* ---- other threads ----------------------------------------------------------------- */

static bool poll_handshakes(struct listener *listener)
{
    struct handshakes *handshakes = &listener->handshakes;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = handshakes};
    return handshakes_init(handshakes) &&
           (handshakes->certificates == nullptr ||
            epoll_ctl(listener->poll, EPOLL_CTL_ADD, handshakes->poll, &event) == 0);
}

static bool poll_ports(struct listener *listener)
{
    bool is_polled = true;
    for (uint32_t i = 0; is_polled && i < listener->ports.count; i++) {
        struct port *port = &listener->ports.items[i];
        is_polled = arm(listener, EPOLL_CTL_ADD, port->socket, port);
    }
    return is_polled;
}

struct listener *listener_start(const struct ports *ports,
                                const struct listener_limits *limits,
                                struct certificates *certificates,
                                const struct listener_workers *workers)
{
    struct listener *listener = alloc_bytes(sizeof *listener);
    *listener =
        (struct listener){.limits = *limits,
                          .workers = *workers,
                          .ports = *ports,
                          .poll = epoll_create1(EPOLL_CLOEXEC),
                          .handshakes = {.certificates = certificates,
                                         .count_max = limits->handshakes,
                                         .thread_count = limits->handshake_threads,
                                         .grace_ms = limits->stalled_ms},
                          .log.is_as_etcd = ports->is_as_etcd,
                          .lock = PTHREAD_MUTEX_INITIALIZER,
                          .strangers.share = limits->address_share};
    for (int state = 0; state < STATES; state++) {
        TAILQ_INIT(&listener->held[state]);
    }
    if (!poll_handshakes(listener) || listener->poll < 0 || !poll_ports(listener) ||
        pthread_create(&listener->thread, nullptr, run, listener) != 0) {
        handshakes_fini(&listener->handshakes);
        (void)close(listener->poll);
        ports_close(ports);
        free(listener);
        return nullptr;
    }
    return listener;
}

void listener_stop(struct listener *listener)
{
    atomic_store(&listener->is_ending, true);
    (void)shutdown(listener->ports.items[0].socket, SHUT_RD); // wakes the thread
    CHECK(pthread_join(listener->thread, nullptr) == 0);
    ports_close(&listener->ports);
}

void listener_destroy(struct listener **listener)
{
    struct listener *ending = *listener;
    struct connection *connection = nullptr;
    struct connection *next = nullptr;
    *listener = nullptr;
    for (int state = 0; state < STATES; state++) {
        TAILQ_FOREACH_SAFE(connection, &ending->held[state], links, next)
        {
            close_held(ending, connection);
        }
    }
    CHECK(descriptors_used(DESCRIPTORS_HTTP) == 0);
    memory_count(MEMORY_CONNECTIONS, &ending->counted, 0);
    handshakes_fini(&ending->handshakes);
    (void)close(ending->poll);
    free(ending);
}

uint32_t listener_count_strangers(struct listener *listener)
{
    CHECK(pthread_mutex_lock(&listener->lock) == 0);
    uint32_t count = listener->strangers.count;
    CHECK(pthread_mutex_unlock(&listener->lock) == 0);
    return count;
}

static void
take_back(struct listener *listener, struct connection *connection, enum state state)
{
    CHECK(pthread_mutex_lock(&listener->lock) == 0);
    hold(listener, connection, state);
    await_input(listener, connection);
    CHECK(pthread_mutex_unlock(&listener->lock) == 0);
}

void listener_keep(struct listener *listener, struct connection *connection)
{
    if (connection->head_bytes > 0) {
        listener->workers.take(listener->workers.context, connection);
    } else if (connection_has_input(connection)) {
        take_back(listener, connection,
                  connection->is_stranger ? FIRST_HEAD : LATER_HEAD);
    } else {
        buffer_fini(&connection->input);
        take_back(listener, connection, IDLE);
    }
}

void listener_drain(struct listener *listener, struct connection *connection)
{
    connection_begin_closing(connection);
    take_back(listener, connection, connection->reserved_bytes > 0 ? SENDING : CLOSING);
}
