/* Advertised addresses, and the URLs that a client finds in etcd's member list. */
#include "etcd/api/member_urls.h"

#include "config/members.h"
#include "protocol/wire/announcement.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_setting_is_completed_by_the_inner_address(void **state)
{
    static const char *const ROWS[][2] = {
        {"localhost:8080", "http://localhost:8080"},
        {"kv.example", "http://kv.example:3000"},
        {"HTTPS://kv.example/", "https://kv.example:443"},
        {"https://10.0.0.1:1", "https://10.0.0.1:1"},
        {"[2001:DB8:0::1]", "http://[2001:db8::1]:3000"},
        {"", "http://n1:3000"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        char text[SETTINGS_TEXT_BYTES] = "http://n1:3000";
        members_advertise(ROWS[i][0], text);
        assert_string_equal(text, ROWS[i][1]);
    }
}

static void a_setting_that_no_client_can_use_is_refused(void **state)
{
    static const char *const ROWS[][2] = {
        {"0.0.0.0:1", "no client"}, {"[::]", "no client"},
        {"8080", "no host"},        {":8080", "its host"},
        {"http://", "no host"},     {"tcp://a:1", "tcp://"},
        {"ftp://a:1", "ftp://"},    {"http://a/b", "a path"},
        {"a:1,b:1", "one address"}, {"a:0", "port"},
        {"::1", "brackets"},        {"a b", "host name"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct advertised address;
        struct error error = {};
        if (advertised_read_setting(ROWS[i][0], true, &address, &error) ||
            strstr(error.text, ROWS[i][1]) == nullptr) {
            fail_msg("%s: %s", ROWS[i][0], error.text);
        }
    }
}

static void inner_addresses_that_do_not_fit_are_omitted(void **state)
{
    const struct announcement both = {.etcd = view_of_text("ab"),
                                      .inner_client = view_of_text("c")};
    uint8_t value[5];
    (void)state;
    assert_true(view_is_text(view_of(value, announcement_pack(&both, value, 4)), "ab"));
    struct cs_view packed = view_of(value, announcement_pack(&both, value, 5));
    assert_true(view_is_text(packed, "ab  c"));
    assert_true(view_is_text(announcement_unpack(packed).inner_client, "c"));
}

struct row {
    const char *authority;
    const char *local;
    const char *expected; // for the last member
};

static void check_rows(const struct settings_node *own,
                       const struct cluster_report *report,
                       const struct row *rows)
{
    for (; rows->authority != nullptr; rows++) {
        struct address local;
        struct error error;
        assert_true(address_read("", rows->local, &local, &error));
        const struct local_address arrival =
            local_address_of(view_of_text(rows->authority), 0, &local);
        const struct member_urls urls =
            member_urls_choose(own, &arrival, report, report->member_count - 1);
        assert_string_equal(urls.client, rows->expected);
    }
}

static void a_node_without_a_name_repeats_what_the_client_used(void **state)
{
    static const struct settings_node OWN = {.peer_advertise = "tcp://0.0.0.0:13",
                                             .etcd = "[::]:23"};
    struct cluster_report report = {.member_count = 1};
    (void)state;
    report.members[0].url = view_of_text("http://127.0.0.1:23");
    check_rows(
        &OWN, &report,
        (struct row[]){{"localhost:99", "10.0.0.1:23", "http://localhost:99"},
                       {"https://kv:99", "10.0.0.1:23", "http://kv:99"},
                       {"kv", "10.0.0.1:23", "http://kv:23"},
                       {"", "[fd00::1]:23", "http://[fd00::1]:23"},
                       {"0.0.0.0:23", "10.0.0.1:23", "http://10.0.0.1:23"},
                       {"#initially=[a:1;b:1]", "10.0.0.1:23", "http://10.0.0.1:23"},
                       {}});
    report.members[report.member_count++].url = view_of_text("http://127.0.0.1:24");
    check_rows(&OWN, &report,
               (struct row[]){{"kv:23", "10.0.0.1:23", "http://kv:24"},
                              {"localhost:23", "127.0.0.1:23", "http://127.0.0.1:24"},
                              {}});
}

static void an_advertised_url_yields_only_where_it_is_wrong(void **state)
{
    static const struct settings_node OWN = {.peer_advertise = "tcp://n1:13",
                                             .etcd = "0.0.0.0:23"};
    struct cluster_report report = {.member_count = 2};
    (void)state;
    report.members[0].url = view_of_text("http://localhost:1 http://n1:23 ");
    report.members[1].url = view_of_text("http://localhost:2 http://n2:23 ");
    check_rows(&OWN, &report,
               (struct row[]){{"localhost:1", "10.0.0.1:23", "http://localhost:2"},
                              {"n1:23", "10.0.0.1:23", "http://n2:23"},
                              {"10.0.0.1:23", "10.0.0.1:23", "http://n2:23"},
                              {}});
    report.members[1].url = view_of_text("https://kv.example:2 http://n2:23 ");
    check_rows(&OWN, &report,
               (struct row[]){{"N1:23", "10.0.0.1:23", "http://n2:23"},
                              {"balancer:23", "10.0.0.1:23", "https://kv.example:2"},
                              {}});
    report.members[1].url = view_of_text("http://127.0.0.1:23");
    check_rows(&OWN, &report, (struct row[]){{"n1:23", "10.0.0.1:23", ""}, {}});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_setting_is_completed_by_the_inner_address),
        cmocka_unit_test(a_setting_that_no_client_can_use_is_refused),
        cmocka_unit_test(inner_addresses_that_do_not_fit_are_omitted),
        cmocka_unit_test(a_node_without_a_name_repeats_what_the_client_used),
        cmocka_unit_test(an_advertised_url_yields_only_where_it_is_wrong),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
