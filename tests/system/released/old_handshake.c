/*
 * old_handshake.c - preloaded, it omits the property of a node's handshake, as releases up to 0.7.0
 * do. Like them, the node does not miss it in its peers.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include <dlfcn.h>
#include <string.h>
#include <zmq.h>

#define NEXT(name) (__extension__(__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

enum { OPTION_METADATA = 95 }; // ZMQ_METADATA, which zmq.h declares only as a draft

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of zmq.h
const char *zmq_msg_gets(const zmq_msg_t *message, const char *property)
{
    return strcmp(property, "X-Attachments") == 0 ? "1"
                                                  : NEXT(zmq_msg_gets)(message, property);
}

int zmq_setsockopt(void *socket, int option, const void *value, size_t bytes)
{
    return option == OPTION_METADATA ? 0
                                     : NEXT(zmq_setsockopt)(socket, option, value, bytes);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
