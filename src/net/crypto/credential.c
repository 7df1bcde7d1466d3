#include "net/crypto/credential.h"

#include "base/check.h"
#include "net/crypto/secret.h"

static_assert((int)CREDENTIAL_BYTES <= (int)LIMIT_USER_NAME_BYTES, "a hash fits");

// Only the secret counts: the server key of a token is outdated after a rotation.
bool credential_set_token(struct cs_view text,
                          struct credential *out,
                          struct error *out_error)
{
    struct token token;
    if (!token_parse(text, &token, out_error)) {
        return false;
    }
    out->kind = CREDENTIAL_HASH;
    out->bytes = CREDENTIAL_BYTES;
    token_hash(&token, out->data);
    return true;
}

bool credential_set_name(struct cs_view name,
                         struct credential *out,
                         struct error *out_error)
{
    if (name.bytes == 0 || name.bytes > LIMIT_USER_NAME_BYTES) {
        return error_set(
            out_error,
            "the client certificate names no user: it needs exactly one CN of "
            "up to %d bytes",
            LIMIT_USER_NAME_BYTES);
    }
    out->kind = CREDENTIAL_NAME;
    out->is_ambient = true;
    out->bytes = (uint8_t)name.bytes;
    memcpy(out->data, name.data, name.bytes);
    return true;
}

void credential_set_login(struct cs_view text, struct credential *out)
{
    static_assert(LOGIN_BYTES <= sizeof out->data, "a login token fits");
    out->kind = CREDENTIAL_LOGIN;
    out->bytes = login_parse(text, out->data) ? LOGIN_BYTES : 0;
}

static uint8_t copy(uint8_t *to, size_t capacity_bytes, struct cs_view from)
{
    CHECK(from.bytes <= capacity_bytes);
    store_view(to, from);
    return (uint8_t)from.bytes;
}

struct credential credential_of(const struct caller *caller)
{
    struct credential kept = {.kind = caller->kind, .source = caller->source};
    kept.bytes = copy(kept.data, sizeof kept.data, caller->credential);
    kept.address_bytes = copy(kept.address, sizeof kept.address, caller->address);
    return kept;
}

struct caller credential_caller(const struct credential *credential)
{
    return (struct caller){.kind = credential->kind,
                           .source = credential->source,
                           .credential = view_of(credential->data, credential->bytes),
                           .address =
                               view_of(credential->address, credential->address_bytes)};
}
