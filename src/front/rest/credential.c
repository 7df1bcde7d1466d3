#include "front/rest/credential.h"

#include "api/token.h"
#include "base/text.h"
#include "wire/password.h"

struct authorization { // one header field
    bool is_ours;      // a part of it begins like a token
    struct cs_view token;
    const char *problem; // why `token` could not be found; or NULL
};

// A login proxy may need Authorization for itself, or overwrite it.
static const char *find_field_name(const struct http_request *request)
{
    for (size_t i = 0; i < request->field_count; i++) {
        if (text_equals_any_case(request->fields[i].name, "X-Consens-Authorization")) {
            return "X-Consens-Authorization";
        }
    }
    return "Authorization";
}

// The token of Basic credentials points into `decoded`.
static struct authorization split(struct cs_view field, struct cs_buffer *decoded)
{
    struct cs_view scheme = {0};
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
    struct cs_buffer decoded = {0};
    bool has_token = split(field, &decoded).is_ours;
    buffer_fini(&decoded);
    return has_token;
}

static bool
read_token(struct cs_view field, struct credential *out, struct refusal *refusal)
{
    struct cs_buffer decoded = {0};
    struct error error;
    struct authorization found = split(field, &decoded);
    bool is_read =
        found.problem == NULL && credential_set_token(found.token, out, &error);
    out->is_ambient = decoded.bytes > 0;
    buffer_fini(&decoded);
    if (!is_read) {
        return refuse(refusal, CS_UNAUTHORIZED, "%s",
                      found.problem != NULL ? found.problem : error.text);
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

bool credential_read(const struct http_request *request,
                     enum settings_security security,
                     struct credential *out,
                     struct refusal *refusal)
{
    const char *name = find_field_name(request);
    const struct http_field *found = NULL;
    size_t count = 0;
    for (size_t i = 0; i < request->field_count; i++) {
        const struct http_field *field = &request->fields[i];
        if (text_equals_any_case(field->name, name)) {
            count++;
            found = security == SETTINGS_SECURE || is_ours(field->value) ? field : found;
        }
    }
    if (found == NULL) {
        return request->client_name.data == NULL ||
               read_certificate(request->client_name, out, refusal);
    }
    if (!request->is_tls) {
        return refuse(refusal, CS_UNAUTHORIZED,
                      "the token was sent over plain HTTP, where others may have read "
                      "it: replace it");
    }
    if (count > 1) {
        return refuse(refusal, CS_MALFORMED, "the header %s is given twice", name);
    }
    return read_token(found->value, out, refusal);
}

static bool read_password(struct cs_view field, struct credential *out)
{
    struct cs_buffer decoded = {0};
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

bool credential_read_account(const struct http_request *request, struct credential *out)
{
    const char *name = find_field_name(request);
    struct cs_view value = {0};
    size_t count = 0;
    for (size_t i = 0; i < request->field_count; i++) {
        if (text_equals_any_case(request->fields[i].name, name)) {
            value = request->fields[i].value;
            count++;
        }
    }
    if (count != 1 || is_ours(value)) {
        return false;
    }
    if (!text_take_prefix(&value, "Bearer ")) {
        return read_password(value, out);
    }
    bool is_login = view_begins_with(text_trim(value), view_of_text(LOGIN_PREFIX));
    if (is_login) {
        credential_set_login(text_trim(value), out);
    }
    return is_login;
}

bool credential_check_query(struct cs_view query, struct refusal *refusal)
{
    struct cs_view value = {0};
    struct cs_view name = {0};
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
