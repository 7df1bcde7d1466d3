/*
 * The frames before a request, over a ROUTER: each form that a client or a proxy sends comes back
 * as it came, and others are refused.
 */
#include "front/zmq/envelope.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { FRAMES_MAX = 20 };

struct world {
    void *context;
    void *router;
    void *dealer;
    struct cs_buffer envelope;
};

static int set_up(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    world->context = zmq_ctx_new();
    world->router = zmq_socket(world->context, ZMQ_ROUTER);
    world->dealer = zmq_socket(world->context, ZMQ_DEALER);
    assert_int_equal(zmq_bind(world->router, "inproc://envelope"), 0);
    assert_int_equal(zmq_connect(world->dealer, "inproc://envelope"), 0);
    *state = world;
    return 0;
}

static int tear_down(void **state)
{
    struct world *world = *state;
    (void)zmq_close(world->dealer);
    (void)zmq_close(world->router);
    (void)zmq_ctx_term(world->context);
    buffer_fini(&world->envelope);
    free(world);
    return 0;
}

/* Sends the frames and a request; the ROUTER's end then has the envelope. */
static bool is_taken(struct world *world, const struct cs_view *frames, size_t count)
{
    zmq_msg_t message;
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(
            zmq_send(world->dealer, frames[i].data, frames[i].bytes, ZMQ_SNDMORE),
            frames[i].bytes);
    }
    assert_int_equal(zmq_send(world->dealer, "request", 7, 0), 7);
    (void)zmq_msg_init(&message);
    assert_true(zmq_msg_recv(&message, world->router, 0) > 0); // the routing id
    struct cs_buffer name = {0};
    buffer_append(&name, zmq_msg_data(&message), zmq_msg_size(&message));
    assert_true(zmq_msg_recv(&message, world->router, 0) >= 0);
    world->envelope.bytes = 0;
    bool is_whole = envelope_receive(NULL, world->router, &message, &world->envelope);
    assert_false(zmq_msg_more(&message));
    assert_int_equal(zmq_msg_size(&message), 7);
    (void)zmq_msg_close(&message);
    (void)zmq_send(world->router, name.data, name.bytes, ZMQ_SNDMORE);
    assert_true(envelope_send(world->router, view_of_buffer(&world->envelope)));
    assert_int_equal(zmq_send(world->router, "answer", 6, 0), 6);
    buffer_fini(&name);
    return is_whole;
}

/* The answer comes behind these frames. */
static void expect(struct world *world, const struct cs_view *frames, size_t count)
{
    static uint8_t bytes[2 * ENVELOPE_BYTES_MAX];
    uint64_t cost = 0;
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(zmq_recv(world->dealer, bytes, sizeof bytes, 0),
                         frames[i].bytes);
        assert_memory_equal(bytes, frames[i].data, frames[i].bytes);
        cost += ENVELOPE_FRAME_COST + frames[i].bytes;
    }
    assert_int_equal(zmq_recv(world->dealer, bytes, sizeof bytes, 0), 6);
    assert_memory_equal(bytes, "answer", 6);
    assert_int_equal(envelope_cost(view_of_buffer(&world->envelope)), cost);
}

#define TEXT(text) view_of(text, sizeof(text) - 1)

static void an_envelope_comes_back_as_it_came(void **state)
{
    struct world *world = *state;
    const struct {
        struct cs_view frames[4];
        size_t count;
    } rows[] = {
        {{TEXT("")}, 0},                                    // DEALER
        {{TEXT("")}, 1},                                    // REQ
        {{TEXT("\0\0\0\1"), TEXT("")}, 2},                  // REQ_CORRELATE
        {{TEXT("\0proxy"), TEXT("\0\0\0\1"), TEXT("")}, 3}, // and a proxy
        {{TEXT(""), TEXT("\0relay"), TEXT("")}, 3}, // a relay that is a REQ itself
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_true(is_taken(world, rows[i].frames, rows[i].count));
        expect(world, rows[i].frames, rows[i].count);
    }
}

static void an_envelope_has_at_most_16_frames_and_4_kib(void **state)
{
    struct world *world = *state;
    static uint8_t bytes[ENVELOPE_BYTES_MAX + 1];
    struct cs_view frames[FRAMES_MAX];
    for (size_t i = 0; i < FRAMES_MAX; i++) {
        frames[i] = view_of(bytes, ENVELOPE_BYTES_MAX / ENVELOPE_FRAMES_MAX);
    }
    frames[ENVELOPE_FRAMES_MAX] = TEXT("");
    assert_true(is_taken(world, frames, ENVELOPE_FRAMES_MAX + 1));
    expect(world, frames, ENVELOPE_FRAMES_MAX + 1);
    frames[0].bytes++;
    assert_false(is_taken(world, frames, ENVELOPE_FRAMES_MAX + 1));
    expect(world, frames, 0);
    for (size_t i = 0; i < FRAMES_MAX; i++) {
        frames[i] = view_of(bytes, 1);
    }
    frames[ENVELOPE_FRAMES_MAX + 1] = TEXT("");
    assert_false(is_taken(world, frames, ENVELOPE_FRAMES_MAX + 2));
    expect(world, frames, 0);
}

static void frames_without_an_empty_one_behind_them_are_refused(void **state)
{
    struct world *world = *state;
    const struct cs_view frames[] = {TEXT("a"), TEXT(""), TEXT("b")};
    assert_false(is_taken(world, frames, 1));
    expect(world, frames, 0);
    assert_false(is_taken(world, frames, 3));
    expect(world, frames, 2); // where the refusal finds its way back
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_envelope_comes_back_as_it_came),
        cmocka_unit_test(an_envelope_has_at_most_16_frames_and_4_kib),
        cmocka_unit_test(frames_without_an_empty_one_behind_them_are_refused),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
