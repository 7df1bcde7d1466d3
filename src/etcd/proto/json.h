/*
 * json.h - any protobuf message as JSON, in the form of etcd's gateway. Decoding does not trust
 * its input.
 *
 *   type       output                  also accepted as input
 *   64 bits    a decimal string        a number; 1.0 or 1e3, quoted or not (number.h)
 *   enum       the name                the number
 *   bytes      base64 with padding     URL-safe; no padding; line breaks; an array of numbers
 *   a name     as in etcd.proto        in camelCase
 *
 * Output omits empty and zero fields, unless they are the chosen field of a oneof. Input may have
 * unknown fields and nulls, which are ignored. Of several fields of a oneof the last one counts.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_PROTO_JSON_H
#define CONSENS_ETCD_PROTO_JSON_H

#include "base/json.h"
#include "etcd/proto/message.h"

/* Whether more than white space is left. */
bool json_has_message(struct cs_view text);
/*
 * Decodes the first object of `text` into the arena, and removes it from `text`. Without one, the
 * message has no field set. NULL: it is malformed, nested too deeply or has too many parts.
 */
ProtobufCMessage *json_take_message(const ProtobufCMessageDescriptor *type,
                                    struct cs_view *text,
                                    struct arena *arena,
                                    struct error *out_error);
void json_put_message(struct json *json,
                      const char *name,
                      const ProtobufCMessage *message);

#endif
