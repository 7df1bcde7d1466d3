// The calls that a cut-off node makes gRPC itself repeat on another node (N5).
#include "unit/support/grpc_client.h"

#define CUT_OFF "consens: no leader can be reached from this node; use another one"

static void a_cut_off_node_lets_java_repeat_only_what_it_has_not_applied(void **state)
{
    (void)state;
    static const char JAVA[] = "user-agent=grpc-java-netty/1.70.0";
    static const struct {
        const char *fields, *error, *response;
    } CASES[] = {
        {JAVA, "etcdserver: request timed out",
         "1 fields 200 14 etcdserver: request timed out;"},
        {"user-agent=grpc-go/1.70.0", "there is no connection available",
         "3 fields 200 14 there is no connection available;"},
        {JAVA, "there is no connection available", "7 goaway 0;5 reset 7;"},
        {JAVA, CUT_OFF, "7 goaway 0;7 reset 7;"},
    };
    start(false);
    fake.is_held = true;
    for (uint32_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        put_call(2 * i + 1, CASES[i].fields, 1);
    }
    assert_string_equal(talk(), "");
    for (uint32_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        fake_end(TAILQ_FIRST(&thread_state.link->calls), ETCD_UNAVAILABLE,
                 CASES[i].error);
        assert_string_equal(talk(), CASES[i].response);
    }
}

static void put_list(uint32_t id)
{
    put_header(id, "/List", "");
    put_data(id, END, message_of(1, 1));
}

static void a_cut_off_node_disowns_its_newest_streamed_reads_but_no_write(void **state)
{
    (void)state;
    start(false);
    fake.is_held = true;
    put_list(1);
    put_call(3, "", 1);
    put_list(5);
    put_list(7);
    assert_string_equal(talk(), "");
    fake_end(TAILQ_FIRST(&thread_state.link->calls), ETCD_UNAVAILABLE, CUT_OFF);
    assert_string_equal(talk(), "3 goaway 0;1 reset 7;");
    assert_int_equal(fake.call_count, 1);
    fake_end(TAILQ_FIRST(&thread_state.link->calls), ETCD_OK, "");
    assert_string_equal(talk(), "3 fields 200 0;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cut_off_node_lets_java_repeat_only_what_it_has_not_applied),
        TEST(a_cut_off_node_disowns_its_newest_streamed_reads_but_no_write),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
