#include "client/greeting.h"

#include <string.h>
#include <zmq.h>

enum { SIGNATURE_END = 9, MECHANISM_AT = 12, ROUTING_ID_BYTES_MAX = 255 };

static const uint8_t OPENING[] = {0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3};

static bool has_mechanism(const struct greeting *greeting, const char *name)
{
    return memcmp(greeting->received + MECHANISM_AT, name, strlen(name) + 1) == 0;
}

static enum greeting_result classify(const struct greeting *greeting)
{
    if (greeting->received_bytes > 0 && greeting->received[0] != OPENING[0]) {
        return GREETING_OTHER;
    }
    if (greeting->received_bytes < GREETING_BYTES) {
        return GREETING_PENDING;
    }
    if (greeting->received[SIGNATURE_END] != OPENING[SIGNATURE_END]) {
        return GREETING_OTHER;
    }
    return has_mechanism(greeting, "CURVE")  ? GREETING_CURVE
           : has_mechanism(greeting, "NULL") ? GREETING_PLAIN
                                             : GREETING_OTHER;
}

enum greeting_result greeting_poll(struct greeting *greeting, void *stream)
{
    while (classify(greeting) == GREETING_PENDING) {
        uint8_t id[ROUTING_ID_BYTES_MAX];
        size_t missing = GREETING_BYTES - greeting->received_bytes;
        int id_bytes = zmq_recv(stream, id, sizeof id, ZMQ_DONTWAIT);
        if (id_bytes < 0) {
            break;
        }
        int bytes = zmq_recv(stream, greeting->received + greeting->received_bytes,
                             missing, ZMQ_DONTWAIT);
        if (bytes > 0) { // the size of the message, of which `missing` bytes were kept
            greeting->received_bytes += (size_t)bytes < missing ? (size_t)bytes : missing;
        } else if (greeting->received_bytes == 0 && // an empty message: it has connected
                   zmq_send(stream, id, (size_t)id_bytes, ZMQ_SNDMORE | ZMQ_DONTWAIT) >=
                       0) {
            (void)zmq_send(stream, OPENING, sizeof OPENING, ZMQ_DONTWAIT);
        }
    }
    return classify(greeting);
}
