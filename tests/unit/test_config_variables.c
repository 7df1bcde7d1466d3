#define _GNU_SOURCE // syscall
#include "config/variables.h"

#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

enum { VARIABLES_MAX = 8, ENTRY_BYTES = 512 };

static struct settings settings;
static struct error error;
static const char *host_name = "kv-1";

int gethostname(char *name, size_t len)
{
    (void)snprintf(name, len, "%s", host_name);
    return 0;
}

static bool lacks_ipv6;

int socket(int domain, int type, int protocol)
{
    return lacks_ipv6 && domain == AF_INET6
               ? -1
               : (int)syscall(SYS_socket, domain, type, protocol);
}

// No name resolves.
int getaddrinfo(const char *name,
                const char *service,
                const struct addrinfo *req,
                struct addrinfo **pai)
{
    (void)name, (void)service, (void)req, (void)pai;
    return EAI_NONAME;
}

/* The entries lack the prefix CONSENS_, and end with NULL. */
static int load(struct settings_source source, const char *const *entries)
{
    char texts[VARIABLES_MAX][ENTRY_BYTES];
    char *variables[VARIABLES_MAX + 1] = {};
    char values[2][ENVIRONMENT_TEXT_BYTES];
    for (size_t i = 0; entries[i] != nullptr; i++) {
        (void)snprintf(texts[i], ENTRY_BYTES, "CONSENS_%s", entries[i]);
        variables[i] = texts[i];
    }
    source.variables = variables;
    source.nodes = environment_find(variables, "CONSENS_NODES", values[0]);
    source.join = environment_find(variables, "CONSENS_JOIN", values[1]);
    memset(&settings, 0, sizeof settings);
    return settings_load(&source, &settings, error.text, sizeof error.text);
}

#define SOURCE(...)            ((struct settings_source){__VA_ARGS__})
#define LOAD_WITH(source, ...) load(source, (const char *const[]){__VA_ARGS__, nullptr})
#define LOAD(...)              LOAD_WITH(SOURCE(0), __VA_ARGS__)
#define THREE                  "NODES=kv-0.kv,kv-1.kv,kv-2.kv", "INSECURE=1"

static const struct settings_node *own(void)
{
    return &settings.nodes[settings.node_index];
}

static void assert_refused(int code, const char *words)
{
    assert_int_equal(code, 2);
    if (strstr(error.text, words) == nullptr) {
        assert_string_equal(error.text, words);
    }
}

static void a_kernel_without_ipv6_listens_on_ipv4(void **state)
{
    (void)state;
    lacks_ipv6 = true;
    int code = LOAD(THREE, "HTTP=[::]:3000", "ETCD=[::]:2379");
    lacks_ipv6 = false;
    assert_int_equal(code, 0);
    assert_string_equal(own()->http, "0.0.0.0:3000");
    assert_string_equal(own()->peer, "tcp://0.0.0.0:13000");
    assert_string_equal(own()->client, "tcp://0.0.0.0:23000");
    assert_string_equal(own()->etcd, "0.0.0.0:2379");
}

static void each_key_has_its_own_variable_whose_errors_name_it(void **state)
{
    (void)state;
    for (size_t i = 0; i < schema_key_count(); i++) {
        char name[NAMES_BYTES_MAX];
        char other[NAMES_BYTES_MAX];
        char entry[ENTRY_BYTES];
        variables_name_of(schema_key(i), name);
        for (size_t j = 0; j < i; j++) {
            variables_name_of(schema_key(j), other);
            assert_string_not_equal(name, other);
        }
        (void)snprintf(entry, sizeof entry, "%s=a\"b", name);
        assert_false(variables_is_unknown(entry, &error));
        assert_refused(LOAD(entry + strlen("CONSENS_")), name);
    }
    assert_refused(LOAD("ADOPT=yes"), "CONSENS_ADOPT");
    assert_refused(LOAD("REPLICA=1"), "CONSENS_REPLICA needs CONSENS_JOIN");
    assert_refused(LOAD("TLS_CLIENT_CA=ca"),
                   "CONSENS_TLS_CLIENT_CA needs CONSENS_SECRET");
    assert_refused(LOAD("SECRET=s", "TLS_KEY=key"), "CONSENS_TLS_CERTIFICATE and");
    assert_refused(LOAD("CLIENT=tcp://0.0.0.0:1"), "CONSENS_CLIENT: ");
}

static void variables_lie_between_the_file_and_the_flags(void **state)
{
    (void)state;
    scratch_write("one.cfg", "cluster\n    secret = filed\nserver\n    data = filed\n"
                             "    join = \"http://127.0.0.1:1\"\n    heartbeat = 70ms\n");
    assert_int_equal(LOAD_WITH(SOURCE(.file = "./one.cfg", .data = "flag"), "DATA=varied",
                               "SECRET= 'varied'\r", "JOIN=1", "HEARTBEAT=", "ADOPT=1",
                               "REPLICA=true", "HTTP_NAMES=a,b c"),
                     0);
    assert_string_equal(settings.data, "flag");
    assert_string_equal(settings.secret, "varied"); // not beside the file
    assert_string_equal(settings.join_url, "http://127.0.0.1:1");
    assert_string_equal(settings.http_names, "a b c");
    assert_int_equal(settings.heartbeat_ms, 70);
    assert_true(settings.is_adopt && settings.is_replica);
}

static void an_empty_variable_chooses_no_cluster_and_drops_no_restriction(void **state)
{
    (void)state;
    static const char *const RISKY[] = {
        "CONFIG=", "NODES=", "NODE= ", "HTTP=", "DATA=''", "JOIN=", "SECRET=", "REALM="};
    for (size_t i = 0; i < sizeof RISKY / sizeof *RISKY; i++) {
        char words[ENTRY_BYTES];
        (void)snprintf(words, sizeof words, "CONSENS_%.*s is set but empty",
                       (int)strcspn(RISKY[i], "="), RISKY[i]);
        assert_refused(LOAD(RISKY[i]), words);
    }
    assert_refused(LOAD_WITH(SOURCE(.secret = ""), "ETCD="), "--secret is empty");
    assert_int_equal(LOAD("RESTORE=", "RECOVER=", "ETCD=", "ADOPT=", "LOG_LEVEL="), 0);
    assert_int_equal(LOAD("SECRET=", "INSECURE=1"), 0);
    scratch_write("one.cfg", "cluster\n    secret = filed\n");
    assert_int_equal(LOAD_WITH(SOURCE(.file = "one.cfg", .data = "flag"),
                               "CONFIG=", "SECRET=", "DATA="),
                     0);
}

static void a_path_that_would_be_misread_is_refused(void **state)
{
    (void)state;
    const struct settings_source file = {.file = "one.cfg"};
    assert_refused(LOAD("DATA=~"), "not expanded");
    assert_refused(LOAD("SECRET=$HOME/secret"), "not expanded");
    assert_refused(LOAD("DATA=/volumes/$(POD)"), "not expanded");
    assert_refused(LOAD_WITH(SOURCE(.data = "~/data"), "ETCD="), "not expanded");
    assert_int_equal(LOAD("NAME=$5", "DATA=./~"), 0);
    scratch_write("one.cfg", "server\n    tls\n        key = ~/key\n");
    assert_refused(LOAD_WITH(file, "ETCD="), "not expanded");
    scratch_write("one.cfg", "server\n    data = /disk#2\n");
    assert_refused(LOAD_WITH(file, "ETCD="), "one.cfg:2: \"#\" begins a comment");
    scratch_write("one.cfg", "server\n    data = '/disk#2'# second\n");
    assert_int_equal(LOAD_WITH(file, "ETCD="), 0);
    assert_string_equal(settings.data, "/disk#2");
}

static void data_is_beside_the_file_unless_that_would_hide_a_directory(void **state)
{
    (void)state;
    const struct settings_source file = {.file = "etc/one.cfg"};
    assert_int_equal(mkdir("etc", 0700) + mkdir("store", 0700), 0);
    scratch_write("etc/one.cfg", "server\n    data = store\n");
    assert_int_equal(LOAD_WITH(file, "ETCD="), 0);
    assert_string_equal(settings.data_directory, "etc/store");
    scratch_write("store/superblock", "");
    assert_refused(LOAD_WITH(file, "ETCD="), "has a node's data in store;");
    assert_int_equal(LOAD_WITH(file, "DATA=store"), 0);
    assert_string_equal(settings.data_directory, "store");
    assert_int_equal(symlink("../store", "etc/store"), 0);
    assert_int_equal(LOAD_WITH(file, "ETCD="), 0);
}

static void variables_keep_the_ports_that_other_nodes_take_from_the_file(void **state)
{
    (void)state;
    scratch_write("two.cfg", "cluster\n    insecure = 1\n    node\n"
                             "        a\n            http = 10.0.0.1:4000\n"
                             "        b\n            http = 10.0.0.2:4000\n");
    const struct settings_source b = {.file = "two.cfg", .node = "b"};
    assert_int_equal(LOAD_WITH(b, "HTTP=0.0.0.0:3000", "PEER=tcp://0.0.0.0:14000"), 0);
    assert_string_equal(own()->http, "0.0.0.0:3000");
    assert_string_equal(own()->peer_advertise, "tcp://10.0.0.2:14000");
    assert_string_equal(own()->client, "tcp://10.0.0.2:24000");
    assert_string_equal(settings.nodes[0].http, "10.0.0.1:4000");
    assert_refused(LOAD_WITH(b, "ETCD=10.0.0.2:4000"), "CONSENS_ETCD");
    assert_refused(LOAD_WITH(b, THREE), "CONSENS_NODES does too");
}

static void a_secret_in_place_of_its_path_is_not_repeated(void **state)
{
    (void)state;
    static const char *const ENTRIES[] = {
        "SECRET=5555555555555555555555555555555555555555555555555555555555555555",
        "SECRET=# a/b.c\n5555", "SECRET=5555/55555555555555555555555555555555555555="};
    for (size_t i = 0; i < sizeof ENTRIES / sizeof ENTRIES[0]; i++) {
        assert_refused(LOAD(ENTRIES[i]), "CONSENS_SECRET takes the path");
        assert_null(strstr(error.text, "5555"));
    }
    assert_int_equal(LOAD("SECRET=/5555555555555555555555555555555555555555"), 0);
}

static void unknown_variables_get_the_closest_name(void **state)
{
    (void)state;
    static const char *const CASES[][2] = {{"CONSENS_SECERT=x", "CONSENS_SECRET?"},
                                           {"consens_secret=x", "CONSENS_SECRET?"},
                                           {"CONSENS_SECRET_FILE=x", "CONSENS_SECRET?"},
                                           {"CONSENS_PORT=4000", "CONSENS_HTTP?"},
                                           {"CONSENS_SERVER_DATA=x", "CONSENS_DATA?"},
                                           {"CONSENS_ENDPOINT=x", "_ENDPOINTS?"},
                                           {"CONSENS_MEMORY=1G", "_LIMITS_MEMORY?"},
                                           {"CONSENS_=x", "is ignored"}};
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        assert_true(variables_is_unknown(CASES[i][0], &error));
        assert_refused(2, CASES[i][1]);
    }
}

static void variables_of_commands_and_services_mean_nothing(void **state)
{
    (void)state;
    static const char *const ENTRIES[] = {"CONSENS_ENDPOINTS=x",
                                          "CONSENS_FENCES=a=1",
                                          "CONSENS_PORT=tcp://10.0.0.1:3000",
                                          "CONSENS_HTTP_PORT=tcp://10.0.0.1:3000",
                                          "CONSENS_SERVICE_HOST=10.0.0.1",
                                          "CONSENS_SERVICE_PORT_HTTP=3000",
                                          "CONSENS_PEERS_PORT_3000_TCP_ADDR=10.0.0.1",
                                          "CONSENS_ENV_CONSENS_DATA=/data",
                                          "CONSENS_1_NAME=/web/consens_1",
                                          "CONSENS_NAME=/web/consens"};
    for (size_t i = 0; i < sizeof ENTRIES / sizeof ENTRIES[0]; i++) {
        assert_false(variables_is_unknown(ENTRIES[i], &error));
        assert_int_equal(LOAD(ENTRIES[i] + strlen("CONSENS_")), 0);
        assert_string_equal(settings.cluster_name, "consens");
    }
}

static void the_host_name_selects_a_node_whose_name_does_not_resolve(void **state)
{
    (void)state;
    static const char *const HOSTS[] = {"kv-1", "KV-1.kv.", "kv-1.kv.ns.svc", "kv-1.lan"};
    for (size_t i = 0; i < sizeof HOSTS / sizeof HOSTS[0]; i++) {
        host_name = HOSTS[i];
        assert_int_equal(LOAD("NODES= kv-2.kv kv-10.kv, KV-1.Kv.,", "SECRET=s",
                              "DATA=/data", "HTTP=[::]:4000", "CLIENT=tcp://[::]:5"),
                         0);
        assert_int_equal(settings.node_count, 3);
        assert_string_equal(settings.data_directory, "/data/kv-1");
        assert_string_equal(own()->peer, "tcp://[::]:14000");
        assert_string_equal(own()->peer_advertise, "tcp://kv-1.kv:14000");
        assert_non_null(strstr(settings.own_hosts, "kv-1.kv "));
        assert_string_equal(settings.nodes[2].peer_advertise, "tcp://kv-2.kv:14000");
        assert_string_equal(settings.nodes[2].client, "tcp://[::]:5");
    }
}

static void entries_may_have_names_and_ports(void **state)
{
    (void)state;
    static const char NODES[] = "NODES=e=kv.east:4000,w=kv.west,s=[fd00::1]";
    host_name = "kv.east";
    assert_int_equal(LOAD(NODES, "INSECURE=1", "HTTP=0.0.0.0:3000"), 0);
    assert_string_equal(own()->name, "e");
    assert_string_equal(own()->http, "0.0.0.0:4000");
    assert_int_equal(LOAD_WITH(SOURCE(.node = "s"), NODES, "INSECURE=1"), 0);
    assert_string_equal(own()->http, "[::]:3000");
    host_name = "kv";
    assert_refused(LOAD(NODES, "INSECURE=1"), "select it with CONSENS_NODE");
}

static void invalid_lists_are_explained(void **state)
{
    (void)state;
    assert_refused(LOAD("NODES=10.0.0.1"), "needs a name, as in n1=10.0.0.1");
    assert_refused(LOAD("NODES=kv.east,kv.west"), "two nodes have the name kv");
    assert_refused(LOAD("NODES=http://a:3000"), "it is a URL");
    assert_refused(LOAD("NODES=a=0.0.0.0"), "cannot connect");
    assert_refused(LOAD("NODES=../a=a"), "cannot be the name");
    assert_refused(LOAD("NODES=,"), "lists no node");
    assert_refused(LOAD("NODES=a,b,c,d,e,f,g,h"), "h is one too many");
    assert_refused(LOAD_WITH(SOURCE(.node = "a"), "NODES=a=x,b=x", "INSECURE=1"),
                   "same peer address");
    assert_refused(LOAD_WITH(SOURCE(.port = "1"), THREE), "combined with PORT");
}

static void an_unlisted_node_needs_join_and_never_has_the_first_seat(void **state)
{
    (void)state;
    host_name = "a.lan";
    assert_refused(LOAD(THREE), "set CONSENS_JOIN=1");
    assert_int_equal(LOAD(THREE, "JOIN=1"), 0);
    assert_true(settings.is_unlisted && settings.is_join);
    assert_int_equal(settings.node_index, 3);
    assert_string_equal(own()->peer_advertise, "tcp://a.kv:13000");
    assert_int_equal(LOAD_WITH(SOURCE(.is_any_node = true, .is_client = true), THREE), 0);
    assert_int_equal(settings.node_count, 3); // a job is no node
}

static void an_unlisted_node_gets_no_directory_inside_that_of_another(void **state)
{
    (void)state;
    host_name = "a.lan";
    assert_int_equal(mkdir("consens-data", 0700), 0);
    scratch_write("consens-data/superblock", "");
    assert_int_equal(LOAD(THREE, "JOIN=1"), 0);
    assert_string_equal(settings.data_directory, "./consens-data-a/a");
    assert_int_equal(unlink("consens-data/superblock"), 0);
    assert_int_equal(rmdir("consens-data"), 0);
}

static void a_list_of_one_takes_the_variables_of_a_longer_one(void **state)
{
    (void)state;
    host_name = "kv-0";
    assert_int_equal(LOAD("NODES=kv-0.kv", "INSECURE=1", "JOIN=1"), 0);
    assert_true(settings.is_join);
}

static void a_single_node_does_not_depend_on_the_host_name(void **state)
{
    (void)state;
    host_name = "3f9a2c";
    assert_int_equal(LOAD("HTTP=0.0.0.0:3000", "DATA=/data", "INSECURE=1"), 0);
    assert_string_equal(settings.data_directory, "/data/n1");
    assert_refused(LOAD("HTTP=0.0.0.0:3000"),
                   "\"consens init --secret FILE\" and set CONSENS_SECRET=FILE, or set "
                   "CONSENS_INSECURE=1");
    assert_refused(LOAD("HTTP=127.0.0.1:3000", "JOIN=http://a:1"), "set CONSENS_NODE");
    assert_refused(LOAD("HTTP=127.0.0.1:3000", "JOIN=1"), "unset CONSENS_JOIN");
}

static void a_command_skips_no_variable_that_may_name_its_cluster(void **state)
{
    (void)state;
    struct error skipped = {};
    const struct settings_source command = {.is_client = true,
                                            .is_any_node = true,
                                            .out_skipped = &skipped};
    assert_refused(LOAD_WITH(command, "HTTP=http://kv-0:3000"), "CONSENS_HTTP");
    assert_refused(LOAD_WITH(command, "CLIENT=kv-0:23000"), "CONSENS_CLIENT");
    assert_refused(LOAD_WITH(command, "CLIENT_SECURE=kv-0:23000"),
                   "CONSENS_CLIENT_SECURE");
    assert_string_equal(skipped.text, "");
    assert_int_equal(
        LOAD_WITH(command, THREE, "MAX_LEVEL=x", "CLIENT=/bin/consens", "ETCD=1"), 0);
    assert_int_equal(settings.node_count, 3);
    assert_non_null(strstr(skipped.text, "CONSENS_ETCD"));
}

static void only_an_empty_max_level_is_accepted(void **state)
{
    (void)state;
    scratch_write("level.cfg", "cluster\n    max-level = \"\"\n");
    assert_int_equal(LOAD_WITH(SOURCE(.file = "level.cfg"), "ETCD="), 0);
    scratch_write("level.cfg", "cluster\n    max-level = 5\n");
    assert_refused(LOAD_WITH(SOURCE(.file = "level.cfg"), "ETCD="), "level.cfg:2: ");
}

static void only_a_loopback_node_or_a_trial_founds_by_itself(void **state)
{
    (void)state;
    assert_int_equal(LOAD("ETCD="), 0);
    assert_false(settings.awaits_bootstrap);
    assert_int_equal(LOAD("JOIN=only"), 0);
    assert_true(settings.is_join);
    assert_int_equal(LOAD("INSECURE=1"), 0);
    assert_true(settings.awaits_bootstrap);
    assert_int_equal(LOAD("SECRET=secret"), 0);
    assert_true(settings.awaits_bootstrap);
    assert_int_equal(LOAD("TRIAL=1"), 0);
    assert_true(settings.is_insecure && !settings.awaits_bootstrap);
    assert_refused(LOAD("TRIAL=1", "SECRET=secret"), "a single node without a secret");
    assert_refused(LOAD("TRIAL=1", "NODES=kv-1,kv-2,kv-3"), "a single node without");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_kernel_without_ipv6_listens_on_ipv4),
        cmocka_unit_test(each_key_has_its_own_variable_whose_errors_name_it),
        cmocka_unit_test(only_an_empty_max_level_is_accepted),
        cmocka_unit_test(variables_lie_between_the_file_and_the_flags),
        cmocka_unit_test(an_empty_variable_chooses_no_cluster_and_drops_no_restriction),
        cmocka_unit_test(a_path_that_would_be_misread_is_refused),
        cmocka_unit_test(data_is_beside_the_file_unless_that_would_hide_a_directory),
        cmocka_unit_test(variables_keep_the_ports_that_other_nodes_take_from_the_file),
        cmocka_unit_test(a_secret_in_place_of_its_path_is_not_repeated),
        cmocka_unit_test(unknown_variables_get_the_closest_name),
        cmocka_unit_test(variables_of_commands_and_services_mean_nothing),
        cmocka_unit_test(the_host_name_selects_a_node_whose_name_does_not_resolve),
        cmocka_unit_test(entries_may_have_names_and_ports),
        cmocka_unit_test(invalid_lists_are_explained),
        cmocka_unit_test(an_unlisted_node_needs_join_and_never_has_the_first_seat),
        cmocka_unit_test(an_unlisted_node_gets_no_directory_inside_that_of_another),
        cmocka_unit_test(a_list_of_one_takes_the_variables_of_a_longer_one),
        cmocka_unit_test(a_single_node_does_not_depend_on_the_host_name),
        cmocka_unit_test(a_command_skips_no_variable_that_may_name_its_cluster),
        cmocka_unit_test(only_a_loopback_node_or_a_trial_founds_by_itself),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
