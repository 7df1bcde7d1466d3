/*
 * etcd_json: the body of a request to the JSON gateway. A refusal has a reason. An accepted message
 * packs to the same protobuf bytes after it was written as JSON and read again, and its JSON is one
 * line.
 *
 *   input  the type of the request; JSON objects
 */
#include "fuzz/input.h"

#include "etcd/proto/json.h"

static const ProtobufCMessageDescriptor *const types[] = {
    &pb__txn_request__descriptor,          &pb__watch_request__descriptor,
    &pb__authenticate_request__descriptor, &pb__alarm_request__descriptor,
    &pb__proclaim_request__descriptor,
};

static void check_round_trip(const ProtobufCMessage *message, struct arena *arena)
{
    struct cs_buffer text = {};
    struct cs_buffer before = {};
    struct cs_buffer after = {};
    struct error error;
    struct json json = json_over(&text);
    json_put_message(&json, nullptr, message);
    CHECK(memchr(text.data, '\n', text.bytes) == nullptr);
    struct cs_view rest = view_of_buffer(&text);
    const ProtobufCMessage *again =
        json_take_message(message->descriptor, &rest, arena, &error);
    CHECK(again != nullptr && rest.bytes == 0);
    message_pack(&before, message);
    message_pack(&after, again);
    CHECK(view_compare(view_of_buffer(&before), view_of_buffer(&after)) == 0);
    buffer_fini(&text);
    buffer_fini(&before);
    buffer_fini(&after);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    uint32_t type = input_take_below(&input, sizeof types / sizeof types[0]);
    struct cs_view rest = input_rest(&input);
    while (json_has_message(rest)) {
        struct arena arena = {};
        struct error error = {};
        size_t left_bytes = rest.bytes;
        const ProtobufCMessage *message =
            json_take_message(types[type], &rest, &arena, &error);
        CHECK(rest.bytes < left_bytes && (message != nullptr || error.text[0] != '\0'));
        if (message != nullptr) {
            check_round_trip(message, &arena);
        }
        arena_fini(&arena);
    }
    return 0;
}
