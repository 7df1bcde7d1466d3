/* Watch events reach their lanes in one message for each mux, and equal ones share bytes. */
#include "base/limits/memory.h"
#include "front/zmq/fanout.h"

#include <setjmp.h>
#include <stdarg.h>
#include <zmq.h>

#include <cmocka.h>

#define ENDPOINT "inproc://fanout"

enum { LANES = 4 }; // they alternate between two muxes

static struct {
    void *context;
    void *router;
    struct mux_socket muxes[2];
    struct mux_stream lanes[LANES];
    struct client *senders[LANES];
    struct clients clients;
    struct fanout fanout;
} rig;

static void wake(void *owner)
{
    (void)owner;
}

static int set_up(void **state)
{
    (void)state;
    rig.context = zmq_ctx_new();
    rig.router = zmq_socket(rig.context, ZMQ_ROUTER);
    assert_int_equal(zmq_bind(rig.router, ENDPOINT), 0);
    clients_init(&rig.clients, false);
    mux_socket_init(&rig.muxes[0], -1, nullptr);
    mux_socket_init(&rig.muxes[1], -1, nullptr);
    for (int i = 0; i < LANES; i++) {
        uint8_t name[32];
        mux_stream_open(&rig.lanes[i], &rig.muxes[i % 2], wake, nullptr);
        assert_true(
            mux_stream_send(&rig.lanes[i], rig.context, ENDPOINT, view_of_text("?")));
        size_t bytes = (size_t)zmq_recv(rig.router, name, 16, 0);
        bytes += (size_t)zmq_recv(rig.router, name + bytes, 16, 0);
        rig.senders[i] = clients_get(&rig.clients, view_of(name, bytes));
        assert_int_equal(zmq_recv(rig.router, name, 1, 0), 1);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < LANES; i++) {
        mux_stream_close(&rig.lanes[i]);
    }
    mux_socket_fini(&rig.muxes[0]);
    mux_socket_fini(&rig.muxes[1]);
    clients_fini(&rig.clients);
    assert_int_equal(zmq_close(rig.router), 0);
    assert_int_equal(zmq_ctx_term(rig.context), 0);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
    return 0;
}

static void add(int mux_stream, uint64_t revision, const char *item)
{
    const struct response event = {.id = 100 + (uint64_t)mux_stream,
                                   .revision = revision,
                                   .event = WATCH_EVENT_CHANGES,
                                   .is_list = true,
                                   .list_count = 1,
                                   .result.value = view_of_text(item)};
    assert_true(clients_may_send_event(&rig.clients, rig.senders[mux_stream], 1));
    fanout_add(&rig.fanout, &(struct polled_socket){.handle = rig.router},
               rig.senders[mux_stream], &event);
}

static const void *expect(int mux_stream, uint64_t revision, const char *item)
{
    uint64_t id = 0;
    struct response event;
    mux_socket_receive(&rig.muxes[mux_stream % 2]);
    struct cs_view bytes = mux_stream_take(&rig.lanes[mux_stream], &id);
    assert_int_equal(bytes.bytes, sizeof event + strlen(item));
    memcpy(&event, bytes.data, sizeof event);
    assert_int_equal(id, 100 + mux_stream);
    assert_int_equal(event.revision, revision);
    assert_true(view_is_text(event.result.value, item));
    return bytes.data;
}

static void only_equal_events_share_their_bytes(void **state)
{
    (void)state;
    add(0, 7, "1");
    add(0, 8, "1");
    add(1, 7, "1");
    add(2, 7, "2");
    add(3, 7 + FANOUT_EVENTS, "2");
    fanout_flush(&rig.fanout, &(struct polled_socket){.handle = rig.router});
    assert_ptr_equal(expect(0, 7, "1"), expect(1, 7, "1"));
    (void)expect(0, 8, "1");
    (void)expect(2, 7, "2");
    (void)expect(3, 7 + FANOUT_EVENTS, "2");
}

static void a_mux_gets_one_message(void **state)
{
    (void)state;
    char byte = 0;
    for (int i = 0; i < LANES; i++) {
        add(i, 7, "1");
    }
    fanout_flush(&rig.fanout, &(struct polled_socket){.handle = rig.router});
    assert_int_equal(zmq_recv(rig.muxes[0].socket, &byte, 1, 0),
                     2 * sizeof(struct mux_stream_event));
    assert_int_equal(zmq_recv(rig.muxes[0].socket, &byte, 1, ZMQ_DONTWAIT), -1);
}

static void an_event_is_unread_until_its_own_lane_drops_it(void **state)
{
    (void)state;
    add(0, 7, "1");
    add(2, 7, "1");
    mux_stream_close(&rig.lanes[0]);
    fanout_flush(&rig.fanout, &(struct polled_socket){.handle = rig.router});
    mux_socket_receive(&rig.muxes[0]);
    assert_int_equal(rig.senders[0]->events->bytes, 0);
    assert_int_not_equal(rig.senders[2]->events->bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_equal_events_share_their_bytes, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_mux_gets_one_message, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_event_is_unread_until_its_own_lane_drops_it,
                                        set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
