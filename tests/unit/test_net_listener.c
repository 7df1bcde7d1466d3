// also under: tsan
// The listener with small limits. The test plays the workers.
#include "net/http/listener.h"

#include "base/clock.h"
#include "net/http/h2_connection.h"
#include "net/http/listen.h"
#include "unit/support/taken.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define HEAD "GET / HTTP/1.1\r\n\r\n"

enum { SOON_MS = 20000, SHORT_MS = 50, NEVER_MS = 1000000, CLIENTS_MAX = 16 };

static struct listener_limits limits;
static struct listener *listener;
static uint16_t port;
static int clients[CLIENTS_MAX];
static size_t client_count;

static int set_up(void **state)
{
    (void)state;
    limits = (struct listener_limits){.connections = CLIENTS_MAX,
                                      .address_share = 2,
                                      .idle_ms = NEVER_MS,
                                      .first_head_ms = NEVER_MS,
                                      .later_head_ms = NEVER_MS,
                                      .closing_ms = NEVER_MS,
                                      .partial_bytes = 1000000};
    return 0;
}

static struct port etcd; // used if its role says so
static struct h2_connection *_Atomic taken_channel;

static void take_h2(void *context, struct h2_connection *channel)
{
    (void)context;
    atomic_store(&taken_channel, channel);
}

static void start(void)
{
    struct error error;
    int listening = listen_open("127.0.0.1:0", &error);
    assert_true(listening >= 0);
    port = (uint16_t)listen_port(listening);
    const struct ports ports = {.count = etcd.role.is_etcd ? 2 : 1,
                                .items = {{.socket = listening}, etcd}};
    struct listener_workers workers = TAKERS;
    workers.take_h2 = take_h2;
    listener = listener_start(&ports, &limits, nullptr, &workers);
    assert_non_null(listener);
}

static int tear_down(void **state)
{
    (void)state;
    taken_stop(&listener);
    etcd = (struct port){};
    while (client_count > 0) {
        (void)close(clients[--client_count]);
    }
    return 0;
}

static void send_text(int client, const char *text)
{
    assert_int_equal(send(client, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

// Connects from 127.0.0.HOST.
static int connect_from(uint32_t host, const char *text)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host)};
    int client = socket(AF_INET, SOCK_STREAM, 0);
    clients[client_count++] = client;
    assert_int_equal(bind(client, (const void *)&address, sizeof address), 0);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(port);
    assert_int_equal(connect(client, (const void *)&address, sizeof address), 0);
    send_text(client, text);
    return client;
}

static struct connection *expect_head(const char *head)
{
    for (int i = 0; i < SOON_MS && atomic_load(&taken.count) == 0; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_true(atomic_load(&taken.count) > 0);
    struct connection *connection = taken_pop();
    assert_int_equal(connection->head_bytes, strlen(head));
    assert_memory_equal(connection->input.data, head, strlen(head));
    return connection;
}

static void serve(const char *head)
{
    struct connection *connection = expect_head(head);
    connection->is_stranger = false;
    connection_end_request(connection);
    listener_keep(listener, connection);
}

static void expect_usable(int client)
{
    send_text(client, HEAD);
    serve(HEAD);
}

static void expect_closed(int client)
{
    struct pollfd polled = {.fd = client, .events = POLLIN};
    char byte = 0;
    assert_int_equal(poll(&polled, 1, SOON_MS), 1);
    assert_true(recv(client, &byte, 1, 0) <= 0);
}

static void only_a_whole_head_reaches_a_worker(void **state)
{
    (void)state;
    start();
    int slow = connect_from(1, "PUT / HTTP/1.1\r\n\r");
    (void)connect_from(1, "");
    expect_usable(connect_from(1, ""));
    send_text(slow, "\n");
    serve("PUT / HTTP/1.1\r\n\r\n");
}

static void pipelined_requests_come_one_by_one(void **state)
{
    (void)state;
    start();
    int client = connect_from(1, HEAD "A\n\nB");
    serve(HEAD);
    serve("A\n\n");
    send_text(client, "\r\n\r\n");
    serve("B\r\n\r\n");
}

static void a_head_that_cannot_become_valid_is_not_waited_for(void **state)
{
    (void)state;
    static char large[CONNECTION_HEAD_BYTES_MAX + 1];
    start();
    (void)connect_from(1, "A\tB\026C");
    listener_drop(listener, expect_head("A\tB\026"));
    assert_int_equal(shutdown(connect_from(1, "GET"), SHUT_WR), 0);
    listener_drop(listener, expect_head("GET"));
    memset(large, 'a', CONNECTION_HEAD_BYTES_MAX);
    (void)connect_from(1, large);
    listener_drop(listener, expect_head(large));
}

static void a_silent_connection_has_a_deadline(void **state)
{
    (void)state;
    limits.idle_ms = SHORT_MS;
    start();
    uint64_t started_ms = clock_now_ms();
    expect_closed(connect_from(1, ""));
    assert_true(clock_now_ms() - started_ms >= SHORT_MS);
}

static void the_first_head_has_a_deadline(void **state)
{
    (void)state;
    limits.first_head_ms = SHORT_MS;
    start();
    (void)connect_from(1, "GET");
    listener_drain(listener, expect_head("GET"));
}

static void a_later_head_has_a_deadline(void **state)
{
    (void)state;
    limits.later_head_ms = SHORT_MS;
    start();
    int client = connect_from(1, "");
    expect_usable(client);
    send_text(client, "GET");
    listener_drain(listener, expect_head("GET"));
}

static void input_after_the_last_reply_is_discarded_for_a_while(void **state)
{
    (void)state;
    limits.closing_ms = SHORT_MS;
    start();
    int client = connect_from(1, HEAD);
    struct connection *connection = expect_head(HEAD);
    uint64_t started_ms = clock_now_ms();
    listener_drain(listener, connection);
    expect_closed(client);
    while (send(client, HEAD, strlen(HEAD), MSG_NOSIGNAL) > 0) {
        assert_true(clock_now_ms() - started_ms < SOON_MS);
        (void)poll(nullptr, 0, 1);
    }
    assert_true(clock_now_ms() - started_ms >= SHORT_MS);
    assert_int_equal(atomic_load(&taken.count), 0);
}

// Sends a stranger's largest reply at once, to a client that has a small window and does not read.
static int send_large_reply(void)
{
    static const uint8_t large[HTTP_STRANGER_BODY_BYTES_MAX];
    const int small = 4096;
    int client = socket(AF_INET, SOCK_STREAM, 0);
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    clients[client_count++] = client;
    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_RCVBUF, &small, sizeof small), 0);
    assert_int_equal(connect(client, (const void *)&address, sizeof address), 0);
    send_text(client, HEAD);
    struct connection *connection = expect_head(HEAD);
    // Loopback starts with a far larger buffer than a real network does.
    assert_int_equal(
        setsockopt(connection->descriptor, SOL_SOCKET, SO_SNDBUF, &small, sizeof small),
        0);
    assert_true(connection_send_at_once(connection, view_of(large, sizeof large)));
    listener_drain(listener, connection);
    return client;
}

static void large_replies_to_strangers_arrive_whole_within_a_limit_of_memory(void **state)
{
    (void)state;
    char part[4096];
    limits.closing_ms = 0;
    limits.partial_bytes = HTTP_STRANGER_BODY_BYTES_MAX;
    start();
    struct pollfd oldest = {.fd = send_large_reply()}; // poll() always reports a reset
    int client = send_large_reply();
    assert_int_equal(poll(&oldest, 1, SOON_MS), 1);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    expect_usable(connect_from(1, "")); // by now the listener has seen the shutdown
    size_t bytes = 0;
    for (ssize_t got = 1; got != 0; bytes += (size_t)got) {
        got = recv(client, part, sizeof part, 0);
        assert_return_code(got, errno);
    }
    assert_int_equal(bytes, HTTP_STRANGER_BODY_BYTES_MAX);
}

static void below_the_limit_an_address_may_exceed_its_share(void **state)
{
    (void)state;
    start();
    for (int i = 0; i < CLIENTS_MAX; i++) {
        (void)connect_from(1, "");
    }
    for (int i = CLIENTS_MAX - 1; i >= 0; i--) {
        expect_usable(clients[i]);
    }
}

static void at_the_limit_an_address_above_its_share_loses_its_own(void **state)
{
    (void)state;
    limits.connections = 6;
    start();
    int silent = connect_from(1, "");
    int proven = connect_from(2, "");
    expect_usable(proven);
    for (int i = 0; i < 10; i++) {
        (void)connect_from(2, "");
    }
    for (int i = 0; i < 6; i++) {
        expect_closed(clients[2 + i]);
    }
    expect_usable(silent);
    expect_usable(proven);
}

static void strangers_of_many_addresses_do_not_displace_an_idle_client(void **state)
{
    (void)state;
    limits.connections = 4;
    start();
    int proven = connect_from(1, "");
    expect_usable(proven);
    for (uint32_t host = 2; host < 10; host++) {
        (void)connect_from(host, "");
    }
    expect_closed(clients[5]);
    expect_usable(proven);
}

static void otherwise_the_longest_idle_connection_makes_room(void **state)
{
    (void)state;
    limits.connections = 2;
    start();
    expect_usable(connect_from(1, ""));
    expect_usable(connect_from(1, ""));
    expect_usable(connect_from(1, ""));
    expect_closed(clients[0]);
    expect_usable(clients[1]);
}

static void a_burst_beyond_the_limit_waits_for_room(void **state)
{
    (void)state;
    limits.connections = 2;
    limits.grace_ms = NEVER_MS;
    start();
    for (int i = 0; i < 8; i++) {
        (void)connect_from(1, i < 2 ? "" : HEAD);
    }
    struct connection *third = expect_head(HEAD);
    send_text(clients[0], HEAD);
    send_text(clients[1], HEAD);
    listener_drop(listener, third);
    for (int i = 1; i < 8; i++) {
        listener_drop(listener, expect_head(HEAD));
    }
}

static void incomplete_heads_share_a_limit_of_memory(void **state)
{
    (void)state;
    static char part[3000];
    limits.partial_bytes = 5000; // for one part
    start();
    memset(part, 'a', sizeof part - 1);
    int silent = connect_from(1, "");
    int first = connect_from(1, part);
    expect_usable(connect_from(1, "")); // so the first part has been read
    (void)connect_from(1, part);
    expect_closed(first);
    expect_usable(silent);
}

static void strangers_and_other_clients_have_a_limit_of_memory_each(void **state)
{
    (void)state;
    static char part[3000];
    limits.partial_bytes = 5000; // for one part
    start();
    memset(part, 'a', sizeof part - 1);
    int first = connect_from(1, "");
    int second = connect_from(1, "");
    expect_usable(first);
    expect_usable(second);
    send_text(first, part);
    int stranger = connect_from(1, part);
    expect_usable(connect_from(1, "")); // so both parts have been read
    (void)connect_from(1, part);
    expect_closed(stranger);
    assert_int_equal(poll(&(struct pollfd){.fd = first, .events = POLLIN}, 1, 0), 0);
    send_text(second, part);
    expect_closed(first);
}

static void a_connection_that_falls_silent_has_a_deadline(void **state)
{
    (void)state;
    limits.idle_ms = SHORT_MS;
    start();
    int client = connect_from(1, HEAD);
    serve(HEAD);
    expect_closed(client);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#define PREFACE "PRI * HTTP/2.0\r\n\r\n"

// Returns the etcd port.
static uint16_t start_with_etcd(bool requires_tls)
{
    struct error error;
    etcd = (struct port){listen_open_etcd("127.0.0.1:0", &error),
                         {.is_etcd = true, .requires_tls = requires_tls}};
    start();
    return (uint16_t)listen_port(etcd.socket);
}

static void only_http_2_on_the_etcd_port_becomes_a_channel(void **state)
{
    (void)state;
    uint16_t etcd_port = start_with_etcd(false);
    (void)connect_from(1, PREFACE);
    serve(PREFACE);
    port = etcd_port;
    (void)connect_from(1, HEAD);
    struct connection *connection = expect_head(HEAD);
    assert_true(connection->role.is_etcd);
    listener_drop(listener, connection);
    int client = connect_from(1, PREFACE "SM");
    for (int i = 0; i < SOON_MS && atomic_load(&taken_channel) == nullptr; i++) {
        (void)poll(nullptr, 0, 1);
    }
    struct h2_connection *channel = atomic_exchange(&taken_channel, nullptr);
    assert_non_null(channel);
    assert_true(view_is_text(view_of_buffer(&channel->input), PREFACE "SM"));
    h2_connection_destroy(&channel);
    expect_closed(client);
}

static void plain_http_2_goes_to_a_worker_where_tls_is_required(void **state)
{
    (void)state;
    port = start_with_etcd(true);
    (void)connect_from(1, PREFACE);
    for (int i = 0; i < SOON_MS && atomic_load(&taken.count) == 0; i++) {
        assert_null(atomic_load(&taken_channel));
        (void)poll(nullptr, 0, 1);
    }
    serve(PREFACE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_http_2_on_the_etcd_port_becomes_a_channel),
        TEST(plain_http_2_goes_to_a_worker_where_tls_is_required),
        TEST(only_a_whole_head_reaches_a_worker),
        TEST(pipelined_requests_come_one_by_one),
        TEST(a_head_that_cannot_become_valid_is_not_waited_for),
        TEST(a_silent_connection_has_a_deadline),
        TEST(the_first_head_has_a_deadline),
        TEST(a_later_head_has_a_deadline),
        TEST(input_after_the_last_reply_is_discarded_for_a_while),
        TEST(large_replies_to_strangers_arrive_whole_within_a_limit_of_memory),
        TEST(below_the_limit_an_address_may_exceed_its_share),
        TEST(at_the_limit_an_address_above_its_share_loses_its_own),
        TEST(strangers_of_many_addresses_do_not_displace_an_idle_client),
        TEST(otherwise_the_longest_idle_connection_makes_room),
        TEST(a_burst_beyond_the_limit_waits_for_room),
        TEST(incomplete_heads_share_a_limit_of_memory),
        TEST(strangers_and_other_clients_have_a_limit_of_memory_each),
        TEST(a_connection_that_falls_silent_has_a_deadline),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
