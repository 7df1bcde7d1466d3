/*
 * watching: measures the delay from a PUT to its watch event, with thousands of watchers.
 *
 * Opens --watches over ZeroMQ (at --endpoint) and --streams over HTTP (at --port), each of a
 * prefix of its own. Then sends --rate PUTs a second for --seconds, each below another of these
 * prefixes. Each value is the time at which its PUT was due. Latencies count from then, so they
 * include the wait of a PUT that is sent late (no coordinated omission).
 *
 * The writer has a thread and a ZeroMQ context of its own, as another client would. Otherwise its
 * latency would include the time that this program needs for the watchers.
 *
 * Without watchers it measures the PUTs alone. Prints the latency of the PUTs, of the ZeroMQ
 * watchers and of the HTTP streams; exits 1 if a PUT fails or an event is missing.
 */
#include "program.h"
#include "stats.h"

#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <zmq.h>

enum {
    WATCHES_PER_CLIENT = 2000,
    CLIENTS_MAX = 32,
    STREAMS_MAX = 1000,
    EVENTS_MAX = 64,
    TEXT_BYTES = 4096,
    TIME_DIGITS = 20,
    KEYS_UNWATCHED = 10000,
    IN_FLIGHT_MAX = 4000, // further PUTs wait until responses arrive
    NS_PER_S = 1000 * 1000 * 1000,
};

struct sample {
    uint64_t *elapsed_ns;
    size_t count;
};

struct stream {
    int socket;
    bool has_synced;
    size_t bytes;
    char text[TEXT_BYTES];
};

struct run {
    int watch_count;
    int stream_count;
    int port;
    uint64_t rate;
    uint64_t put_count; // for the whole run
    uint64_t key_count;
    uint64_t sent;
    uint64_t started_ns; // 0 until all watches are established
    uint64_t end_ns;
    int poll; // epoll: the clients, then the streams
    int synced;
    void *writer;
    int client_count;
    void *clients[CLIENTS_MAX];
    struct stream streams[STREAMS_MAX];
    struct sample responses;
    struct sample watches;
    struct sample lines; // of the streams
    struct cs_buffer packed;
};

/* ---- requests ---------------------------------------------------------------------- */

static void *connect_dealer(void *context, const char *endpoint)
{
    const int none = 0;
    void *socket = zmq_socket(context, ZMQ_DEALER);
    (void)zmq_setsockopt(socket, ZMQ_LINGER, &none, sizeof none);
    (void)zmq_setsockopt(socket, ZMQ_SNDHWM, &none, sizeof none);
    (void)zmq_setsockopt(socket, ZMQ_RCVHWM, &none, sizeof none);
    if (zmq_connect(socket, endpoint) != 0) {
        program_fail("cannot connect", endpoint);
    }
    return socket;
}

static void send_request(struct run *run, void *socket, struct request *request)
{
    request->timeout_ms = 5000;
    run->packed.bytes = 0;
    client_request_pack(&run->packed, request);
    (void)zmq_send(socket, run->packed.data, run->packed.bytes, 0);
}

static void add_to_epoll(const struct run *run, int descriptor, int index)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = (uint32_t)index};
    if (epoll_ctl(run->poll, EPOLL_CTL_ADD, descriptor, &event) != 0) {
        program_fail_errno("cannot wait for a watcher");
    }
}

static void begin_watches(struct run *run, void *context, const char *endpoint)
{
    for (int i = 0; i < run->watch_count; i++) {
        char prefix[32];
        if (i % WATCHES_PER_CLIENT == 0) {
            run->clients[run->client_count++] = connect_dealer(context, endpoint);
        }
        (void)snprintf(prefix, sizeof prefix, "watch-%d/", i);
        struct request request = {
            .ticket = (uint64_t)i + 1,
            .command = {.op.number = OP_WATCH, .op.key = view_of_text(prefix)}};
        send_request(run, run->clients[run->client_count - 1], &request);
    }
}

static void begin_streams(struct run *run)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)run->port)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    for (int i = 0; i < run->stream_count; i++) {
        struct stream *stream = &run->streams[i];
        stream->socket = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const int bytes =
            snprintf(stream->text, TEXT_BYTES,
                     "GET /watch-%d/?watch HTTP/1.1\r\nHost: 127.0.0.1:%d\r\n\r\n",
                     run->watch_count + i, run->port);
        if (stream->socket < 0 ||
            connect(stream->socket, (const struct sockaddr *)&address, sizeof address) !=
                0 ||
            send(stream->socket, stream->text, (size_t)bytes, MSG_NOSIGNAL) != bytes) {
            program_fail_errno("cannot watch over HTTP");
        }
        add_to_epoll(run, stream->socket, CLIENTS_MAX + i);
    }
}

static void send_due_puts(struct run *run)
{
    const uint64_t now_ns = stats_now_ns();
    uint64_t due = (now_ns - run->started_ns) * run->rate / 1000000000u;
    due = due < run->put_count ? due : run->put_count;
    while (run->sent < due && run->sent - run->responses.count < IN_FLIGHT_MAX) {
        char key[32];
        char value[TIME_DIGITS + 1];
        const uint64_t watcher = run->sent * 7919 % run->key_count;
        const uint64_t due_ns = run->started_ns + (run->sent + 1) * NS_PER_S / run->rate;
        (void)snprintf(key, sizeof key, "watch-%d/k", (int)watcher);
        (void)snprintf(value, sizeof value, "%020" PRIu64, due_ns);
        struct request request = {.ticket = due_ns,
                                  .command = {.op.number = OP_PUT,
                                              .op.key = view_of_text(key),
                                              .op.value = view_of_text(value)}};
        send_request(run, run->writer, &request);
        run->sent++;
    }
}

/* ---- responses and events ---------------------------------------------------------- */

static void add(struct sample *sample, uint64_t due_ns)
{
    sample->elapsed_ns[sample->count++] = stats_now_ns() - due_ns;
}

static void record_changes(struct run *run, const struct response *reply)
{
    struct cs_view rest = reply->result.value;
    struct response_item item;
    while (response_item_take(&rest, &item)) {
        if (item.value.bytes == TIME_DIGITS) {
            char time[TIME_DIGITS + 1] = "";
            memcpy(time, item.value.data, TIME_DIGITS);
            add(&run->watches, strtoull(time, nullptr, 10));
        }
    }
}

static void receive_messages(struct run *run, void *socket)
{
    uint8_t bytes[TEXT_BYTES];
    int count = 0;
    while ((count = zmq_recv(socket, bytes, sizeof bytes, ZMQ_DONTWAIT)) >= 0) {
        struct response reply;
        if (count > TEXT_BYTES ||
            !response_unpack(view_of(bytes, (size_t)count), &reply)) {
            program_fail("no answer can be read", "it is malformed");
        }
        if (reply.event == WATCH_EVENT_CHANGES) {
            record_changes(run, &reply);
        } else if (reply.event == WATCH_EVENT_SYNC) {
            run->synced += run->started_ns == 0 ? 1 : 0;
        } else if (socket == run->writer && reply.applied == CS_APPLIED_YES) {
            add(&run->responses, reply.id);
        } else {
            program_fail("a request failed", status_word(reply.result.status));
        }
    }
}

static void parse_line(struct run *run, struct stream *stream, const char *line)
{
    static const char value[] = "\"value\":\"";
    const char *at = strstr(line, value);
    if (at != nullptr) {
        add(&run->lines, strtoull(at + sizeof value - 1, nullptr, 10));
    }
    if (!stream->has_synced && strstr(line, "\"sync\"") != nullptr) {
        stream->has_synced = true;
        run->synced++;
    }
}

static void receive_lines(struct run *run, struct stream *stream)
{
    const ssize_t count = recv(stream->socket, stream->text + stream->bytes,
                               TEXT_BYTES - 1 - stream->bytes, MSG_DONTWAIT);
    if (count <= 0) {
        program_fail("a stream has ended", stream->text);
    }
    stream->bytes += (size_t)count;
    stream->text[stream->bytes] = '\0';
    char *line = stream->text;
    char *end = nullptr;
    while ((end = strchr(line, '\n')) != nullptr) {
        *end = '\0';
        parse_line(run, stream, line);
        line = end + 1;
    }
    stream->bytes -= (size_t)(line - stream->text);
    memmove(stream->text, line, stream->bytes);
}

static void add_clients_to_epoll(struct run *run)
{
    for (int i = 0; i < run->client_count; i++) {
        int descriptor = -1;
        size_t bytes = sizeof descriptor;
        (void)zmq_getsockopt(run->clients[i], ZMQ_FD, &descriptor, &bytes);
        add_to_epoll(run, descriptor, i);
        receive_messages(run, run->clients[i]); // ZMQ_FD is edge-triggered
    }
}

static void poll_watchers(struct run *run)
{
    struct epoll_event events[EVENTS_MAX];
    const int count = epoll_wait(run->poll, events, EVENTS_MAX, 100);
    for (int i = 0; i < count; i++) {
        const uint32_t index = events[i].data.u32;
        if (index < CLIENTS_MAX) {
            receive_messages(run, run->clients[index]);
        } else {
            receive_lines(run, &run->streams[index - CLIENTS_MAX]);
        }
    }
}

/* ---- the run ----------------------------------------------------------------------- */

static bool has_all_events(const struct run *run)
{
    return run->watch_count + run->stream_count == 0 ||
           run->watches.count + run->lines.count >= run->put_count;
}

static bool has_time(const struct run *run)
{
    return !program_must_stop() && stats_now_ns() < run->end_ns;
}

static void *write_all(void *context)
{
    struct run *run = context;
    while (has_time(run) && run->responses.count < run->put_count) {
        zmq_pollitem_t item = {.socket = run->writer, .events = ZMQ_POLLIN};
        send_due_puts(run);
        (void)zmq_poll(&item, 1, 1);
        receive_messages(run, run->writer);
    }
    return nullptr;
}

static void measure(struct run *run, int seconds)
{
    pthread_t writer;
    while (!program_must_stop() && run->synced < run->watch_count + run->stream_count) {
        poll_watchers(run);
    }
    run->started_ns = stats_now_ns();
    run->end_ns =
        run->started_ns + (uint64_t)seconds * 1000000000u + (uint64_t)5 * NS_PER_S;
    if (pthread_create(&writer, nullptr, write_all, run) != 0) {
        program_fail("cannot write", "no thread");
    }
    while (has_time(run) && !has_all_events(run)) {
        poll_watchers(run);
    }
    (void)pthread_join(writer, nullptr);
}

int main(int argc, char **argv)
{
    static struct run run = {.port = 3000};
    const char *endpoint = "tcp://127.0.0.1:23000";
    int rate = 10000;
    int seconds = 5;
    run.watch_count = 10000;
    run.stream_count = 500;
    const struct program_flag flags[] = {
        {"endpoint", "client port", nullptr, &endpoint},
        {"port", "of HTTP", &run.port, nullptr},
        {"watches", "over ZeroMQ", &run.watch_count, nullptr},
        {"streams", "over HTTP", &run.stream_count, nullptr},
        {"rate", "PUTs a second", &rate, nullptr},
        {"seconds", "how long", &seconds, nullptr},
        {nullptr, nullptr, nullptr, nullptr},
    };
    program_read_flags(argc, argv, flags);
    if (run.watch_count > WATCHES_PER_CLIENT * CLIENTS_MAX ||
        run.stream_count > STREAMS_MAX) {
        program_usage(argv[0], flags);
    }
    program_stop_after(seconds + 60);
    run.rate = (uint64_t)rate;
    run.put_count = (uint64_t)rate * (uint64_t)seconds;
    run.key_count = (uint64_t)run.watch_count + (uint64_t)run.stream_count;
    run.key_count = run.key_count == 0 ? KEYS_UNWATCHED : run.key_count;
    run.responses.elapsed_ns = malloc(run.put_count * sizeof(uint64_t));
    run.watches.elapsed_ns = malloc(2 * run.put_count * sizeof(uint64_t));
    run.lines.elapsed_ns = malloc(2 * run.put_count * sizeof(uint64_t));
    run.poll = epoll_create1(EPOLL_CLOEXEC);
    run.writer = connect_dealer(zmq_ctx_new(), endpoint);
    begin_watches(&run, zmq_ctx_new(), endpoint);
    add_clients_to_epoll(&run);
    begin_streams(&run);
    measure(&run, seconds);
    const bool is_complete = run.responses.count == run.put_count && has_all_events(&run);
    stats_print("put", run.responses.elapsed_ns, run.responses.count);
    stats_print("watch", run.watches.elapsed_ns, run.watches.count);
    stats_print("stream", run.lines.elapsed_ns, run.lines.count);
    return is_complete ? 0 : 1;
}
