#define _GNU_SOURCE // RTLD_NEXT
#include "cli/cli.h"
#include "config/settings.h"
#include "net/crypto/secret.h"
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

static struct scratch_run run;
static struct settings settings;

#define CONSENS(...)                                                                     \
    scratch_run(cli_main, (const char *const[]){"consens", __VA_ARGS__, nullptr}, &run)

static void remove_files(void)
{
    (void)unlink("consens.cfg");
    (void)unlink("secret");
    (void)unlink("ca.pem");
}

static int load(const char *file)
{
    const struct settings_source source = {.file = file, .is_any_node = true};
    return settings_load(&source, &settings, run.err, sizeof run.err);
}

static void assert_refused(const char *reason)
{
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, reason));
    assert_string_equal(run.out, "");
    assert_int_equal(access("secret", F_OK), -1);
}

static void init_gives_each_node_an_etcd_port(void **state)
{
    (void)state;
    CONSENS("init", "--etcd", "192.0.2.1", "192.0.2.2", "192.0.2.1:4000");
    assert_int_equal(load("consens.cfg"), 0);
    assert_string_equal(settings.nodes[0].etcd, "192.0.2.1:2379");
    assert_string_equal(settings.nodes[1].etcd, "192.0.2.2:2379");
    assert_string_equal(settings.nodes[2].etcd, "192.0.2.1:2479");
    remove_files();
}

static void init_writes_a_secure_cluster(void **state)
{
    (void)state;
    CONSENS("init", "https://moving.test:4000/", "192.0.2.2", "2001:db8::3",
            "[2001:db8::4]:5000", "--data", "/var/lib/x y");
    assert_int_equal(run.code, 0);
    assert_non_null(strstr(run.out, "consens server --config consens.cfg --node n4"));
    assert_non_null(strstr(run.out, "consens bootstrap --config consens.cfg\n"));
    assert_non_null(strstr(run.out, " https://moving.test:4000/web/k "));
    assert_int_equal(load("./consens.cfg"), 0);
    assert_int_equal(settings_security(&settings), SETTINGS_SECURE);
    assert_string_equal(settings.secret, "./secret");
    assert_string_equal(settings.data, "/var/lib/x y");
    assert_string_equal(settings.nodes[0].http, "0.0.0.0:4000");
    assert_string_equal(settings.nodes[0].peer_advertise, "tcp://moving.test:14000");
    assert_string_equal(settings.nodes[1].client, "tcp://192.0.2.2:23000");
    assert_string_equal(settings.nodes[2].http, "[2001:db8::3]:3000");
    assert_string_equal(settings.nodes[3].http, "[2001:db8::4]:5000");
    struct stat status;
    assert_int_equal(stat("secret", &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    remove_files();
}

static void a_host_with_only_ipv6_listens_on_ipv6(void **state)
{
    (void)state;
    moving_host_ip = "2001:db8::1";
    CONSENS("init", MOVING_HOST);
    assert_int_equal(load("consens.cfg"), 0);
    assert_string_equal(settings.nodes[0].http, "[::]:3000");
    remove_files();
}

static void ca_prints_the_server_key_of_the_secret(void **state)
{
    (void)state;
    struct secrets secrets;
    struct error error;
    CONSENS("init", "localhost");
    assert_true(secrets_load("secret", &secrets, &error));
    CONSENS("ca", "--config", "consens.cfg");
    struct server_keys keys = server_keys_find(view_of_text(run.out));
    struct curve_pair port = secret_port_pair(&secrets.lines[0]);
    assert_int_equal(keys.count, 1);
    assert_memory_equal(keys.keys[0], port.public_key, CURVE_KEY_BYTES);
    remove_files();
    CONSENS("ca", "--config", "/dev/null");
    assert_refused("has no cluster/secret");
}

static void init_overwrites_nothing_and_leaves_nothing(void **state)
{
    (void)state;
    assert_int_equal(symlink("elsewhere", "ca.pem"), 0);
    CONSENS("init", "localhost");
    assert_refused("ca.pem exists");
    assert_int_equal(access("consens.cfg", F_OK), -1);
    assert_int_equal(access("elsewhere", F_OK), -1);
    remove_files();
}

static void only_the_run_that_makes_the_secret_leaves_an_order(void **state)
{
    (void)state;
    assert_int_equal(mkdir("data", 0700) | mkdir("data/lost+found", 0700), 0);
    CONSENS("init", "--secret", "missing/secret", "--bootstrap", "data");
    assert_int_not_equal(run.code, 0);
    assert_int_equal(access("data/bootstrap", F_OK), -1);
    CONSENS("init", "--secret", "secret", "--bootstrap", "data");
    assert_int_equal(run.code, 0);
    assert_int_equal(unlink("data/bootstrap"), 0);
    CONSENS("init", "--secret", "secret", "--bootstrap", "data");
    assert_int_equal(run.code, 0);
    assert_int_equal(access("data/bootstrap", F_OK), -1);
    remove_files();
}

static void no_order_is_left_beside_data(void **state)
{
    (void)state;
    assert_int_equal(mkdir("used", 0700) | mkdir("used/n1", 0700), 0);
    CONSENS("init", "--secret", "secret", "--bootstrap", "used");
    assert_int_equal(run.code, 0);
    assert_int_equal(access("used/bootstrap", F_OK), -1);
    remove_files();
}

static void an_order_that_cannot_be_left_names_the_command(void **state)
{
    (void)state;
    CONSENS("init", "--secret", "secret", "--bootstrap", "missing");
    assert_int_not_equal(run.code, 0);
    assert_non_null(strstr(run.err, "run \"consens bootstrap\""));
    remove_files();
    CONSENS("init", "localhost", "--bootstrap", ".");
    assert_refused("expected either hosts");
}

static void init_refuses_hosts_that_cannot_form_a_cluster(void **state)
{
    (void)state;
    CONSENS("init");
    assert_refused("expected 1 to 7 hosts");
    CONSENS("init", "a.test", "A.test:3000");
    assert_refused("n1 uses these ports");
    CONSENS("init", "localhost:3000", "127.0.0.1:13000");
    assert_refused("n1 uses these ports");
    CONSENS("init", "localhost", "b.test");
    assert_refused("cannot reach a loopback address");
    CONSENS("init", "0.0.0.0");
    assert_refused("name the machine");
    CONSENS("init", "a.test:45536");
    assert_refused("the highest port is 45535");
    CONSENS("init", "a.test,b.test");
    assert_refused("\"a.test,b.test\" is invalid");
    CONSENS("init", "a.test", "--data", "\"");
    assert_refused("--data");
}

static void settings_that_need_a_secret_are_refused_without_one(void **state)
{
    (void)state;
    static const char *const FILES[] = {
        "server\n    tls\n        client-ca = a\n",
        "server\n    tls\n        certificate = a\n        key = b\n",
        "cluster\n    node\n        n1\n"
        "            client-secure = tcp://localhost:4000\n",
    };
    for (size_t i = 0; i < sizeof FILES / sizeof FILES[0]; i++) {
        scratch_write("a.cfg", FILES[i]);
        assert_int_equal(load("a.cfg"), 2);
        assert_non_null(strstr(run.err, "needs cluster/secret"));
    }
    scratch_write("a.cfg", "cluster\n    secret = s\nserver\n    tls\n        key = b\n");
    assert_int_equal(load("a.cfg"), 2);
    assert_non_null(strstr(run.err, "only one of certificate and key"));
}

static void config_check_loads_the_secret_and_the_certificates(void **state)
{
    (void)state;
    CONSENS("init", "localhost");
    CONSENS("config", "check", "consens.cfg");
    assert_int_equal(run.code, 0);
    assert_string_equal(run.err, "");
    scratch_write("a.cfg", "cluster\n    secret = secret\nserver\n    tls\n"
                           "        certificate = ca.pem\n        key = lost.key\n");
    CONSENS("config", "check", "a.cfg");
    assert_int_equal(run.code, 2);
    assert_non_null(strstr(run.err, "lost.key"));
    (void)unlink("secret");
    CONSENS("config", "check", "consens.cfg");
    assert_refused("cannot read the secret file");
    remove_files();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(init_gives_each_node_an_etcd_port),
        cmocka_unit_test(init_writes_a_secure_cluster),
        cmocka_unit_test(a_host_with_only_ipv6_listens_on_ipv6),
        cmocka_unit_test(ca_prints_the_server_key_of_the_secret),
        cmocka_unit_test(init_overwrites_nothing_and_leaves_nothing),
        cmocka_unit_test(only_the_run_that_makes_the_secret_leaves_an_order),
        cmocka_unit_test(no_order_is_left_beside_data),
        cmocka_unit_test(an_order_that_cannot_be_left_names_the_command),
        cmocka_unit_test(init_refuses_hosts_that_cannot_form_a_cluster),
        cmocka_unit_test(settings_that_need_a_secret_are_refused_without_one),
        cmocka_unit_test(config_check_loads_the_secret_and_the_certificates),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
