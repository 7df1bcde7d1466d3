#include "net/handshake/listen_addresses.h"

#include "base/check.h"

#include <zmq.h>

enum { ENDPOINT_BYTES = 128 };

bool listen_addresses_add(struct listen_addresses *set,
                          void *socket,
                          const char *endpoint)
{
    CHECK(set->count < LISTEN_ADDRESSES_MAX);
    if (zmq_bind(socket, endpoint) != 0) {
        return false;
    }
    char actual[ENDPOINT_BYTES] = "";
    size_t bytes = sizeof actual;
    struct address address = {};
    struct error error = {};
    CHECK(zmq_getsockopt(socket, ZMQ_LAST_ENDPOINT, actual, &bytes) == 0);
    set->addresses[set->count++] =
        address_read("tcp://", actual, &address, &error) ? address : (struct address){};
    return true;
}

bool listen_addresses_has(const struct listen_addresses *set,
                          const struct address *address)
{
    bool is_found = false;
    for (uint32_t i = 0; i < set->count; i++) {
        is_found = is_found || (set->addresses[i].port == address->port &&
                                address_has_same_ip(&set->addresses[i], address));
    }
    return is_found;
}
