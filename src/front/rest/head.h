/*
 * head.h - collects the header fields that the API interprets.
 *
 * Thread: any; the views are valid for the duration of the request.
 */
#ifndef CONSENS_FRONT_REST_HEAD_H
#define CONSENS_FRONT_REST_HEAD_H

#include "front/rest/accept.h"
#include "net/http/host.h"

enum head_field {
    HEAD_HOST,
    HEAD_ACCEPT,
    HEAD_CONTENT_RANGE,
    HEAD_IDEMPOTENCY_KEY,
    HEAD_IF_MATCH,
    HEAD_IF_NONE_MATCH,
    HEAD_IF_UNMODIFIED_SINCE,
    HEAD_LAST_EVENT_ID,
    HEAD_SEC_FETCH_MODE,
    HEAD_CONSENS_CONSISTENCY,
    HEAD_CONSENS_FENCE,
    HEAD_CONSENS_MIN_REVISION,
    HEAD_X_FORWARDED_PREFIX,
    HEAD_AUTHORIZATION,
    HEAD_COOKIE,
    HEAD_FIELDS,
};

struct head {
    struct cs_view fields[HEAD_FIELDS]; // data is NULL if the field is absent
    struct accept accept;
    struct host_head host;
};

/* `head` starts zeroed. False: a field is repeated or unknown, or the server refused the head. */
bool head_read(const struct http_request *request,
               struct head *head,
               struct refusal *refusal);

#endif
