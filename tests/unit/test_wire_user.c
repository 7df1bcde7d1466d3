/* A user as the value of token_add and as JSON, and commands that name their user. */
#include "protocol/wire/user.h"

#include "protocol/wire/client_request.h"
#include "protocol/wire/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define BYTES(text) view_of(text, sizeof(text) - 1)
#define DIGEST                                                                           \
    "\xc4\x20"                                                                           \
    "0123456789abcdefghijklmnopqrstuv"
#define HASH                                                                             \
    "\xa4"                                                                               \
    "hash" DIGEST

static struct user user;
static struct error error;

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == nullptr) {
        fail_msg("\"%s\" lacks \"%s\"", text, part);
    }
}

static void assert_json(const char *expected)
{
    struct cs_buffer text = {};
    struct json json = json_over(&text);
    user_put_json(&json, &user);
    buffer_append(&text, "", 1);
    assert_string_equal((const char *)text.data, expected);
    buffer_fini(&text);
}

static bool read_json(const char *text)
{
    static struct cs_buffer storage;
    return user_read_json(BYTES("web"), view_of_text(text), &storage, &user, &error);
}

static void json_becomes_a_value_and_json_again_without_digests(void **state)
{
    (void)state;
    struct cs_buffer value = {};
    assert_true(read_json("{\"write\":[\"w/\",{\"base64\":\"/wA=\"}],\"read\":[\"\"],"
                          "\"monitor\":true,\"admin\":false}"));
    memset(&user.digests, 'x', sizeof user.digests);
    user.digests.key[0] = 'k';
    const struct token_digests digests = user.digests;
    user_pack(&value, &user);
    assert_true(user_unpack(BYTES("web"), view_of_buffer(&value), &user, &error));
    assert_memory_equal(&user.digests, &digests, sizeof digests);
    assert_json(
        "{\"name\":\"web\",\"read\":[\"\"],\"write\":[\"w/\",{\"base64\":\"/wA=\"}],"
        "\"monitor\":true,\"admin\":false,\"https_only\":false}");
    buffer_fini(&value);
}

static void an_https_only_user_is_packed_without_its_key(void **state)
{
    (void)state;
    struct cs_buffer value = {};
    assert_true(read_json("{\"https_only\":true,\"admin\":true}"));
    memset(&user.digests, 'x', sizeof user.digests);
    user_pack(&value, &user);
    assert_true(user_unpack(BYTES("web"), view_of_buffer(&value), &user, &error));
    assert_int_equal(user.digests.key[0], 0);
    assert_json("{\"name\":\"web\",\"read\":[],\"write\":[],\"monitor\":false,"
                "\"admin\":true,\"https_only\":true}");
    buffer_fini(&value);
}

static void bad_json_is_refused_with_the_reason(void **state)
{
    (void)state;
    static const char *const ROWS[][2] = {
        {"", "this is not JSON"},
        {"[9223372036854775808]", "a number does not fit into 64 signed bits"},
        {"[]", "one JSON object"},
        {"{\"base64\":\"\"}", "one JSON object"},
        {"{\"wirte\":[]}",
         "no field \"wirte\": it takes read, write, monitor, admin, https_only"},
        {"{\"hash\":\"0123456789abcdefghijklmnopqrstuv\"}", "no field \"hash\""},
        {"{\"read\":\"web/\"}", "\"read\" must be an array"},
        {"{\"write\":[null]}", "\"write\" must be an array"},
        {"{\"admin\":\"false\"}", "\"admin\" must be true or false"},
        {"{\"admin\":false,\"admin\":true}", "duplicate"},
        {"{\"token\":\"\"}", "\"token\" must be a string"},
        {"{\"token\":7}", "\"token\" must be a string"},
    };
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        assert_false(read_json(ROWS[i][0]));
        assert_has(error.text, ROWS[i][1]);
    }
}

static void a_bad_value_is_refused_with_the_reason(void **state)
{
    (void)state;
    const struct {
        struct cs_view value;
        const char *reason;
    } rows[] = {
        {BYTES(""), "one msgpack map"},
        {BYTES("\x81" HASH "\xc0"), "one msgpack map"},
        {BYTES("\x81\xa3key" DIGEST), "\"hash\" is missing"},
        {BYTES("\x81\xa4hash\xa1x"), "\"hash\" must be 32 raw bytes"},
        {BYTES("\x82" HASH HASH), "\"hash\" is given twice"},
        {BYTES("\x82" HASH "\xaahttps_only\xc3"),
         "it takes read, write, monitor, admin, hash, key"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_false(user_unpack(BYTES("web"), rows[i].value, &user, &error));
        assert_has(error.text, rows[i].reason);
    }
}

/* One prefix of this length to read, and `count` empty ones to write. */
static bool read_grants(int bytes, int count)
{
    struct error text = {};
    error_add(&text, "{\"read\":[\"%0*d\"],\"write\":[\"\"", bytes, 0);
    for (int i = 1; i < count; i++) {
        error_add(&text, ",\"\"");
    }
    error_add(&text, "]}");
    return read_json(text.text);
}

static void grants_are_limited_in_number_and_length(void **state)
{
    (void)state;
    assert_true(read_grants(LIMIT_USER_PREFIX_BYTES, LIMIT_USER_GRANTS - 1));
    assert_int_equal(user.grant_count, LIMIT_USER_GRANTS);
    assert_false(read_grants(1, LIMIT_USER_GRANTS));
    assert_has(error.text, "at most 32 prefixes");
    assert_false(read_grants(LIMIT_USER_PREFIX_BYTES + 1, 1));
    assert_has(error.text, "at most 1024 bytes");
}

static void a_name_is_safe_in_a_path_and_a_log_and_is_not_root(void **state)
{
    (void)state;
    static const char *const BAD[] = {"",    "..",  "-x",       "a/b/c",
                                      "a/",  "/a",  "a/..",     "a/confirm",
                                      "a b", "a\n", "\xc3\xa4", "root"};
    char longest[LIMIT_USER_NAME_BYTES + 1];
    memset(longest, 'a', sizeof longest);
    assert_true(user_check_name(BYTES("0.web_A-z@example"), &error));
    assert_true(user_check_name(view_of(longest, sizeof longest - 1), &error));
    assert_false(user_check_name(view_of(longest, sizeof longest), &error));
    assert_false(user_check_name(BYTES("a\0"), &error));
    for (size_t i = 0; i < sizeof BAD / sizeof *BAD; i++) {
        assert_false(
            user_unpack(view_of_text(BAD[i]), BYTES("\x81" HASH), &user, &error));
    }
    assert_has(error.text, "is reserved");
}

static void the_client_protocol_explains_a_bad_token_request(void **state)
{
    (void)state;
    struct client_message message;
    const char *reason = nullptr;
    assert_true(client_message_open(BYTES("\x94\x01\xa9token_add\xa1w\xc4\x28\x81" HASH),
                                    nullptr, &message, &reason));
    assert_false(client_message_open(BYTES("\x94\x01\xa9token_add\xa1w\xc4\x01\x80"),
                                     nullptr, &message, &reason));
    assert_has(reason, "\"hash\" is missing");
    assert_false(client_message_open(BYTES("\x93\x01\xa8token_rm\xa4root"), nullptr,
                                     &message, &reason));
    assert_has(reason, "is reserved");
}

static bool unpack(struct cs_view bytes, struct command *out)
{
    struct reader reader = reader_over(bytes, true);
    return command_unpack(&reader, out) && reader_end(&reader);
}

static void every_form_of_a_command_is_wrapped_with_its_user(void **state)
{
    (void)state;
    const struct operation put = {.number = OP_PUT, .key = BYTES("k")};
    struct command rows[] = {
        {.op = put},
        {.op.number = OP_SESSION},
        {.op = put, .once = BYTES("once")},
        {.op = put, .once = BYTES("once"), .is_patient = true},
        {.op = put, .fence = BYTES("f"), .session = 1, .sequence = 1},
        {.op = {.number = OP_TOKEN_ADD, .key = BYTES("w"), .value = BYTES("\x81" HASH)}},
        {.op = {.number = OP_TOKEN_RM, .key = BYTES("w")}, .session = 1, .sequence = 1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct cs_buffer bare = {};
        struct cs_buffer wrapped = {};
        struct command again;
        command_pack(&bare, &rows[i]);
        rows[i].user = UINT64_MAX;
        command_pack(&wrapped, &rows[i]);
        assert_int_equal(wrapped.bytes, 1 + bare.bytes + 9);
        assert_memory_equal(wrapped.data + 1, bare.data, bare.bytes);
        assert_true(wrapped.bytes <= command_bytes_max(&rows[i]));
        assert_true(unpack(view_of_buffer(&wrapped), &again));
        assert_true(again.user == UINT64_MAX);
        assert_int_equal(again.op.number,
                         command_is_plain(&rows[i]) ? rows[i].op.number : OP_TXN);
        buffer_fini(&bare);
        buffer_fini(&wrapped);
    }
}

#define DELETE "\x95\x02\xc4\x01k\xc4\x00\x00\x00"

static void a_command_has_one_user_and_zero_is_root(void **state)
{
    (void)state;
    struct command command;
    assert_true(unpack(BYTES("\x92" DELETE "\x07"), &command));
    assert_int_equal(command.user, 7);
    assert_false(command.is_root);
    assert_true(unpack(BYTES("\x92" DELETE "\x00"), &command));
    assert_true(command.is_root);
    assert_false(unpack(BYTES("\x93" DELETE "\x07\x00"), &command));
    assert_false(unpack(BYTES("\x92" DELETE), &command));
    assert_false(unpack(BYTES("\x92\x92" DELETE "\x07\x07"), &command));
}

static void json_may_bring_the_text_of_its_token(void **state)
{
    (void)state;
    assert_true(read_json("{\"token\":\"text\"}"));
    assert_true(view_is_text(user.token_text, "text"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_becomes_a_value_and_json_again_without_digests),
        cmocka_unit_test(an_https_only_user_is_packed_without_its_key),
        cmocka_unit_test(bad_json_is_refused_with_the_reason),
        cmocka_unit_test(a_bad_value_is_refused_with_the_reason),
        cmocka_unit_test(grants_are_limited_in_number_and_length),
        cmocka_unit_test(a_name_is_safe_in_a_path_and_a_log_and_is_not_root),
        cmocka_unit_test(the_client_protocol_explains_a_bad_token_request),
        cmocka_unit_test(every_form_of_a_command_is_wrapped_with_its_user),
        cmocka_unit_test(a_command_has_one_user_and_zero_is_root),
        cmocka_unit_test(json_may_bring_the_text_of_its_token),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
