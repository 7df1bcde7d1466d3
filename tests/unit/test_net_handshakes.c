// also under: tsan
// The listener's handshakes, with small limits. The test plays the workers.
#include "net/http/handshakes.h"

#include "base/clock.h"
#include "base/log.h"
#include "net/crypto/keyring.h"
#include "net/http/listen.h"
#include "net/http/listener.h"
#include "unit/support/scratch.h"
#include "unit/support/taken.h"
#include "unit/support/tls_rig.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define HEAD "GET / HTTP/1.1\r\n\r\n"

enum { SHORT_MS = 50, NEVER_MS = 1000000, PLACES = 4, CLIENTS_MAX = 16 };

static struct settings settings;
static struct certificates *certificates;
static struct listener_limits limits;
static struct listener *listener;
static uint32_t port;
static SSL *clients[CLIENTS_MAX];
static size_t client_count;

static int set_up(void **state)
{
    (void)state;
    struct error error;
    tls_rig_settings(&settings);
    certificates = certificates_open(&settings, clock_wall_s(), &error);
    limits = (struct listener_limits){.connections = CLIENTS_MAX,
                                      .address_share = CLIENTS_MAX,
                                      .handshakes = PLACES,
                                      .stalled_ms = NEVER_MS,
                                      .handshake_ms = NEVER_MS,
                                      .idle_ms = NEVER_MS,
                                      .first_head_ms = NEVER_MS,
                                      .later_head_ms = NEVER_MS,
                                      .closing_ms = NEVER_MS,
                                      .partial_bytes = 1000000};
    return 0;
}

static void start(void)
{
    struct error error;
    int listening = listen_open("127.0.0.1:0", &error);
    port = listen_port(listening);
    const struct ports ports = {
        .count = 1,
        .items = {{listening, {.allows_tls = certificates != nullptr}}}};
    listener = listener_start(&ports, &limits, certificates, &TAKERS);
    assert_non_null(listener);
}

static int tear_down(void **state)
{
    (void)state;
    taken_stop(&listener);
    while (client_count > 0) {
        tls_rig_drop(clients[--client_count]);
    }
    certificates_close(&certificates);
    keyring_close(&settings.keyring);
    return 0;
}

static bool is_readable(const SSL *client, int wait_ms)
{
    struct pollfd polled = {.fd = SSL_get_wfd(client), .events = POLLIN};
    return poll(&polled, 1, wait_ms) == 1;
}

// Sends the first message of a handshake from 127.0.0.HOST.
static SSL *greet(uint32_t host)
{
    SSL *client = tls_rig_client("cluster", nullptr);
    int descriptor = tls_rig_connect(port, host);
    clients[client_count++] = client;
    SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new_socket(descriptor, BIO_NOCLOSE));
    assert_int_equal(SSL_connect(client), -1);
    assert_true(SSL_set_rfd(client, descriptor));
    return client;
}

static SSL *begin(uint32_t host)
{
    SSL *client = greet(host);
    assert_true(is_readable(client, TLS_RIG_PATIENCE_MS));
    return client;
}

static void serve(void)
{
    for (int i = 0; i < TLS_RIG_PATIENCE_MS && atomic_load(&taken.count) == 0; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_true(atomic_load(&taken.count) > 0);
    struct connection *connection = taken_pop();
    assert_memory_equal(connection->input.data, HEAD, strlen(HEAD));
    connection->is_stranger = false;
    connection_end_request(connection);
    listener_keep(listener, connection);
}

static void expect_served(SSL *client)
{
    assert_int_equal(SSL_write(client, HEAD, strlen(HEAD)), strlen(HEAD));
    serve();
}

static void expect_closed(const SSL *client)
{
    char ignored[4096];
    do {
        assert_true(is_readable(client, TLS_RIG_PATIENCE_MS));
    } while (read(SSL_get_rfd(client), ignored, sizeof ignored) > 0);
}

static void a_handshake_has_a_deadline(void **state)
{
    (void)state;
    limits.handshake_ms = SHORT_MS;
    start();
    expect_closed(greet(1));
}

static void further_handshakes_wait_while_requests_go_on(void **state)
{
    (void)state;
    start();
    SSL *established = greet(1);
    expect_served(established);
    SSL *first = begin(1);
    for (int i = 1; i < PLACES; i++) {
        (void)begin(1);
    }
    SSL *waiting = greet(1);
    expect_served(established);
    assert_false(is_readable(waiting, SHORT_MS));
    expect_served(first);
    expect_served(waiting);
}

static void a_crowd_displaces_old_handshakes_while_many_stall(void **state)
{
    (void)state;
    enum { GRACE_MS = 100000 };
    uint64_t now_ms = clock_now_ms();
    struct handshakes all = {.count_max = 2,
                             .count = 2,
                             .grace_ms = GRACE_MS,
                             .finished_ms = now_ms};
    struct connection old = {.handshake.since_ms = now_ms - 12ULL * GRACE_MS};
    struct connection young = {.handshake = {.since_ms = now_ms, .is_excess = true}};
    struct connection waiting = {};
    assert_true(handshakes_init(&all));
    TAILQ_INSERT_TAIL(&all.lists[PHASE_BEGUN], &old, handshake.links);
    TAILQ_INSERT_TAIL(&all.lists[PHASE_BEGUN], &young, handshake.links);
    handshakes_add(&all, &waiting, true);
    for (uint32_t i = 0; i < handshakes_share(&all); i++) {
        assert_null(handshakes_find_stalled(&all));
        handshakes_note_stalled(&all);
    }
    assert_ptr_equal(handshakes_find_stalled(&all), &old);
    old.handshake.since_ms += GRACE_MS;
    assert_null(handshakes_find_stalled(&all));

    // A crowd that has most of the places displaces only its own.
    all.count = all.count_max = 4;
    old.handshake.since_ms -= GRACE_MS;
    young.handshake.since_ms -= GRACE_MS;
    assert_ptr_equal(handshakes_find_stalled(&all), &young);
    handshakes_fini(&all);
}

static void a_stalled_handshake_yields_its_place(void **state)
{
    (void)state;
    limits.handshakes = 1;
    limits.stalled_ms = SHORT_MS;
    start();
    const SSL *stalled = begin(1);
    expect_served(greet(1));
    expect_closed(stalled);
}

static void a_crowded_address_leaves_places_to_others(void **state)
{
    (void)state;
    limits.address_share = 1;
    start();
    for (int i = 1; i < PLACES; i++) {
        (void)begin(2);
    }
    const SSL *waiting = greet(2);
    assert_false(is_readable(waiting, SHORT_MS));
    expect_served(greet(3));
    assert_false(is_readable(waiting, 0));
}

static void no_request_stays_inside_openssl(void **state)
{
    (void)state;
    int is_corked = 1;
    start();
    SSL *client = greet(1);
    int descriptor = SSL_get_wfd(client);
    expect_served(client);
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &is_corked, sizeof is_corked);
    assert_int_equal(SSL_write(client, HEAD, strlen(HEAD)), strlen(HEAD));
    assert_int_equal(SSL_write(client, HEAD, strlen(HEAD)), strlen(HEAD));
    is_corked = 0;
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &is_corked, sizeof is_corked);
    serve();
    serve();
}

static void a_partial_record_counts_as_a_partial_head(void **state)
{
    (void)state;
    static const char HEADER[] = {0x17, 3, 3, 1, 0};
    limits.partial_bytes = TLS_RECORD_BYTES;
    start();
    for (size_t bytes = 4; bytes <= sizeof HEADER; bytes++) {
        SSL *client = greet(1);
        expect_served(client);
        assert_int_equal(write(SSL_get_wfd(client), HEADER, bytes), bytes);
        expect_closed(client);
    }
}

static void connections_without_a_request_share_a_limit_of_memory(void **state)
{
    (void)state;
    limits.partial_bytes = TLS_STATE_BYTES; // for one
    start();
    SSL *proven = greet(1);
    expect_served(proven);
    SSL *first = greet(1);
    assert_int_equal(SSL_connect(first), 1);
    assert_int_equal(SSL_connect(greet(1)), 1);
    expect_closed(first);
    expect_served(proven);
}

static void the_newest_begins_next_once_the_oldest_has_waited_long(void **state)
{
    (void)state;
    struct handshakes all = {.count_max = PLACES, .grace_ms = NEVER_MS};
    struct connection waiting[2] = {};
    assert_true(handshakes_init(&all));
    handshakes_add(&all, &waiting[0], false);
    handshakes_add(&all, &waiting[1], false);
    assert_ptr_equal(handshakes_find_next(&all), &waiting[0]);
    all.grace_ms = 0;
    assert_ptr_equal(handshakes_find_next(&all), &waiting[1]);
    handshakes_fini(&all);
}

static void a_crowd_is_patient_with_itself_until_many_stall(void **state)
{
    (void)state;
    enum { GRACE_MS = 100000 };
    struct handshakes all = {.count_max = 2, .count = 2, .grace_ms = GRACE_MS};
    struct connection begun[2] = {};
    struct connection waiting[2] = {};
    assert_true(handshakes_init(&all));
    for (int i = 0; i < 2; i++) {
        begun[i].handshake.since_ms = clock_now_ms() - GRACE_MS;
        begun[i].handshake.is_excess = i == 1;
        TAILQ_INSERT_TAIL(&all.lists[PHASE_BEGUN], &begun[i], handshake.links);
    }
    handshakes_add(&all, &waiting[0], true);
    assert_null(handshakes_find_stalled(&all));
    handshakes_add(&all, &waiting[1], false);
    assert_ptr_equal(handshakes_find_stalled(&all), &begun[1]);
    handshakes_remove(&all, &waiting[1]);
    for (uint32_t i = 0; i < handshakes_share(&all); i++) {
        assert_null(handshakes_find_stalled(&all));
        handshakes_note_stalled(&all);
    }
    assert_ptr_equal(handshakes_find_stalled(&all), &begun[1]);
    handshakes_fini(&all);
}

static int set_up_pool(void **state)
{
    int result = set_up(state);
    limits.handshake_threads = 3;
    return result;
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, set_up, tear_down),                            \
    {                                                                                    \
        #name "_with_a_pool", name, set_up_pool, tear_down, nullptr                      \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_handshake_has_a_deadline),
        TEST(further_handshakes_wait_while_requests_go_on),
        cmocka_unit_test(a_crowd_is_patient_with_itself_until_many_stall),
        cmocka_unit_test(a_crowd_displaces_old_handshakes_while_many_stall),
        TEST(a_stalled_handshake_yields_its_place),
        TEST(a_crowded_address_leaves_places_to_others),
        TEST(no_request_stays_inside_openssl),
        TEST(a_partial_record_counts_as_a_partial_head),
        TEST(connections_without_a_request_share_a_limit_of_memory),
        cmocka_unit_test(the_newest_begins_next_once_the_oldest_has_waited_long),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
