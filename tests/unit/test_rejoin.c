#include "config/rejoin.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

static struct settings settings;
static struct error text;

static void load(struct settings_source source)
{
    assert_int_equal(settings_load(&source, &settings, text.text, sizeof text.text), 0);
}

static void
expect_advice(const struct rejoin_contact *contacts, uint32_t count, const char *part)
{
    assert_true(rejoin_explain(&settings, contacts, count, &text));
    assert_non_null(strstr(text.text, part));
}

static void a_url_or_another_node_prevents_founding(void **state)
{
    (void)state;
    scratch_write("bare.cfg", "server\n    join = 1\n");
    scratch_write("url.cfg", "server\n    join = http://localhost:4000/\n");
    load((struct settings_source){.file = "bare.cfg"});
    assert_true(rejoin_is_missing(&settings));
    load((struct settings_source){.cluster = "http://localhost:4000"});
    assert_false(rejoin_is_missing(&settings));
    load((struct settings_source){.file = "url.cfg"});
    assert_false(rejoin_is_missing(&settings));
    load((struct settings_source){.file = "url.cfg", .join = "true"});
    assert_string_equal(settings.join_url, "http://localhost:4000");
    load((struct settings_source){.file = "url.cfg", .join = "http://localhost:5000"});
    assert_string_equal(settings.join_url, "http://localhost:5000");
    load((struct settings_source){.file = "url.cfg", .join = "false"});
    assert_true(rejoin_is_missing(&settings) && !settings.is_join);
}

static void the_advice_names_a_url_that_this_node_reaches(void **state)
{
    (void)state;
    const struct rejoin_contact contacts[] = {
        {"n2", "", ""},
        {"n3", "http://127.0.0.1:3000", "tcp://kv3.example.org:13000"},
        {"n4", "http://kv4.example.org:3000", "tcp://kv4.example.org:13000"},
    };
    load((struct settings_source){.node = "n1", .http = "localhost:3000"});
    assert_false(rejoin_explain(&settings, contacts, 1, &text));
    expect_advice(contacts, 2,
                  "cluster/node/n3 with the lines http = 127.0.0.1:3000 and peer = "
                  "tcp://kv3.example.org:13000 and restart it with --node n1 --join");
    expect_advice(contacts, 3, " --join=http://kv4.example.org:3000 ");
    expect_advice(contacts, 3, " JOIN=http://kv4.example.org:3000 ");
    expect_advice(contacts, 3, " join = http://kv4.example.org:3000 ");
}

static void with_own_certificates_the_advice_lists_a_member(void **state)
{
    (void)state;
    const struct rejoin_contact contact = {"127.0.0.1:4000", "https://127.0.0.1:4000",
                                           "tcp://127.0.0.1:14000"};
    scratch_write("tls.cfg",
                  "server\n    tls\n        certificate = c\n        key = k\n");
    load((struct settings_source){.secret = "s"});
    expect_advice(&contact, 1, " --join=https://127.0.0.1:4000 ");
    load((struct settings_source){.file = "tls.cfg", .secret = "s"});
    expect_advice(&contact, 1, "CLUSTER=http://127.0.0.1:4000 and JOIN=true");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_url_or_another_node_prevents_founding),
        cmocka_unit_test(the_advice_names_a_url_that_this_node_reaches),
        cmocka_unit_test(with_own_certificates_the_advice_lists_a_member),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
