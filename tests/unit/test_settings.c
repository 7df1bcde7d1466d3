#include "config/settings.h"

#include "base/error.h"
#include "base/limits.h"
#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

static struct settings settings;
static char error[ERROR_BYTES];

static int load(const struct settings_source *source)
{
    memset(&settings, 0, sizeof settings);
    error[0] = '\0';
    return settings_load(source, &settings, error, sizeof error);
}

static void assert_refused(const struct settings_source *source, const char *sentence)
{
    assert_int_equal(load(source), 2);
    assert_string_equal(error, sentence);
}

static void assert_directory(const struct settings_source *source, const char *directory)
{
    assert_int_equal(load(source), 0);
    assert_string_equal(settings.data_directory, directory);
}

static void environment_gives_each_port_a_directory(void **state)
{
    (void)state;
    assert_directory(&(struct settings_source){0}, "./consens-data");
    assert_directory(&(struct settings_source){.port = "4000"}, "./consens-data-4000");
    assert_directory(&(struct settings_source){.port = "3000"}, "./consens-data-3000");
    assert_directory(&(struct settings_source){.cluster = "http://localhost:4000"},
                     "./consens-data-3000");
    assert_directory(&(struct settings_source){.port = "4000", .data = "/x/y"}, "/x/y");
}

static void a_file_gives_each_node_a_directory(void **state)
{
    (void)state;
    scratch_write("one.cfg", "cluster\n    node\n        n1\n");
    assert_directory(&(struct settings_source){.file = "one.cfg"}, "./consens-data/n1");
    assert_directory(&(struct settings_source){.file = "one.cfg", .data = "d"}, "d/n1");
    scratch_write("two.cfg",
                  "cluster\n    node\n        n1\nserver\n    data = \"/x\"\n");
    assert_directory(&(struct settings_source){.file = "two.cfg"}, "/x/n1");
    assert_directory(&(struct settings_source){.file = "two.cfg", .data = "/y"}, "/y/n1");
}

static void a_file_without_nodes_leaves_them_to_the_environment(void **state)
{
    (void)state;
    scratch_write("server.cfg", "server\n    http\n        threads = 8\n");
    assert_directory(&(struct settings_source){.file = "server.cfg", .port = "4000"},
                     "./consens-data-4000");
    assert_int_equal(settings.http_threads, 8);
    assert_string_equal(settings.nodes[0].http, "127.0.0.1:4000");
    scratch_write("data.cfg", "server\n    data = \"/x\"\n");
    assert_directory(&(struct settings_source){.file = "data.cfg", .port = "4000"}, "/x");
}

static void a_file_with_nodes_and_cluster_or_port_are_refused(void **state)
{
    (void)state;
    scratch_write("one.cfg", "cluster\n    node\n        n1\n");
    assert_refused(
        &(struct settings_source){.file = "one.cfg", .port = "4000"},
        "one.cfg names the nodes of the cluster, and PORT is set too, which is "
        "ambiguous; unset PORT, or start without the file (--config, CONSENS_CONFIG)");
    assert_refused(
        &(struct settings_source){.file = "one.cfg", .cluster = "http://localhost:4000"},
        "one.cfg names the nodes of the cluster, and CLUSTER is set too, which is "
        "ambiguous; unset CLUSTER, or start without the file (--config, "
        "CONSENS_CONFIG)");
}

static void flags_beat_the_file(void **state)
{
    (void)state;
    scratch_write("log.cfg",
                  "server\n    log\n        durability = none\n        level = warn\n");
    struct settings_source source = {.file = "log.cfg"};
    assert_int_equal(load(&source), 0);
    assert_int_equal(settings.log_durability, SETTINGS_NONE);
    assert_int_equal(settings.log_level, LOG_LEVEL_WARN);
    source.durability = "interval:5ms";
    source.log_level = "debug";
    assert_int_equal(load(&source), 0);
    assert_int_equal(settings.log_durability, SETTINGS_INTERVAL);
    assert_int_equal(settings.log_interval_ms, 5);
    assert_int_equal(settings.log_level, LOG_LEVEL_DEBUG);
    source.durability = "sync";
    assert_int_equal(load(&source), 0);
    assert_int_equal(settings.log_durability, SETTINGS_SYNC);
    assert_int_equal(settings.log_interval_ms, 0);
}

static void the_etcd_port_raises_the_default_limits(void **state)
{
    (void)state;
    assert_int_equal(load(&(struct settings_source){0}), 0);
    assert_string_equal(settings.nodes[0].etcd, "");
    assert_int_equal(settings.limit_key_bytes, 1024);
    assert_int_equal(settings.limit_value_bytes, 1 << 20);
    assert_int_equal(settings.limit_history_bytes, 16 << 20);
    assert_int_equal(load(&(struct settings_source){.etcd = "[0::1]:2379"}), 0);
    assert_string_equal(settings.nodes[0].etcd, "[::1]:2379");
    assert_int_equal(settings.limit_key_bytes, 8192);
    assert_int_equal(settings.limit_value_bytes, LIMIT_VALUE_BYTES);
    assert_int_equal(settings.limit_history_bytes, 64 << 20);
    scratch_write("limits.cfg",
                  "server\n    limits\n        value = 1M\n        history = 16M\n");
    assert_int_equal(
        load(&(struct settings_source){.file = "limits.cfg", .etcd = "localhost:2379"}),
        0);
    assert_int_equal(settings.limit_value_bytes, 1 << 20);
    assert_int_equal(settings.limit_history_bytes, 16 << 20);
}

static void a_history_without_a_fixed_size_follows_the_retention(void **state)
{
    (void)state;
    static const struct {
        const char *limits;
        const char *etcd;
        uint64_t retention_ms;
        uint64_t bytes_max;
    } CASES[] = {
        {"memory = 600M", "localhost:2379", 86400000, 125 << 20},
        {"memory = 1M", "localhost:2379", 86400000, 64 << 20},
        {"memory = 600M", NULL, 86400000, 125 << 20},
        {"memory = 600M\n        retention = 1h", NULL, 3600000, 125 << 20},
        {"memory = 600M\n        retention = \"\"", NULL, 86400000, 125 << 20},
        {"memory = 600M\n        retention = 90d", "localhost:2379", 7776000000,
         125 << 20},
        {"memory = 600M\n        retention = 1m", "localhost:2379", 300000, 125 << 20},
        {"history = 8M\n        retention = 7d", NULL, 0, 8 << 20},
        {"history = 64M", "localhost:2379", 0, 64 << 20},
        {"history = 4G", "localhost:2379", 0, (uint64_t)4 << 30},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        char text[100];
        (void)snprintf(text, sizeof text, "server\n    limits\n        %s\n",
                       CASES[i].limits);
        scratch_write("limits.cfg", text);
        assert_int_equal(
            load(&(struct settings_source){.file = "limits.cfg", .etcd = CASES[i].etcd}),
            0);
        assert_int_equal(settings.history_retention_ms, CASES[i].retention_ms);
        assert_int_equal(settings.history_bytes_max, CASES[i].bytes_max);
    }
}

static void the_etcd_port_follows_the_rules_of_all_ports(void **state)
{
    (void)state;
    scratch_write("etcd.cfg",
                  "cluster\n    node\n        n1\n            etcd = 127.0.0.2:2379\n"
                  "        n2\n            http = 127.0.0.1:4000\n");
    assert_int_equal(load(&(struct settings_source){.file = "etcd.cfg", .node = "n1"}),
                     0);
    assert_non_null(strstr(settings.own_hosts, "127.0.0.2"));
    static const struct {
        struct settings_source source;
        const char *error;
    } CASES[] = {
        {{.etcd = "2379"}, "--etcd: \"2379\" is invalid"},
        {{.etcd = "0.0.0.0:2379"}, "etcd listens on 0.0.0.0:2379, which other machines"},
        {{.etcd = "localhost:23000"}, "client and etcd have the same port 23000"},
        {{.file = "etcd.cfg", .node = "n1", .etcd = "[::]:2379"},
         "other machines can reach"},
        {{.file = "etcd.cfg", .node = "n2", .etcd = "127.0.0.2:2379"},
         "its etcd has port 2379, which is the etcd of node n1"},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        assert_int_equal(load(&CASES[i].source), 2);
        assert_non_null(strstr(error, CASES[i].error));
    }
}

static void unusable_flags_are_named(void **state)
{
    (void)state;
    assert_refused(
        &(struct settings_source){.durability = "fast"},
        "--durability: \"fast\" is invalid: expected sync, interval:TIME (1ms to 10s) "
        "or none");
    assert_refused(
        &(struct settings_source){.log_level = "loud"},
        "--log-level: \"loud\" is invalid: expected error, warn, info or debug");
    assert_refused(&(struct settings_source){.data = ""},
                   "--data: \"\" is invalid: expected 1 to 1023 characters, "
                   "without double quotes or control characters");
}

static void join_is_true_or_false_and_needs_others(void **state)
{
    (void)state;
    struct settings_source source = {.cluster = "http://localhost:4000", .join = "true"};
    assert_int_equal(load(&source), 0);
    assert_true(settings.is_join);
    source.join = "1";
    assert_int_equal(load(&source), 0);
    assert_true(settings.is_join);
    source.join = "false";
    assert_int_equal(load(&source), 0);
    assert_false(settings.is_join);
    source.join = "0";
    assert_int_equal(load(&source), 0);
    assert_false(settings.is_join);
    source.join = "True";
    assert_int_equal(load(&source), 0);
    assert_true(settings.is_join);
    source.join = "FALSE";
    assert_int_equal(load(&source), 0);
    assert_false(settings.is_join);
    source.join = "yes";
    assert_refused(&source,
                   "JOIN=yes is invalid: expected true, false, only or a member's URL");
    assert_refused(
        &(struct settings_source){.join = "true"},
        "JOIN=true, but this node is alone and has no cluster to join; pass a member's "
        "address as --join=URL, name the other "
        "nodes in CLUSTER or in the file, or unset JOIN");
}

static void a_named_node_gets_no_directory_inside_that_of_another(void **state)
{
    (void)state;
    struct settings_source source = {.node = "n3",
                                     .http = "localhost:5000",
                                     .join = "http://localhost:3000"};
    const struct settings_source alone = {.node = "n4", .http = "localhost:6000"};
    assert_directory(&source, "./consens-data-n3/n3"); // the other may start later
    assert_int_equal(mkdir("consens-data", 0700), 0);
    assert_directory(&alone, "./consens-data/n4");
    scratch_write("consens-data/superblock", "");
    assert_directory(&source, "./consens-data-n3/n3");
    assert_directory(&alone, "./consens-data-n4/n4");

    assert_int_equal(mkdir("consens-data-n3", 0700), 0);
    assert_int_equal(mkdir("consens-data/n3", 0700), 0); // as 0.10.0 has left it
    assert_directory(&source, "./consens-data/n3");

    assert_int_equal(rmdir("consens-data/n3"), 0);
    assert_int_equal(unlink("consens-data/superblock"), 0);
    assert_int_equal(rmdir("consens-data"), 0);
    source.join = NULL;
    assert_directory(&source, "./consens-data-n3/n3");
    assert_int_equal(rmdir("consens-data-n3"), 0);
}

static void a_new_node_needs_only_flags(void **state)
{
    (void)state;
    const struct settings_source good = {.node = "n4",
                                         .http = "localhost:6000",
                                         .join = "HTTP://localhost:3000/",
                                         .is_replica = true};
    assert_directory(&good, "./consens-data-n4/n4");
    assert_string_equal(settings.join_url, "http://localhost:3000");
    assert_string_equal(settings.own_written.peer_advertise, "tcp://127.0.0.1:16000");
    assert_true(settings.is_join && settings.is_replica);
    assert_directory(&(struct settings_source){.node = "127.0.0.1:4000",
                                               .http = "127.0.0.1:4500",
                                               .data = "old"},
                     "old");

    const struct {
        struct settings_source source;
        const char *part;
    } cases[] = {
        {{.http = "localhost:6000"}, "add --node NAME"},
        {{.node = "../x", .http = "localhost:6000"}, "cannot be the name"},
        {{.node = "n4", .http = "6000"}, "--http: \"6000\" is invalid"},
        {{.node = "n4", .http = "localhost:6000", .port = "6000"}, "combined with PORT"},
        {{.node = "n4", .http = "0.0.0.0:6000"}, "has no secret"},
        {{.node = "n4",
          .http = "0.0.0.0:6000",
          .secret = "s",
          .join = "https://localhost:3000"},
         "cannot connect to tcp://0.0.0.0:16000"},
        {{.join = "https://localhost:3000"}, "needs the cluster's secret"},
        {{.join = "tcp://localhost:3000"}, "expected the HTTP address of a member"},
        {{.is_replica = true}, "--replica needs --join"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(load(&cases[i].source), 2);
        assert_non_null(strstr(error, cases[i].part));
    }
}

static void errors_of_the_file_come_with_its_name(void **state)
{
    (void)state;
    scratch_write("three.cfg", "server\n    http\n        thread = 5\n");
    assert_refused(&(struct settings_source){.file = "three.cfg"},
                   "three.cfg:3: unknown key \"thread\" in server/http; did you mean "
                   "\"threads\"?");
    assert_refused(&(struct settings_source){.file = "no/such.cfg"},
                   "no/such.cfg: the configuration file cannot be read (No such file or "
                   "directory); check the path and its permissions");
}

static void an_empty_file_is_told_from_one_without_nodes(void **state)
{
    (void)state;
    struct settings_source source = {.file = "empty.cfg"};
    scratch_write("empty.cfg", "\n");
    assert_int_equal(load(&source), 0); // the nodes may come from CLUSTER and PORT
    assert_true(settings.is_file_blank);
    source.node = "n1";
    assert_refused(&source,
                   "--node n1 (or CONSENS_NODE), but empty.cfg is empty; add the "
                   "nodes to it");
    scratch_write("empty.cfg", "server\n");
    assert_refused(&source, "--node n1 (or CONSENS_NODE), but empty.cfg names no nodes; "
                            "add the nodes to it");
    source.node = NULL;
    assert_int_equal(load(&source), 0);
    assert_false(settings.is_file_blank);
}

static void a_short_buffer_cuts_the_sentence(void **state)
{
    (void)state;
    const struct settings_source source = {.join = "yes"};
    struct settings before;
    memset(&before, 0x5a, sizeof before);
    memcpy(&settings, &before, sizeof before);
    assert_int_equal(settings_load(&source, &settings, error, 9), 2);
    assert_string_equal(error, "JOIN=yes");
    assert_memory_equal(&settings, &before, sizeof before); // untouched on an error
}

static void step_trace_is_off_unless_a_file_is_named(void **state)
{
    (void)state;
    char name[1025];
    struct settings_source source = {0};
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    assert_string_equal(settings.step_trace, "");
    memset(name, 'x', sizeof name);
    name[1023] = '\0';
    source.step_trace = name;
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    assert_string_equal(settings.step_trace, name);
    name[1023] = 'x';
    name[1024] = '\0';
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 2);
    assert_string_equal(
        error,
        "CONSENS_TRACE is invalid: expected a file name of at most 1023 characters");
}

static void variables_are_read_and_empty_ones_are_not_set(void **state)
{
    (void)state;
    static struct settings_environment environment;
    struct settings_source source = {0};
    static const char *const NAMES[] = {"CONSENS_CONFIG", "CONSENS_NODE", "CLUSTER",
                                        "PORT",           "JOIN",         "CONSENS_NODES",
                                        "CONSENS_TRACE"};
    for (size_t i = 0; i < 7; i++) {
        assert_int_equal(setenv(NAMES[i], NAMES[i], 1), 0);
    }
    settings_source_from_environment(&environment, &source);
    assert_string_equal(source.file, "CONSENS_CONFIG");
    assert_string_equal(source.node, "CONSENS_NODE");
    assert_string_equal(source.cluster, "CLUSTER");
    assert_string_equal(source.port, "PORT");
    assert_string_equal(source.join, "JOIN");
    assert_string_equal(source.nodes, "CONSENS_NODES");
    assert_string_equal(source.step_trace, "CONSENS_TRACE");
    assert_null(source.durability);
    assert_null(source.log_level);
    for (size_t i = 0; i < 7; i++) {
        assert_int_equal(setenv(NAMES[i], "", 1), 0);
    }
    settings_source_from_environment(&environment, &source);
    assert_null(source.file);
    assert_null(source.node);
    assert_null(source.cluster);
    assert_null(source.port);
    assert_null(source.join);
    assert_null(source.nodes);
    assert_null(source.step_trace);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(environment_gives_each_port_a_directory),
        cmocka_unit_test(a_file_gives_each_node_a_directory),
        cmocka_unit_test(a_file_without_nodes_leaves_them_to_the_environment),
        cmocka_unit_test(a_file_with_nodes_and_cluster_or_port_are_refused),
        cmocka_unit_test(flags_beat_the_file),
        cmocka_unit_test(the_etcd_port_raises_the_default_limits),
        cmocka_unit_test(a_history_without_a_fixed_size_follows_the_retention),
        cmocka_unit_test(the_etcd_port_follows_the_rules_of_all_ports),
        cmocka_unit_test(unusable_flags_are_named),
        cmocka_unit_test(join_is_true_or_false_and_needs_others),
        cmocka_unit_test(a_named_node_gets_no_directory_inside_that_of_another),
        cmocka_unit_test(a_new_node_needs_only_flags),
        cmocka_unit_test(errors_of_the_file_come_with_its_name),
        cmocka_unit_test(an_empty_file_is_told_from_one_without_nodes),
        cmocka_unit_test(a_short_buffer_cuts_the_sentence),
        cmocka_unit_test(step_trace_is_off_unless_a_file_is_named),
        cmocka_unit_test(variables_are_read_and_empty_ones_are_not_set),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
