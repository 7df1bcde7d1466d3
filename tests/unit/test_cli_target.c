/* Which endpoints and which credential a command gets from options, variables and files. */
#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/remote/target.h"
#include "unit/support/curve_node.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define DIGITS(pair) pair pair pair pair pair pair pair pair
#define LINE(pair)   DIGITS(pair pair pair pair)
#define TOKEN(pair)  "cs1_" LINE(pair) "_" LINE("09")
#define NODES(more)                                                                      \
    "    node\n        n1\n            http = 127.0.0.1:1\n"                             \
    "        n2\n            http = 127.0.0.1:2\n" more

static struct target target;

/* NULL unsets the variable. */
static void set_variable(const char *name, const char *value)
{
    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
    assert_int_equal(value != nullptr ? setenv(name, value, 1) : unsetenv(name), 0);
}

static int write_files(void **state)
{
    static const char *const NAMES[] = {"CONSENS_TOKEN", "CONSENS_CA", "CONSENS_CONFIG",
                                        "CONSENS_ENDPOINTS"};
    (void)state;
    for (size_t i = 0; i < sizeof NAMES / sizeof *NAMES; i++) {
        set_variable(NAMES[i], nullptr);
    }
    set_variable("CONSENS_SYSCONFDIR", "."); // not the machine's
    (void)unlink("consens.cfg");
    scratch_write("secret", LINE("01") "\n" LINE("02") "\n");
    scratch_write("token", TOKEN("06") "\n");
    scratch_write("empty", "");
    scratch_write_bytes("wide",
                        "\xff\xfe"
                        "c\0s\0",
                        6);
    scratch_write("secure.cfg", "cluster\n    secret = secret\n" NODES(""));
    scratch_write("lost.cfg", "cluster\n    secret = lost\n" NODES(""));
    scratch_write("early.cfg",
                  "cluster\n    secret = secret\n    insecure = 1\n" NODES(""));
    scratch_write("mixed.cfg", "cluster\n    secret = secret\n    insecure = 1\n" NODES(
                                   "            client-secure = tcp://127.0.0.1:7\n"));
    return 0;
}

static void find(struct target_options options)
{
    assert_int_equal(target_read_credential("test", &options), CLI_OK);
    assert_int_equal(target_find("test", &options, &target), CLI_OK);
}

static void assert_root(uint32_t index, uint8_t value)
{
    const struct secret secret = curve_node_secret(value);
    const struct token root = secret_root_token(&secret);
    assert_memory_equal(target.credential.keys[index].own.secret_key, root.secret,
                        CURVE_KEY_BYTES);
    assert_memory_equal(target.credential.keys[index].server_key, root.server_key,
                        CURVE_KEY_BYTES);
}

static void a_secret_yields_a_root_key_for_each_line(void **state)
{
    (void)state;
    find((struct target_options){.config = "secure.cfg"});
    assert_int_equal(target.endpoints.count, 2);
    assert_int_equal(target.credential.key_count, 2);
    assert_root(0, 1);
    assert_root(1, 2);
    scratch_write("secret", LINE("03") "\n");
    credential_reload(&target.credential);
    assert_int_equal(target.credential.key_count, 1);
    assert_root(0, 3);
    find((struct target_options){.config = "secure.cfg",
                                 .endpoints = "tcp://127.0.0.1:5"});
    assert_int_equal(target.endpoints.items[0].address.port, 5);
    assert_root(0, 3);
}

static void a_token_wins_over_the_secret_and_a_file_over_the_variable(void **state)
{
    (void)state;
    set_variable("CONSENS_TOKEN", TOKEN("05"));
    find((struct target_options){.config = "secure.cfg"});
    assert_int_equal(target.credential.keys[0].own.secret_key[0], 5);
    assert_int_equal(target.credential.keys[1].own.secret_key[0], 5);
    find((struct target_options){.config = "lost.cfg", .token_file = "token"});
    assert_int_equal(target.credential.keys[0].own.secret_key[0], 6);
}

static void a_token_takes_the_server_keys_from_a_readable_secret(void **state)
{
    const struct secret second = curve_node_secret(2);
    (void)state;
    find((struct target_options){.config = "secure.cfg",
                                 .token_file = "token",
                                 .endpoints = "tcp://127.0.0.1:5"});
    assert_int_equal(target.credential.key_count, 2);
    assert_int_equal(target.credential.keys[1].own.secret_key[0], 6);
    assert_memory_equal(target.credential.keys[1].server_key,
                        secret_port_pair(&second).public_key, CURVE_KEY_BYTES);
    curve_node_write_ca("ca.pem", 3, 0);
    find((struct target_options){.config = "secure.cfg",
                                 .token_file = "token",
                                 .ca = "ca.pem"});
    assert_int_equal(target.credential.key_count, 1);
    find((struct target_options){.config = "lost.cfg", .token_file = "token"});
    assert_int_equal(target.credential.keys[0].server_key[0], 9);
}

static void an_empty_variable_does_not_make_a_command_root(void **state)
{
    const struct target_options options = {.config = "secure.cfg"};
    (void)state;
    set_variable("CONSENS_TOKEN", "");
    assert_int_equal(target_find("test", &options, &target), CLI_DENIED);
    set_variable("CONSENS_TOKEN", " \n");
    assert_int_equal(target_find("test", &options, &target), CLI_DENIED);
    find((struct target_options){.endpoints = "tcp://127.0.0.1:5"});
    assert_int_equal(target.credential.key_count, 0);
    set_variable("CONSENS_TOKEN", nullptr);
    set_variable("CONSENS_USER", "");
    assert_int_equal(target_find("test", &options, &target), CLI_DENIED);
    set_variable("CONSENS_USER", nullptr);
}

static void files_may_have_a_byte_order_mark(void **state)
{
    (void)state;
    scratch_write("token", "\xef\xbb\xbf" TOKEN("06") "\r\n");
    scratch_write("ca.pem", "\xef\xbb\xbf" SERVER_KEY_LABEL LINE("07") "\r\n");
    find((struct target_options){.token_file = "token", .ca = "ca.pem"});
    assert_int_equal(target.credential.keys[0].own.secret_key[0], 6);
    assert_int_equal(target.credential.keys[0].server_key[0], 7);
}

static void a_mixed_cluster_is_secure_only_at_client_secure(void **state)
{
    (void)state;
    find((struct target_options){.config = "mixed.cfg"});
    assert_int_equal(target.endpoints.count, 1);
    assert_string_equal(target.endpoints.items[0].name, "tcp://127.0.0.1:7");
    assert_root(0, 1);
    find(
        (struct target_options){.config = "mixed.cfg", .endpoints = "tcp://127.0.0.1:7"});
    assert_int_equal(target.credential.key_count, 2);
    find((struct target_options){.config = "mixed.cfg",
                                 .endpoints = "tcp://127.0.0.1:20001"});
    assert_int_equal(target.credential.key_count, 0);
    find((struct target_options){.config = "mixed.cfg",
                                 .endpoints = "http://127.0.0.1:2"});
    assert_int_equal(target.credential.key_count, 2);
    find((struct target_options){.config = "early.cfg"});
    assert_string_equal(target.endpoints.items[0].name, "tcp://127.0.0.1:20001");
    assert_int_equal(target.credential.key_count, 0);
}

static void the_system_file_counts_if_nothing_else_names_the_nodes(void **state)
{
    (void)state;
    find((struct target_options){});
    assert_string_equal(target.endpoints.items[0].name, CONSENS_DEFAULT_ENDPOINT);
    scratch_write("consens.cfg", "cluster\n    secret = secret\n" NODES(""));
    find((struct target_options){});
    assert_int_equal(target.endpoints.count, 2);
    assert_root(0, 1);
    find((struct target_options){.endpoints = "tcp://127.0.0.1:5"});
    assert_int_equal(target.credential.key_count, 0);
    set_variable("CONSENS_NODES", "n1=127.0.0.1:5");
    find((struct target_options){});
    set_variable("CONSENS_NODES", nullptr);
    assert_string_equal(target.endpoints.items[0].name, "tcp://127.0.0.1:20005");
    assert_int_equal(target.credential.key_count, 0);
}

static int try_defaults(void)
{
    return target_find("test", &(struct target_options){}, &target);
}

static void an_unusable_system_file_never_leads_to_the_default_node(void **state)
{
    (void)state;
    assert_int_equal(symlink("missing", "consens.cfg"), 0);
    assert_int_equal(try_defaults(), CLI_USAGE);
    assert_int_equal(unlink("consens.cfg"), 0);
    scratch_write("consens.cfg", "cluster\n    nonsense = 1\n");
    assert_int_equal(try_defaults(), CLI_USAGE);
    scratch_write("consens.cfg", "cluster\n    secret = lost\n" NODES(""));
    assert_int_equal(try_defaults(), CLI_DENIED);
    find((struct target_options){.token_file = "token"}); // it needs no secret
    assert_int_equal(target.endpoints.count, 2);
}

static void the_system_file_does_not_count_if_another_cluster_may_be_meant(void **state)
{
    (void)state;
    scratch_write("consens.cfg", "cluster\n" NODES(""));
    set_variable("CONSENS_ENDPOINT", "tcp://127.0.0.1:5");
    assert_int_equal(try_defaults(), CLI_USAGE);
    set_variable("CONSENS_ENDPOINT", nullptr);
    assert_int_equal(mkdir("consens-dev", 0700), 0);
    scratch_write("consens-dev/consens.cfg", "");
    assert_int_equal(try_defaults(), CLI_USAGE);
    scratch_write("consens.cfg", // both files lead to the default node
                  "cluster\n    node\n        n\n            http = 127.0.0.1:3000\n");
    assert_int_equal(try_defaults(), CLI_OK);
    assert_int_equal(unlink("consens-dev/consens.cfg"), 0);
}

/* No row reaches a node. */
static void a_credential_that_cannot_be_used_is_explained(void **state)
{
    static const struct {
        const char *words[8];
        int code;
        const char *message;
    } ROWS[] = {
        {{"consens", "get", "k", "--config=lost.cfg"},
         6,
         "Without the secret, pass a token"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=empty"},
         6,
         "is empty"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=secret"},
         6,
         "cs1_"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=no"},
         6,
         "No such file"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=" TOKEN("01")},
         6,
         "name of a file"},
        {{"consens", "get", "k", "--config=early.cfg", "--ca=ca.pem"}, 6, "but no token"},
        {{"consens", "get", "k", "--endpoints=tcp://127.0.0.1:1,https://127.0.0.1:2",
          "--timeout=1ms"},
         6,
         "https://127.0.0.1:2 needs a token"},
        {{"consens", "get", "k", "--endpoints=https://a:" TOKEN("01") "@127.0.0.1:1"},
         2,
         "it has a user name"},
        {{"consens", "get", "k", "--endpoints=http://127.0.0.1:1?token=" TOKEN("01")},
         2,
         "a path or a query"},
        {{"consens", "token", "ls", "--config=early.cfg"}, 2, "client-secure"},
        {{"consens", "get", "k", "--config=early.cfg", "--token-file=token"},
         2,
         "client-secure"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=wide"},
         6,
         "UTF-16"},
        {{"consens", "get", "k", "--config=secure.cfg", "--token-file=token",
          "--ca=wide"},
         6,
         "UTF-16"},
        {{"consens", "token", "root"}, 2, "--config FILE"},
        {{"consens", "token", "root", "--config=lost.cfg"}, 6, "lost"},
    };
    static struct scratch_run run;
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        scratch_run(cli_main, ROWS[i].words, &run);
        if (run.code != ROWS[i].code || strstr(run.err, ROWS[i].message) == nullptr) {
            fail_msg("row %zu: exit code %d, %s", i, run.code, run.err);
        }
        assert_null(strstr(run.err, DIGITS("01")));
        assert_string_equal(run.out, "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_secret_yields_a_root_key_for_each_line, write_files),
        cmocka_unit_test_setup(a_token_wins_over_the_secret_and_a_file_over_the_variable,
                               write_files),
        cmocka_unit_test_setup(a_mixed_cluster_is_secure_only_at_client_secure,
                               write_files),
        cmocka_unit_test_setup(a_credential_that_cannot_be_used_is_explained,
                               write_files),
        cmocka_unit_test_setup(a_token_takes_the_server_keys_from_a_readable_secret,
                               write_files),
        cmocka_unit_test_setup(an_empty_variable_does_not_make_a_command_root,
                               write_files),
        cmocka_unit_test_setup(the_system_file_counts_if_nothing_else_names_the_nodes,
                               write_files),
        cmocka_unit_test_setup(an_unusable_system_file_never_leads_to_the_default_node,
                               write_files),
        cmocka_unit_test_setup(
            the_system_file_does_not_count_if_another_cluster_may_be_meant, write_files),
        cmocka_unit_test_setup(files_may_have_a_byte_order_mark, write_files),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
