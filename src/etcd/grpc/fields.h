/*
 * fields.h - the header fields of gRPC: parses those of a request, and encodes a status text.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GRPC_FIELDS_H
#define CONSENS_ETCD_GRPC_FIELDS_H

#include "base/text.h"
#include "etcd/api/etcd.h"

struct header_fields { // starts zeroed
    size_t
        bytes; // as HTTP/2 counts them; fields beyond LIMIT_GRPC_HEADER_BYTES are ignored
    const struct etcd_method *method;
    char unknown_path[TEXT_SHOWN_BYTES]; // without a method
    bool is_post;
    bool is_grpc;      // by its content type
    bool is_like_grpc; // also grpc-web and other encodings
    bool needs_leader;
    bool is_java; // by its user agent
    bool has_bad_timeout;
    uint64_t timeout_ms;  // rounded up; 0: none
    bool has_token_field; // which takes precedence over `authorization`
    struct cs_buffer token;
};

void fields_add(struct header_fields *fields, struct cs_view name, struct cs_view value);
void fields_fini(struct header_fields *fields);

/* Appends the text in the percent-encoding of `grpc-message`. Cuts it at 1 KiB. */
void fields_append_message(struct cs_buffer *out, const char *text);

#endif
