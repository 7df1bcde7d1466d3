#include "loadtest/cluster/relay.h"

#include "base/check.h"
#include "loadtest/plan.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    LINKS_MAX = PLAN_NODES_MAX * PLAN_NODES_MAX,
    CONNECTIONS_MAX = 2 * LINKS_MAX,
    BUFFER_BYTES = 64 * 1024,
    WAIT_MS = 20, // the longest delay until a partition or its healing takes effect
};

struct link {
    int listener; // -1 for the link from a node to itself
    uint16_t port;
    uint16_t target;
    _Atomic int is_partitioned;
};

struct buffer { // bytes read from one end and not yet written to the other
    size_t from;
    size_t to;
    char bytes[BUFFER_BYTES];
};

struct connection {    // an accepted socket, paired with a socket to the target node
    struct link *link; // NULL: free
    int ends[2];       // the connecting node, then the target node
    struct buffer buffers[2]; // indexed by the end that was read
};

struct relay {
    struct link links[LINKS_MAX];
    struct connection *connections;
    uint32_t node_count;
    pthread_t thread;
    _Atomic int must_stop;
};

static bool listen_link(struct link *link)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t bytes = sizeof address;
    link->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool is_listening =
        link->listener >= 0 &&
        bind(link->listener, (const struct sockaddr *)&address, bytes) == 0 &&
        listen(link->listener, 16) == 0 &&
        getsockname(link->listener, (struct sockaddr *)&address, &bytes) == 0;
    link->port = ntohs(address.sin_port);
    return is_listening;
}

uint16_t relay_port(const struct relay *relay, uint32_t from, uint32_t to)
{
    return relay->links[from * relay->node_count + to].port;
}

void relay_isolate(struct relay *relay, uint32_t node, bool is_partitioned)
{
    for (uint32_t i = 0; i < relay->node_count; i++) {
        atomic_store(&relay->links[i * relay->node_count + node].is_partitioned,
                     is_partitioned);
        atomic_store(&relay->links[node * relay->node_count + i].is_partitioned,
                     is_partitioned);
    }
}

static bool is_open(const struct link *link)
{
    return link->listener >= 0 && !atomic_load(&link->is_partitioned);
}

static short wanted_events(const struct connection *connection, int end)
{
    const struct buffer *in = &connection->buffers[end];
    const struct buffer *out = &connection->buffers[1 - end];
    return (short)((in->from == in->to ? POLLIN : 0) |
                   (out->from < out->to ? POLLOUT : 0));
}

struct poll_items { // passed to poll() as one array
    struct pollfd listeners[LINKS_MAX];
    struct pollfd ends[CONNECTIONS_MAX][2];
};

static void prepare_poll(struct relay *relay, struct poll_items *poll_items)
{
    for (uint32_t i = 0; i < LINKS_MAX; i++) {
        const struct link *link = &relay->links[i];
        bool is_used = link->port != 0 && is_open(link);
        poll_items->listeners[i] =
            (struct pollfd){is_used ? link->listener : -1, POLLIN, 0};
    }
    for (uint32_t i = 0; i < CONNECTIONS_MAX; i++) {
        const struct connection *connection = &relay->connections[i];
        bool is_used = connection->link != nullptr && is_open(connection->link);
        for (int end = 0; end < 2; end++) {
            poll_items->ends[i][end] =
                (struct pollfd){is_used ? connection->ends[end] : -1, 0, 0};
            poll_items->ends[i][end].events =
                is_used ? wanted_events(connection, end) : (short)0;
        }
    }
}

/* Disables Nagle's algorithm too, or small writes would wait 40 ms for a delayed ACK. */
static void configure_socket(int end)
{
    int yes = 1;
    (void)fcntl(end, F_SETFL, O_NONBLOCK);
    (void)setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
}

/* Forwards bytes from `end` to the other end. Returns false if either is closed. */
static bool
forward(struct connection *connection, int end, short events, short other_events)
{
    struct buffer *buffer = &connection->buffers[end];
    bool has_received = false;
    if ((events & (POLLIN | POLLHUP | POLLERR)) != 0 && buffer->from == buffer->to) {
        ssize_t received =
            recv(connection->ends[end], buffer->bytes, sizeof buffer->bytes, 0);
        if (received == 0 || (received < 0 && errno != EAGAIN)) {
            return false;
        }
        buffer->from = 0;
        buffer->to = received > 0 ? (size_t)received : 0;
        has_received = true;
    }
    if (buffer->from < buffer->to && (has_received || (other_events & POLLOUT) != 0)) {
        ssize_t sent = send(connection->ends[1 - end], buffer->bytes + buffer->from,
                            buffer->to - buffer->from, MSG_NOSIGNAL);
        if (sent < 0 && errno != EAGAIN) {
            return false;
        }
        buffer->from += sent > 0 ? (size_t)sent : 0;
    }
    return true;
}

static void close_end(int end)
{
    if (end >= 0) {
        (void)close(end);
    }
}

static void accept_on(struct relay *relay, struct link *link)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(link->target),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct connection *connection = relay->connections;
    while (connection < relay->connections + CONNECTIONS_MAX &&
           connection->link != nullptr) {
        connection++;
    }
    int from = accept(link->listener, nullptr, nullptr);
    int to = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    // On loopback a connection is made or refused at once.
    if (from < 0 || to < 0 || connection == relay->connections + CONNECTIONS_MAX ||
        connect(to, (const struct sockaddr *)&address, sizeof address) != 0) {
        close_end(from);
        close_end(to);
        return;
    }
    configure_socket(from);
    configure_socket(to);
    connection->link = link;
    connection->ends[0] = from;
    connection->ends[1] = to;
    connection->buffers[0].from = connection->buffers[0].to = 0;
    connection->buffers[1].from = connection->buffers[1].to = 0;
}

static void close_connection(struct connection *connection)
{
    if (connection->link != nullptr) {
        (void)close(connection->ends[0]);
        (void)close(connection->ends[1]);
        connection->link = nullptr;
    }
}

static void *relay_run(void *argument)
{
    struct relay *relay = argument;
    static struct poll_items poll_items; // a process has only one relay
    while (!atomic_load(&relay->must_stop)) {
        prepare_poll(relay, &poll_items);
        (void)poll((struct pollfd *)&poll_items,
                   sizeof poll_items / sizeof(struct pollfd), WAIT_MS);
        for (uint32_t i = 0; i < CONNECTIONS_MAX; i++) {
            struct connection *connection = &relay->connections[i];
            const struct pollfd *ends = poll_items.ends[i];
            if (ends[0].fd >= 0 &&
                (!forward(connection, 0, ends[0].revents, ends[1].revents) ||
                 !forward(connection, 1, ends[1].revents, ends[0].revents))) {
                close_connection(connection);
            }
        }
        for (uint32_t i = 0; i < LINKS_MAX; i++) {
            if (poll_items.listeners[i].revents != 0) {
                accept_on(relay, &relay->links[i]);
            }
        }
    }
    return nullptr;
}

struct relay *relay_new(const uint16_t *ports, uint32_t node_count)
{
    struct relay *relay = calloc(1, sizeof *relay);
    CHECK(relay != nullptr);
    CHECK(node_count <= PLAN_NODES_MAX);
    relay->connections = calloc(CONNECTIONS_MAX, sizeof *relay->connections);
    CHECK(relay->connections != nullptr);
    relay->node_count = node_count;
    bool is_listening = true;
    for (uint32_t i = 0; i < node_count * node_count; i++) {
        struct link *link = &relay->links[i];
        link->listener = -1;
        link->target = ports[i % node_count];
        if (i / node_count != i % node_count) {
            is_listening = is_listening && listen_link(link);
        }
    }
    if (!is_listening || pthread_create(&relay->thread, nullptr, relay_run, relay) != 0) {
        for (uint32_t i = 0; i < node_count * node_count; i++) {
            close_end(relay->links[i].listener);
        }
        free(relay->connections);
        free(relay);
        return nullptr;
    }
    return relay;
}

void relay_destroy(struct relay **taken)
{
    struct relay *relay = *taken;
    *taken = nullptr;
    if (relay == nullptr) {
        return;
    }
    atomic_store(&relay->must_stop, 1);
    CHECK(pthread_join(relay->thread, nullptr) == 0);
    for (uint32_t i = 0; i < CONNECTIONS_MAX; i++) {
        close_connection(&relay->connections[i]);
    }
    for (uint32_t i = 0; i < relay->node_count * relay->node_count; i++) {
        close_end(relay->links[i].listener);
    }
    free(relay->connections);
    free(relay);
}
