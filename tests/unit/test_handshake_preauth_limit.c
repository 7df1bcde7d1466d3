// also under: tsan
/*
 * The guard of a CURVE port, against connections that do not finish their handshake.
 */
#include "unit/support/curve_rig.h"

#include "front/zmq/internal.h"

#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

// The guard allows a 32nd of the open files.
enum { OPEN_FILES = 1024, STRANGERS_MAX = 33, GREETING_BYTES = 64 };

static const uint8_t GREETING[GREETING_BYTES] = {0xff, [9] = 0x7f, 3,   1,  'C',
                                                 'U',  'R',        'V', 'E'};

static int greet_with(struct curve_rig *rig, const char *frames, size_t count)
{
    uint8_t bytes[2 * GREETING_BYTES];
    memcpy(bytes, GREETING, GREETING_BYTES);
    memcpy(bytes + GREETING_BYTES, frames, count);
    return curve_rig_raw(rig, 1, bytes, GREETING_BYTES + count);
}

static void expect_refusal(struct curve_rig *rig, enum refusal_reason reason)
{
    CURVE_RIG_UNTIL(rig, curve_rig_refusals(rig, reason) > 0)
    for (int other = 0; other < REFUSAL_REASONS; other++) {
        assert_true(other == (int)reason || curve_rig_refusals(rig, other) == 0);
    }
    assert_int_equal(rig->taken_count, 0);
}

static void a_stranger_cannot_announce_a_large_frame(void **state)
{
    struct curve_rig *rig = *state;
    int raw = greet_with(rig, "\x06\0\0\0\0\0\x10\0\0", 9); // 1 MiB
    expect_refusal(rig, REFUSED_MALFORMED);
    CURVE_RIG_UNTIL(rig, curve_rig_has_ended(raw))
}

static void a_stranger_cannot_send_a_third_frame(void **state)
{
    struct curve_rig *rig = *state;
    int raw = greet_with(rig, "\x04\x01x\x04\x01y\x06", 7);
    expect_refusal(rig, REFUSED_MALFORMED);
    CURVE_RIG_UNTIL(rig, curve_rig_has_ended(raw))
}

static void another_protocol_is_reported(void **state)
{
    static const char request[] = "GET / HTTP/1.1\r\n\r\n";
    (void)curve_rig_raw(*state, 1, request, strlen(request));
    expect_refusal(*state, REFUSED_MALFORMED);
}

static void a_plain_client_is_reported(void **state)
{
    (void)curve_rig_connect(*state, -1);
    expect_refusal(*state, REFUSED_PLAIN);
}

static void a_plain_client_is_reported_if_it_names_its_mechanism(void **state)
{
    const uint8_t greeting[GREETING_BYTES] = {0xff, [9] = 0x7f, 3, 1, 'N', 'U', 'L', 'L'};
    (void)curve_rig_raw(*state, 1, greeting, sizeof greeting);
    expect_refusal(*state, REFUSED_PLAIN);
}

static void a_plain_client_is_reported_if_it_leaves_first(void **state)
{
    assert_int_equal(shutdown(curve_rig_raw(*state, 1, GREETING, 11), SHUT_WR), 0);
    expect_refusal(*state, REFUSED_PLAIN);
}

static void a_wrong_server_key_is_reported(void **state)
{
    struct curve_rig *rig = *state;
    rig->server = rig->users[1];
    (void)curve_rig_connect(rig, 0);
    expect_refusal(rig, REFUSED_SERVER_KEY);
}

static void a_probe_of_the_port_is_no_refusal(void **state)
{
    struct curve_rig *rig = *state;
    int raw = curve_rig_raw(rig, 1, "", 0);
    assert_int_equal(preauth_limit_count_strangers(), 1);
    assert_int_equal(shutdown(raw, SHUT_WR), 0);
    CURVE_RIG_UNTIL(rig, preauth_limit_count_strangers() == 0)
    for (int reason = 0; reason < REFUSAL_REASONS; reason++) {
        assert_int_equal(curve_rig_refusals(rig, reason), 0);
    }
}

static void a_crowded_address_displaces_only_its_own(void **state)
{
    struct curve_rig *rig = *state;
    int modest = curve_rig_raw(rig, 2, "", 0);
    int oldest = curve_rig_raw(rig, 1, "", 0);
    int newest = oldest;
    for (int i = 2; i < 3 * STRANGERS_MAX; i++) {
        newest = curve_rig_raw(rig, 1, GREETING, sizeof GREETING);
    }
    assert_int_equal(preauth_limit_count_strangers(), STRANGERS_MAX);
    assert_int_equal(curve_rig_refusals(rig, REFUSED_CROWDED), 2 * STRANGERS_MAX);
    assert_false(curve_rig_has_ended(modest));
    assert_false(curve_rig_has_ended(newest));
    CURVE_RIG_UNTIL(rig, curve_rig_has_ended(oldest))
    // A client of the crowded address still gets in.
    assert_int_equal(curve_rig_ask(rig, curve_rig_connect(rig, 0), 1, "get")->user, 0);
}

static void many_addresses_displace_the_oldest_stranger_but_no_client(void **state)
{
    struct curve_rig *rig = *state;
    void *silent = curve_rig_socket(rig, 0);
    void *monitor = curve_rig_monitor(rig, silent, ZMQ_EVENT_DISCONNECTED);
    assert_int_equal(zmq_connect(silent, rig->endpoint), 0);
    CURVE_RIG_UNTIL(rig, rig->judged_count > 0 && preauth_limit_count_strangers() == 0)
    int raws[STRANGERS_MAX + 1];
    for (int i = 0; i <= STRANGERS_MAX; i++) {
        raws[i] = curve_rig_raw(rig, (uint8_t)(i + 2), "", 0);
    }
    CURVE_RIG_UNTIL(rig, curve_rig_has_ended(raws[0]))
    for (int i = 1; i <= STRANGERS_MAX; i++) {
        assert_false(curve_rig_has_ended(raws[i]));
        (void)shutdown(raws[i], SHUT_WR);
    }
    CURVE_RIG_UNTIL(rig, preauth_limit_count_strangers() == 0)
    assert_int_equal(curve_rig_ask(rig, silent, 1, "get")->user, 0);
    assert_false(curve_rig_is_readable(monitor));
}

int main(void)
{
    struct rlimit files;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = OPEN_FILES;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    const struct CMUnitTest tests[] = {
        CURVE_RIG_TEST(a_stranger_cannot_announce_a_large_frame),
        CURVE_RIG_TEST(a_stranger_cannot_send_a_third_frame),
        CURVE_RIG_TEST(another_protocol_is_reported),
        CURVE_RIG_TEST(a_plain_client_is_reported),
        CURVE_RIG_TEST(a_plain_client_is_reported_if_it_names_its_mechanism),
        CURVE_RIG_TEST(a_plain_client_is_reported_if_it_leaves_first),
        CURVE_RIG_TEST(a_wrong_server_key_is_reported),
        CURVE_RIG_TEST(a_probe_of_the_port_is_no_refusal),
        CURVE_RIG_TEST(a_crowded_address_displaces_only_its_own),
        CURVE_RIG_TEST(many_addresses_displace_the_oldest_stranger_but_no_client),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
