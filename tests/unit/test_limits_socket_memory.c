// also under: tsan
#include "base/clock.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "base/limits/socket_memory.h"
#include "net/overrides/seam.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    KIB = 1024,
    MIB = 1024 * KIB,
    CROWD = 64,
    PAIRS_MAX = 400,
    PATIENCE_MS = 30 * 1000,
    BUFFER_LOCK = 72, // SO_BUF_LOCK
};

// Repeats the next statement.
#define UNTIL(condition)                                                                 \
    for (uint64_t began_ms = clock_now_ms(); !(condition); pause_briefly(began_ms))

struct pair {
    int client;
    int server;
};

static int listener;
static struct sockaddr_in address;
static struct pair pairs[PAIRS_MAX];
static int pair_count;
static char data[MIB];

static void pause_briefly(uint64_t began_ms)
{
    assert_true(clock_now_ms() - began_ms < PATIENCE_MS);
    (void)poll(nullptr, 0, 1);
}

static int option_of(int descriptor, int level, int name)
{
    int value = -1;
    socklen_t bytes = sizeof value;
    (void)getsockopt(descriptor, level, name, &value, &bytes);
    return value;
}

static int allowance_of(struct pair pair)
{
    return option_of(pair.server, IPPROTO_TCP, TCP_NOTSENT_LOWAT);
}

static bool is_reset(struct pair pair)
{
    return poll(&(struct pollfd){.fd = pair.server}, 1, 0) > 0;
}

static size_t offer(int descriptor)
{
    ssize_t sent = send(descriptor, data, sizeof data, MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent > 0 ? (size_t)sent : 0;
}

// Returns the last one.
static struct pair connect_some(int count)
{
    for (int i = 0; i < count; i++) {
        struct sockaddr_storage remote;
        int client = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(client, (void *)&address, sizeof address), 0);
        pairs[pair_count] = (struct pair){client, seam_accept_client(listener, &remote)};
        socket_memory_add(pairs[pair_count++].server);
    }
    return pairs[pair_count - 1];
}

// Leaves 32 MiB to clients.
static int open_full_node(void **state)
{
    (void)state;
    socklen_t bytes = sizeof address;
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_set(MEMORY_DATA, MEMORY_BUDGET_MIN_BYTES);
    memory_set(MEMORY_WATCHES, 0);
    address = (struct sockaddr_in){.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    listener = socket(AF_INET, SOCK_STREAM, 0);
    return bind(listener, (void *)&address, bytes) != 0 || listen(listener, CROWD) != 0 ||
           getsockname(listener, (void *)&address, &bytes) != 0;
}

static int close_all(void **state)
{
    (void)state;
    while (pair_count > 0) {
        (void)close(pairs[--pair_count].client);
        socket_memory_close(pairs[pair_count].server);
    }
    UNTIL(memory_used(MEMORY_TRANSFERS) == 0 &&
          descriptors_used(DESCRIPTORS_CLOSING) == 0)
    {
    }
    return close(listener);
}

static void skip_without_buffer_locks(void)
{
    if (option_of(listener, SOL_SOCKET, BUFFER_LOCK) < 0) {
        skip();
    }
}

static void a_burst_stays_with_its_senders(void **state)
{
    (void)state;
    skip_without_buffer_locks();
    struct pair last = connect_some(CROWD);
    assert_true(offer(last.client) > 0);
    UNTIL(memory_used(MEMORY_TRANSFERS) > 0)
    {
    }
    assert_in_range(memory_used(MEMORY_TRANSFERS), 1, 32 * KIB);
    assert_int_not_equal(option_of(last.server, SOL_SOCKET, BUFFER_LOCK), 0);
}

static void an_upload_gets_a_large_window_beside_idle_connections(void **state)
{
    (void)state;
    skip_without_buffer_locks();
    struct pair last = connect_some(CROWD);
    assert_int_equal(option_of(pairs[0].server, SOL_SOCKET, SO_RCVBUF), 128 * KIB);
    UNTIL(recv(last.server, data, sizeof data, MSG_DONTWAIT) > 64L * KIB)
    {
        (void)offer(last.client);
    }
}

static void a_peer_gets_the_usual_buffer(void **state)
{
    (void)state;
    skip_without_buffer_locks();
    int server = connect_some(CROWD).server;
    socket_memory_remove(server);
    socket_memory_exempt(server);
    assert_int_equal(option_of(server, SOL_SOCKET, SO_RCVBUF), 128 * KIB);
    assert_int_equal(option_of(server, SOL_SOCKET, BUFFER_LOCK), 0);
}

static void a_closed_connection_lets_another_buffer_grow(void **state)
{
    (void)state;
    skip_without_buffer_locks();
    (void)connect_some(CROWD);
    socket_memory_remove(pairs[0].server);
    assert_int_equal(option_of(connect_some(1).server, SOL_SOCKET, BUFFER_LOCK), 0);
}

static void a_crowd_shrinks_no_allowance_below_its_queue(void **state)
{
    (void)state;
    struct pair slow = connect_some(1);
    struct pair idle = connect_some(1);
    UNTIL(allowance_of(idle) >= MIB && memory_used(MEMORY_TRANSFERS) > MIB / 2)
    {
        (void)offer(slow.server);
    }
    (void)connect_some(CROWD);
    UNTIL(allowance_of(idle) <= 64 * KIB)
    {
    }
    assert_true(allowance_of(slow) >= MIB);
}

static void stalled_readers_keep_half_of_the_memory(void **state)
{
    (void)state;
    struct pair idle = connect_some(1);
    (void)connect_some(PAIRS_MAX - 1);
    memory_set(MEMORY_WATCHES, MEMORY_CLIENTS_MIN_BYTES - MEMORY_OWN_BYTES);
    int reset_count = 0;
    UNTIL(reset_count > PAIRS_MAX / 2 &&
          memory_used(MEMORY_TRANSFERS) <= MEMORY_OWN_BYTES / 2)
    {
        reset_count = 0;
        for (int i = 1; i < PAIRS_MAX; i++) {
            (void)offer(pairs[i].server);
            reset_count += is_reset(pairs[i]);
        }
    }
    assert_true(reset_count < PAIRS_MAX - 1);
    assert_false(is_reset(idle));
}

static void output_counts_after_the_close_and_arrives_whole(void **state)
{
    (void)state;
    struct pair pair = connect_some(1);
    size_t bytes = 0;
    UNTIL(bytes >= MIB / 2)
    {
        bytes += offer(pair.server);
    }
    socket_memory_close(pair.server);
    pairs[0].server = -1;
    assert_int_equal(descriptors_used(DESCRIPTORS_CLOSING), 1);
    UNTIL(memory_used(MEMORY_TRANSFERS) > 0)
    {
    }
    for (ssize_t got = 0; (got = read(pair.client, data, sizeof data)) > 0;) {
        bytes -= (size_t)got;
    }
    assert_int_equal(bytes, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_full_node, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_burst_stays_with_its_senders),
        TEST(an_upload_gets_a_large_window_beside_idle_connections),
        TEST(a_peer_gets_the_usual_buffer),
        TEST(a_closed_connection_lets_another_buffer_grow),
        TEST(a_crowd_shrinks_no_allowance_below_its_queue),
        TEST(stalled_readers_keep_half_of_the_memory),
        TEST(output_counts_after_the_close_and_arrives_whole),
    };
    descriptors_set_pool(PAIRS_MAX);
    return socket_memory_start() != 0 ||
           cmocka_run_group_tests(tests, nullptr, nullptr) != 0;
}
