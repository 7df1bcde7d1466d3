// Requests over HTTP/2 that are not gRPC, with a fake of the JSON gateway.
#include "unit/support/grpc_client.h"

#include "base/log.h"
#include "net/http/connection.h"

static const uint8_t body[JSON_BODY_BYTES_MAX + 1];

static void put_request(uint32_t id, const char *path, const char *more, size_t bytes)
{
    char fields[256];
    (void)snprintf(fields, sizeof fields, "content-type=text/plain,%s", more);
    put_header(id, path, fields);
    put_data(id, END, view_of(body, bytes));
}

static void a_request_gets_its_reply_beside_grpc(void **state)
{
    (void)state;
    start(false);
    put_request(1, "/echo", "content-length=3", 3);
    put_call(3, "", 1);
    put_request(5, "/parts", ":method=HEAD", 0);
    assert_string_equal(talk(), "1 fields 200;5 fields 200;3 fields 200;"
                                "1 data 3;3 data 8;3 fields 0;");
    assert_int_equal(thread_state.stream_count, 0);
}

static void a_body_of_the_wrong_size_is_refused(void **state)
{
    (void)state;
    start(false);
    put_request(1, "/echo", "content-length=4", 3);
    put_request(3, "/echo", "content-length=2", 3);
    put_request(5, "/echo", "content-length=3,content-length=3", 3);
    put_request(7, "/health", "", 1);
    put_header(9, "/echo", "content-type=a,content-length=100001");
    put_header(11, "/echo", "content-type=a");
    assert_string_equal(talk(), "1 fields 400;3 fields 400;5 fields 400;7 fields 413;"
                                "9 fields 413;9 window 1073741824;");
    pass_time(LIMIT_GRPC_REQUEST_MS);
    assert_string_equal(talk(), "9 reset 0;11 fields 400;11 window 1073741824;");
    put_data(11, END, view_of(body, sizeof body));
    assert_string_equal(talk(), "");
    assert_int_equal(thread_state.stream_count, 0);
    assert_int_equal(fake_json.served_count, 0);
}

static void a_large_body_gets_its_window_with_its_memory(void **state)
{
    (void)state;
    start(false);
    put_header(1, "/echo", "content-type=a");
    put_data(1, 0, view_of(body, STREAM_WINDOW_BYTES));
    assert_string_equal(talk(), "1 window 34466;");
    assert_int_equal(thread_state.taken[QUOTA_RESERVED], sizeof body);
    put_data(1, 0, view_of(body, sizeof body - STREAM_WINDOW_BYTES));
    assert_string_equal(talk(), "1 fields 413;1 window 1073741824;");
    assert_int_equal(thread_state.taken[QUOTA_RESERVED], 0);
}

static void a_wanted_body_is_asked_for_once(void **state)
{
    (void)state;
    start(true);
    put_header(1, "/echo", "content-type=a,expect=100-continue");
    assert_string_equal(talk(), "1 fields 401;1 window 1073741824;");
    put_header(3, "/echo", "content-type=a,expect=100-Continue,authorization=good");
    assert_string_equal(talk(), "3 fields 100;");
    pass_time(SESSION_TICK_MS);
    assert_string_equal(talk(), "");
    put_data(3, END, view_of(body, 3));
    assert_string_equal(talk(), "3 fields 200;3 data 3;");
}

static void a_body_may_not_pause_unless_it_waits_behind_others(void **state)
{
    (void)state;
    start(false);
    put_header(1, "/echo", "content-type=a");
    put_header(3, "/echo", "content-type=a");
    for (int i = 0; i < 3; i++) {
        put_data(3, 0, view_of(body, 1));
        assert_string_equal(talk(), "");
        pass_time(CONNECTION_READ_PAUSE_MS - 1);
        assert_string_equal(talk(), "");
    }
    put_control(NGHTTP2_RST_STREAM, 3, NGHTTP2_CANCEL);
    pass_time(1);
    assert_string_equal(talk(), "1 fields 400;1 window 1073741824;");
}

static void an_unread_response_is_cut_off_but_none_that_waits(void **state)
{
    (void)state;
    start(false);
    put_request(1, "/parts", "", 0);
    (void)talk(); // spends its own window and the connection's
    put_request(3, "/parts", "", 0);
    put_request(5, "/parts", "", 0);
    (void)talk();
    for (int ms = 0; ms <= CONNECTION_WRITE_PAUSE_MS; ms += SESSION_TICK_MS) {
        put_control(NGHTTP2_WINDOW_UPDATE, 0, 1);
        assert_null(strstr(talk(), "reset"));
        pass_time(SESSION_TICK_MS);
    }
    assert_string_equal(talk(), "1 reset 2;");
    for (int ms = 0; ms <= 2 * CONNECTION_WRITE_PAUSE_MS; ms += SESSION_TICK_MS) {
        session.has_drained = true; // a slow reader of earlier frames
        pass_time(SESSION_TICK_MS);
    }
    assert_string_equal(talk(), "");
    assert_int_equal(thread_state.stream_count, 2);
}

static void health_checks_do_not_keep_a_stranger_connected(void **state)
{
    (void)state;
    start(true);
    pass_time(LIMIT_GRPC_STRANGER_MS - 1);
    put_request(1, "/health", "", 0);
    assert_string_equal(talk(), "1 fields 200;");
    pass_time(1);
    assert_string_equal(talk(), "1 goaway 0;");
    assert_true(session_is_over(&session));
}

static void requests_go_straight_to_the_engine(void **state)
{
    (void)state;
    enum { MANY = 10 * RIG_REQUESTS_MAX };
    start(false);
    fake_json.is_held = true;
    for (uint32_t id = 1; id < 2 * MANY; id += 2) {
        put_request(id, "/echo", "", 0);
    }
    assert_string_equal(talk(), "");
    assert_int_equal(fake_json.asking_count, MANY);
    put_control(NGHTTP2_RST_STREAM, 1, NGHTTP2_CANCEL);
    assert_string_equal(talk(), "");
    assert_int_equal(fake_json.asking_count, MANY - 1);
}

static void a_stranger_asks_in_turn_and_gets_no_window(void **state)
{
    (void)state;
    start(true);
    fake_json.is_held = true;
    put_request(1, "/health", "", 0);
    put_request(3, "/health", "", 0);
    put_header(5, "/echo", "content-type=a,content-length=100000");
    assert_string_equal(talk(), "");
    assert_int_equal(fake_json.asking_count, 1);
    fake_json.is_held = false;
    pass_time(SESSION_TICK_MS);
    assert_string_equal(talk(),
                        "1 fields 200;3 fields 200;5 fields 401;5 window 1073741824;");
    assert_false(session.is_trusted);
    put_header(7, "/echo", "content-type=a,content-length=100000,authorization=good");
    assert_string_equal(talk(), "7 window 34465;");
    assert_true(session.is_trusted);
}

static void parts_follow_the_reader_and_a_failure_resets(void **state)
{
    (void)state;
    start(false);
    put_request(1, "/parts?fail", "", 0);
    assert_string_equal(talk(), "1 reset 2;");
    put_request(3, "/parts", "", 0);
    send_unread();
    assert_int_equal(TAILQ_FIRST(&session.streams)->output.bytes, 2 * JSON_PART_BYTES);
    put_control(NGHTTP2_WINDOW_UPDATE, 0, MIB);
    put_control(NGHTTP2_WINDOW_UPDATE, 3, MIB);
    (void)talk();
    assert_int_equal(thread_state.stream_count, 0);
    assert_int_equal(nghttp2_session_get_remote_window_size(session.http2),
                     STREAM_WINDOW_BYTES + MIB - 3 * JSON_PART_BYTES);
}

static void a_stream_has_one_frame_for_each_part(void **state)
{
    (void)state;
    start(false);
    fake_json.part_count = 3;
    put_request(1, "/stream", "", 0);
    send_unread();
    assert_int_equal(fake_json.part_count, 2);
    assert_string_equal(talk(), "1 fields 200;1 data 2;1 data 2;1 data 2;");
    assert_int_equal(session.open_ended_count, 1);
    put_control(NGHTTP2_RST_STREAM, 1, NGHTTP2_CANCEL);
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_set(MEMORY_WATCHES, memory_for_clients());
    put_request(3, "/stream", "", 0);
    assert_string_equal(talk(), "3 fields 429;");
    memory_set(MEMORY_WATCHES, 0);
    memory_set_budget(0);
    assert_int_equal(fake_json.open_count, 0);
}

static void a_lost_certificate_ends_all_but_a_running_request(void **state)
{
    (void)state;
    start(false);
    fake_json.part_count = 1;
    put_request(1, "/stream", "", 0);
    (void)talk();
    put_request(3, "/parts", "", 0);
    send_unread();
    fake_json.is_held = true;
    put_request(5, "/echo", "", 0);
    put_header(7, "/echo", "content-type=a");
    send_unread();
    session_distrust(&session,
                     &(struct refusal){.status = CS_UNAUTHORIZED, .detail = "withdrawn"});
    assert_string_equal(
        talk(), "7 goaway 0;3 reset 2;7 fields 401;7 window 1073741824;1 data 5;");
    fake_json.is_held = false;
    pass_time(SESSION_TICK_MS);
    assert_string_equal(talk(), "7 reset 0;5 fields 200;");
    assert_true(session_is_over(&session));
}

static void a_health_check_is_served_while_grpc_is_withheld(void **state)
{
    (void)state;
    start(false);
    session.is_withheld = true;
    put_call(1, "", 1);
    send_unread();
    rig_settle(&session, &output);
    assert_int_equal(output.bytes + fake.request_count, 0);
    put_request(3, "/health", "", 0);
    assert_non_null(strstr(talk(), "3 fields 200;"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_gets_its_reply_beside_grpc),
        TEST(a_body_of_the_wrong_size_is_refused),
        TEST(a_large_body_gets_its_window_with_its_memory),
        TEST(a_wanted_body_is_asked_for_once),
        TEST(a_body_may_not_pause_unless_it_waits_behind_others),
        TEST(an_unread_response_is_cut_off_but_none_that_waits),
        TEST(health_checks_do_not_keep_a_stranger_connected),
        TEST(requests_go_straight_to_the_engine),
        TEST(a_stranger_asks_in_turn_and_gets_no_window),
        TEST(parts_follow_the_reader_and_a_failure_resets),
        TEST(a_stream_has_one_frame_for_each_part),
        TEST(a_lost_certificate_ends_all_but_a_running_request),
        TEST(a_health_check_is_served_while_grpc_is_withheld),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
