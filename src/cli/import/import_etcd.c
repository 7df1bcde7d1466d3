/*
 * import_etcd.c - the requests of `consens import --if-absent` in etcd's JSON API. A node that was
 * started as etcd may offer no other.
 */
#include "cli/import/import_etcd.h"

#include "base/json.h"
#include "base/text.h"
#include "client/request.h"
#include "protocol/wire/in_json.h"

/* A put with an expired lease would fail its whole batch. Each lease is looked up only once. */
int import_etcd_find_lease(struct import_etcd *etcd, uint64_t lease, bool *out_is_live)
{
    char body[48];
    int code = CLI_OK;
    (void)snprintf(body, sizeof body, "{\"ID\":%lld}", (long long)lease);
    if (json_object_get(etcd->leases, body) == nullptr) {
        json_t *reply = nullptr;
        code = etcd_url_call(&etcd->url, "/v3/lease/timetolive", body, &reply);
        bool has_ended = view_is_text(in_json_view(json_object_get(reply, "TTL")), "-1");
        (void)json_object_set_new(etcd->leases, body, json_boolean(!has_ended));
        json_decref(reply);
    }
    *out_is_live = json_is_true(json_object_get(etcd->leases, body));
    return code;
}

/*
 * Appends a put-if-absent as a nested txn, so that an existing key does not fail the other puts. A
 * compare with only a key tests that its version is 0.
 */
static void add_put(struct cs_buffer *out, const struct operation *put)
{
    struct json compare = json_over(out);
    struct json request = json_over(out);
    text_append(out, "{\"request_txn\":{\"compare\":[");
    json_open_object(&compare, nullptr);
    json_put_base64(&compare, "key", put->key);
    text_append(out, "}],\"success\":[{\"request_put\":");
    json_open_object(&request, nullptr);
    json_put_base64(&request, "key", put->key);
    json_put_base64(&request, "value", put->value);
    json_put_i64(&request, "lease", (int64_t)put->lease);
    text_append(out, "}}]}}");
}

int import_etcd_write(struct import_etcd *etcd,
                      consens_request_t *const *puts,
                      uint32_t count,
                      uint32_t *out_written)
{
    struct cs_buffer body = {};
    json_t *reply = nullptr;
    for (uint32_t i = 0; i < count; i++) {
        text_append(&body, i == 0 ? "{\"success\":[" : ",");
        add_put(&body, &puts[i]->base.command.op);
    }
    buffer_append(&body, "]}", sizeof "]}");
    int code = etcd_url_call(&etcd->url, "/v3/kv/txn", (const char *)body.data, &reply);
    *out_written = 0;
    for (uint32_t i = 0; i < count; i++) {
        const json_t *step = json_array_get(json_object_get(reply, "responses"), i);
        *out_written += json_is_true(
            json_object_get(json_object_get(step, "response_txn"), "succeeded"));
    }
    json_decref(reply);
    buffer_fini(&body);
    return code;
}
