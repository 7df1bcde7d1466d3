/* status_pages.c - passes /-/status and /-/members to the engine as native requests. */
#include "etcd/api/status_pages.h"

#include "base/json.h"
#include "base/text.h"
#include "etcd/api/call.h"
#include "wire/password.h"

/*
 * A login needs a quorum, and the status matters most without one. So these pages also take a
 * password as Basic credentials, like the native ones. A secure node refuses that after this.
 */
static void read_password(struct etcd_call *call, const struct etcd_caller *caller)
{
    struct credential *given = call->state;
    struct cs_buffer decoded = {0};
    struct cs_view rest = caller->token;
    struct cs_view part = {0};
    if (text_take_part(&rest, ' ', &part) && text_equals_any_case(part, "Basic") &&
        json_decode_base64(text_trim(rest), &decoded)) {
        rest = view_of_buffer(&decoded);
        (void)text_take_part(&rest, ':', &part);
        given->bytes = (uint8_t)password_pack(part, rest, given->data);
    }
    buffer_fini(&decoded);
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
    (void)call_ask_now(call, &request, call_end_with_value, NULL);
}

static const struct etcd_handler HANDLER = {.state_bytes = sizeof(struct credential),
                                            .open = read_password,
                                            .receive = ask_page};
const struct etcd_method etcd_status_page = {.request = &pb__put_request__descriptor,
                                             .handler = &HANDLER};
const struct etcd_method etcd_members_page = {.request = &pb__put_request__descriptor,
                                              .handler = &HANDLER};
