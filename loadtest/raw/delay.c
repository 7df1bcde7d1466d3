/*
 * delay: a TCP relay that holds all bytes for a fixed time in each direction, like a long link.
 *
 * Unlike netem, it needs neither root nor a kernel module. It is meant for light loads: a receiver
 * whose buffer is full holds up all connections. It runs until it is killed or its parent ends.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): ppoll
#include "loopback.h"
#include "stats.h"

#include <poll.h>
#include <sys/prctl.h>

enum {
    ENDS_MAX = 128, // two for each connection; a node of etcd accepts about ten
    CHUNKS_MAX = 256,
    CHUNK_BYTES = 16384,
    DELAY_US_MAX = 999999,
};

struct chunk {
    uint64_t due_ns;
    int to;        // the index of an end
    ssize_t bytes; // 0 or less: the other end has closed
    char data[CHUNK_BYTES];
};

/* The ends i and i ^ 1 form one connection. All chunks wait equally long, so one queue keeps
 * them in the order in which they are due. */
struct relay {
    int sockets[ENDS_MAX];              // -1: free
    struct pollfd polled[ENDS_MAX + 1]; // the ends that are still read, then the listener
    struct chunk chunks[CHUNKS_MAX];
    uint64_t received;
    uint64_t delivered;
};

static void accept_connection(struct relay *relay, int port)
{
    int end = 0;
    while (end < ENDS_MAX && relay->sockets[end] >= 0) {
        end += 2;
    }
    if (end == ENDS_MAX) {
        program_fail("cannot accept", "too many connections");
    }
    const int client = accept(relay->polled[ENDS_MAX].fd, nullptr, nullptr);
    if (client < 0) {
        program_fail_errno("cannot accept");
    }
    const int server = loopback_connect(port);
    if (server < 0) {
        (void)close(client);
        return;
    }
    relay->sockets[end] = relay->polled[end].fd = client;
    relay->sockets[end + 1] = relay->polled[end + 1].fd = server;
}

static void receive_chunk(struct relay *relay, int end, uint64_t due_ns)
{
    struct chunk *chunk = &relay->chunks[relay->received++ % CHUNKS_MAX];
    chunk->due_ns = due_ns;
    chunk->to = end ^ 1;
    chunk->bytes = recv(relay->sockets[end], chunk->data, sizeof chunk->data, 0);
    if (chunk->bytes <= 0) { // no later chunk may refer to this connection
        relay->polled[end].fd = relay->polled[end ^ 1].fd = -1;
    }
}

/* Returns the nanoseconds until the next chunk is due, or 0 if none is left. */
static long deliver_due(struct relay *relay)
{
    for (; relay->delivered < relay->received; relay->delivered++) {
        const struct chunk *chunk = &relay->chunks[relay->delivered % CHUNKS_MAX];
        const uint64_t now_ns = stats_now_ns();
        if (chunk->due_ns > now_ns) {
            return (long)(chunk->due_ns - now_ns);
        }
        if (chunk->bytes > 0) { // after a failure, the next read ends the connection
            (void)send(relay->sockets[chunk->to], chunk->data, (size_t)chunk->bytes,
                       MSG_NOSIGNAL);
        } else {
            (void)close(relay->sockets[chunk->to]);
            (void)close(relay->sockets[chunk->to ^ 1]);
            relay->sockets[chunk->to] = relay->sockets[chunk->to ^ 1] = -1;
        }
    }
    return 0;
}

static void forward(struct relay *relay, int port, int delay_us)
{
    const struct timespec wait = {.tv_nsec = deliver_due(relay)};
    if (ppoll(relay->polled, ENDS_MAX + 1, wait.tv_nsec > 0 ? &wait : nullptr, nullptr) <
        0) {
        program_fail_errno("cannot wait");
    }
    const uint64_t due_ns = stats_now_ns() + (uint64_t)delay_us * 1000;
    for (int end = 0; end < ENDS_MAX; end++) {
        if (relay->polled[end].fd >= 0 && relay->polled[end].revents != 0 &&
            relay->received - relay->delivered < CHUNKS_MAX) {
            receive_chunk(relay, end, due_ns);
        }
    }
    if (relay->polled[ENDS_MAX].revents != 0) {
        accept_connection(relay, port);
    }
}

int main(int argc, char **argv)
{
    static struct relay relay;
    int from = 0;
    int to = 0;
    int delay_us = 500;
    const struct program_flag flags[] = {
        {"from", "the port to listen on", &from, nullptr},
        {"to", "the port to connect to", &to, nullptr},
        {"us", "the delay in each direction, under a second", &delay_us, nullptr},
        {nullptr, nullptr, nullptr, nullptr},
    };
    program_read_flags(argc, argv, flags);
    if (from == 0 || from > UINT16_MAX || to == 0 || to > UINT16_MAX ||
        delay_us > DELAY_US_MAX) {
        program_usage(argv[0], flags);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)prctl(PR_SET_TIMERSLACK, 1); // by default, a timer may be 50 us late
    for (int end = 0; end < ENDS_MAX; end++) {
        relay.sockets[end] = -1;
        relay.polled[end] = (struct pollfd){.fd = -1, .events = POLLIN};
    }
    relay.polled[ENDS_MAX] =
        (struct pollfd){.fd = loopback_listen(from), .events = POLLIN};
    for (;;) {
        forward(&relay, to, delay_us);
    }
}
