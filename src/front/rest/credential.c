#include "front/rest/credential.h"

#include "base/json.h"
#include "base/text.h"
#include "protocol/api/token.h"
#include "protocol/wire/password.h"

struct authorization { // one header field
    bool is_ours;      // a part of it begins like a token
    struct cs_view token;
    const char *problem; // why `token` could not be found; or NULL
};

struct source { // the fields among which a request has its Authorization
    const struct http_field *fields;
    size_t count;
    bool is_cookie;
    const char *problem;          // why there are none; or NULL
    struct http_field substitute; // made from a cookie; its value is in `text`
    struct cs_buffer text;
};

// Finds the cookie whose name is the prefix and the suffix. data is NULL if there is none.
static struct cs_view
find_cookie(const struct http_request *request, const char *prefix, struct cs_view suffix)
{
    for (size_t i = 0; i < request->field_count; i++) {
        struct cs_view rest = request->fields[i].value;
        struct cs_view value = {};
        struct cs_view name = {};
        bool has_cookies = text_equals_any_case(request->fields[i].name, "Cookie");
        while (has_cookies && text_take_part(&rest, ';', &value)) {
            value = text_trim(value);
            if (text_take_part(&value, '=', &name) && text_take_prefix(&name, prefix) &&
                view_compare(name, suffix) == 0) {
                return value;
            }
        }
    }
    return view_of(nullptr, 0);
}

static bool
unmask(const struct http_request *request, struct cs_view field, struct cs_buffer *out)
{
    struct cs_view id = {};
    struct cs_buffer mask = {};
    bool is_valid =
        text_take_part(&field, ' ', &id) && json_decode_base64(field, out) &&
        json_decode_base64(find_cookie(request, "consens-mask-", id), &mask) &&
        mask.bytes == out->bytes;
    for (size_t i = 0; is_valid && i < mask.bytes; i++) {
        out->data[i] ^= mask.data[i];
    }
    buffer_fini(&mask);
    return is_valid;
}

// The caller frees out->text.
static void find_source(const struct http_request *request, struct source *out)
{
    struct cs_view masked = {};
    *out = (struct source){};
    for (size_t i = 0; i < request->field_count; i++) {
        const struct http_field *field = &request->fields[i];
        if (text_equals_any_case(field->name, "X-Consens-Masked")) {
            masked = field->value;
        } else if (text_equals_any_case(field->name, "X-Consens-Authorization")) {
            out->problem = "X-Consens-Authorization is not accepted, because proxies log "
                           "it: use Authorization or the cookie consens-token, or reload "
                           "the web page";
            return;
        }
    }
    struct cs_view token = find_cookie(request, "consens-token", view_of_text(""));
    if (masked.bytes == 0 && token.bytes == 0) {
        *out = (struct source){.fields = request->fields, .count = request->field_count};
        return;
    }
    if (masked.bytes == 0) {
        out->is_cookie = true;
        text_append(&out->text, "Bearer ");
        buffer_append(&out->text, token.data, token.bytes);
    } else if (!unmask(request, masked, &out->text)) {
        out->problem = "the web page's cookie has not arrived: allow cookies for this "
                       "site, and let the proxy forward them";
        return;
    }
    out->substitute =
        (struct http_field){view_of_text("Authorization"), view_of_buffer(&out->text)};
    out->fields = &out->substitute;
    out->count = 1;
}

// The token of Basic credentials points into `decoded`.
static struct authorization split(struct cs_view field, struct cs_buffer *decoded)
{
    struct cs_view scheme = {};
    struct cs_view rest = field;
    (void)text_take_part(&rest, ' ', &scheme);
    rest = text_trim(rest);
    if (text_equals_any_case(scheme, "Bearer")) {
        return (struct authorization){.is_ours = token_has_prefix(rest), .token = rest};
    }
    if (!text_equals_any_case(scheme, "Basic")) {
        return (struct authorization){
            .is_ours = token_has_prefix(scheme) || token_has_prefix(rest),
            .problem = "the header Authorization does not begin with Bearer or Basic"};
    }
    const struct basic_credentials basic = password_read_basic(field, decoded);
    if (!basic.is_valid) {
        return (struct authorization){.is_ours = token_has_prefix(rest),
                                      .problem = "the Basic credentials are not base64"};
    }
    if (token_has_prefix(basic.name) && !token_has_prefix(basic.password)) {
        return (struct authorization){
            .is_ours = true,
            .problem = "with Basic, the token must be the password, not the user name"};
    }
    return (struct authorization){.is_ours = token_has_prefix(basic.password),
                                  .token = basic.password};
}

static bool is_ours(struct cs_view field)
{
    struct cs_buffer decoded = {};
    bool has_token = split(field, &decoded).is_ours;
    buffer_fini(&decoded);
    return has_token;
}

static bool
read_token(struct cs_view field, struct credential *out, struct refusal *refusal)
{
    struct cs_buffer decoded = {};
    struct error error;
    struct authorization found = split(field, &decoded);
    bool is_read =
        found.problem == nullptr && credential_set_token(found.token, out, &error);
    out->is_ambient = decoded.bytes > 0;
    buffer_fini(&decoded);
    if (!is_read) {
        return refuse(refusal, CS_UNAUTHORIZED, "%s",
                      found.problem != nullptr ? found.problem : error.text);
    }
    return true;
}

static bool
read_certificate(struct cs_view name, struct credential *out, struct refusal *refusal)
{
    struct error error;
    return credential_set_name(name, out, &error) ||
           refuse(refusal, CS_UNAUTHORIZED, "%s", error.text);
}

static bool read_source(const struct http_request *request,
                        const struct source *source,
                        enum settings_security security,
                        struct credential *out,
                        struct refusal *refusal)
{
    if (source->problem != nullptr) {
        return refuse(refusal, CS_UNAUTHORIZED, "%s", source->problem);
    }
    const struct http_field *found = nullptr;
    size_t count = 0;
    for (size_t i = 0; i < source->count; i++) {
        const struct http_field *field = &source->fields[i];
        if (text_equals_any_case(field->name, "Authorization")) {
            count++;
            found = security == SETTINGS_SECURE || is_ours(field->value) ? field : found;
        }
    }
    if (found == nullptr) {
        return request->client_name.data == nullptr ||
               read_certificate(request->client_name, out, refusal);
    }
    if (!request->is_tls) {
        return refuse(refusal, CS_UNAUTHORIZED,
                      "the token was sent over plain HTTP, where others may have read "
                      "it: replace it");
    }
    if (count > 1) {
        return refuse(refusal, CS_MALFORMED, "the header Authorization is given twice");
    }
    return read_token(found->value, out, refusal);
}

bool credential_read(const struct http_request *request,
                     enum settings_security security,
                     struct credential *out,
                     struct refusal *refusal)
{
    struct source source;
    find_source(request, &source);
    bool is_read = read_source(request, &source, security, out, refusal);
    out->is_ambient |= is_read && source.is_cookie;
    buffer_fini(&source.text);
    return is_read;
}

static bool read_password(struct cs_view field, struct credential *out)
{
    struct cs_buffer decoded = {};
    const struct basic_credentials basic = password_read_basic(field, &decoded);
    size_t bytes =
        basic.is_valid ? password_pack(basic.name, basic.password, out->data) : 0;
    buffer_fini(&decoded);
    if (bytes > 0) {
        out->kind = CREDENTIAL_PASSWORD;
        out->bytes = (uint8_t)bytes;
        out->is_ambient = true;
    }
    return bytes > 0;
}

static bool read_account(const struct source *source, struct credential *out)
{
    struct cs_view value = {};
    size_t count = 0;
    for (size_t i = 0; i < source->count; i++) {
        if (text_equals_any_case(source->fields[i].name, "Authorization")) {
            value = source->fields[i].value;
            count++;
        }
    }
    if (count != 1 || is_ours(value)) {
        return false;
    }
    // etcd's clients send a login token without a scheme.
    const bool is_bearer = text_take_prefix(&value, "Bearer ");
    bool is_login = view_begins_with(text_trim(value), view_of_text(LOGIN_PREFIX));
    if (is_login) {
        credential_set_login(text_trim(value), out);
    }
    return is_login || (!is_bearer && read_password(value, out));
}

bool credential_read_account(const struct http_request *request, struct credential *out)
{
    struct source source;
    find_source(request, &source);
    bool is_read = read_account(&source, out);
    out->is_ambient |= is_read && source.is_cookie;
    buffer_fini(&source.text);
    return is_read;
}

bool credential_check_query(struct cs_view query, struct refusal *refusal)
{
    struct cs_view value = {};
    struct cs_view name = {};
    while (text_take_part(&query, '&', &value)) {
        (void)text_take_part(&value, '=', &name);
        if (token_has_prefix(name) ||
            (token_has_prefix(value) && value.bytes == TOKEN_TEXT_BYTES - 1)) {
            return refuse(refusal, CS_UNAUTHORIZED,
                          "a token in the query string is not accepted, because proxies "
                          "and browsers record URLs");
        }
    }
    return true;
}
