/*
 * credential: the Authorization fields and the query of a request.
 *
 *   - A token is accepted only from a single field over TLS, and its hash is that of the secret
 *     which a regular expression finds there. Such a field is always accepted.
 *   - On a secure node no field is ignored; on a mixed one, none with a token.
 *   - The same lines, as X-Consens-Masked and Cookie, yield no token over plain HTTP.
 *   - A refusal quotes nothing of the input.
 *
 *   input  flags, then lines: the query, and the values of the fields
 */
#include "fuzz/input.h"

#include "base/json.h"
#include "base/text.h"
#include "front/rest/credential.h"

#include <openssl/evp.h>
#include <regex.h>
#include <stdlib.h>
#include <strings.h>

#define SPACE "[ \t\r]*"
#define MARK  "(\xef\xbb\xbf)?" // the byte order mark
#define TOKEN MARK SPACE "cs1_([0-9a-fA-F]{64})_[0-9a-fA-F]{64}" SPACE "$"

enum {
    FIELDS_MAX = 3,
    IS_MIXED = 1,
    IS_PLAIN = 2,
    HAS_CERTIFICATE = 4,
    QUOTED_DIGITS = 8
};

// `text` is NUL-terminated.
static bool match(const regex_t *pattern, const char *text, uint8_t *out_hash)
{
    regmatch_t found[3];
    uint8_t secret[CREDENTIAL_BYTES];
    if (regexec(pattern, text, 3, found, 0) != 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof secret; i++) {
        const char *at = text + found[2].rm_so + 2 * i;
        const char digits[] = {at[0], at[1], '\0'};
        secret[i] = (uint8_t)strtoul(digits, nullptr, 16);
    }
    CHECK(EVP_Digest(secret, sizeof secret, out_hash, nullptr, EVP_sha256(), nullptr) ==
          1);
    return true;
}

// Replaces the bytes that the patterns cannot express by others of the same effect.
static void terminate(struct cs_buffer *text)
{
    for (size_t i = 0; i < text->bytes; i++) {
        uint8_t byte = text->data[i];
        text->data[i] = byte == '\n' ? '\r' : byte == '\0' ? '?' : byte;
    }
    buffer_append(text, "", 1);
}

static bool find_hash(struct cs_view field, uint8_t *out_hash)
{
    static regex_t bearer;
    static regex_t basic;
    static bool is_compiled;
    if (!is_compiled) {
        CHECK(regcomp(&bearer, "^[bB][eE][aA][rR][eE][rR] [ \t]*" TOKEN, REG_EXTENDED) ==
              0);
        CHECK(regcomp(&basic, "^[^:]*:" TOKEN, REG_EXTENDED) == 0);
        is_compiled = true;
    }
    struct cs_buffer text = {};
    size_t skipped = strlen("basic ");
    bool is_basic = field.bytes > skipped &&
                    strncasecmp((const char *)field.data, "basic ", skipped) == 0;
    bool is_decoded = true;
    if (is_basic) {
        is_decoded = json_decode_base64(
            text_trim(view_of(field.data + skipped, field.bytes - skipped)), &text);
    } else {
        buffer_append(&text, field.data, field.bytes);
    }
    terminate(&text);
    bool is_found = is_decoded &&
                    match(is_basic ? &basic : &bearer, (const char *)text.data, out_hash);
    buffer_fini(&text);
    return is_found;
}

// No message has that many hexadecimal digits in a row.
static void check_refusal(const struct refusal *refusal)
{
    CHECK(refusal->status == CS_UNAUTHORIZED || refusal->status == CS_MALFORMED);
    CHECK(refusal->detail[0] != '\0');
    for (const char *at = refusal->detail; *at != '\0'; at++) {
        CHECK(*at >= ' ' && *at <= '~' && *at != '"');
        CHECK(strspn(at, "0123456789abcdefABCDEF") < QUOTED_DIGITS);
    }
}

static void check(const struct http_request *request, enum settings_security security)
{
    struct credential credential = {};
    struct refusal refusal = {};
    uint8_t hash[CREDENTIAL_BYTES];
    bool has_token = false;
    for (size_t i = 0; i < request->field_count; i++) {
        has_token = find_hash(request->fields[i].value, hash) || has_token;
    }
    bool is_read = credential_read(request, security, &credential, &refusal);
    if (!is_read) {
        check_refusal(&refusal);
        CHECK(request->field_count > 0 && credential.kind == CREDENTIAL_NONE);
    } else if (credential.kind == CREDENTIAL_HASH) {
        CHECK(has_token && request->is_tls && request->field_count == 1);
        CHECK(memcmp(credential.data, hash, sizeof hash) == 0);
    } else {
        CHECK(security == SETTINGS_MIXED || request->field_count == 0);
        CHECK((credential.kind == CREDENTIAL_NAME) == (request->client_name.bytes > 0));
    }
    if (has_token) {
        CHECK(is_read == (request->is_tls && request->field_count == 1));
        CHECK(!is_read || credential.kind == CREDENTIAL_HASH);
    }
}

static void check_as_cookies(struct http_request request, struct http_field *fields)
{
    struct credential credential = {};
    struct refusal refusal = {};
    for (size_t i = 0; i < request.field_count; i++) {
        fields[i].name = view_of_text(i == 1 ? "X-Consens-Masked" : "Cookie");
    }
    if (!credential_read(&request, SETTINGS_SECURE, &credential, &refusal)) {
        check_refusal(&refusal);
    }
    CHECK(request.is_tls || credential.kind != CREDENTIAL_HASH);
    (void)credential_read_account(&request, &credential);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    uint8_t flags = input_take_byte(&input);
    struct cs_view lines = input_rest(&input);
    struct cs_view line = {};
    struct http_field fields[FIELDS_MAX];
    struct refusal refusal = {};
    struct http_request request = {
        .fields = fields,
        .is_tls = (flags & IS_PLAIN) == 0,
        .client_name = view_of_text((flags & HAS_CERTIFICATE) != 0 ? "ann" : nullptr)};
    if (text_take_part(&lines, '\n', &line) && !credential_check_query(line, &refusal)) {
        check_refusal(&refusal);
    }
    while (request.field_count < FIELDS_MAX && text_take_part(&lines, '\n', &line)) {
        fields[request.field_count++] =
            (struct http_field){view_of_text("Authorization"), text_trim(line)};
    }
    check(&request, (flags & IS_MIXED) != 0 ? SETTINGS_MIXED : SETTINGS_SECURE);
    check_as_cookies(request, fields);
    return 0;
}
