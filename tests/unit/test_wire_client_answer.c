/*
 * Answers of the client protocol at both ends: they have the promised form, a client reads what
 * the node meant, and nothing else is taken.
 */
#include "protocol/wire/client_response.h"

#include "base/limits.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <msgpack.h>

#define TEXT(text) view_of(text, sizeof(text) - 1)

static msgpack_object pack_and_read(const struct response *answer,
                                    msgpack_unpacked *unpacked)
{
    static struct cs_buffer bytes; // what is unpacked looks into it
    bytes.bytes = 0;
    response_pack(&bytes, answer);
    size_t at = 0;
    msgpack_unpack_return result =
        msgpack_unpack_next(unpacked, (const char *)bytes.data, bytes.bytes, &at);
    assert_int_equal(result, MSGPACK_UNPACK_SUCCESS);
    assert_int_equal(at, bytes.bytes);
    assert_int_equal(unpacked->data.type, MSGPACK_OBJECT_ARRAY);
    assert_int_equal(unpacked->data.via.array.size, 8);
    return unpacked->data;
}

static void assert_word(const msgpack_object *object, const char *word)
{
    assert_int_equal(object->type, MSGPACK_OBJECT_STR);
    assert_int_equal(object->via.str.size, strlen(word));
    assert_memory_equal(object->via.str.ptr, word, strlen(word));
}

/* The value under that name; NULL: none. */
static const msgpack_object *find(const msgpack_object *map, const char *name)
{
    assert_int_equal(map->type, MSGPACK_OBJECT_MAP);
    for (uint32_t i = 0; i < map->via.map.size; i++) {
        const msgpack_object_kv *pair = &map->via.map.ptr[i];
        if (pair->key.via.str.size == strlen(name) &&
            memcmp(pair->key.via.str.ptr, name, strlen(name)) == 0) {
            return &pair->val;
        }
    }
    return NULL;
}

static void an_answer_has_eight_fields(void **state)
{
    (void)state;
    struct response reply = {.result.status = CS_OK,
                             .revision = 9,
                             .result.item_revision = 7,
                             .result.created_revision = 3,
                             .result.version = 4,
                             .result.value = TEXT("bytes"),
                             .id = 5,
                             .result.has_value = true};
    msgpack_unpacked unpacked;
    msgpack_unpacked_init(&unpacked);
    const msgpack_object object = pack_and_read(&reply, &unpacked);
    const msgpack_object *fields = object.via.array.ptr;
    assert_int_equal(fields[0].via.u64, 5);
    assert_word(&fields[1], "ok");
    assert_int_equal(fields[2].via.u64, 9);
    assert_int_equal(fields[3].via.u64, 7);
    assert_int_equal(fields[4].via.u64, 3);
    assert_int_equal(fields[5].via.u64, 4);
    assert_int_equal(fields[6].type, MSGPACK_OBJECT_BIN);
    assert_int_equal(fields[6].via.bin.size, 5);
    assert_int_equal(fields[7].type, MSGPACK_OBJECT_NIL);
    msgpack_unpacked_destroy(&unpacked);
}

static void an_error_says_what_is_certain_and_what_to_do(void **state)
{
    (void)state;
    struct response reply = {.result.status = CS_UNKNOWN,
                             .detail = TEXT("no answer"),
                             .id = 5,
                             .leader = TEXT("n2"),
                             .durability = TEXT("none")};
    msgpack_unpacked unpacked;
    msgpack_unpacked_init(&unpacked);
    msgpack_object object = pack_and_read(&reply, &unpacked);
    const msgpack_object *info = &object.via.array.ptr[7];
    assert_word(&object.via.array.ptr[1], "outcome_unknown");
    assert_int_equal(object.via.array.ptr[6].type, MSGPACK_OBJECT_NIL);
    assert_word(find(info, "detail"), "no answer");
    assert_word(find(info, "applied"), "unknown");
    assert_true(find(info, "retryable")->via.boolean);
    assert_word(find(info, "leader"), "n2");
    assert_word(find(info, "durability"), "none");
    assert_null(find(info, "limit"));
    reply = (struct response){.result.status = CS_TOO_LARGE, .limit = 10, .actual = 12};
    object = pack_and_read(&reply, &unpacked);
    info = &object.via.array.ptr[7];
    assert_word(find(info, "applied"), "no");
    assert_false(find(info, "retryable")->via.boolean);
    assert_int_equal(find(info, "limit")->via.u64, 10);
    assert_int_equal(find(info, "actual")->via.u64, 12);
    assert_true(find(info, "detail")->via.str.size > 0);
    msgpack_unpacked_destroy(&unpacked);
}

static void a_local_read_says_how_old_it_may_be(void **state)
{
    (void)state;
    struct response reply = {.result.status = CS_OK,
                             .lag_ms = 12,
                             .result.has_value = true,
                             .sends_lag = true};
    msgpack_unpacked unpacked;
    msgpack_unpacked_init(&unpacked);
    msgpack_object object = pack_and_read(&reply, &unpacked);
    assert_int_equal(find(&object.via.array.ptr[7], "lag_ms")->via.u64, 12);
    msgpack_unpacked_destroy(&unpacked);
}

static void a_session_is_told_and_so_is_a_replay(void **state)
{
    (void)state;
    struct response reply = {.result.status = CS_OK, .session = 77};
    msgpack_unpacked unpacked;
    msgpack_unpacked_init(&unpacked);
    msgpack_object object = pack_and_read(&reply, &unpacked);
    assert_int_equal(find(&object.via.array.ptr[7], "session")->via.u64, 77);
    reply = (struct response){.result.status = CS_UPDATED, .is_replay = true};
    object = pack_and_read(&reply, &unpacked);
    assert_true(find(&object.via.array.ptr[7], "replay")->via.boolean);
    // Neither is an error that needs words.
    reply = (struct response){.result.status = CS_NOT_FOUND};
    assert_int_equal(pack_and_read(&reply, &unpacked).via.array.ptr[7].type,
                     MSGPACK_OBJECT_NIL);
    reply = (struct response){.result.status = CS_NOT_MODIFIED};
    assert_int_equal(pack_and_read(&reply, &unpacked).via.array.ptr[7].type,
                     MSGPACK_OBJECT_NIL);
    msgpack_unpacked_destroy(&unpacked);
}

/* ---- the client's end --------------------------------------------------------------- */

static struct cs_buffer packed;

static int tear_down(void **state)
{
    (void)state;
    buffer_fini(&packed);
    return 0;
}

static void assert_same_view(struct cs_view left, struct cs_view right)
{
    assert_int_equal(left.bytes, right.bytes);
    assert_true(left.bytes == 0 || memcmp(left.data, right.data, left.bytes) == 0);
}

static void each_answer_of_a_node_is_read_as_it_was_meant(void **state)
{
    (void)state;
    for (unsigned i = 0; i < CS_STATUS_COUNT; i++) {
        enum cs_status status = (enum cs_status)i;
        bool has_value = status == CS_OK;
        struct response reply = {.result.status = status,
                                 .revision = 9,
                                 .result.item_revision = 8,
                                 .result.created_revision = 7,
                                 .result.version = 6,
                                 .session = 5,
                                 .is_replay = true,
                                 .lag_ms = 4,
                                 .result.value = TEXT("a\0b"),
                                 .detail = TEXT("why"),
                                 .id = 77,
                                 .result.has_value = has_value,
                                 .sends_lag = true,
                                 .limit = 3,
                                 .actual = 2,
                                 .leader = TEXT("n2"),
                                 .durability = TEXT("none")};
        struct response read;
        packed.bytes = 0;
        response_pack(&packed, &reply);
        assert_true(response_unpack(view_of_buffer(&packed), &read));
        bool is_error = status_http(status) >= 400 && status != CS_NOT_FOUND;
        assert_int_equal(read.id, 77);
        assert_int_equal(read.result.status, status);
        assert_int_equal(read.applied, status_applied(status));
        assert_int_equal(read.is_retryable, status_is_retryable(status));
        assert_int_equal(read.revision, 9);
        assert_int_equal(read.result.item_revision, 8);
        assert_int_equal(read.result.created_revision, 7);
        assert_int_equal(read.result.version, 6);
        assert_int_equal(read.result.has_value, has_value);
        assert_same_view(read.result.value, has_value ? reply.result.value : TEXT(""));
        assert_same_view(read.detail, is_error ? reply.detail : TEXT(""));
        assert_same_view(read.leader, TEXT("n2"));
        assert_same_view(read.durability, TEXT("none"));
        assert_int_equal(read.limit, is_error ? 3 : 0);
        assert_int_equal(read.session, 5);
        assert_int_equal(read.lag_ms, 4);
        assert_true(read.is_replay);
        for (size_t cut = 0; cut < packed.bytes; cut++) {
            assert_false(response_unpack(view_of(packed.data, cut), &read));
        }
    }
}

static void each_line_of_a_watch_is_read_as_it_was_meant(void **state)
{
    (void)state;
    for (unsigned event = WATCH_EVENT_NONE; event < WATCH_EVENT_OTHER; event++) {
        const struct response reply = {.result.status = CS_OK,
                                       .event = (enum watch_event)event,
                                       .id = 1};
        struct response read;
        packed.bytes = 0;
        response_pack(&packed, &reply);
        assert_true(response_unpack(view_of_buffer(&packed), &read));
        assert_int_equal(read.event, event);
    }
}

static void changes_say_what_a_key_is_now_or_why_it_went(void **state)
{
    (void)state;
    const struct response_item items[] = {
        {.key = TEXT("a"), .has_value = true, .value = TEXT("1"), .modified_revision = 9},
        {.key = TEXT("b"), .reason = REASON_DELETED},
        {.key = TEXT("c"), .reason = REASON_EXPIRED},
        {.key = TEXT("d"), .reason = REASON_OWNER_DELETED},
    };
    enum { COUNT = sizeof items / sizeof *items };
    packed.bytes = 0;
    for (size_t i = 0; i < COUNT; i++) {
        response_item_pack(&packed, &items[i]);
    }
    struct cs_view rest = view_of_buffer(&packed);
    struct response_item read;
    for (size_t i = 0; i < COUNT; i++) {
        assert_true(response_item_take(&rest, &read));
        assert_same_view(read.key, items[i].key);
        assert_int_equal(read.reason, items[i].reason);
        assert_int_equal(read.modified_revision, items[i].modified_revision);
    }
    assert_false(response_item_take(&rest, &read));
    // A reason that we do not know: the key went all the same.
    rest = TEXT("\x92\xa1x\xa5moved");
    assert_true(response_item_take(&rest, &read));
    assert_int_equal(read.reason, REASON_DELETED);
}

static struct response read_answer(struct cs_view bytes)
{
    struct response read;
    assert_true(response_unpack(bytes, &read));
    return read;
}

static void codes_and_keys_of_later_releases_are_lived_with(void **state)
{
    (void)state;
    struct response read = read_answer(
        TEXT("\x98\x01\xa3hot\x00\x00\x00\x00\xc0\x83\xa3new\x92\xc0\x81\x01\x02"
             "\xa7"
             "applied\xa2no\xa9retryable\xc3"));
    assert_int_equal(read.result.status, CS_STATUS_COUNT);
    assert_int_equal(read.applied, CS_APPLIED_NO);
    assert_true(read.is_retryable);
    assert_same_view(read.word, TEXT("hot"));
    // Of what it does not say nothing is assumed.
    read = read_answer(TEXT("\x98\x01\xa3hot\x00\x00\x00\x00\xc0\xc0"));
    assert_int_equal(read.applied, CS_APPLIED_UNKNOWN);
    assert_false(read.is_retryable);
    // A line of a watch that we do not know does not end it.
    read = read_answer(TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\xc0\x81\xa5"
                            "event\xa3new"));
    assert_int_equal(read.event, WATCH_EVENT_OTHER);
    // A refusal may say less than its code, success may not.
    read = read_answer(TEXT("\x98\x01\xa9no_leader\x00\x00\x00\x00\xc0\x81"
                            "\xa7"
                            "applied\xa7unknown"));
    assert_int_equal(read.applied, CS_APPLIED_UNKNOWN);
    read = read_answer(TEXT("\x98\x01\xa7"
                            "created\x00\x00\x00\x00\xc0\x81\xa7"
                            "applied\xa2no"));
    assert_int_equal(read.applied, CS_APPLIED_YES);
}

static void what_is_no_answer_is_refused(void **state)
{
    (void)state;
    const struct cs_view rows[] = {
        TEXT(""),
        TEXT("\x97\x01\xa2ok\x00\x00\x00\x00\xc0"),         // seven
        TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\xc0\xc0\xc0"), // bytes after it
        TEXT("\x98\xff\xa2ok\x00\x00\x00\x00\xc0\xc0"),     // an id below zero
        TEXT("\x98\x01\x05\x00\x00\x00\x00\xc0\xc0"),       // a code that is no word
        TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\x05\xc0"),     // a value that is a number
        TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\xc0\x05"),     // infos that are a number
        TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\xc0\xdf\xff\xff\xff\xff"),
        TEXT("\x98\x01\xa2ok\x00\x00\x00\x00\xc6\xff\xff\xff\xff\xc0"),
    };
    struct response read;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_false(response_unpack(rows[i], &read));
    }
}

static void random_bytes_do_no_harm(void **state)
{
    (void)state;
    uint64_t seed = 1;
    uint32_t taken = 0;
    for (int round = 0; round < 200000; round++) {
        uint8_t bytes[64] = {0x98, 0x01, 0xa2, 'o', 'k', 0, 0, 0, 0, 0xc0, 0x81};
        size_t count = draw_below(&seed, sizeof bytes + 1);
        for (size_t i = draw_below(&seed, 12); i < count; i++) {
            bytes[i] = (uint8_t)draw_below(&seed, 256);
        }
        struct response read;
        taken += response_unpack(view_of(bytes, count), &read) ? 1 : 0;
    }
    assert_true(taken > 0);
}

/* The lengths are those of the second item's key and owner, and of its earlier owner. */
static size_t find_long_key(size_t key_bytes, size_t owner_bytes, size_t earlier_bytes)
{
    static const char zeros[LIMIT_KEY_BYTES];
    struct cs_buffer previous = {0};
    struct cs_buffer items = {0};
    struct response_item item = {.key = TEXT("k"),
                                 .has_value = true,
                                 .value = view_of(zeros, sizeof zeros)};
    response_item_pack(&items, &item);
    item.key = view_of(zeros, key_bytes);
    item.owner = view_of(zeros, earlier_bytes);
    response_item_pack(&previous, &item);
    item.owner = view_of(zeros, owner_bytes);
    item.previous = view_of_buffer(&previous);
    response_item_pack(&items, &item);
    size_t found = response_items_find_long_key(view_of_buffer(&items));
    buffer_fini(&previous);
    buffer_fini(&items);
    return found;
}

static void a_long_key_is_found_as_key_owner_or_earlier_owner(void **state)
{
    (void)state;
    const size_t limit = LIMIT_SHORT_KEY_BYTES;
    assert_int_equal(find_long_key(limit, limit, limit), 0);
    assert_int_equal(find_long_key(limit + 1, 0, 0), limit + 1);
    assert_int_equal(find_long_key(1, limit + 2, limit + 1), limit + 2);
    assert_int_equal(find_long_key(1, 0, limit + 3), limit + 3);
    struct response refusal = {0};
    response_refuse_long_key(&refusal, limit + 3);
    assert_int_equal(refusal.result.status, CS_KEY_TOO_LONG);
    assert_int_equal(refusal.limit, limit);
    assert_int_equal(refusal.actual, limit + 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_answer_has_eight_fields),
        cmocka_unit_test(an_error_says_what_is_certain_and_what_to_do),
        cmocka_unit_test(a_local_read_says_how_old_it_may_be),
        cmocka_unit_test(a_session_is_told_and_so_is_a_replay),
        cmocka_unit_test(each_answer_of_a_node_is_read_as_it_was_meant),
        cmocka_unit_test(each_line_of_a_watch_is_read_as_it_was_meant),
        cmocka_unit_test(changes_say_what_a_key_is_now_or_why_it_went),
        cmocka_unit_test(codes_and_keys_of_later_releases_are_lived_with),
        cmocka_unit_test(what_is_no_answer_is_refused),
        cmocka_unit_test(random_bytes_do_no_harm),
        cmocka_unit_test(a_long_key_is_found_as_key_owner_or_earlier_owner),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
