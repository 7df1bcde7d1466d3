#include "engine/service/password_callers.h"

#include "base/alloc.h"
#include "base/check.h"
#include "engine/kv/auth/accounts.h"
#include "engine/service/members/unavailability.h"
#include "protocol/wire/password.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdlib.h>

// The client of the node's own logins. The ticket of each is the address of the postponed request,
// which outlives its login.
#define OWN_CLIENT UINT64_MAX

struct known_password {
    uint8_t digest
        [SHA256_DIGEST_LENGTH]; // of the salt, the address, the name and the password
    uint8_t token[LOGIN_BYTES];
};

static const char WRONG[] = "the user's name or password is wrong";
static const char UNCHECKED[] =
    "this node cannot check the password at present: it has too many others to check, or "
    "cannot reach the leader. Nothing was applied; retry, or use another node";

void password_callers_fini(struct password_callers *passwords)
{
    free(passwords->known);
}

/* ---- known passwords ---- */

/* Returns the entry of the caller's address and name, and the digest that it would have. */
static struct known_password *find_entry(struct password_callers *passwords,
                                         const struct caller *caller,
                                         uint8_t out_digest[SHA256_DIGEST_LENGTH])
{
    enum { SALT_BYTES = sizeof passwords->salt, HEAD_BYTES = SALT_BYTES + 1 };
    uint8_t input[HEAD_BYTES + UINT8_MAX + PASSWORD_CREDENTIAL_BYTES_MAX];
    const struct cs_view address = caller->address;
    struct cs_view password = {};
    if (passwords->known == nullptr) {
        passwords->known = alloc_zeroed(PASSWORDS_KNOWN_MAX, sizeof *passwords->known);
        passwords->salt[0] = passwords->logins->responder->callbacks.draw();
        passwords->salt[1] = passwords->logins->responder->callbacks.draw();
    }
    size_t bytes = HEAD_BYTES + address.bytes + caller->credential.bytes;
    CHECK(address.bytes <= UINT8_MAX && bytes <= sizeof input);
    memcpy(input, passwords->salt, SALT_BYTES);
    input[SALT_BYTES] = (uint8_t)address.bytes;
    store_view(input + HEAD_BYTES, address);
    memcpy(input + HEAD_BYTES + address.bytes, caller->credential.data,
           caller->credential.bytes);
    (void)password_unpack(caller->credential, &password);
    uint64_t place = digest_64(input, bytes - password.bytes, passwords->salt[0]);
    CHECK(SHA256(input, bytes, out_digest) != nullptr);
    OPENSSL_cleanse(input, bytes);
    return &passwords->known[place % PASSWORDS_KNOWN_MAX];
}

/* The token is void once the account has another password, or is gone. */
static bool use_known(struct password_callers *passwords, struct caller *caller)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct known_password *entry = find_entry(passwords, caller, digest);
    struct caller known = *caller;
    struct identity identity;
    known.kind = CREDENTIAL_KEPT_LOGIN;
    known.credential = view_of(entry->token, LOGIN_BYTES);
    if (CRYPTO_memcmp(entry->digest, digest, sizeof digest) != 0 ||
        callers_find(passwords->logins->responder->callers, &known, &identity) ==
            nullptr) {
        memset(entry, 0, sizeof *entry);
        return false;
    }
    *caller = known;
    return true;
}

/* ---- requests ---- */

static void refuse(const struct password_callers *passwords,
                   uint64_t client,
                   const struct request *request,
                   enum cs_status status)
{
    const struct service_callbacks *callbacks = &passwords->logins->responder->callbacks;
    struct response response = status == CS_UNAUTHORIZED
                                   ? response_of(status, view_of_text(WRONG))
                                   : response_of(CS_TIMED_OUT, view_of_text(UNCHECKED));
    response.id = request->ticket;
    callbacks->respond(callbacks->context, client, &response);
}

static void drop_credential(struct caller *caller)
{
    caller->kind = CREDENTIAL_NONE;
    caller->credential = view_of(nullptr, 0);
}

/* Only a cluster with accounts can be about to enable auth. Proxies send passwords of their own. */
static bool is_ignored(const struct logins *logins, const struct request *request)
{
    const struct kv *kv = replica_state(logins->replica);
    return op_row_of(request->command.op.number)->right == NEEDS_NOTHING ||
           logins->responder->callbacks.start_password == nullptr ||
           request->caller.credential.bytes == 0 ||
           request->caller.credential.bytes > PASSWORD_CREDENTIAL_BYTES_MAX ||
           (!kv_auth_is_enabled(kv) &&
            (kv_account_count(kv) == 0 || request_is_local(request)));
}

bool password_callers_replace(struct password_callers *passwords,
                              uint64_t client,
                              struct request *request)
{
    const struct replica *replica = passwords->logins->replica;
    if (is_ignored(passwords->logins, request)) {
        drop_credential(&request->caller);
        return true;
    }
    if (use_known(passwords, &request->caller)) {
        return true;
    }
    struct postponed_request *copy =
        postponed_add(passwords->postponed, POSTPONED_FOR_PASSWORD, client, request);
    if (copy == nullptr) {
        refuse(passwords, client, request, CS_OVERLOADED);
        return false;
    }
    const struct requester from = {OWN_CLIENT,
                                   (uintptr_t)copy,
                                   {.is_node = true},
                                   nullptr};
    struct request login = {.caller = request->caller, .timeout_ms = request->timeout_ms};
    login.command.op.key =
        password_unpack(request->caller.credential, &login.command.op.value);
    // An operator needs the status most when there is no quorum.
    if (request_is_local(request) &&
        unavailability_find(replica, UNAVAILABILITY_HOPELESS) != 0) {
        login.consistency = REQUEST_LOCAL;
    }
    logins_add(passwords->logins, &from, &login);
    return false;
}

/*
 * Stores the outcome of the node's own login in the postponed request, which the end of the turn
 * continues. The token is remembered, so that the caller's next request needs no login.
 */
void password_callers_settle(void *context, const struct response *response)
{
    struct password_callers *passwords = context;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): see OWN_CLIENT
    struct postponed_request *copy = (void *)(uintptr_t)response->id;
    struct caller *caller = &copy->request.caller;
    copy->login.is_over = true;
    copy->login.status = response->result.status;
    if (response->result.status == CS_OK) {
        uint8_t digest[SHA256_DIGEST_LENGTH];
        struct known_password *entry = find_entry(passwords, caller, digest);
        CHECK(login_parse(response->result.value, copy->login.token));
        memcpy(entry->digest, digest, sizeof digest);
        memcpy(entry->token, copy->login.token, LOGIN_BYTES);
        caller->kind = CREDENTIAL_KEPT_LOGIN;
        caller->credential = view_of(copy->login.token, LOGIN_BYTES);
    } else if (auth_verdict_of(response->detail) == AUTH_NOT_ENABLED) {
        drop_credential(caller);
        copy->login.status = CS_OK;
    } else if (response->result.status == CS_CHANGE_REFUSED) {
        copy->login.status = CS_UNAUTHORIZED;
    }
}

void password_callers_refuse(const struct password_callers *passwords,
                             const struct postponed_request *copy,
                             enum cs_status status)
{
    const struct request_name name = {OWN_CLIENT, (uintptr_t)copy};
    struct wait_entry *own = wait_index_find(passwords->postponed->index, name);
    if (own != nullptr) {
        logins_refuse(passwords->logins, own->name.owner, CS_TIMED_OUT);
    }
    // The front cannot count this: it does not see whether a limit of the engine came first.
    if (status == CS_TIMED_OUT && copy->request.command.op.number == OP_WHOAMI &&
        copy->request.timeout_ms == PASSWORD_NO_WAIT_MS) {
        (void)limit_count_refusal(RESOURCE_HTTP_LOGINS);
    }
    usage_add_denial(&passwords->logins->responder->usage, &(struct identity){},
                     &copy->request);
    refuse(passwords, copy->client, &copy->request, status);
}
