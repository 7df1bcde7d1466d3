/* gateway.c - prepares requests that carry a credential to a URL, and explains failures. */
#define _GNU_SOURCE // explicit_bzero()

#include "cli/remote/gateway.h"

#include "base/plain_files.h"
#include "base/text.h"
#include "cli/remote/account.h"
#include "cli/remote/etcdctl.h"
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

static void read_password(const struct client_credential *credential,
                          char out[PASSWORD_PREFIX_BYTES_MAX])
{
    struct cs_view prefix = view_of(credential->prefix, credential->prefix_bytes);
    struct cs_view password = {};
    const struct cs_view name = password_unpack(password_take_prefix(&prefix), &password);
    (void)snprintf(out, PASSWORD_PREFIX_BYTES_MAX, "%.*s:%.*s", (int)name.bytes,
                   name.data, (int)password.bytes, password.data);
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

/*
 * The root token cannot be revoked, so it needs a verified server, and yields to etcdctl's options.
 */
static bool sends_token(const struct gateway *gateway,
                        const struct client_credential *credential,
                        const struct etcdctl_options *etcdctl)
{
    const struct etcdctl_options *given = etcdctl_find(false);
    return credential->key_count > 0 &&
           (!credential->is_root ||
            (gateway->request.is_https && !etcdctl->trusts_any &&
             etcdctl->authority == given->authority &&
             (etcdctl == given ||
              (etcdctl->certificate == nullptr && etcdctl->login == nullptr))));
}

static bool take_etcdctl_login(struct gateway *gateway,
                               const struct etcdctl_options *etcdctl,
                               struct error *out_error)
{
    if (etcdctl->has_colon) {
        return error_set(out_error, ACCOUNT_HAS_COLON);
    }
    (void)snprintf(gateway->login, sizeof gateway->login, "%s", etcdctl->login);
    return strchr(gateway->login, ':') != nullptr ||
           error_set(out_error, "ETCDCTL_USER has no password; set ETCDCTL_PASSWORD, "
                                "or pass --user NAME to be asked for it");
}

static bool put_credentials(struct gateway *gateway,
                            const struct client_credential *credential,
                            const struct etcdctl_options *etcdctl,
                            struct error *out_error)
{
    char text[ENVIRONMENT_TEXT_BYTES];
    struct cs_buffer *fields = &gateway->fields;
    const bool has_token = sends_token(gateway, credential, etcdctl);
    const char *login = gateway->request.is_https
                            ? environment_read(GATEWAY_LOGIN_VARIABLE, text)
                            : nullptr;
    if (has_token && !gateway->request.is_https) {
        return error_set(out_error, "a token is sent only over https://");
    }
    if (credential->prefix_bytes > 0) {
        read_password(credential, gateway->login);
    } else if (!has_token && etcdctl->login != nullptr &&
               !take_etcdctl_login(gateway, etcdctl, out_error)) {
        return false;
    }
    const bool has_password = gateway->login[0] != '\0';
    if (login != nullptr && has_password) {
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
    if (has_password) {
        put_basic(fields, view_of_text(gateway->login));
    } else if (has_token) {
        put_token(fields,
                  login != nullptr ? "Cookie: consens-token=" : "Authorization: Bearer ",
                  &credential->keys[0]);
    }
    return true;
}

static SSL_CTX *load_cas(const struct gateway *gateway,
                         const struct client_credential *credential,
                         const struct etcdctl_options *etcdctl,
                         struct error *out_error)
{
    struct fetch_trust trust = {
        .file = etcdctl->authority != nullptr ? etcdctl->authority : credential->ca_file,
        .has_system = !credential->is_root || !sends_token(gateway, credential, etcdctl),
        .certificate = etcdctl->certificate,
        .key = etcdctl->key};
    struct secrets secrets = {};
    trust.file = trust.file[0] != '\0' ? trust.file : nullptr;
    if (trust.file != nullptr) {
        struct cs_buffer text = {};
        // A pipe has been read already, and OpenSSL would wait for its writer.
        (void)files_load(trust.file, O_NONBLOCK, CREDENTIAL_CA_BYTES_MAX, &text);
        const bool is_empty = text.bytes == 0;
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
    const struct etcdctl_options *etcdctl =
        etcdctl_find(strstr(address, GATEWAY_ETCD) != nullptr);
    *out = (struct gateway){
        .request = {.url = endpoint->name,
                    .is_https = url_is_https(endpoint) || text_begins(address, "https"),
                    .certificate = etcdctl->certificate,
                    .key = etcdctl->key}};
    if (!address_read("", strstr(address, "//") + 2, &out->request.address, out_error) ||
        !put_credentials(out, credential, etcdctl, out_error)) {
        return false;
    }
    out->request.fields = view_of_buffer(&out->fields);
    if (!out->request.is_https || etcdctl->trusts_any) {
        return true;
    }
    out->request.trusted = load_cas(out, credential, etcdctl, out_error);
    return out->request.trusted != nullptr;
}

void gateway_close(struct gateway *gateway)
{
    SSL_CTX_free(gateway->request.trusted);
    if (gateway->fields.bytes > 0) {
        explicit_bzero(gateway->fields.data, gateway->fields.bytes);
    }
    buffer_fini(&gateway->fields);
    explicit_bzero(gateway->login, sizeof gateway->login);
}

enum fetch_outcome gateway_fetch(const struct fetch_request *request,
                                 struct fetch_response *out,
                                 struct error *out_reason)
{
    const enum fetch_outcome outcome = fetch_get(request, out, out_reason);
    if (out->has_alert) {
        error_add(out_reason, "; pass a valid --cert and --key (or ETCDCTL_CERT and "
                              "ETCDCTL_KEY). If it is a proxy, check the host name");
    }
    return outcome;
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
