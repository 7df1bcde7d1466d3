/*
 * chains.c - accepts the client certificates that etcd accepts. OpenSSL tries one chain, and
 * demands matching key IDs; Go tries all, by names and signatures. This file searches as Go does,
 * and leaves the verification of each path to OpenSSL.
 */
#include "net/http/chains.h"

#include "base/check.h"
#include "net/http/pem.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

enum { SIGNATURES_MAX = 64 }; // bounds the work for one client

struct search {
    X509_STORE_CTX *check;
    bool (*verify)(X509_STORE_CTX *);
    STACK_OF(X509) * path; // the lowest certificate first, a trusted one last
    int signature_count;
};

// With no CA to look at, OpenSSL's search fails. This supplies the path in place of its result, and
// OpenSSL goes on to check that. Any later error is final.
static int supply_path(int is_good, X509_STORE_CTX *trial)
{
    int error = X509_STORE_CTX_get_error(trial);
    if (is_good != 0 || sk_X509_num(X509_STORE_CTX_get0_chain(trial)) != 1 ||
        (error != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY &&
         error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT)) {
        return is_good;
    }
    STACK_OF(X509) *path = X509_chain_up_ref(X509_STORE_CTX_get_app_data(trial));
    CHECK(path != nullptr);
    X509_STORE_CTX_set0_verified_chain(trial, path);
    X509_STORE_CTX_set_error(trial, X509_V_OK);
    return 1;
}

// Has OpenSSL verify exactly the path that was found, and copies the result into the handshake's.
static bool verify_path(const struct search *search)
{
    X509_STORE_CTX *check = search->check;
    X509_STORE_CTX *trial = X509_STORE_CTX_new();
    CHECK(trial != nullptr &&
          X509_STORE_CTX_init(trial, X509_STORE_CTX_get0_store(check),
                              sk_X509_value(search->path, 0), nullptr) == 1);
    CHECK(X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(trial),
                                 X509_STORE_CTX_get0_param(check)) == 1);
    CHECK(X509_STORE_CTX_set_app_data(trial, search->path) == 1);
    X509_STORE_CTX_set0_trusted_stack(trial, nullptr);
    X509_STORE_CTX_set_verify_cb(trial, supply_path);
    bool is_good = search->verify(trial);
    X509_STORE_CTX_set_error(check, X509_STORE_CTX_get_error(trial));
    X509_STORE_CTX_set0_verified_chain(check, X509_STORE_CTX_get1_chain(trial));
    X509_STORE_CTX_free(trial);
    return is_good;
}

// True if the lowest certificate of the path has signed `next`, and was allowed to. Unlike OpenSSL,
// Go also counts a CA that is named like its issuer towards a path length.
static bool can_extend(struct search *search, X509 *next)
{
    for (int i = 0; i < sk_X509_num(search->path); i++) {
        X509 *above = sk_X509_value(search->path, i);
        long length_max = X509_get_pathlen(above);
        if (X509_cmp(above, next) == 0 || (length_max >= 0 && i > length_max)) {
            return false;
        }
    }
    X509 *issuer = sk_X509_value(search->path, 0);
    return (X509_get_extension_flags(issuer) & (EXFLAG_CA | EXFLAG_V1)) != 0 &&
           X509_NAME_cmp(X509_get_issuer_name(next), X509_get_subject_name(issuer)) ==
               0 &&
           search->signature_count++ < SIGNATURES_MAX &&
           X509_verify(next, X509_get0_pubkey(issuer)) == 1;
}

// A depth-first search for the client's certificate. It begins at a trusted CA, so that it never
// computes with a key that a stranger has chosen.
// NOLINTNEXTLINE(misc-no-recursion): each level takes one of SIGNATURES_MAX
static bool descend(struct search *search, X509 *certificate)
{
    X509 *leaf = X509_STORE_CTX_get0_cert(search->check);
    const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(search->check);
    CHECK(sk_X509_unshift(search->path, certificate) > 0);
    bool is_found = certificate == leaf
                        ? verify_path(search)
                        : can_extend(search, leaf) && descend(search, leaf);
    for (int i = 0; !is_found && certificate != leaf && i < sk_X509_num(sent); i++) {
        X509 *next = sk_X509_value(sent, i);
        is_found = next != leaf && can_extend(search, next) && descend(search, next);
    }
    (void)sk_X509_shift(search->path);
    return is_found;
}

// Tries OpenSSL's own chain first, so that only a rejected certificate costs a search.
bool chains_verify(X509_STORE_CTX *check, bool (*verify)(X509_STORE_CTX *))
{
    if (verify(check)) {
        return true;
    }
    struct search search = {.check = check, .verify = verify, .path = sk_X509_new_null()};
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(X509_STORE_CTX_get0_store(check));
    bool is_found = false;
    for (int i = 0; !is_found && i < sk_X509_num(trusted); i++) {
        is_found = descend(&search, sk_X509_value(trusted, i));
    }
    pem_free_certificates(trusted);
    sk_X509_free(search.path);
    ERR_clear_error(); // SSL_get_error() would report the signatures that did not fit
    return is_found;
}
