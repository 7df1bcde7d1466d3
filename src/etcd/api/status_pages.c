/* status_pages.c - passes /-/status, /-/members, /-/callers and /-/brake to the engine. */
#include "etcd/api/status_pages.h"

#include "etcd/api/call.h"
#include "protocol/wire/password.h"

/*
 * A login needs a quorum, and the status matters most without one. So these pages also take a
 * password as Basic credentials, like the native ones. A secure node refuses that after this.
 */
static void read_password(struct etcd_call *call, const struct etcd_caller *caller)
{
    struct credential *given = call->state;
    struct cs_buffer decoded = {};
    const struct basic_credentials basic = password_read_basic(caller->token, &decoded);
    if (basic.is_valid) {
        given->bytes = (uint8_t)password_pack(basic.name, basic.password, given->data);
    }
    buffer_fini(&decoded);
}

static void
take_page(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    struct cs_buffer *out = call_check(call, response) ? call_extend(call) : nullptr;
    if (out != nullptr) {
        buffer_append(out, response->result.value.data, response->result.value.bytes);
    }
    call_end(call, FAILURE_NONE);
}

/* Without the option `etcd`, the engine checks the native rights, and needs no leader. */
static void ask_page(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    const struct credential *given = call->state;
    if (given->bytes > 0) {
        call->credential.kind = CREDENTIAL_PASSWORD;
        call->credential.bytes = given->bytes;
        memcpy(call->credential.data, given->data, given->bytes);
    }
    struct request request = {
        .command.op.number = call->method == &etcd_status_page ? OP_STATUS : OP_MEMBERS};
    (void)call_ask_now(call, &request, take_page, nullptr);
}

static const struct etcd_handler HANDLER = {.state_bytes = sizeof(struct credential),
                                            .open = read_password,
                                            .receive = ask_page};
const struct etcd_method etcd_status_page = {.request = &pb__put_request__descriptor,
                                             .handler = &HANDLER};
const struct etcd_method etcd_members_page = {.request = &pb__put_request__descriptor,
                                              .handler = &HANDLER};

/* Serves `consens top` and `consens brake` on etcd's port. A PutRequest only carries the body. */
static void ask_callers(struct etcd_call *call, const ProtobufCMessage *message)
{
    const ProtobufCBinaryData body = ((const Pb__PutRequest *)message)->value;
    struct request request = {.command.op.number = OP_CALLERS};
    if (call->method == &etcd_brake_page) {
        request.command.op =
            (struct operation){.number = OP_BRAKE, .value = view_of(body.data, body.len)};
    }
    (void)call_ask_now(call, &request, take_page, nullptr);
}

static const struct etcd_handler CALLERS_HANDLER = {.receive = ask_callers};
const struct etcd_method etcd_callers_page = {.request = &pb__put_request__descriptor,
                                              .handler = &CALLERS_HANDLER};
const struct etcd_method etcd_brake_page = {.request = &pb__put_request__descriptor,
                                            .handler = &CALLERS_HANDLER};
