#define _GNU_SOURCE // RTLD_NEXT
#include "config/machine.h"

#include "base/error.h"
#include "unit/support/name_server.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

static struct settings settings;

// The seat of the machine among the nodes a, b and c, or the negative result.
static int find(const char *machine_name, const char *a, const char *b, const char *c)
{
    const char *const hosts[] = {a, b, c};
    settings = (struct settings){.node_count = 3};
    for (int i = 0; i < 3; i++) {
        settings.nodes[i].name[0] = (char)('a' + i);
        (void)snprintf(settings.nodes[i].peer_advertise, SETTINGS_TEXT_BYTES,
                       "tcp://%s:13000", hosts[i]);
    }
    return machine_find_node(&settings, machine_name) ? (int)settings.node_index : -1;
}

static void a_host_fits_with_or_without_its_domain(void **state)
{
    (void)state;
    assert_int_equal(find("KV2", "kv1.test", "kv2.test", "kv22.test"), 1);
    assert_int_equal(find("kv2.test", "kv1", "kv", "kv2"), 2);
    assert_int_equal(find("kv.west.test", "kv.east.test", "kv.west.test", "[::1]"), 1);
    assert_int_equal(find("kv", "kv.east.test", "kv.west.test", "[::1]"), -1);
}

static void a_host_counts_more_than_the_name_of_a_node(void **state)
{
    (void)state;
    assert_int_equal(find("b", "b.test", "127.0.0.1", "[::1]"), 0);
    assert_int_equal(find("b", "127.0.0.1", "127.0.0.1", "[::1]"), 1);
}

static void an_address_of_the_machine_counts_last(void **state)
{
    (void)state;
    moving_host_ip = "127.0.1.1";
    assert_int_equal(find("x", "127.0.0.1", "127.0.0.1", MOVING_HOST), 2);
    assert_int_equal(find("x", MOVING_HOST, "127.0.0.1", MOVING_HOST), -1);
    assert_int_equal(find("", "127.0.0.1", "127.0.0.1", "[::1]"), -1);
    assert_false(settings.is_name_unknown);
}

static void a_name_server_may_be_the_reason_for_no_match(void **state)
{
    (void)state;
    moving_host_ip = nullptr;
    assert_int_equal(find("x", "127.0.0.1", "127.0.0.1", MOVING_HOST), -1);
    assert_true(settings.is_name_unknown);
}

static void own_hosts_has_names_as_written_and_as_resolved(void **state)
{
    (void)state;
    const struct settings_source source = {.file = "a.cfg"};
    char error[ERROR_BYTES];
    char name[SETTINGS_TEXT_BYTES];
    moving_host_ip = "192.0.2.1";
    scratch_write("a.cfg",
                  "cluster\n    secret = s\n    node\n        n1\n"
                  "            http = \"0.0.0.0:3000\"\n"
                  "            peer-advertise = \"tcp://" MOVING_HOST ":13000\"\n"
                  "server\n    http\n        names = \"kv.test localhost\"\n");
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    machine_read_name(name);
    assert_ptr_equal(strstr(settings.own_hosts, MOVING_HOST " kv.test localhost "),
                     settings.own_hosts);
    assert_non_null(strstr(settings.own_hosts, " 127.0.0.1 [::1] 192.0.2.1"));
    assert_non_null(strstr(settings.own_hosts, name));
    assert_null(strstr(settings.own_hosts, "0.0.0.0"));
}

static void only_the_names_of_listeners_must_resolve(void **state)
{
    (void)state;
    struct settings_source source = {.file = "a.cfg", .data = "."};
    char error[ERROR_BYTES];
    moving_host_ip = nullptr;
    scratch_write("a.cfg",
                  "cluster\n    secret = s\n    node\n        listens\n"
                  "            http = \"" MOVING_HOST ":3000\"\n"
                  "        tells\n            http = \"0.0.0.0:4000\"\n"
                  "            peer-advertise = \"tcp://" MOVING_HOST ":14000\"\n");
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 69);
    // Without --node, the directory shows which node has run on this machine.
    assert_int_equal(mkdir("tells", 0700), 0);
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    assert_string_equal(settings.nodes[settings.node_index].peer_advertise,
                        "tcp://" MOVING_HOST ":14000");
    assert_int_equal(mkdir("listens", 0700), 0);
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 69);
    source.node = "tells";
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    source.node = "listens";
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 69);
    assert_int_equal(rmdir("tells") + rmdir("listens"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_host_fits_with_or_without_its_domain),
        cmocka_unit_test(a_host_counts_more_than_the_name_of_a_node),
        cmocka_unit_test(an_address_of_the_machine_counts_last),
        cmocka_unit_test(a_name_server_may_be_the_reason_for_no_match),
        cmocka_unit_test(own_hosts_has_names_as_written_and_as_resolved),
        cmocka_unit_test(only_the_names_of_listeners_must_resolve),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
