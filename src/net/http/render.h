/*
 * render.h - serializes a reply into one buffer, so that one write sends it.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HTTP_RENDER_H
#define CONSENS_NET_HTTP_RENDER_H

#include "net/http/http.h"

struct render_options {
    int64_t now_s; // wall time
    bool is_head;
    bool is_keep_alive;
    bool is_chunked; // applies to streams
};

/* Replaces the contents of `out`. Omits the body of a stream. */
void render_reply(struct cs_buffer *out,
                  const struct http_reply *reply,
                  const struct render_options *options);

#endif
