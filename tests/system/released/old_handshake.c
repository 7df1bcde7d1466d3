/*
 * old_handshake.c - preloaded, it omits the properties of a node's handshake, as releases up to
 * 0.7.0 do.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include <dlfcn.h>
#include <zmq.h>

#define NEXT(name) (__extension__(__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

enum { OPTION_METADATA = 95 }; // ZMQ_METADATA, which zmq.h declares only as a draft

int zmq_setsockopt(void *socket, int option, const void *value, size_t bytes)
{
    return option == OPTION_METADATA ? 0
                                     : NEXT(zmq_setsockopt)(socket, option, value, bytes);
}
