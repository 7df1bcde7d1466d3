#include "front/rest/head.h"

#include "base/text.h"

#define NAME(text) .name = (text), .name_bytes = sizeof(text) - 1

static const struct {
    const char *name;
    size_t name_bytes;
    bool may_repeat;
    bool may_be_long; // it holds a key, or the session of a login proxy
} rules[HEAD_FIELDS] = {
    [HEAD_HOST] = {NAME("Host")},
    [HEAD_ACCEPT] = {NAME("Accept"), .may_repeat = true},
    [HEAD_CONTENT_RANGE] = {NAME("Content-Range")},
    [HEAD_IDEMPOTENCY_KEY] = {NAME("Idempotency-Key")},
    [HEAD_IF_MATCH] = {NAME("If-Match")},
    [HEAD_IF_NONE_MATCH] = {NAME("If-None-Match")},
    [HEAD_IF_UNMODIFIED_SINCE] = {NAME("If-Unmodified-Since")},
    [HEAD_LAST_EVENT_ID] = {NAME("Last-Event-ID")},
    [HEAD_SEC_FETCH_MODE] = {NAME("Sec-Fetch-Mode"), .may_repeat = true},
    [HEAD_CONSENS_CONSISTENCY] = {NAME("Consens-Consistency")},
    [HEAD_CONSENS_FENCE] = {NAME("Consens-Fence"), .may_be_long = true},
    [HEAD_CONSENS_MIN_REVISION] = {NAME("Consens-Min-Revision")},
    [HEAD_X_FORWARDED_PREFIX] = {NAME("X-Forwarded-Prefix"), .may_repeat = true},
    [HEAD_AUTHORIZATION] = {NAME("Authorization"), .may_repeat = true,
                            .may_be_long = true},
    [HEAD_COOKIE] = {NAME("Cookie"), .may_repeat = true, .may_be_long = true},
};

// Returns HEAD_FIELDS for an unknown name.
static int find_rule(struct cs_view name)
{
    int rule = 0;
    while (rule < HEAD_FIELDS && (name.bytes != rules[rule].name_bytes ||
                                  !text_starts_any_case(name, rules[rule].name))) {
        rule++;
    }
    return rule;
}

bool head_read(const struct http_request *request,
               struct head *head,
               struct refusal *refusal)
{
    struct cs_view unknown = {};
    size_t bytes = 0; // of the fields, without those that may be long
    head->host = host_head_of(request);
    for (size_t i = 0; i < request->field_count; i++) {
        const struct http_field *field = &request->fields[i];
        int rule = find_rule(field->name);
        if (rule == HEAD_FIELDS || !rules[rule].may_be_long) {
            bytes += field->name.bytes + field->value.bytes;
        }
        if (rule == HEAD_FIELDS) {
            // Unknown fields are ignored, unless they may ask for a guarantee that we lack.
            unknown =
                text_starts_any_case(field->name, "Consens-") ? field->name : unknown;
            continue;
        }
        if (head->fields[rule].data != nullptr && !rules[rule].may_repeat) {
            return refuse_and_close(refusal, CS_MALFORMED, "the header %s is given twice",
                                    rules[rule].name);
        }
        head->fields[rule] = field->value;
        if (rule == HEAD_ACCEPT) {
            accept_add(&head->accept, field->value);
        }
    }
    if (request->refusal != nullptr) {
        *refusal = *request->refusal;
        return false;
    }
    if (bytes > HTTP_FIELDS_BYTES_MAX) {
        refusal->limit = HTTP_FIELDS_BYTES_MAX;
        refusal->actual = bytes;
        return refuse_and_close(
            refusal, CS_HEAD_TOO_LARGE,
            "the header fields have %zu bytes, more than the limit of %d", bytes,
            HTTP_FIELDS_BYTES_MAX);
    }
    if (unknown.data != nullptr) {
        char shown[TEXT_SHOWN_BYTES];
        text_show(unknown, shown);
        return refuse(refusal, CS_MALFORMED,
                      "the header %s is not supported by this release", shown);
    }
    return true;
}
