/*
 * draw_message.h - random messages of etcd's API. They are filled from their descriptors, so a new
 * field of etcd.proto fails the test of any encoder that lists the fields by hand and omits it.
 *
 * Thread: any.
 */
#ifndef CONSENS_TESTS_UNIT_SUPPORT_DRAW_MESSAGE_H
#define CONSENS_TESTS_UNIT_SUPPORT_DRAW_MESSAGE_H

#include "etcd/proto/message.h"

/* A third of the fields stay unset. A oneof always has a member. */
void *
draw_message(uint64_t *seed, const ProtobufCMessageDescriptor *type, struct arena *arena);

#endif
