/* `consens token` and `consens whoami` against a node of the test's. */
#include "base/text.h"
#include "cli/cli.h"
#include "protocol/wire/user.h"
#include "unit/support/curve_node.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { WORDS_MAX = 15, NODE_SECRET = 2 };

static struct {
    struct curve_node node;
    pthread_t thread;
    const char *words[WORDS_MAX + 1];
    struct scratch_run run;
} command;

static void *run(void *context)
{
    (void)context;
    scratch_run(cli_main, command.words, &command.run);
    return nullptr;
}

/* Starts `consens WORDS...` with a token and a CA file whose first server key is outdated. */
static void start(const char *const *words)
{
    const struct secret secret = curve_node_secret(NODE_SECRET);
    const struct token admin = token_generate(secret.bytes);
    char text[TOKEN_TEXT_BYTES];
    token_format(&admin, text);
    scratch_write("token", text);
    curve_node_write_ca("ca.pem", 1, NODE_SECRET);
    curve_node_open(&command.node, &secret, &admin);
    size_t count = 0;
    command.words[count++] = "consens";
    for (; *words != nullptr; words++) {
        command.words[count++] = *words;
    }
    command.words[count++] = "--token-file=token";
    command.words[count++] = "--ca=ca.pem";
    command.words[count++] = "--endpoints";
    command.words[count++] = command.node.fake.endpoint;
    command.words[count] = nullptr;
    assert_int_equal(pthread_create(&command.thread, nullptr, run, nullptr), 0);
}

static void finish(int code)
{
    assert_int_equal(pthread_join(command.thread, nullptr), 0);
    curve_node_close(&command.node);
    assert_int_equal(command.run.code, code);
}

static void add_prints_the_token_whose_digests_it_sent(void **state)
{
    const struct secret secret = curve_node_secret(NODE_SECRET);
    struct error error;
    struct user user;
    struct token token;
    (void)state;
    start((const char *[]){"token", "add", "web", "--read=a/", "--write=b/",
                           "--read=", "--all", "--monitor", nullptr});
    fake_node_open_session(&command.node.fake, 7);
    fake_node_serve(&command.node.fake, CS_UNKNOWN); // it is repeated in its session
    struct fake_call call = fake_node_take(&command.node.fake);
    fake_node_say(&command.node.fake, &call, CS_CREATED);
    finish(0);
    const struct operation *operation = &call.request.command.op;
    assert_true(user_unpack(operation->key, operation->value, &user, &error));
    assert_true(user.is_monitor && !user.is_admin && !user.is_https_only);
    assert_int_equal(user.grant_count, 3);
    for (uint32_t i = 0; i < user.grant_count; i++) {
        assert_int_equal(user.grants[i].may_write,
                         view_is_text(user.grants[i].prefix, "b/"));
    }
    assert_string_equal(command.run.err, "");
    assert_int_equal(strlen(command.run.out), TOKEN_TEXT_BYTES); // with a newline
    assert_true(token_parse(view_of_text(command.run.out), &token, &error));
    const struct token_digests digests = token_digests_of(&token);
    assert_memory_equal(&user.digests, &digests, sizeof digests);
    assert_memory_equal(token.server_key, secret_port_pair(&secret).public_key,
                        CURVE_KEY_BYTES);
    fake_call_fini(&call);
}

static void add_prints_no_token_unless_it_succeeded(void **state)
{
    static const struct {
        enum cs_status status;
        int code;
        const char *message;
    } ROWS[] = {{CS_PRECONDITION, 3, "precondition_failed"},
                {CS_FORBIDDEN, 6, "forbidden"},
                {CS_SESSION_STALE, 5, "consens token rm web"}};
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        start((const char *[]){"token", "add", "web", nullptr});
        fake_node_open_session(&command.node.fake, 7);
        fake_node_serve(&command.node.fake, ROWS[i].status);
        finish(ROWS[i].code);
        assert_string_equal(command.run.out, "");
        assert_non_null(strstr(command.run.err, ROWS[i].message));
    }
}

static const char *print(const char *const *words, const char *json)
{
    const struct response reply = {.result.status = CS_OK,
                                   .result.value = view_of_text(json)};
    start(words);
    struct fake_call call = fake_node_take(&command.node.fake);
    fake_node_answer(&command.node.fake, &call, &reply);
    fake_call_fini(&call);
    finish(0);
    return command.run.out;
}

static void users_are_printed_one_per_line(void **state)
{
    (void)state;
    assert_string_equal(
        print((const char *[]){"token", "ls", nullptr},
              "{\"tokens\":[{\"name\":\"web\",\"read\":[\"\",{\"base64\":\"G/8=\"}],"
              "\"write\":[\"w/\"],\"monitor\":true,\"admin\":false,\"later\":[1]},"
              "{\"name\":\"a-name-longer-than-the-column\"}],\"revision\":3}"),
        "web             read \"\", read \"\\x1b\\xff\", write \"w/\", monitor\n"
        "a-name-longer-than-the-column no rights\n");
    assert_string_equal(
        print((const char *[]){"whoami", nullptr}, "{\"name\":\"root\",\"admin\":true}"),
        "root            admin\n");
    assert_string_equal(
        print((const char *[]){"token", "ls", nullptr}, "{\"tokens\":[7]}\n"),
        "{\"tokens\":[7]}\n");
}

static void the_largest_list_is_printed_as_lines(void **state)
{
    struct cs_buffer json = {};
    (void)state;
    text_append(&json, "{\"tokens\":[");
    for (int i = 0; i < LIMIT_USERS; i++) {
        text_append(&json, i > 0 ? "," : "");
        text_append(&json, "{\"name\":\"n\",\"read\":[],\"write\":[],\"admin\":true}");
    }
    buffer_append(&json, "]}", sizeof "]}");
    const char *lines =
        print((const char *[]){"token", "ls", nullptr}, (const char *)json.data);
    assert_memory_equal(lines, "n               admin\nn ", 24);
    buffer_fini(&json);
}

static void wrong_arguments_are_refused_before_anything_is_sent(void **state)
{
    static const struct {
        const char *words[7];
        const char *message;
    } ROWS[] = {
        {{"consens", "token"}, "use add, set, ls, rm, confirm, root or new"},
        {{"consens", "token", "add"}, "the name is missing"},
        {{"consens", "token", "add", "root"}, "reserved"},
        {{"consens", "token", "add", "a", "b"}, "it takes one name"},
        {{"consens", "token", "add", "a", "--write", "--https-only"},
         "--write needs a value"},
        {{"consens", "token", "ls", "a"}, "it takes only options"},
        {{"consens", "token", "rm", "a", "--admin"},
         "only \"token add\" and \"token set\" take rights"},
        {{"consens", "token", "set", "a", "--https-only"}, "only \"token add\" takes"},
        {{"consens", "token", "add", "a", "--ttl", "0s"}, "--ttl"},
        {{"consens", "token", "rm",
          "cs1_0123456789012345678901234567890123456789012345678901234567890123_"},
         "an argument is a token"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        scratch_run(cli_main, ROWS[i].words, &command.run);
        if (command.run.code != 2 ||
            strstr(command.run.err, ROWS[i].message) == nullptr) {
            fail_msg("row %zu: exit code %d, %s", i, command.run.code, command.run.err);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(add_prints_the_token_whose_digests_it_sent),
        cmocka_unit_test(add_prints_no_token_unless_it_succeeded),
        cmocka_unit_test(users_are_printed_one_per_line),
        cmocka_unit_test(the_largest_list_is_printed_as_lines),
        cmocka_unit_test(wrong_arguments_are_refused_before_anything_is_sent),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
