/* scrape.c - the credential and the reply of /metrics, in the forms that Prometheus uses. */
#include "etcd/gateway/scrape.h"

#include "base/json.h"
#include "base/text.h"

/* A scraper may send its token as the password of Basic authentication. The name is ignored. */
struct cs_view scrape_token_of(struct cs_view field, struct cs_buffer *storage)
{
    struct cs_view rest = field;
    struct cs_view part = {0};
    if (!text_take_part(&rest, ' ', &part) || !text_equals_any_case(part, "Basic") ||
        !json_decode_base64(text_trim(rest), storage)) {
        return field;
    }
    rest = view_of_buffer(storage);
    (void)text_take_part(&rest, ':', &part);
    return rest;
}

struct cs_view scrape_user_of(struct cs_view field, struct cs_buffer *storage)
{
    struct cs_view name = {0};
    (void)scrape_token_of(field, storage);
    struct cs_view decoded = view_of_buffer(storage);
    (void)text_take_part(&decoded, ':', &name);
    return name;
}

struct http_reply scrape_reply(const struct json_call *json_call)
{
    struct http_reply reply = json_call_head(json_call);
    reply.body = view_of_buffer(&json_call->output);
    if (json_call->code == ETCD_OK) {
        reply.content_fields =
            "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n";
    } else if (json_call->code == ETCD_INVALID_ARGUMENT ||
               json_call->code == ETCD_UNAUTHENTICATED) {
        reply.status = 401; // the first is etcd's code for a missing credential
        reply.fields = view_of_text("WWW-Authenticate: Bearer realm=\"consens\"\r\n");
    }
    return reply;
}
