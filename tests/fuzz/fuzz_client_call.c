/*
 * client_call: the client port's messages at both ends. What a node takes the client's end
 * packs so that it is taken the same again; what the client's end reads of an answer lies
 * inside its bytes, and a node's answer of the same content is read the same.
 *
 *   input  flags: 1 an answer, else a message of requests; bytes
 */
#include "fuzz/input.h"

#include "base/limits.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_request.h"
#include "protocol/wire/client_response.h"
#include "protocol/wire/command.h"
#include "protocol/wire/txn.h"

static struct cs_buffer packed;

static void check_same(struct cs_view left, struct cs_view right)
{
    CHECK(left.bytes == right.bytes);
    CHECK(left.bytes == 0 || memcmp(left.data, right.data, left.bytes) == 0);
}

static void check_inside(struct cs_view view, struct cs_view bytes)
{
    CHECK(view.bytes == 0 || (view.data >= bytes.data &&
                              view.data + view.bytes <= bytes.data + bytes.bytes));
}

static void check_request(const struct request *request)
{
    struct client_message message;
    struct request again;
    const char *reason = NULL;
    packed.bytes = 0;
    client_request_pack(&packed, request);
    CHECK(client_message_open(view_of_buffer(&packed), NULL, &message, &reason));
    CHECK(!message.is_batch);
    again = *client_message_take(&message);
    CHECK(again.ticket == request->ticket);
    CHECK(again.consistency == request->consistency);
    CHECK(again.min_revision == request->min_revision);
    CHECK(again.timeout_ms == request->timeout_ms);
    CHECK(again.has_unless_revision == request->has_unless_revision);
    CHECK(again.unless_revision == request->unless_revision);
    CHECK(again.wants_leader == request->wants_leader);
    check_same(again.command.op.key, request->command.op.key);
    check_same(again.command.op.value, request->command.op.value);
    CHECK(again.command.op.number == request->command.op.number);
    CHECK(again.command.condition == request->command.condition);
    CHECK(again.command.condition_revision == request->command.condition_revision);
    CHECK(again.command.session == request->command.session);
    CHECK(again.command.sequence == request->command.sequence);
    CHECK(again.command.acknowledged == request->command.acknowledged);
}

/* What a node takes fits its replica, if key and value are not too long. */
static void check_command(const struct command *command)
{
    bool is_small = command->op.key.bytes <= LIMIT_KEY_BYTES &&
                    command->op.value.bytes <= LIMIT_VALUE_BYTES;
    CHECK(!is_small || command_is_valid(command));
}

/* The log form of a txn unpacks to the same, unless it counts too many keys. */
static void check_txn(struct cs_view sent)
{
    static struct branches_storage storage;
    static struct cs_buffer again;
    struct branches branches;
    char reason[TXN_REASON_BYTES];
    const char *log_reason = NULL;
    if (!txn_unpack(sent, &storage, &branches, reason)) {
        CHECK(reason[0] != '\0');
        return;
    }
    uint32_t level = branches.level;
    packed.bytes = 0;
    branches_pack(&packed, &branches);
    if (!branches_unpack(view_of_buffer(&packed), &storage, &branches, &log_reason)) {
        CHECK(strstr(log_reason, "may count") != NULL);
        return;
    }
    CHECK(branches.level == level);
    again.bytes = 0;
    branches_pack(&again, &branches);
    check_same(view_of_buffer(&again), view_of_buffer(&packed));
}

static void take_message(struct cs_view bytes)
{
    static struct client_storage storage;
    struct client_message message;
    const char *reason = NULL;
    if (!client_message_open(bytes, &storage, &message, &reason)) {
        CHECK(reason != NULL);
        return;
    }
    for (uint32_t i = 0; i < message.request_count; i++) {
        struct request request = *client_message_take(&message);
        check_command(&request.command);
        check_request(&request);
        if (request.command.op.number == OP_TXN) {
            check_txn(request.command.branches);
        }
    }
}

/* As a node would say the same. */
static void check_answer(const struct response *read)
{
    struct response again;
    struct response reply = *read;
    reply.event = read->event == WATCH_EVENT_OTHER ? WATCH_EVENT_NONE : read->event;
    packed.bytes = 0;
    response_pack(&packed, &reply);
    CHECK(response_unpack(view_of_buffer(&packed), &again));
    CHECK(again.id == read->id);
    CHECK(again.result.status == read->result.status);
    CHECK(again.applied == status_applied(read->result.status));
    CHECK(again.revision == read->revision);
    CHECK(again.result.version == read->result.version);
    CHECK(again.session == read->session);
    CHECK(again.is_replay == read->is_replay);
    CHECK(again.result.has_value == read->result.has_value);
    check_same(again.result.value,
               read->result.has_value ? read->result.value : view_of(NULL, 0));
}

static void take_answer(struct cs_view bytes)
{
    struct response read;
    if (!response_unpack(bytes, &read)) {
        return;
    }
    check_inside(read.word, bytes);
    check_inside(read.result.value, bytes);
    check_inside(read.detail, bytes);
    check_inside(read.leader, bytes);
    check_inside(read.durability, bytes);
    // Success is never doubted, and nothing but success is taken for it.
    bool is_success = read.result.status < CS_STATUS_COUNT &&
                      status_applied(read.result.status) == CS_APPLIED_YES;
    CHECK(is_success == (read.applied == CS_APPLIED_YES));
    if (read.result.status < CS_STATUS_COUNT) {
        check_answer(&read);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    bool is_answer = (input_take_byte(&input) & 1) != 0;
    if (is_answer) {
        take_answer(input_rest(&input));
    } else {
        take_message(input_rest(&input));
    }
    return 0;
}
