/* gateway.c - prepares requests that carry a credential to a URL, and explains failures. */
#define _GNU_SOURCE // explicit_bzero()

#include "cli/remote/gateway.h"

#include "base/check.h"
#include "base/plain_files.h"
#include "base/text.h"
#include "cli/remote/url.h"
#include "config/environment.h"
#include "protocol/wire/in_json.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <string.h>

bool gateway_has_login(void)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    return environment_read(GATEWAY_LOGIN_VARIABLE, text) != nullptr;
}

static void put_basic(struct cs_buffer *fields, struct cs_view login)
{
    text_append(fields, "Authorization: Basic ");
    fields->bytes += (size_t)EVP_EncodeBlock(buffer_reserve(fields, 2 * login.bytes + 4),
                                             login.data, (int)login.bytes);
    text_append(fields, "\r\n");
}

static void put_password(struct cs_buffer *fields,
                         const struct client_credential *credential)
{
    char login[PASSWORD_PREFIX_BYTES_MAX];
    struct cs_view prefix = view_of(credential->prefix, credential->prefix_bytes);
    struct cs_view password = {};
    const struct cs_view name = password_unpack(password_take_prefix(&prefix), &password);
    (void)snprintf(login, sizeof login, "%.*s:%.*s", (int)name.bytes, name.data,
                   (int)password.bytes, password.data);
    put_basic(fields, view_of_text(login));
    explicit_bzero(login, sizeof login);
}

static void
put_token(struct cs_buffer *fields, const char *field, const struct credential_key *key)
{
    char text[TOKEN_TEXT_BYTES];
    struct token token;
    memcpy(token.secret, key->own.secret_key, CURVE_KEY_BYTES);
    memcpy(token.server_key, key->server_key, CURVE_KEY_BYTES);
    token_format(&token, text);
    text_format(fields, "%s%s\r\n", field, text);
}

static bool put_credentials(struct gateway *gateway,
                            const struct client_credential *credential,
                            struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    struct cs_buffer *fields = &gateway->fields;
    const char *login = gateway->request.is_https
                            ? environment_read(GATEWAY_LOGIN_VARIABLE, text)
                            : nullptr;
    CHECK(gateway->request.is_https || credential->key_count == 0);
    if (login != nullptr && credential->prefix_bytes > 0) {
        return error_set(out_error, "a user's password and " GATEWAY_LOGIN_VARIABLE
                                    " cannot be sent together; use a token");
    }
    if (login != nullptr && strchr(login, ':') != nullptr) {
        put_basic(fields, view_of_text(login));
    } else if (login != nullptr && text_is_graphic(view_of_text(login), "")) {
        text_format(fields, "Authorization: Bearer %s\r\n", login);
    } else if (login != nullptr) {
        return error_set(out_error, GATEWAY_LOGIN_VARIABLE
                         " is neither NAME:PASSWORD nor a bearer token");
    }
    if (credential->prefix_bytes > 0) {
        put_password(fields, credential);
    } else if (credential->key_count > 0) {
        put_token(fields,
                  login != nullptr ? "Cookie: consens-token=" : "Authorization: Bearer ",
                  &credential->keys[0]);
    }
    return true;
}

static SSL_CTX *load_cas(const struct client_credential *credential,
                         struct error *out_error)
{
    struct fetch_trust trust = {.has_system = !credential->is_root};
    struct secrets secrets = {};
    if (credential->ca_file[0] != '\0') {
        struct cs_buffer text = {};
        // A pipe has been read already, and OpenSSL would wait for its writer.
        (void)files_load(credential->ca_file, O_NONBLOCK, CREDENTIAL_CA_BYTES_MAX, &text);
        const bool is_empty = text.bytes == 0;
        trust.file = credential->ca_file;
        trust.has_system &= server_keys_find(view_of_buffer(&text)).count > 0;
        buffer_fini(&text);
        if (is_empty) {
            (void)error_set(out_error, "cannot read a CA from %s", trust.file);
            return nullptr;
        }
    }
    if (credential->has_secret_file &&
        secrets_load(credential->file, &secrets, out_error)) {
        trust.secrets = &secrets;
    }
    SSL_CTX *trusted = fetch_new_trusted(&trust, out_error);
    explicit_bzero(&secrets, sizeof secrets);
    return trusted;
}

bool gateway_open(struct gateway *out,
                  const struct endpoint *endpoint,
                  const char *address,
                  const struct client_credential *credential,
                  struct error *out_error)
{
    *out = (struct gateway){
        .request = {.url = endpoint->name, .is_https = url_is_https(endpoint)}};
    if (!address_read("", strstr(address, "//") + 2, &out->request.address, out_error) ||
        !put_credentials(out, credential, out_error)) {
        return false;
    }
    out->request.fields = view_of_buffer(&out->fields);
    out->request.trusted =
        out->request.is_https ? load_cas(credential, out_error) : nullptr;
    return !out->request.is_https || out->request.trusted != nullptr;
}

void gateway_close(struct gateway *gateway)
{
    SSL_CTX_free(gateway->request.trusted);
    if (gateway->fields.bytes > 0) {
        explicit_bzero(gateway->fields.data, gateway->fields.bytes);
    }
    buffer_fini(&gateway->fields);
}

enum cs_status gateway_status_of(const struct fetch_response *response)
{
    const struct cs_view code = in_json_view(json_object_get(response->body, "code"));
    for (enum cs_status status = CS_NOT_FOUND; status < CS_STATUS_COUNT; status++) {
        if (view_is_text(code, status_word(status)) &&
            response->status == (uint32_t)status_http(status) &&
            json_is_string(json_object_get(response->body, "applied")) &&
            json_is_string(json_object_get(response->body, "detail"))) {
            return status;
        }
    }
    return CS_OK;
}

bool gateway_is_barred(const struct fetch_response *response)
{
    return gateway_status_of(response) == CS_OK &&
           (response->status / 100 == 3 || response->status == 401 ||
            response->status == 403);
}

void gateway_explain(const struct fetch_response *response, struct error *out_reason)
{
    const uint32_t status = response->status;
    if (gateway_status_of(response) != CS_OK) {
        text_copy_printable(in_json_view(json_object_get(response->body, "detail")),
                            out_reason->text, sizeof out_reason->text);
    } else if (gateway_is_barred(response)) {
        (void)error_set(out_reason, "a proxy %s (HTTP %u); %s",
                        status / 100 == 3 ? "redirects the request, probably to a login"
                                          : "refuses the request",
                        status,
                        gateway_has_login()
                            ? "check " GATEWAY_LOGIN_VARIABLE
                              ", which is sent only to an https:// URL"
                            : "use an https:// URL, and put the proxy's NAME:PASSWORD or "
                              "bearer token into " GATEWAY_LOGIN_VARIABLE);
    } else if (status == 413) {
        (void)error_set(out_reason, "a proxy refuses a request of this size (HTTP 413); "
                                    "raise its limit, in nginx client_max_body_size");
    } else if (status / 100 == 5 || status == 429) {
        (void)error_set(out_reason, "a proxy has got no response from a node (HTTP %u)",
                        status);
    } else {
        (void)error_set(out_reason,
                        "it does not respond like a consens node (HTTP %u); check the "
                        "URL's path, and whether a proxy shows a login page",
                        status);
    }
}
