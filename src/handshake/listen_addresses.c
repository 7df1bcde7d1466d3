#include "handshake/listen_addresses.h"

#include "base/check.h"

#include <zmq.h>

enum { ENDPOINT_BYTES = 128 };

bool listen_addresses_add(struct listen_addresses *bound,
                          void *socket,
                          const char *endpoint)
{
    CHECK(bound->count < LISTEN_ADDRESSES_MAX);
    if (zmq_bind(socket, endpoint) != 0) {
        return false;
    }
    char actual[ENDPOINT_BYTES] = "";
    size_t bytes = sizeof actual;
    struct address address = {0};
    struct error error = {0};
    CHECK(zmq_getsockopt(socket, ZMQ_LAST_ENDPOINT, actual, &bytes) == 0);
    bound->addresses[bound->count++] =
        address_read("tcp://", actual, &address, &error) ? address : (struct address){0};
    return true;
}

bool listen_addresses_has(const struct listen_addresses *bound,
                          const struct address *address)
{
    bool is_found = false;
    for (uint32_t i = 0; i < bound->count; i++) {
        is_found = is_found || (bound->addresses[i].port == address->port &&
                                address_has_same_ip(&bound->addresses[i], address));
    }
    return is_found;
}
