#include "front/etcd/handlers.h"

static void
finish_put(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    Pb__PutResponse reply = PB__PUT_RESPONSE__INIT;
    reply.header = &call->header;
    if (call_check(call, response)) {
        call_reply(call, &reply.base);
    }
}

static void receive_put(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Pb__PutRequest *put = (const Pb__PutRequest *)message;
    struct request request = {.command.op = {.number = OP_PUT,
                                             .key = message_view(put->key),
                                             .value = message_view(put->value)}};
    (void)call_ask(call, &request, finish_put, NULL);
}

const struct etcd_handler etcd_put_handler = {.receive = receive_put};
