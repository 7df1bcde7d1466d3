// also under: tsan
// The gRPC transport with a fake of etcd's calls. The test writes frames, and reads a transcript.
#include "base/limits/descriptors.h"
#include "etcd/grpc/grpc.h"

#include "base/clock.h"
#include "base/log.h"
#include "etcd/grpc/node_quotas.h"
#include "net/http/h2_connection.h"
#include "unit/support/grpc_client.h"

#include <poll.h>
#include <sys/socket.h>

enum { SOON_MS = 20000 };

/* ---- one connection ---- */

static void a_call_has_header_message_and_trailers(void **state)
{
    (void)state;
    start(false);
    put_header(1, "/Put",
               "hasleader=true,grpc-timeout=1500001u,token=abc,authorization=a");
    put_data(1, 0, view_of(message_of(3, 0).data, 2));
    assert_string_equal(talk(), "");
    put_data(1, END, view_of(message_of(3, 0).data + 2, 8));
    put_frame(NGHTTP2_PING, 0, 0, view_of("\0\0\0\0\0\0\0\7", 8));
    assert_string_equal(talk(), "0 ping 7;1 fields 200;1 data 10;1 fields 0;");
    assert_true(fake_caller.needs_leader);
    assert_int_equal(fake_caller.timeout_ms, 1501);
    assert_int_equal(fake_caller.token.bytes, 3);
    assert_int_equal(thread_state.stream_count, 0);
}

static void a_bad_request_gets_only_trailers(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        const char *more;
        const char data[8];
        size_t bytes;
        const char *fields;
    } CASES[] = {
        {"/Nothing", "", "", 5, "200 identity 12 unknown method /Nothing"},
        {"/Put", ":method=GET", "", 5, "405 3 a gRPC call must be a POST"},
        {"/Put", "content-type=application/grpc-web", "", 5, "415 3 a gRPC call"},
        {"/Put", "grpc-timeout=123456789S", "", 5, "200 13 grpc-timeout is malformed"},
        {"/Put", "", "\1", 5, "200 identity 12 compressed messages"},
        {"/Put", "", "\0\0\x20\0\1", 5,
         "200 8 grpc: received message larger than max (2097153 vs. 2097152)"},
        {"/Put", "", "\0\0\0\0\1\xff", 6, "200 13 grpc: error unmarshalling"},
        {"/Put", "", "", 0, "200 13 the request ends"},
        {"/Watch", "", "", 4, "200 13 the request ends"},
    };
    start(false);
    uint32_t id = 1;
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++, id += 2) {
        put_header(id, CASES[i].path, CASES[i].more);
        put_data(id, END, view_of(CASES[i].data, CASES[i].bytes));
        assert_non_null(strstr(talk(), CASES[i].fields));
    }
    char many[4 * 512 + 1] = "";
    for (size_t i = 0; i < 512; i++) {
        memcpy(many + 4 * i, "a=b,", 5);
    }
    put_header(id, "/Put", many);
    assert_string_equal(
        talk(),
        "19 fields 200 8 the request's metadata is larger than 16384 bytes;19 reset 0;");
    assert_int_equal(fake.request_count, 0);
}

static void large_requests_take_turns_with_their_memory(void **state)
{
    (void)state;
    start(false);
    struct cs_view message = message_of(MIB, 1);
    uint32_t count = LIMIT_GRPC_CONNECTION_INPUT_BYTES / MIB; // one too many
    for (uint32_t id = 1; id < 2 * count; id += 2) {
        put_header(id, "/Put", "");
        put_data(id, 0, view_of(message.data, STREAM_WINDOW_BYTES));
    }
    assert_non_null(strstr(talk(), "29 window 983052;"));
    assert_null(strstr((const char *)transcript.data, "31 window"));
    put_data(
        1, END,
        view_of(message.data + STREAM_WINDOW_BYTES, message.bytes - STREAM_WINDOW_BYTES));
    assert_string_equal(talk(), "1 fields 200;31 window 983052;1 data 8;1 fields 0;");
    pass_time(LIMIT_GRPC_REQUEST_MS);
    assert_non_null(strstr(talk(), "3 fields 200 4 the request has not arrived"));
    assert_int_equal(thread_state.taken[QUOTA_RESERVED], 0);
}

static void a_stream_of_requests_pauses_while_its_call_is_busy(void **state)
{
    (void)state;
    start(false);
    fake.is_held = true;
    put_header(1, "/Renew", "");
    for (int i = 0; i < 6; i++) {
        put_data(1, 0, message_of(10000, 1));
    }
    assert_string_equal(talk(), "");
    assert_int_equal(fake.request_count, RIG_BUSY_REQUESTS);
    pass_time(LIMIT_GRPC_REQUEST_MS);
    fake.is_held = false;
    assert_string_equal(talk(), "1 window 60060;1 fields 200;1 data 48;");
    put_data(1, END, view_of("", 0));
    assert_string_equal(talk(), "1 fields 0;");
}

static void an_unread_watch_holds_back_only_its_own_link(void **state)
{
    (void)state;
    start(false);
    put_control(NGHTTP2_WINDOW_UPDATE, 0, 100 * MIB);
    put_header(1, "/Watch", "");
    for (int i = 0; i < 3; i++) {
        put_data(1, 0, message_of(1, MIB));
    }
    (void)talk();
    assert_int_equal(fake.echo_count, 1);
    put_call(3, "", 1);
    assert_string_equal(talk(), "3 fields 200;3 data 8;3 fields 0;");
    put_control(NGHTTP2_WINDOW_UPDATE, 1, 10 * MIB);
    (void)talk();
    assert_int_equal(fake.echo_count, 4);
    put_control(NGHTTP2_RST_STREAM, 1, NGHTTP2_CANCEL);
    assert_string_equal(talk(), "");
    assert_int_equal(fake.link_count, 1);
}

static void unread_output_holds_back_new_calls_but_no_watch(void **state)
{
    (void)state;
    start(false);
    uint32_t id = 1;
    for (; id < 2 * (LIMIT_GRPC_UNSENT_BYTES / MIB + 1); id += 2) {
        put_call(id, "", MIB);
        send_unread();
    }
    assert_int_equal(fake.request_count, LIMIT_GRPC_UNSENT_BYTES / MIB);
    put_control(NGHTTP2_RST_STREAM, 1, NGHTTP2_CANCEL);
    send_unread();
    assert_int_equal(fake.request_count, LIMIT_GRPC_UNSENT_BYTES / MIB + 1);
    fake.echo_count = 0;
    thread_state.lasting_bytes += state_share_bytes(); // of other connections
    put_header(id, "/Watch", "");
    put_data(id, 0, message_of(1, 1));
    send_unread();
    assert_int_equal(fake.echo_count, 1);
    thread_state.lasting_bytes -= state_share_bytes();
}

static void a_stranger_gets_no_link_and_no_window_until_it_is_known(void **state)
{
    (void)state;
    start(true);
    fake.is_held = true;
    struct cs_view start_of_large = view_of(message_of(MIB, 1).data, 100);
    put_header(1, "/Watch", "token=bad");
    put_header(3, "/Put", "token=bad");
    put_data(3, 0, start_of_large);
    assert_string_equal(talk(), "");
    assert_int_equal(fake.link_count, 1);
    fake.is_held = false;
    assert_non_null(strstr(talk(), "1 fields 200 16 %20100%25 bad%0A;"));
    put_header(5, "/Login", "");
    put_data(5, 0, start_of_large);
    assert_non_null(strstr(talk(), "5 fields 200 3 etcdserver: request is too large;"));
    assert_int_equal(thread_state.strangers_bytes, thread_state.memory_bytes);
    put_header(7, "/Watch", "authorization=good");
    assert_string_equal(talk(), "");
    assert_int_equal(fake.link_count, 2);
    assert_int_equal(thread_state.strangers_bytes, 0);
    pass_time((uint64_t)2 * LIMIT_GRPC_STRANGER_MS);
    assert_string_equal(talk(), "");
}

static void open_streams_leave_room_for_calls(void **state)
{
    (void)state;
    enum { STREAMS = 6 * LIMIT_GRPC_CALLS }; // more than the credit for frames
    start(false);
    uint32_t id = 1;
    while (id < 2 * STREAMS) {
        put_header(id, id % 4 == 1 ? "/Watch" : "/Renew", "");
        id += 2;
        if (id % LIMIT_GRPC_CALLS == 1) {
            assert_string_equal(talk(), "");
            assert_true(session.streams_max >= id / 2 + LIMIT_GRPC_CALLS / 2);
        }
    }
    put_call(id, "", 1);
    assert_non_null(strstr(talk(), " fields 0;"));
    for (id = 1; id < 2 * STREAMS; id += 2) {
        put_control(NGHTTP2_RST_STREAM, id, NGHTTP2_CANCEL);
    }
    assert_string_equal(talk(), "");
    assert_int_equal(memory_used(MEMORY_CONNECTIONS), SESSION_BYTES);
}

static void without_memory_a_stream_is_refused_and_a_call_is_served(void **state)
{
    (void)state;
    start(false);
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_set(MEMORY_WATCHES, memory_room_for_watches());
    put_header(1, "/Watch", "");
    assert_non_null(strstr(talk(), "1 fields 200 8 consens: this node has no memory"));
    put_call(3, "", 1);
    assert_non_null(strstr(talk(), "3 fields 0;"));
    memory_set(MEMORY_WATCHES, 0);
    memory_set_budget(0);
}

static void a_stranger_has_little_time(void **state)
{
    (void)state;
    start(true);
    put_header(1, "/Renew", "");
    (void)talk();
    pass_time(LIMIT_GRPC_STRANGER_MS);
    assert_string_equal(talk(), "1 goaway 0;");
    pass_time(5000);
    assert_true(session.is_broken);
}

static void a_stream_that_refuses_its_watches_stays_that_of_a_stranger(void **state)
{
    (void)state;
    start(true);
    put_header(1, "/Watch", "token=expired");
    put_data(1, 0, message_of(1, 1));
    assert_string_equal(talk(), "1 fields 200;1 data 8;");
    put_data(1, 0, view_of(message_of(MIB, 1).data, 100));
    assert_string_equal(talk(), "");
    assert_int_equal(session.reserved_bytes, 0);
    assert_int_equal(session.open_ended_count, 0);
    assert_int_equal(fake.link_count, 1);
    assert_int_equal(thread_state.strangers_bytes, thread_state.memory_bytes);
    pass_time(LIMIT_GRPC_STRANGER_MS);
    assert_string_equal(talk(), "1 goaway 0;");
    pass_time(5000);
    assert_true(session.is_broken);
}

static void a_call_behind_goaway_does_not_run(void **state)
{
    (void)state;
    start(false);
    fake.is_held = true;
    put_call(1, "", 1);
    put_call(3, "grpc-timeout=1S", 1);
    put_header(5, "/Watch", "");
    send_unread();
    session_distrust(&session,
                     &(struct refusal){.status = CS_UNAUTHORIZED, .detail = "withdrawn"});
    put_call(7, "", 1);
    assert_string_equal(talk(), "5 goaway 0;5 fields 200 16 withdrawn;5 reset 0;");
    assert_int_equal(fake.request_count, 2);
    pass_time(1000);
    assert_string_equal(talk(), "3 fields 200 4 context deadline exceeded;");
    fake.is_held = false;
    assert_string_equal(talk(), "1 fields 200;1 data 8;1 fields 0;");
    assert_true(session_is_over(&session));
}

static void a_client_that_may_have_a_new_certificate_can_resume(void **state)
{
    (void)state;
    start(false);
    put_header(1, "/Watch", "");
    send_unread();
    session_distrust(&session,
                     &(struct refusal){.status = CS_TIMED_OUT, .detail = "expired"});
    assert_string_equal(talk(), "1 goaway 0;1 fields 200 14 expired;1 reset 0;");
}

static void a_node_that_stops_lets_the_client_repeat_a_login(void **state)
{
    (void)state;
    start(false);
    fake.is_held = true;
    put_header(1, "/Login", "");
    put_data(1, END, message_of(1, 1));
    put_call(3, "", 1);
    send_unread();
    session_stop(&session);
    assert_string_equal(
        talk(), "3 goaway 0;1 reset 7;3 fields 200 14 etcdserver: request timed out;");
}

static void a_stranger_can_cancel_all_calls_but_not_endlessly(void **state)
{
    (void)state;
    start(true);
    uint32_t id = 1;
    for (int round = 0; round < 3; round++) {
        assert_false(session.is_broken);
        for (int i = 0; i < LIMIT_GRPC_CALLS - 1; i++, id += 2) {
            put_call(id, "", 1);
            put_control(NGHTTP2_RST_STREAM, id, NGHTTP2_CANCEL);
        }
        assert_string_equal(talk(), round < 2 ? "" : "8191 goaway 11;");
    }
    assert_true(session.is_broken);
    assert_int_equal(fake.request_count, 0);
}

/* ---- the threads ---- */

static void a_thread_may_fill_a_quota_but_yields_to_one_that_waits(void **state)
{
    (void)state;
    struct node_quotas quotas = {.thread_count = 2};
    struct thread_state busy = {.quotas = &quotas};
    struct thread_state other = {.quotas = &quotas};
    assert_true(node_quotas_take(&busy, QUOTA_ASKING, 4, true));
    assert_false(node_quotas_must_wake(&busy));
    assert_false(node_quotas_take(&busy, QUOTA_ASKING, 1, false));
    assert_false(node_quotas_take(&other, QUOTA_ASKING, 1, false));
    node_quotas_release(&busy, QUOTA_ASKING, 2);
    assert_false(node_quotas_take(&busy, QUOTA_ASKING, 1, true));
    assert_true(node_quotas_must_wake(&busy));
    node_quotas_withdraw(&other);
    assert_true(node_quotas_take(&other, QUOTA_ASKING, 1, true));
    assert_true(node_quotas_take(&busy, QUOTA_ASKING, 1, true));
    assert_int_equal(quotas.taken[QUOTA_ASKING], 4);
}

// Hands over a connection that has sent `frames`.
static int connect_to(struct grpc *grpc)
{
    int ends[2];
    struct h2_connection *channel = calloc(1, sizeof *channel);
    assert_non_null(channel);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    channel->descriptor = ends[0];
    buffer_append(&channel->input, PREFACE, sizeof PREFACE - 1);
    buffer_append(&channel->input, frames.data, frames.bytes);
    frames.bytes = 0;
    grpc_take(grpc, channel);
    return ends[1];
}

// Reads at least `bytes`, or up to the end.
static void read_from(int client, size_t bytes)
{
    for (ssize_t got = 1; got > 0 && output.bytes < bytes;) {
        assert_int_equal(
            poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, SOON_MS), 1);
        got = read(client, buffer_extend(&output, MIB), MIB);
        output.bytes -= MIB - (got > 0 ? (size_t)got : 0);
    }
}

static const char *read_to_end(int client)
{
    read_from(client, SIZE_MAX);
    (void)close(client);
    nghttp2_hd_inflate_del(inflater);
    assert_int_equal(nghttp2_hd_inflate_new(&inflater), 0);
    return transcribe();
}

static void await_requests(uint32_t count)
{
    for (int i = 0; i < SOON_MS && fake.request_count < count; i++) {
        (void)poll(nullptr, 0, 1);
    }
    assert_int_equal(fake.request_count, count);
}

static void the_threads_replace_strangers_drain_and_stop(void **state)
{
    (void)state;
    static struct progress progress;
    fake.is_secure = true;
    descriptors_set_pool(2);
    struct grpc *grpc = grpc_start(&(struct grpc_setup){.fronts = &fake_fronts,
                                                        .progress = &progress,
                                                        .thread_count = 3,
                                                        .has_strangers = true});
    assert_non_null(grpc);
    // The response is larger than the socket's buffer.
    put_control(NGHTTP2_WINDOW_UPDATE, 0, 2 * MIB);
    put_call(1, "token=good", MIB);
    put_control(NGHTTP2_WINDOW_UPDATE, 1, 2 * MIB);
    int reader = connect_to(grpc);
    int stranger = connect_to(grpc);
    assert_int_equal(poll(&(struct pollfd){.fd = stranger, .events = POLLIN}, 1, SOON_MS),
                     1);
    read_from(reader, MIB / 4);
    struct cs_buffer start_of_response = output;
    output = (struct cs_buffer){};
    fake.is_held = true;
    put_call(1, "token=good", 1);
    int writer = connect_to(grpc);
    assert_string_equal(read_to_end(stranger), "0 goaway 0;");
    await_requests(2);

    grpc_drain(grpc);
    assert_string_equal(read_to_end(connect_to(grpc)), "");
    buffer_fini(&output);
    output = start_of_response;
    assert_non_null(strstr(read_to_end(reader), "1 data 9;1 fields 0;"));
    grpc_stop(grpc);
    assert_string_equal(read_to_end(writer),
                        "1 goaway 0;1 fields 200 14 etcdserver: request timed out;");
    grpc_destroy(&grpc);
    assert_int_equal(fake.link_count + fake.call_count, 0);
}

static void the_largest_stranger_is_closed_at_their_limit_of_memory(void **state)
{
    (void)state;
    static struct progress progress;
    fake.is_secure = true;
    descriptors_set_pool(LIMIT_OPEN_FILES);
    struct grpc *grpc = grpc_start(&(struct grpc_setup){.fronts = &fake_fronts,
                                                        .progress = &progress,
                                                        .thread_count = 3,
                                                        .has_strangers = true});
    assert_non_null(grpc);
    static const size_t PERCENTS[] = {30, 45, 30};
    struct cs_view incomplete = view_of(message_of(60000, 1).data, 60000);
    int clients[3];
    for (size_t i = 0; i < 3; i++) {
        for (uint32_t id = 1;
             frames.bytes < LIMIT_GRPC_STRANGERS_BYTES / 100 * PERCENTS[i]; id += 2) {
            put_header(id, "/Put", "");
            put_data(id, 0, incomplete);
        }
        clients[i] = connect_to(grpc);
    }
    assert_string_equal(read_to_end(clients[1]), "");
    grpc_stop(grpc);
    assert_non_null(strstr(read_to_end(clients[0]), ";1 reset 7;"));
    assert_non_null(strstr(read_to_end(clients[2]), ";1 reset 7;"));
    grpc_destroy(&grpc);
}

#define REFUSED "8 etcdserver: too many requests;"

static void put_read(uint32_t id, int64_t bytes)
{
    put_header(id, "/Get", "");
    put_data(id, END, message_of(1, bytes));
}

static void near_the_budget_a_burst_loses_only_large_reads(void **state)
{
    (void)state;
    enum { READS = 8, LAST = 2 * READS + 1 };
    start(false);
    memory_set_budget(MEMORY_FIXED_BYTES + MEMORY_CLIENTS_MIN_BYTES);
    uint64_t taken_bytes = 0;
    memory_count(MEMORY_TRANSFERS, &taken_bytes, memory_room(MEMORY_TRANSFERS) - MIB);
    for (uint32_t id = 1; id < LAST; id += 2) {
        put_read(id, MIB);
    }
    put_read(LAST, 1);
    put_call(LAST + 2, "", MIB);
    const char *said = talk();
    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    memory_set_budget(0);
    assert_non_null(strstr(said, "7 fields 200;9 fields 200 " REFUSED));
    assert_non_null(
        strstr(said, "15 fields 200 " REFUSED "17 fields 200;19 fields 200;"));
}

static void beyond_the_budget_a_connection_loses_its_reads_first(void **state)
{
    (void)state;
    enum { READS = 12 };
    static struct progress progress;
    fake.is_secure = false;
    descriptors_set_pool(LIMIT_OPEN_FILES);
    memory_set_budget(MEMORY_FIXED_BYTES + MEMORY_CLIENTS_MIN_BYTES);
    struct grpc *grpc = grpc_start(&(struct grpc_setup){.fronts = &fake_fronts,
                                                        .progress = &progress,
                                                        .thread_count = 2});
    assert_non_null(grpc);
    put_header(1, "/Watch", "");
    for (uint32_t i = 1; i <= READS; i++) {
        put_read(1 + 2 * i, MIB);
    }
    put_call(3 + 2 * READS, "", MIB);
    int client = connect_to(grpc);
    for (int i = 0;
         i < SOON_MS && memory_used(MEMORY_TRANSFERS) < (uint64_t)(READS + 1) * MIB;
         i++) {
        (void)poll(nullptr, 0, 1);
    }
    uint64_t taken_bytes = 0; // by another front
    memory_count(MEMORY_TRANSFERS, &taken_bytes,
                 memory_room(MEMORY_TRANSFERS) + 3 * MIB / 2);
    for (int i = 0; i < SOON_MS && memory_excess() > 0; i++) {
        (void)poll(nullptr, 0, 1);
    }
    memory_count(MEMORY_TRANSFERS, &taken_bytes, 0);
    grpc_stop(grpc);
    memory_set_budget(0);
    const char *said = read_to_end(client);
    grpc_destroy(&grpc);
    assert_non_null(strstr(said, ";25 fields " REFUSED));
    assert_non_null(strstr(said, ";23 fields " REFUSED));
    assert_null(strstr(said, ";21 fields " REFUSED));
    assert_null(strstr(said, ";27 fields " REFUSED));
    assert_non_null(strstr(said, ";1 fields 200 14 etcdserver: server stopped;"));
}

static void
a_call_that_a_stopping_node_has_not_served_is_refused_after_goaway(void **state)
{
    (void)state;
    start(false);
    fake.is_held = true;
    put_call(1, "", 1);
    put_header(3, "/Renew", "");
    assert_string_equal(talk(), "");
    struct etcd_call *call = nullptr;
    TAILQ_FOREACH(call, &thread_state.link->calls, links)
    {
        fake_end(call, ETCD_UNAVAILABLE, "etcdserver: server stopped");
    }
    assert_string_equal(
        talk(),
        "3 goaway 0;1 reset 7;3 fields 200 14 etcdserver: server stopped;3 reset 0;");
}

static void a_cut_off_node_greets_a_client_late(void **state)
{
    (void)state;
    enum { SILENT_MS = 400 };
    static struct progress progress;
    descriptors_set_pool(1);
    fake.is_cut_off = true;
    struct grpc *grpc =
        grpc_start(&(struct grpc_setup){.fronts = &fake_fronts, .progress = &progress});
    assert_non_null(grpc);
    put_call(1, "", 1);
    uint64_t began_ms = clock_now_ms();
    int client = connect_to(grpc);
    assert_int_equal(poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, SOON_MS),
                     1);
    assert_true(clock_now_ms() >= began_ms + SILENT_MS);
    await_requests(1);
    grpc_stop(grpc);
    assert_non_null(strstr(read_to_end(client), "1 fields 0;"));
    grpc_destroy(&grpc);
    fake.is_cut_off = false;
}

static void a_node_that_catches_up_greets_no_client_and_sends_others_away(void **state)
{
    (void)state;
    enum { SILENT_MS = 100 };
    static struct progress progress = {.is_catching_up = true};
    descriptors_set_pool(1);
    struct grpc *grpc =
        grpc_start(&(struct grpc_setup){.fronts = &fake_fronts, .progress = &progress});
    assert_non_null(grpc);
    put_call(1, "", 1);
    int client = connect_to(grpc);
    assert_int_equal(poll(&(struct pollfd){.fd = client, .events = POLLIN}, 1, SILENT_MS),
                     0);
    progress.is_catching_up = false;
    await_requests(1);
    progress.is_catching_up = true;
    const char *seen = read_to_end(client);
    assert_non_null(strstr(seen, "1 fields 0;"));
    assert_non_null(strstr(seen, "1 goaway 0;"));
    client = connect_to(grpc);
    grpc_stop(grpc);
    assert_string_equal(read_to_end(client), "");
    grpc_destroy(&grpc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_call_has_header_message_and_trailers),
        TEST(a_bad_request_gets_only_trailers),
        TEST(a_call_that_a_stopping_node_has_not_served_is_refused_after_goaway),
        TEST(a_cut_off_node_greets_a_client_late),
        TEST(a_node_that_catches_up_greets_no_client_and_sends_others_away),
        TEST(large_requests_take_turns_with_their_memory),
        TEST(a_stream_of_requests_pauses_while_its_call_is_busy),
        TEST(an_unread_watch_holds_back_only_its_own_link),
        TEST(unread_output_holds_back_new_calls_but_no_watch),
        TEST(a_stranger_gets_no_link_and_no_window_until_it_is_known),
        TEST(open_streams_leave_room_for_calls),
        TEST(without_memory_a_stream_is_refused_and_a_call_is_served),
        TEST(a_stranger_has_little_time),
        TEST(a_stream_that_refuses_its_watches_stays_that_of_a_stranger),
        TEST(a_call_behind_goaway_does_not_run),
        TEST(a_client_that_may_have_a_new_certificate_can_resume),
        TEST(a_node_that_stops_lets_the_client_repeat_a_login),
        TEST(a_stranger_can_cancel_all_calls_but_not_endlessly),
        TEST(the_largest_stranger_is_closed_at_their_limit_of_memory),
        TEST(near_the_budget_a_burst_loses_only_large_reads),
        TEST(beyond_the_budget_a_connection_loses_its_reads_first),
        TEST(the_threads_replace_strangers_drain_and_stop),
        cmocka_unit_test(a_thread_may_fill_a_quota_but_yields_to_one_that_waits),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
