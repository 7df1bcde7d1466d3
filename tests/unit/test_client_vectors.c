/*
 * tests/interop/vectors.json against the real reader and writer: what strangers are told
 * the bytes of the client protocol are, and what they mean here. Run in the project's
 * folder.
 */
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"

#include "base/limits.h"
#include "protocol/wire/branches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char PATH[] = "tests/interop/vectors.json";

enum { LINE_BYTES = 8192, TEXT_BYTES = 1024, VECTOR_BYTES = 1024, VECTORS_MAX = 160 };

struct vector { // one line of the file
    char section[16];
    char name[64];
    uint8_t bytes[VECTOR_BYTES];
    size_t byte_count;
};

struct vectors {
    struct vector items[VECTORS_MAX];
    size_t count;
};

static struct vectors vectors;

/* What stands between `before` and the next quote; the lines are our own and plain. */
static const char *
find_text(const char *line, const char *before, char *out, size_t bytes)
{
    const char *at = strstr(line, before);
    if (at == NULL) {
        return NULL;
    }
    at += strlen(before);
    size_t count = strcspn(at, "\"");
    assert_true(count < bytes);
    memcpy(out, at, count);
    out[count] = '\0';
    return at + count;
}

static void read_hex(const char *hex, struct vector *vector)
{
    assert_int_equal(strlen(hex) % 2, 0);
    for (; *hex != '\0'; hex += 2) {
        char digits[3] = {hex[0], hex[1], '\0'};
        char *end = NULL;
        vector->bytes[vector->byte_count++] = (uint8_t)strtoul(digits, &end, 16);
        assert_ptr_equal(end, digits + 2);
    }
}

static int read_vectors(void **state)
{
    (void)state;
    static char line[LINE_BYTES];
    char section[16] = "";
    FILE *file = fopen(PATH, "re");
    assert_non_null(file);
    while (fgets(line, sizeof line, file) != NULL) {
        char hex[2 * VECTOR_BYTES + 1];
        struct vector *vector = &vectors.items[vectors.count];
        if (find_text(line, "  {\"name\": \"", vector->name, sizeof vector->name) ==
            NULL) {
            (void)find_text(line, " \"", section, sizeof section);
            continue;
        }
        assert_non_null(find_text(line, "\"hex\": \"", hex, sizeof hex));
        memcpy(vector->section, section, sizeof section);
        read_hex(hex, vector);
        vectors.count++;
        assert_true(vectors.count < VECTORS_MAX);
    }
    assert_int_equal(fclose(file), 0);
    assert_true(vectors.count > 0);
    return 0;
}

/* ---- requests ---- */

static void append(char *text, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void append(char *text, const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + used, TEXT_BYTES - used, format, arguments);
    va_end(arguments);
}

static void append_bytes(char *text, const char *name, struct cs_view view)
{
    append(text, " %s=", name);
    for (size_t i = 0; i < view.bytes; i++) {
        append(text, "%02x", view.data[i]);
    }
}

static void append_number(char *text, const char *name, uint64_t number)
{
    if (number != 0) {
        append(text, " %s=%llu", name, (unsigned long long)number);
    }
}

/* Of a watch or a list. */
static void describe_keys(const struct request *request, char *text)
{
    const struct listing *listing = &request->command.op.listing;
    const struct watching *watching = &request->watching;
    if (listing->after.bytes > 0) {
        append_bytes(text, "after", listing->after);
    }
    if (request->command.op.number == OP_LIST) {
        append_number(text, "limit", listing->limit);
    }
    append_number(text, "delimiter", listing->delimiter);
    if (request->command.op.end.bytes > 0) {
        append_bytes(text, "end", request->command.op.end);
    }
    if (listing->owner.bytes > 0) {
        append_bytes(text, "owned_by", listing->owner);
    }
    append(text, "%s", listing->counts ? " count" : "");
    append_number(text, "at", request->past.revision);
    append_number(text, "prefer", request->past.preferred);
    append(text, "%s%s%s", listing->keys_only ? " keys" : "",
           watching->is_exact ? " exact" : "", watching->is_every ? " every" : "");
    if (watching->has_since) {
        append(text, " since=%llu", (unsigned long long)watching->since);
    }
}

/* What only some writes have. */
static void describe_write(const struct command *command, char *text)
{
    if (command->op.amount != 0) {
        append(text, " amount=%lld", (long long)command->op.amount);
    }
    append_number(text, "ttl", command->op.ttl_ms);
    if (command->op.owner.bytes > 0) {
        append_bytes(text, "owner", command->op.owner);
    }
    append(text, "%s%s", (command->op.flags & OPERATION_KEEPS) != 0 ? " keep" : "",
           (command->op.flags & OPERATION_PREV) != 0 ? " prev" : "");
    append(text, "%s%s%s",
           (command->op.flags & OPERATION_PREV_ITEM) != 0 ? " prev_item" : "",
           (command->op.flags & OPERATION_KEEPS_VALUE) != 0 ? " keep_value" : "",
           (command->op.flags & OPERATION_MUST_EXIST) != 0 ? " must_exist" : "");
    if (command->fence.bytes > 0) {
        append_bytes(text, "fence", command->fence);
        append_number(text, "created", command->fence_created);
    }
    if (command->once.bytes > 0) {
        append_bytes(text, "once", command->once);
    }
    if (command->branches.bytes > 0) {
        append(text, " txn of %zu bytes", command->branches.bytes);
    }
}

/* All that was understood, in words. */
static void describe(const struct request *request, char *text)
{
    static const char *const CONDITIONS[] = {"", " if_absent", " if_exists",
                                             " if_revision"};
    const struct command *command = &request->command;
    append(text, "%llu %s%s", (unsigned long long)request->ticket,
           op_row_of(command->op.number)->word, CONDITIONS[command->condition]);
    append_number(text, "revision", command->condition_revision);
    append_bytes(text, "key", command->op.key);
    append_bytes(text, "value", command->op.value);
    describe_write(command, text);
    append_number(text, "session", command->session);
    append_number(text, "sequence", command->sequence);
    append_number(text, "acknowledged", command->acknowledged);
    if (request->has_unless_revision) {
        append(text, " unless=%llu", (unsigned long long)request->unless_revision);
    }
    append(text, "%s", request->consistency == REQUEST_LOCAL ? " local" : "");
    append_number(text, "min", request->min_revision);
    append_number(text, "slot", request->snapshot_slot);
    append_number(text, "offset", request->offset);
    describe_keys(request, text);
    append_number(text, "wait", request->wait_ms);
    append(text, "%s", request->wants_leader ? " leader" : "");
    append_number(text, "timeout", request->timeout_ms);
}

struct meaning {
    const char *name;
    const char *text;
};

static const struct meaning meanings[] = {
    {"put", "1 put key=6b value=76 timeout=5000"},
    {"put of str", "2 put key=6b6579 value=76616c7565 timeout=5000"},
    {"put of an empty value", "3 put key=6b value= timeout=5000"},
    {"put of any bytes", "4 put key=002f2e2eff value=00ff timeout=5000"},
    {"get", "5 get key=6b value= timeout=5000"},
    {"head", "6 head key=6b value= timeout=5000"},
    {"delete", "7 delete key=6b value= timeout=5000"},
    {"session", "8 session key= value= timeout=5000"},
    {"status", "9 status key= value= timeout=5000"},
    {"the largest id that JSON holds", "9007199254740991 get key=6b value= timeout=5000"},
    {"no options", "10 get key=6b value= timeout=5000"},
    {"put if_absent", "11 put if_absent key=6b value=76 timeout=5000"},
    {"put if_exists", "12 put if_exists key=6b value=76 timeout=5000"},
    {"put if_revision", "13 put if_revision revision=70000 key=6b value=76 timeout=5000"},
    {"delete if_absent", "14 delete if_absent key=6b value= timeout=5000"},
    {"delete if_exists", "15 delete if_exists key=6b value= timeout=5000"},
    {"delete if_revision", "16 delete if_revision revision=5 key=6b value= timeout=5000"},
    {"put if_revision 0", "34 put if_absent key=6b value=76 timeout=5000"},
    {"delete if_revision 0", "35 delete if_absent key=6b value= timeout=5000"},
    {"put in a session",
     "17 put key=6b value=76 session=3 sequence=2 acknowledged=1 timeout=5000"},
    {"delete in a session, if_exists",
     "18 delete if_exists key=6b value= session=3 sequence=300 acknowledged=299 "
     "timeout=5000"},
    {"get unless_revision", "19 get key=6b value= unless=41 timeout=5000"},
    {"head unless_revision", "20 head key=6b value= unless=41 timeout=5000"},
    {"get local", "21 get key=6b value= local timeout=5000"},
    {"get linearizable", "22 get key=6b value= timeout=5000"},
    {"get local min_revision", "23 get key=6b value= local min=2 timeout=5000"},
    {"head min_revision", "24 head key=6b value= min=2 timeout=5000"},
    {"put timeout_ms", "25 put key=6b value=76 timeout=500"},
    {"session timeout_ms", "26 session key= value= timeout=1"},
    {"status timeout_ms", "27 status key= value= timeout=60000"},
    {"a batch", "28 put key=6b value=76 timeout=5000; "
                "29 get key=6b value= local timeout=5000; "
                "30 session key= value= timeout=5000"},
    {"a batch of one", "batch: 31 get key=6b value= timeout=5000"},
    {"ready", "32 ready key= value= timeout=5000"},
    {"token_add",
     "60 token_add key=61 value=82a468617368c420111111111111111111111111"
     "1111111111111111111111111111111111111111a5777269746591a2612f timeout=5000"},
    {"token_rm", "61 token_rm key=61 value= timeout=5000"},
    {"token_confirm", "64 token_confirm key=2a value= timeout=5000"},
    {"tokens", "62 tokens key= value= timeout=5000"},
    {"whoami", "63 whoami key= value= timeout=5000"},
    {"members", "39 members key= value= timeout=5000"},
    {"leader", "40 leader key=6e31 value= timeout=5000"},
    {"member_remove", "90 member_remove key=6e31 value= timeout=5000"},
    {"member_promote", "91 member_promote key=6e31 value= timeout=5000"},
    {"member_demote", "92 member_demote key=6e31 value= timeout=5000"},
    {"get with the leader", "33 get key=6b value= leader timeout=5000"},
    {"metrics", "34 metrics key= value= timeout=5000"},
    {"snapshot", "41 snapshot key= value= timeout=5000"},
    {"snapshot, a part", "42 snapshot key= value= slot=1024 offset=1048576 timeout=5000"},
    {"touch", "43 touch key=6b value= timeout=5000"},
    {"touch ttl_ms", "44 touch key=6b value= ttl=30000 timeout=5000"},
    {"incr", "45 incr key=6e value= amount=-2 timeout=5000"},
    {"incr ttl_ms", "46 incr key=6e value= amount=1 ttl=60000 timeout=5000"},
    {"add", "47 add key=6a6f62732f value=76 timeout=5000"},
    {"clear", "48 clear key=6a6f62732f value= timeout=5000"},
    {"put ttl_ms, owner, prev",
     "49 put key=6b value=76 ttl=30000 owner=6f prev timeout=5000"},
    {"put keep", "50 put key=6b value=76 keep timeout=5000"},
    {"put fence, once",
     "51 put key=6b value=76 fence=6c created=41 once=4b timeout=5000"},
    {"put wait_ms", "52 put if_absent key=6b value=76 wait=1 timeout=5000"},
    {"get wait_ms", "53 get key=6b value= unless=41 wait=1 timeout=5000"},
    {"list", "54 list key=612f value= limit=1000 timeout=5000"},
    {"list, a page",
     "55 list key= value= after=612f62 limit=10 delimiter=47 keys timeout=5000"},
    {"list, a range",
     "64 list key=61 value= limit=1000 end=63 owned_by=6f count prefer=41 timeout=5000"},
    {"get revision", "65 get key=6b value= at=1 timeout=5000"},
    {"put prev_item, keep_value, must_exist",
     "66 put key=6b value= prev_item keep_value must_exist timeout=5000"},
    {"txn that reads", "67 txn key= value= txn of 70 bytes timeout=5000"},
    {"txn", "56 txn key= value= txn of 81 bytes timeout=5000"},
    {"watch", "57 watch key=612f value= timeout=5000"},
    {"watch with all options",
     "58 watch key=6b value= keys exact every since=41 timeout=5000"},
    {"cancel", "57 cancel key= value= timeout=5000"},
    {"get, numbers as floats", "36 get key=6b value= min=2 timeout=500"},
    {"put, numbers as floats",
     "37 put if_revision revision=70000 key=6b value=76 session=3 sequence=2 "
     "acknowledged=1 timeout=5000"},
    {"delete, numbers as short floats",
     "38 delete if_revision revision=41 key=6b value= timeout=5000"},
};

enum { MEANING_COUNT = sizeof meanings / sizeof *meanings };

static const char *meaning_of(const char *name)
{
    for (size_t i = 0; i < MEANING_COUNT; i++) {
        if (strcmp(meanings[i].name, name) == 0) {
            return meanings[i].text;
        }
    }
    fail_msg("%s: no test says what \"%s\" means", PATH, name);
    return NULL;
}

static void requests_mean_what_they_say(void **state)
{
    (void)state;
    size_t count = 0;
    for (size_t i = 0; i < vectors.count; i++) {
        const struct vector *vector = &vectors.items[i];
        if (strcmp(vector->section, "requests") != 0 &&
            strcmp(vector->section, "streams") != 0 &&
            strcmp(vector->section, "other_encoders") != 0) {
            continue;
        }
        struct client_message message;
        const char *reason = NULL;
        char text[TEXT_BYTES] = "";
        if (!client_message_open(view_of(vector->bytes, vector->byte_count), NULL,
                                 &message, &reason)) {
            fail_msg("%s: %s", vector->name, reason);
        }
        append(text, "%s",
               message.is_batch && message.request_count == 1 ? "batch: " : "");
        for (uint32_t place = 0; place < message.request_count; place++) {
            struct request taken = *client_message_take(&message);
            append(text, "%s", place > 0 ? "; " : "");
            describe(&taken, text);
        }
        assert_string_equal(text, meaning_of(vector->name));
        count++;
    }
    assert_int_equal(count, MEANING_COUNT);
}

static void malformed_ones_are_refused(void **state)
{
    (void)state;
    size_t count = 0;
    for (size_t i = 0; i < vectors.count; i++) {
        const struct vector *vector = &vectors.items[i];
        if (strcmp(vector->section, "malformed") == 0) {
            struct client_message message;
            const char *reason = NULL;
            if (client_message_open(view_of(vector->bytes, vector->byte_count), NULL,
                                    &message, &reason)) {
                fail_msg("\"%s\" was taken", vector->name);
            }
            assert_non_null(reason);
            count++;
        }
    }
    assert_true(count > 0);
}

/* ---- answers ---- */

struct told { // what is packed for the answer of that name
    const char *name;
    struct response reply;
};

#define AT(now, item, first, writes)                                                     \
    .revision = (now), .result.item_revision = (item),                                   \
    .result.created_revision = (first), .result.version = (writes)
#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}

#define ITEM                                                                             \
    "\x97\xc4\x01"                                                                       \
    "a"                                                                                  \
    "\xc4\x01"                                                                           \
    "v"                                                                                  \
    "\x2b\x2a\x02\x00\xc4\x00"

static const struct told tolds[] = {
    {"created", {.result.status = CS_CREATED, AT(42, 42, 42, 1), .id = 1}},
    {"updated", {.result.status = CS_UPDATED, AT(43, 43, 42, 2), .id = 2}},
    {"deleted", {.result.status = CS_DELETED, AT(44, 0, 0, 0), .id = 3}},
    {"ok, of a get",
     {.result.status = CS_OK,
      AT(43, 43, 42, 2),
      .result.value = BYTES("v\0"),
      .id = 4,
      .result.has_value = true}},
    {"ok, an empty value",
     {.result.status = CS_OK,
      AT(43, 43, 42, 2),
      .result.value = BYTES(""),
      .id = 5,
      .result.has_value = true}},
    {"ok, of a head", {.result.status = CS_OK, AT(43, 43, 42, 2), .id = 6}},
    {"ok, of a local get",
     {.result.status = CS_OK,
      AT(43, 43, 42, 2),
      .result.value = BYTES("v"),
      .lag_ms = 12,
      .id = 7,
      .result.has_value = true,
      .sends_lag = true}},
    {"ok, a new session",
     {.result.status = CS_OK, AT(45, 0, 0, 0), .session = 3, .id = 8}},
    {"ok, a part of a snapshot",
     {.result.status = CS_OK,
      AT(43, 0, 0, 0),
      .result.value = BYTES("CNSS"),
      .snapshot_slot = 1024,
      .snapshot_bytes = 2097152,
      .id = 30,
      .result.has_value = true}},
    {"created, a replay",
     {.result.status = CS_CREATED, AT(42, 42, 42, 1), .is_replay = true, .id = 9}},
    {"ok, of a node that is not durable",
     {.result.status = CS_OK,
      AT(43, 43, 42, 2),
      .result.value = BYTES("v"),
      .id = 10,
      .result.has_value = true,
      .durability = BYTES("none")}},
    {"not_modified", {.result.status = CS_NOT_MODIFIED, AT(43, 43, 42, 2), .id = 11}},
    {"not_found", {.result.status = CS_NOT_FOUND, AT(44, 0, 0, 0), .id = 12}},
    {"not_found, of a local get",
     {.result.status = CS_NOT_FOUND,
      AT(44, 0, 0, 0),
      .lag_ms = 12,
      .id = 28,
      .sends_lag = true}},
    {"created, with the leader",
     {.result.status = CS_CREATED, AT(42, 42, 42, 1), .id = 29, .leader = BYTES("n2")}},
    {"updated, of an incr",
     {.result.status = CS_UPDATED,
      AT(43, 43, 42, 2),
      .result.value = BYTES("7"),
      .id = 31,
      .result.has_value = true}},
    {"ok, of a list",
     {.result.status = CS_OK,
      AT(43, 0, 0, 0),
      .result.value = BYTES("\x97\xc4\x03"
                            "a/b"
                            "\xc4\x01"
                            "v"
                            "\x2b\x2a\x02\xcd\x75\x30\xc4\x01"
                            "o"
                            "\x91\xc4\x04"
                            "a/c/"),
      .is_list = true,
      .list_count = 2,
      .has_more = true,
      .id = 32,
      .result.has_value = true}},
    {"ok, of a txn",
     {.result.status = CS_OK,
      AT(43, 0, 0, 0),
      .results = BYTES("\x96\x01\x2b\x2b\x01\x00\xc4\x00"
                       "\x96\x02\x2b\x2a\x02\x01\xc4\x01"
                       "7"),
      .id = 33}},
    {"ok, changes",
     {.result.status = CS_OK,
      AT(43, 0, 0, 0),
      .result.value = BYTES("\x97\xc4\x03"
                            "a/b"
                            "\xc4\x01"
                            "v"
                            "\x2b\x2a\x02\x00\xc4\x00"
                            "\x92\xc4\x03"
                            "a/d"
                            "\xa7"
                            "expired"),
      .is_list = true,
      .list_count = 2,
      .event = WATCH_EVENT_CHANGES,
      .id = 34,
      .result.has_value = true}},
    {"ok, sync",
     {.result.status = CS_OK, AT(43, 0, 0, 0), .event = WATCH_EVENT_SYNC, .id = 34}},
    {"unauthorized", {.result.status = CS_UNAUTHORIZED, .id = 42}},
    {"forbidden", {.result.status = CS_FORBIDDEN, .id = 43}},
    {"ok, of a get with a TTL and an owner",
     {.result.status = CS_OK,
      AT(43, 43, 42, 2),
      .result.value = BYTES("v"),
      .result.has_value = true,
      .result.ttl_ms = 30000,
      .result.ttl_left_ms = 120,
      .result.owner = BYTES("o"),
      .current_revision = 50,
      .id = 44}},
    {"deleted, with prev_item",
     {.result.status = CS_DELETED,
      AT(44, 0, 0, 0),
      .result.items = BYTES(ITEM),
      .result.item_count = 1,
      .id = 45}},
    {"ok, a change with prev_item",
     {.result.status = CS_OK,
      AT(44, 0, 0, 0),
      .result.value = BYTES("\x93\xc4\x01"
                            "a"
                            "\xa7"
                            "deleted" ITEM),
      .result.has_value = true,
      .is_list = true,
      .list_count = 1,
      .event = WATCH_EVENT_CHANGES,
      .id = 46}},
    {"future_revision", {.result.status = CS_FUTURE_REVISION, .id = 47}},
    {"no_key", {.result.status = CS_NO_KEY, .id = 48}},
    {"change_refused", {.result.status = CS_CHANGE_REFUSED, .id = 93}},
    {"not_undoable", {.result.status = CS_NOT_UNDOABLE, .id = 94}},
    {"quota_exceeded", {.result.status = CS_QUOTA_EXCEEDED, .id = 110}},
    {"locked", {.result.status = CS_LOCKED, .id = 120}},
    {"result_lost", {.result.status = CS_RESULT_LOST, .id = 121}},
    {"no_lease", {.result.status = CS_NO_LEASE, .id = 49}},
    {"no_owner", {.result.status = CS_NO_OWNER, .id = 35}},
    {"no_number", {.result.status = CS_NO_NUMBER, .id = 36}},
    {"too_many", {.result.status = CS_TOO_MANY, .id = 37}},
    {"written_twice", {.result.status = CS_WRITTEN_TWICE, .id = 38}},
    {"other_request", {.result.status = CS_ONCE_DIFFERS, .id = 39}},
    {"old_release", {.result.status = CS_OLD_RELEASE, .id = 40}},
    {"changes_lost", {.result.status = CS_CHANGES_LOST, .id = 41}},
    {"precondition_failed",
     {.result.status = CS_PRECONDITION, AT(44, 43, 42, 2), .id = 13}},
    {"malformed",
     {.result.status = CS_MALFORMED,
      .detail = BYTES("bytes follow the end of the array"),
      .id = 0}},
    {"key_too_long",
     {.result.status = CS_KEY_TOO_LONG, .id = 14, .limit = 1024, .actual = 1025}},
    {"too_large",
     {.result.status = CS_TOO_LARGE, .id = 15, .limit = 1048576, .actual = 1048577}},
    {"overloaded", {.result.status = CS_OVERLOADED, .id = 16}},
    {"no_quorum", {.result.status = CS_NO_QUORUM, .id = 17}},
    {"no_leader", {.result.status = CS_NO_LEADER, .id = 18}},
    {"starting", {.result.status = CS_STARTING, .id = 19}},
    {"stopping", {.result.status = CS_STOPPING, .id = 20}},
    {"timed_out", {.result.status = CS_TIMED_OUT, .id = 21, .leader = BYTES("n2")}},
    {"disk_full", {.result.status = CS_DISK_FULL, .id = 22}},
    {"memory_full", {.result.status = CS_MEMORY_FULL, .id = 30}},
    {"session_expired", {.result.status = CS_SESSION_EXPIRED, .id = 23}},
    {"session_stale", {.result.status = CS_SESSION_STALE, .id = 24}},
    {"outcome_unknown", {.result.status = CS_UNKNOWN, .id = 25, .leader = BYTES("n2")}},
    {"an answer to a batch", {.result.status = CS_CREATED, AT(46, 46, 46, 1), .id = 26}},
    {"an answer to a batch", {.result.status = CS_NOT_FOUND, AT(46, 0, 0, 0), .id = 27}},
};

enum { TOLD_COUNT = sizeof tolds / sizeof *tolds };

/* All of that name: one answer, or, if there are several, those of a batch. */
static uint32_t pack_told(const char *name, struct cs_buffer *out)
{
    uint32_t count = 0;
    for (size_t i = 0; i < TOLD_COUNT; i++) {
        count += strcmp(tolds[i].name, name) == 0;
    }
    if (count > 1) {
        response_pack_batch(out, count);
    }
    for (size_t i = 0; i < TOLD_COUNT; i++) {
        if (strcmp(tolds[i].name, name) == 0) {
            response_pack(out, &tolds[i].reply);
        }
    }
    return count;
}

static void answers_are_sent_byte_for_byte(void **state)
{
    (void)state;
    size_t count = 0;
    struct cs_buffer bytes = {0};
    for (size_t i = 0; i < vectors.count; i++) {
        const struct vector *vector = &vectors.items[i];
        if (strcmp(vector->section, "answers") != 0) {
            continue;
        }
        bytes.bytes = 0;
        uint32_t packed = pack_told(vector->name, &bytes);
        if (packed == 0 || bytes.bytes != vector->byte_count ||
            memcmp(bytes.data, vector->bytes, bytes.bytes) != 0) {
            fail_msg("\"%s\" is not what is sent", vector->name);
        }
        count += packed;
    }
    assert_int_equal(count, TOLD_COUNT);
    buffer_fini(&bytes);
}

static void every_code_of_the_port_has_an_answer(void **state)
{
    (void)state;
    for (uint32_t status = 0; status < CS_STATUS_COUNT; status++) {
        bool is_told = status == CS_METHOD || status == CS_HEAD_TOO_LARGE; // HTTP only
        for (size_t i = 0; i < TOLD_COUNT; i++) {
            is_told = is_told || tolds[i].reply.result.status == status;
        }
        if (!is_told) {
            fail_msg("%s has no vector", status_word((enum cs_status)status));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_mean_what_they_say),
        cmocka_unit_test(malformed_ones_are_refused),
        cmocka_unit_test(answers_are_sent_byte_for_byte),
        cmocka_unit_test(every_code_of_the_port_has_an_answer),
    };
    return cmocka_run_group_tests(tests, read_vectors, NULL);
}
