/*
 * errors.c - errors with the HTTP statuses and JSON bodies of etcd's gateway, which clients parse.
 */
#include "etcd/gateway/errors.h"

#include "base/json.h"
#include "net/http/http.h"

static const int statuses[] = {
    [ETCD_OK] = 200,
    [ETCD_CANCELED] = 408,
    [ETCD_INVALID_ARGUMENT] = 400,
    [ETCD_DEADLINE_EXCEEDED] = 504,
    [ETCD_NOT_FOUND] = 404,
    [ETCD_PERMISSION_DENIED] = 403,
    [ETCD_RESOURCE_EXHAUSTED] = 429,
    [ETCD_FAILED_PRECONDITION] = 412,
    [ETCD_OUT_OF_RANGE] = 400,
    [ETCD_UNIMPLEMENTED] = 501,
    [ETCD_UNAVAILABLE] = 503,
    [ETCD_UNAUTHENTICATED] = 401,
};

int errors_http_status(enum etcd_code code)
{
    bool is_listed = code < sizeof statuses / sizeof *statuses && statuses[code] != 0;
    return is_listed ? statuses[code] : 500;
}

/* An error body needs a gRPC code even if the HTTP server itself has refused the request. */
enum etcd_code errors_code_of(const struct refusal *refusal)
{
    switch (status_http(refusal->status)) {
    case 401:
        return ETCD_UNAUTHENTICATED;
    case 403:
        return ETCD_PERMISSION_DENIED;
    case 404:
        return ETCD_NOT_FOUND;
    case 405:
        return ETCD_UNIMPLEMENTED;
    case 413:
    case 429:
        return ETCD_RESOURCE_EXHAUSTED;
    case 503:
        return ETCD_UNAVAILABLE;
    default:
        return ETCD_INVALID_ARGUMENT;
    }
}

void errors_put(struct cs_buffer *out, enum etcd_code code, const char *text)
{
    struct json json = json_open_line(out);
    json_put_text(&json, "error", text);
    json_put_text(&json, "message", text);
    json_put_u64(&json, "code", code);
    json_close_object(&json);
}

/* A stream may have sent its HTTP status already, so its last object carries the error. */
void errors_put_in_stream(struct cs_buffer *out, enum etcd_code code, const char *text)
{
    struct json json = json_open_line(out);
    int status = errors_http_status(code);
    json_open_object(&json, "error");
    json_put_u64(&json, "grpc_code", code);
    json_put_u64(&json, "http_code", (uint64_t)status);
    json_put_text(&json, "message", text);
    json_put_text(&json, "http_status", http_reason(status));
    json_put_u64(&json, "code", code); // its name from etcd 3.6 on
    json_close_object(&json);
    json_close_object(&json);
}
