/*
 * Requests of the client protocol at both ends: what it promises is taken, everything else is
 * refused with a reason, and what a client packs a node reads the same.
 */
#include "protocol/wire/client_request.h"

#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define TEXT(text) view_of(text, sizeof(text) - 1)

static bool open_message(struct cs_view bytes, struct client_message *out)
{
    static struct client_storage storage;
    const char *reason = NULL;
    bool is_open = client_message_open(bytes, &storage, out, &reason);
    assert_true(is_open == (reason == NULL));
    return is_open;
}

/* The only request of a message that must be one. */
static struct request take_one(struct cs_view bytes)
{
    struct client_message message;
    struct request request;
    assert_true(open_message(bytes, &message));
    assert_false(message.is_batch);
    assert_int_equal(message.request_count, 1);
    request = *client_message_take(&message);
    return request;
}

static void assert_refused(struct cs_view bytes, const char *word)
{
    struct client_message message;
    const char *reason = NULL;
    assert_false(client_message_open(bytes, NULL, &message, &reason));
    if (strstr(reason, word) == NULL) {
        fail_msg("\"%s\" does not speak of %s", reason, word);
    }
}

static void each_op_has_its_form(void **state)
{
    (void)state;
    struct request put = take_one(TEXT("\x94\x07\xa3put\xa1k\xa1v"));
    assert_int_equal(put.ticket, 7);
    assert_int_equal(put.command.op.number, OP_PUT);
    assert_int_equal(put.command.condition, COMMAND_ALWAYS);
    assert_int_equal(put.command.op.key.bytes, 1);
    assert_int_equal(put.command.op.value.bytes, 1);
    assert_int_equal(put.timeout_ms, CLIENT_TIMEOUT_DEFAULT_MS);
    struct request get = take_one(TEXT("\x93\x08\xa3get\xc4\x01k"));
    assert_int_equal(get.command.op.number, OP_GET);
    assert_int_equal(get.command.op.key.bytes, 1);
    struct request head = take_one(TEXT("\x93\x08\xa4head\xc4\x01k"));
    assert_int_equal(head.command.op.number, OP_HEAD);
    struct request gone = take_one(TEXT("\x93\x08\xa6"
                                        "delete\xc4\x01k"));
    assert_int_equal(gone.command.op.number, OP_DELETE);
    assert_int_equal(gone.command.op.value.bytes, 0);
    struct request status = take_one(TEXT("\x92\x01\xa6status"));
    assert_int_equal(status.command.op.number, OP_STATUS);
    struct request ready = take_one(TEXT("\x92\x01\xa5ready"));
    assert_int_equal(ready.command.op.number, OP_READY);
}

static void options_say_what_is_wanted(void **state)
{
    (void)state;
    struct request request =
        take_one(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa9if_absent\xc3"));
    assert_int_equal(request.command.condition, COMMAND_IF_ABSENT);
    request = take_one(TEXT("\x94\x01\xa6"
                            "delete\xa1k\x81\xa9if_exists\xc3"));
    assert_int_equal(request.command.condition, COMMAND_IF_EXISTS);
    request = take_one(TEXT("\x94\x01\xa6"
                            "delete\xa1k\x81\xabif_revision\x29"));
    assert_int_equal(request.command.condition, COMMAND_IF_REVISION);
    assert_int_equal(request.command.condition_revision, 41);
    request = take_one(TEXT("\x94\x01\xa3get\xa1k\x83\xacmin_revision\x05"
                            "\xab"
                            "consistency\xa5local\xaatimeout_ms\xcd\x01\x00"));
    assert_int_equal(request.min_revision, 5);
    assert_int_equal(request.consistency, REQUEST_LOCAL);
    assert_int_equal(request.timeout_ms, 256);
    request = take_one(TEXT("\x94\x01\xa3get\xa1k\x81\xafunless_revision\x03"));
    assert_true(request.has_unless_revision);
    assert_int_equal(request.unless_revision, 3);
    request = take_one(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa7session\x93\x09\x02\x01"));
    assert_int_equal(request.command.session, 9);
    assert_int_equal(request.command.sequence, 2);
    assert_int_equal(request.command.acknowledged, 1);
    request = take_one(TEXT("\x92\x01\xa7session"));
    assert_int_equal(request.command.op.number, OP_SESSION);
    request = take_one(TEXT("\x94\x01\xa3get\xa1k\x81\xab"
                            "consistency\xaclinearizable"));
    assert_int_equal(request.consistency, REQUEST_LINEARIZABLE);
    request = take_one(TEXT("\x93\x01\xa6status\x81\xaatimeout_ms\x05"));
    assert_int_equal(request.timeout_ms, 5);
    assert_false(request.wants_leader);
    request = take_one(TEXT("\x94\x01\xa3get\xa1k\x81\xa6leader\xc3"));
    assert_true(request.wants_leader);
}

static void if_revision_0_asks_for_a_key_that_does_not_exist(void **state)
{
    (void)state;
    struct request put =
        take_one(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xabif_revision\x00"));
    assert_int_equal(put.command.condition, COMMAND_IF_ABSENT);
    struct request gone = take_one(TEXT("\x94\x01\xa6"
                                        "delete\xa1k\x81\xabif_revision\x00"));
    assert_int_equal(gone.command.condition, COMMAND_IF_ABSENT);
    assert_refused(
        TEXT("\x95\x01\xa3put\xa1k\xa1v\x82\xabif_revision\x00\xa9if_exists\xc3"),
        "only condition");
}

static void what_is_not_of_the_protocol_is_refused_in_words(void **state)
{
    (void)state;
    assert_refused(TEXT(""), "array");
    assert_refused(TEXT("\xc0"), "array");
    assert_refused(TEXT("\xdd\xff\xff\xff\xff"), "array");
    assert_refused(TEXT("\x90"), "array");
    assert_refused(TEXT("\x92\xa1x\xa6status"), "id");
    assert_refused(TEXT("\x91\x01"), "id");
    assert_refused(TEXT("\x93\x01\xa3pot\xa1k"), "op");
    assert_refused(TEXT("\x93\x01\x05\xa1k"), "op");
    assert_refused(TEXT("\x93\x01\xa3put\xa1k"), "its value");
    assert_refused(TEXT("\x92\x01\xa3get"), "its key");
    assert_refused(TEXT("\x93\x01\xa3get\xa0"), "key");
    assert_refused(TEXT("\x93\x01\xa3get\x05"), "key");
    assert_refused(TEXT("\x93\x01\xa3get\xc6\xff\xff\xff\xff"), "key");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x05"), "map");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\xdf\xff\xff\xff\xff"), "map");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\xa3ttl\x05"), "option");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\x05\x05"), "name of an option");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\xa9if_absent\xc3"),
                   "get has no option \"if_absent\": it takes timeout_ms, consistency, "
                   "min_revision, unless_revision, wait_ms, leader");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xaaifRevision\x05"),
                   "put has no option \"ifRevision\": it takes timeout_ms, if_absent, "
                   "if_exists, if_revision, session");
    assert_refused(TEXT("\x93\x01\xa5ready\x81\xd9\x28\xc3\n\"3456789"
                        "012345678901234567890123456789\x05"),
                   "ready has no option \"??\"34567890123456789012345678901\": it takes");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa9if_absent\xc2"), "if_absent");
    assert_refused(
        TEXT("\x95\x01\xa3put\xa1k\xa1v\x82\xa9if_absent\xc3\xa9if_exists\xc3"),
        "only condition");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xacmin_revision\x01"),
                   "put has no option \"min_revision\"");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\xab"
                        "consistency\xa4sure"),
                   "local");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\xaatimeout_ms\x00"), "timeout_ms");
    assert_refused(TEXT("\x94\x01\xa3get\xa1k\x81\xaatimeout_ms\xcd\xff\xff"),
                   "timeout_ms");
    assert_refused(TEXT("\x93\x01\xa3get\xa1k\x01"), "follow");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa7session\x93\x00\x02\x01"),
                   "session");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa7session\x93\x09\x02\x02"),
                   "session");
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x81\xa7session\x92\x09\x02"),
                   "session");
    assert_refused(TEXT("\x93\x01\xa7session\x81\xa9if_absent\xc3"), "session has no");
}

static void a_refusal_has_the_id_of_the_only_request(void **state)
{
    (void)state;
    assert_int_equal(client_message_id(TEXT("\x94\x07\xa3get\xa1k\x81\xa3ttl\x05")), 7);
    assert_int_equal(client_message_id(TEXT("\x91\x07")), 7);
    assert_int_equal(client_message_id(TEXT("\x93\xca\x40\xe0\0\0\xa3pot\x05")), 7);
    assert_int_equal(client_message_id(TEXT("\x93\x07\xa3get\xa1k\x01")),
                     7); // bytes follow
    assert_int_equal(client_message_id(TEXT("\x91\x93\x07\xa3get\xa0")), 0); // a batch
    assert_int_equal(client_message_id(TEXT("\x93\xff\xa3get\xa1k")), 0);
    assert_int_equal(client_message_id(TEXT("\x93\xa1\x37\xa3get\xa1k")), 0);
    assert_int_equal(client_message_id(TEXT("\xdd\xff\xff\xff\xff\x07")), 0);
    assert_int_equal(client_message_id(TEXT("")), 0);
}

static void a_moved_batch_needs_neither_its_bytes_nor_its_storage(void **state)
{
    (void)state;
    static const char whole[] = "\x93\x93\x01\xa3get\xa1x\x94\x02\xa3put\xa1y\xa1v"
                                "\x93\x03\xa3get\xa1z";
    for (uint32_t moved_at = 1; moved_at <= 3; moved_at++) {
        uint8_t bytes[sizeof whole - 1];
        uint8_t rest[sizeof bytes];
        struct client_message message;
        struct request request;
        memcpy(bytes, whole, sizeof bytes);
        assert_true(open_message(view_of(bytes, sizeof bytes), &message));
        for (uint32_t i = 0; i < message.request_count; i++) {
            if (i == moved_at) {
                client_message_move(&message, rest);
                memset(bytes, 0, sizeof bytes);
            }
            request = *client_message_take(&message);
            assert_int_equal(request.ticket, i + 1);
            assert_int_equal(request.command.op.key.data[0], 'x' + i);
        }
        assert_true(reader_end(&message.rest));
    }
}

/* Damage anywhere: refused or read as something else, never a crash or an over-read. */
static void damage_is_survived(void **state)
{
    (void)state;
    static const char whole[] = "\x92\x95\x01\xa3put\xa1k\xa1v\x81\xabif_revision\x29"
                                "\x94\x02\xa3get\xa1k\x82\xacmin_revision\x05\xab"
                                "consistency\xa5local";
    uint64_t seed = 5;
    for (int round = 0; round < 20000; round++) {
        size_t bytes = draw(&seed) % sizeof whole;
        uint8_t *copy = malloc(bytes + 1); // exact, for the sanitizer
        assert_non_null(copy);
        memcpy(copy, whole, bytes);
        for (uint64_t i = draw(&seed) % 3; i > 0 && bytes > 0; i--) {
            copy[draw(&seed) % bytes] = (uint8_t)draw(&seed);
        }
        struct client_message message;
        if (open_message(view_of(copy, bytes), &message)) {
            for (uint32_t i = 0; i < message.request_count; i++) {
                assert_true(op_exists(client_message_take(&message)->command.op.number));
            }
        }
        free(copy);
    }
}

/* ---- the client's end --------------------------------------------------------------- */

static struct cs_buffer packed;

static int tear_down(void **state)
{
    (void)state;
    buffer_fini(&packed);
    return 0;
}

/* Packs it, and gives what a node reads. */
static struct request over_the_wire(const struct request *request)
{
    packed.bytes = 0;
    client_request_pack(&packed, request);
    return take_one(view_of_buffer(&packed));
}

static void assert_same_view(struct cs_view left, struct cs_view right)
{
    assert_int_equal(left.bytes, right.bytes);
    assert_true(left.bytes == 0 || memcmp(left.data, right.data, left.bytes) == 0);
}

static void a_node_reads_each_write_as_it_was_meant(void **state)
{
    (void)state;
    for (uint32_t condition = 0; condition < COMMAND_CONDITIONS; condition++) {
        for (uint32_t operation = OP_PUT; operation <= OP_DELETE; operation++) {
            bool is_numbered = condition != COMMAND_ALWAYS;
            struct request request = {
                .ticket = UINT64_MAX,
                .command = {.op.number = operation,
                            .op.key = TEXT("k\0/"),
                            .condition = condition,
                            .condition_revision =
                                condition == COMMAND_IF_REVISION ? 9 : 0,
                            .session = is_numbered ? 5 : 0,
                            .sequence = is_numbered ? 4 : 0,
                            .acknowledged = is_numbered ? 3 : 0},
                .timeout_ms = 7,
            };
            if (operation == OP_PUT) {
                request.command.op.value = TEXT("\0v");
            }
            struct request taken = over_the_wire(&request);
            const struct command *command = &taken.command;
            assert_true(taken.ticket == request.ticket);
            assert_int_equal(taken.timeout_ms, 7);
            assert_same_view(command->op.key, request.command.op.key);
            assert_same_view(command->op.value, request.command.op.value);
            assert_int_equal(command->op.number, operation);
            assert_int_equal(command->condition, condition);
            assert_int_equal(command->condition_revision,
                             request.command.condition_revision);
            assert_int_equal(command->session, request.command.session);
            assert_int_equal(command->sequence, request.command.sequence);
            assert_int_equal(command->acknowledged, request.command.acknowledged);
        }
    }
}

static void a_node_reads_each_question_as_it_was_meant(void **state)
{
    (void)state;
    struct request get = {.command = {.op.number = OP_GET, .op.key = TEXT("k")},
                          .timeout_ms = 1,
                          .consistency = REQUEST_LOCAL,
                          .min_revision = 8,
                          .has_unless_revision = true,
                          .unless_revision = 6,
                          .wants_leader = true};
    struct request taken = over_the_wire(&get);
    assert_int_equal(taken.command.op.number, OP_GET);
    assert_int_equal(taken.consistency, REQUEST_LOCAL);
    assert_int_equal(taken.min_revision, 8);
    assert_true(taken.has_unless_revision);
    assert_int_equal(taken.unless_revision, 6);
    assert_true(taken.wants_leader);
    struct request watch = {.command = {.op.number = OP_WATCH, .op.key = TEXT("")},
                            .timeout_ms = 1,
                            .command.op.listing = {.keys_only = true},
                            .watching = {.has_since = true, .is_exact = true}};
    taken = over_the_wire(&watch);
    assert_int_equal(taken.command.op.key.bytes, 0);
    assert_true(taken.command.op.listing.keys_only);
    assert_true(taken.watching.has_since);
    assert_int_equal(taken.watching.since, 0);
    assert_true(taken.watching.is_exact);
    assert_false(taken.watching.is_every);
    watch.watching = (struct watching){.is_every = true};
    taken = over_the_wire(&watch);
    assert_false(taken.watching.has_since);
    assert_true(taken.watching.is_every);
    static const uint32_t bare[] = {OP_SESSION, OP_STATUS, OP_READY, OP_METRICS,
                                    OP_MEMBERS};
    for (size_t i = 0; i < sizeof bare / sizeof *bare; i++) {
        struct request request = {.command = {.op.number = bare[i]}, .timeout_ms = 1};
        assert_int_equal(over_the_wire(&request).command.op.number, bare[i]);
    }
}

static void options_that_exclude_each_other_are_refused(void **state)
{
    (void)state;
    assert_refused(TEXT("\x95\x01\xa3put\xa1k\xa1v\x82\xa5lease\x01\xa6ttl_ms\x01"),
                   "lease excludes");
    assert_refused(
        TEXT("\x95\x01\xa3put\xa1k\xa1v\x82\xa7session\x93\x09\x02\x01\xa4prev\xc3"),
        "neither prev nor once");
}

#define GET   "\x93\x01\xa3get\xa1k"
#define WAIT  "\x94\x02\xa3get\xa1k\x82\xafunless_revision\x03\xa7wait_ms\x05"
#define WATCH "\x93\x02\xa5watch\xa1k"
#define CANCEL                                                                           \
    "\x92\x02\xa6"                                                                       \
    "cancel"

static void a_batch_holds_nothing_that_waits_streams_or_gets_no_response(void **state)
{
    (void)state;
    assert_int_equal(take_one(TEXT(WAIT)).wait_ms, 5);
    assert_refused(TEXT("\x92" WAIT GET), "cannot be in a batch");
    assert_refused(TEXT("\x92" GET WAIT), "cannot be in a batch");
    assert_refused(TEXT("\x93" GET WATCH GET), "cannot be in a batch");
    assert_refused(TEXT("\x91" CANCEL), "cannot be in a batch");
    assert_refused(TEXT("\x92" GET GET GET), "bytes follow");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_op_has_its_form),
        cmocka_unit_test(options_say_what_is_wanted),
        cmocka_unit_test(if_revision_0_asks_for_a_key_that_does_not_exist),
        cmocka_unit_test(what_is_not_of_the_protocol_is_refused_in_words),
        cmocka_unit_test(a_refusal_has_the_id_of_the_only_request),
        cmocka_unit_test(a_moved_batch_needs_neither_its_bytes_nor_its_storage),
        cmocka_unit_test(damage_is_survived),
        cmocka_unit_test(a_node_reads_each_write_as_it_was_meant),
        cmocka_unit_test(a_node_reads_each_question_as_it_was_meant),
        cmocka_unit_test(options_that_exclude_each_other_are_refused),
        cmocka_unit_test(a_batch_holds_nothing_that_waits_streams_or_gets_no_response),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
