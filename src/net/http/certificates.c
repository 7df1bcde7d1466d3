#include "net/http/certificates.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/digest.h"
#include "base/log.h"
#include "config/advertised.h"
#include "config/etcd/urls.h"
#include "config/members.h"
#include "net/crypto/authority.h"
#include "net/crypto/keyring.h"
#include "net/http/tls_context.h"
#include "net/http/tls_flags.h"

#include <pthread.h>
#include <stdlib.h>

enum {
    DAY_S = 24 * 60 * 60,
    CLOCK_SLACK_S = 60, // a larger step back renews the certificate
};

struct source {            // the files of one subject
    uint64_t seen_digest;  // by the last poll
    uint64_t tried_digest; // by the last attempt to load them
    bool is_stale;         // that attempt failed
    int64_t retry_s;       // when the files become valid; 0: only a change can help
    struct cert_expiry expiry;
    int64_t warned_s; // of expiry; 0: never
};

struct certificates {
    const struct settings *settings;
    pthread_mutex_t lock;
    SSL_CTX *context;             // changes under the lock
    _Atomic uint64_t generation;  // of `client_cas`; changes after `context`
    atomic_bool has_kept_ca;      // in their last change; changes before `generation`
    atomic_bool lacks_hosts;      // the operator's certificate lacks the advertised ones
    _Atomic int64_t rejected_s;   // when a client last rejected its names
    _Atomic int64_t used_s;       // when a client last used one of them
    _Atomic int64_t unchecked_s;  // when one last used another host
    _Atomic uint64_t close_count; // of certificates_count_close(), since then
    // For the thread that refreshes:
    struct tls_identity identity;
    STACK_OF(X509) * client_cas; // NULL: not set
    STACK_OF(X509_CRL) * crls;   // likewise
    struct source sources[CERT_EXPIRY_SUBJECTS];
    uint64_t keyring_generation;
    struct secrets secrets;
    int64_t issued_s;
    int64_t polled_s; // of the running or the last refresh
};

/* ---- changing the context ---------------------------------------------------------- */

static bool publish(struct certificates *all,
                    const struct tls_identity *identity,
                    const STACK_OF(X509) * client_cas,
                    struct error *out_error)
{
    SSL_CTX *context = tls_context_new(identity, client_cas, out_error);
    if (context == nullptr) {
        return false;
    }
    if (all->settings->as_etcd.is_on) {
        tls_flags_apply(context, all->settings, all->crls);
    }
    CHECK(pthread_mutex_lock(&all->lock) == 0);
    SSL_CTX_free(all->context);
    all->context = context;
    CHECK(pthread_mutex_unlock(&all->lock) == 0);
    return true;
}

// Takes the identity, even on failure.
static bool use_identity(struct certificates *all,
                         struct tls_identity *identity,
                         struct error *out_error)
{
    if (!publish(all, identity, all->client_cas, out_error)) {
        identity_fini(identity);
        return false;
    }
    identity_fini(&all->identity);
    all->identity = *identity;
    all->sources[CERT_EXPIRY_CERTIFICATE].expiry = pem_find_validity(identity->chain);
    return true;
}

static bool is_valid_at(const struct tls_identity *identity, int64_t now_s)
{
    const struct cert_expiry expiry = pem_validity_of(sk_X509_value(identity->chain, 0));
    return expiry.from_s <= now_s && now_s <= expiry.until_s;
}

// A certificate that clients would reject does not replace one that they accept.
static bool check_dates(struct certificates *all,
                        const struct tls_identity *next,
                        struct error *out_error)
{
    if (all->identity.chain == nullptr || is_valid_at(next, all->polled_s) ||
        !is_valid_at(&all->identity, all->polled_s)) {
        return true;
    }
    int64_t from_s = pem_validity_of(sk_X509_value(next->chain, 0)).from_s;
    bool is_early = all->polled_s < from_s;
    all->sources[CERT_EXPIRY_CERTIFICATE].retry_s = is_early ? from_s : 0;
    return error_set(
        out_error, "%s (%s) %s", all->settings->tls_certificate,
        cert_expiry_setting(CERT_EXPIRY_CERTIFICATE, all->settings->as_etcd.is_on),
        is_early ? "is not valid yet, and will be loaded when it is" : "has expired");
}

// A URL on loopback counts only if there is no other, because most certificates cover it.
static bool lacks_advertised_hosts(const struct settings *settings, X509 *certificate)
{
    const struct settings_node *own = &settings->own_written;
    char http[SETTINGS_TEXT_BYTES];
    char etcd[SETTINGS_TEXT_BYTES];
    char both[2 * SETTINGS_TEXT_BYTES];
    members_http_url(own, "https://", http);
    members_advertise(own->http_advertise, http);
    members_etcd_url(own, "https://", etcd);
    members_advertise(own->etcd_advertise, etcd);
    (void)snprintf(both, sizeof both, "%s,%s", http, etcd);
    struct cs_view rest =
        view_of_text(settings->as_etcd.is_on ? settings->as_etcd.client_urls : both);
    struct {
        bool is_listed;
        bool is_covered;
    } remote = {}, local = {};
    for (struct cs_view item; as_etcd_take_item(&rest, &item);) {
        struct advertised url;
        struct error unused;
        if (advertised_read(item, &url, &unused) && strcmp(url.scheme, "https://") == 0) {
            (url.is_loopback ? &local : &remote)->is_listed = true;
            (url.is_loopback ? &local : &remote)->is_covered |=
                pem_covers_host(certificate, url.host);
        }
    }
    return remote.is_listed ? !remote.is_covered : local.is_listed && !local.is_covered;
}

static bool load_identity(struct certificates *all,
                          const struct pem_file *certificate,
                          const struct pem_file *key,
                          struct error *out_error)
{
    struct tls_identity identity = {};
    if (!pem_parse_identity(certificate, key, &identity, out_error)) {
        return false;
    }
    if (!check_dates(all, &identity, out_error)) {
        identity_fini(&identity);
        return false;
    }
    if (!use_identity(all, &identity, out_error)) {
        error_add(out_error, ". Replace %s (%s)", certificate->path,
                  certificate->setting);
        return false;
    }
    atomic_store(&all->rejected_s, 0);
    atomic_store(&all->used_s, 0);
    atomic_store(&all->lacks_hosts,
                 lacks_advertised_hosts(all->settings, sk_X509_value(identity.chain, 0)));
    return true;
}

// A CA that stays suggests a rotation, so a client that is now refused may have a new certificate.
static bool have_common_ca(const STACK_OF(X509) * left, const STACK_OF(X509) * right)
{
    for (int i = 0; i < sk_X509_num(left); i++) {
        for (int k = 0; k < sk_X509_num(right); k++) {
            if (X509_cmp(sk_X509_value(left, i), sk_X509_value(right, k)) == 0) {
                return true;
            }
        }
    }
    return false;
}

// A blank file is valid, so that the last CA can be removed.
static bool load_client_cas(struct certificates *all,
                            const struct pem_file *file,
                            const struct pem_file *crl,
                            struct error *out_error)
{
    STACK_OF(X509_CRL) *earlier_crls = all->crls;
    STACK_OF(X509_CRL) *crls = nullptr;
    if (crl->path[0] != '\0' && (crls = pem_parse_crls(crl, out_error)) == nullptr) {
        return false;
    }
    all->crls = crls;
    STACK_OF(X509) *client_cas =
        pem_is_blank(file) ? sk_X509_new_null() : pem_parse_certificates(file, out_error);
    if (client_cas == nullptr || !publish(all, &all->identity, client_cas, out_error)) {
        pem_free_certificates(client_cas);
        pem_free_crls(crls);
        all->crls = earlier_crls;
        return false;
    }
    atomic_store(&all->has_kept_ca, have_common_ca(all->client_cas, client_cas));
    pem_free_crls(earlier_crls);
    pem_free_certificates(all->client_cas);
    all->client_cas = client_cas;
    all->sources[CERT_EXPIRY_CLIENT_CA].expiry = pem_find_validity(client_cas);
    (void)atomic_fetch_add(&all->generation, 1);
    return true;
}

/* ---- the certificate from the secret ----------------------------------------------- */

static bool maybe_issue(struct certificates *all, int64_t now_s, struct error *out_error)
{
    const struct settings *settings = all->settings;
    bool has_changed =
        keyring_refresh(settings->keyring, &all->keyring_generation, &all->secrets);
    if (!has_changed && now_s > all->issued_s - CLOCK_SLACK_S &&
        now_s < all->issued_s + DAY_S) {
        return true;
    }
    struct tls_identity identity = {.chain = sk_X509_new_null()};
    X509 *certificate = authority_issue(&all->secrets.lines[0],
                                        settings->nodes[settings->node_index].name,
                                        settings->own_hosts, now_s, &identity.key);
    CHECK(sk_X509_push(identity.chain, certificate) > 0);
    all->issued_s = now_s;
    return use_identity(all, &identity, out_error);
}

/* ---- the operator's files ---------------------------------------------------------- */

static const char *path_of(const struct settings *settings,
                           enum cert_expiry_subject subject)
{
    return subject == CERT_EXPIRY_CERTIFICATE ? settings->tls_certificate
                                              : settings->tls_client_ca;
}

struct contents {
    struct pem_file certificates;
    struct pem_file
        other; // the key of the node's certificate; the CRL of the clients' CAs
};

// Compares contents, since neither time nor inode shows every change behind a symbolic link.
static uint64_t read_contents(const struct settings *settings,
                              enum cert_expiry_subject subject,
                              struct contents *out)
{
    bool is_as_etcd = settings->as_etcd.is_on;
    *out = (struct contents){
        .certificates = {.setting = cert_expiry_setting(subject, is_as_etcd),
                         .path = path_of(settings, subject)},
        .other = {.setting = "--client-crl-file", .path = settings->as_etcd.tls.crl}};
    if (subject == CERT_EXPIRY_CERTIFICATE) {
        out->other.setting = is_as_etcd ? "--key-file" : "server/tls/key";
        out->other.path = settings->tls_key;
    }
    pem_read(&out->certificates);
    if (subject == CERT_EXPIRY_CERTIFICATE || out->other.path[0] != '\0') {
        pem_read(&out->other);
    }
    uint64_t digest =
        digest_64(out->other.content.data, out->other.content.bytes,
                  (uint64_t)out->other.error << 32 | (uint32_t)out->certificates.error);
    return digest_64(out->certificates.content.data, out->certificates.content.bytes,
                     digest);
}

static void contents_fini(struct contents *contents)
{
    pem_fini(&contents->certificates);
    pem_fini(&contents->other);
}

static bool load(struct certificates *all,
                 enum cert_expiry_subject subject,
                 const struct contents *contents,
                 struct error *out_error)
{
    struct source *source = &all->sources[subject];
    source->tried_digest = source->seen_digest;
    source->retry_s = 0;
    source->is_stale =
        subject == CERT_EXPIRY_CERTIFICATE
            ? !load_identity(all, &contents->certificates, &contents->other, out_error)
            : !load_client_cas(all, &contents->certificates, &contents->other, out_error);
    return !source->is_stale;
}

static bool load_first(struct certificates *all,
                       enum cert_expiry_subject subject,
                       struct error *out_error)
{
    struct contents contents;
    all->sources[subject].seen_digest = read_contents(all->settings, subject, &contents);
    bool is_loaded = load(all, subject, &contents, out_error);
    contents_fini(&contents);
    return is_loaded;
}

static void maybe_reload(struct certificates *all, enum cert_expiry_subject subject)
{
    struct source *source = &all->sources[subject];
    struct contents contents;
    struct error error;
    uint64_t digest = read_contents(all->settings, subject, &contents);
    bool is_retry = source->retry_s != 0 && all->polled_s >= source->retry_s;
    bool is_due =
        digest == source->seen_digest && (digest != source->tried_digest || is_retry);
    source->seen_digest = digest;
    if (is_due && load(all, subject, &contents, &error)) {
        source->warned_s = 0;
        log_line(LOG_LEVEL_INFO, "event=tls_reloaded setting=%s",
                 cert_expiry_setting(subject, all->settings->as_etcd.is_on));
    } else if (is_due) {
        log_line(
            LOG_LEVEL_WARN,
            "event=tls_not_reloaded meaning=\"%s. The previous version stays in effect\"",
            error.text);
    }
    contents_fini(&contents);
}

// Logs a warning when it changes, and then daily.
static void report(struct source *source,
                   enum cert_expiry_subject subject,
                   int64_t now_s,
                   struct cert_expiry_report *out)
{
    struct error warning = {};
    uint32_t state = cert_expiry_find_state(source->expiry, now_s);
    atomic_store(&out->until_s, source->expiry.until_s);
    atomic_store(&out->is_stale, source->is_stale);
    bool has_changed = atomic_exchange(&out->state, state) != state;
    if ((has_changed || now_s - source->warned_s >= DAY_S) &&
        cert_expiry_warn_of_time(out, subject, &warning)) {
        source->warned_s = now_s;
        log_line(LOG_LEVEL_WARN, "event=tls_expiry meaning=\"%s\"", warning.text);
    }
}

/* ---- the thread that refreshes ----------------------------------------------------- */

struct certificates *
certificates_open(const struct settings *settings, int64_t now_s, struct error *out_error)
{
    struct certificates *all = alloc_bytes(sizeof *all);
    CHECK(settings->keyring != nullptr || settings->tls_certificate[0] != '\0');
    *all = (struct certificates){.settings = settings,
                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                 .generation = 1};
    bool is_open = settings->tls_certificate[0] != '\0'
                       ? load_first(all, CERT_EXPIRY_CERTIFICATE, out_error)
                       : maybe_issue(all, now_s, out_error);
    if (!is_open || (settings->tls_client_ca[0] != '\0' &&
                     !load_first(all, CERT_EXPIRY_CLIENT_CA, out_error))) {
        certificates_close(&all);
    }
    return all;
}

void certificates_close(struct certificates **certificates)
{
    struct certificates *all = *certificates;
    *certificates = nullptr;
    if (all == nullptr) {
        return;
    }
    SSL_CTX_free(all->context);
    identity_fini(&all->identity);
    pem_free_certificates(all->client_cas);
    pem_free_crls(all->crls);
    OPENSSL_cleanse(&all->secrets, sizeof all->secrets);
    free(all);
}

void certificates_refresh(struct certificates *certificates,
                          int64_t now_s,
                          struct cert_expiry_report out[CERT_EXPIRY_SUBJECTS])
{
    const struct settings *settings = certificates->settings;
    struct error error;
    if (settings->tls_certificate[0] == '\0' &&
        !maybe_issue(certificates, now_s, &error)) {
        log_line(LOG_LEVEL_ERROR, "event=tls_not_renewed meaning=\"%s\"", error.text);
    }
    // etcd reads the files for each handshake, so its scripts expect a change to apply at once.
    bool is_due = now_s != certificates->polled_s || settings->as_etcd.is_on;
    certificates->polled_s = now_s;
    for (uint32_t subject = 0; subject < CERT_EXPIRY_SUBJECTS; subject++) {
        if (is_due && path_of(settings, subject)[0] != '\0') {
            maybe_reload(certificates, subject);
        }
        atomic_store(&out[subject].is_as_etcd, settings->as_etcd.is_on);
        report(&certificates->sources[subject], subject, now_s, &out[subject]);
    }
    atomic_store(&out[CERT_EXPIRY_CERTIFICATE].is_misnamed,
                 atomic_load(&certificates->lacks_hosts) &&
                     now_s <
                         atomic_load(&certificates->rejected_s) + CERTIFICATES_RECENT_S &&
                     now_s >= atomic_load(&certificates->used_s) + CERTIFICATES_RECENT_S);
}

/* ---- other threads ----------------------------------------------------------------- */

const struct settings *certificates_settings(const struct certificates *certificates)
{
    return certificates->settings;
}

SSL *certificates_new_ssl(struct certificates *certificates, uint64_t *out_generation)
{
    *out_generation =
        atomic_load(&certificates->generation); // never ahead of the context
    CHECK(pthread_mutex_lock(&certificates->lock) == 0);
    SSL *ssl = SSL_new(certificates->context);
    CHECK(pthread_mutex_unlock(&certificates->lock) == 0);
    CHECK(ssl != nullptr);
    return ssl;
}

// This may free an old context. TSan sees the lock, but not OpenSSL's reference counts.
void certificates_free_ssl(struct certificates *certificates, SSL *ssl)
{
    CHECK(pthread_mutex_lock(&certificates->lock) == 0);
    SSL_free(ssl);
    CHECK(pthread_mutex_unlock(&certificates->lock) == 0);
}

void certificates_note_wrong_name(struct certificates *certificates, int64_t now_s)
{
    atomic_store(&certificates->rejected_s, now_s);
}

void certificates_note_right_name(struct certificates *certificates, int64_t now_s)
{
    atomic_store(&certificates->used_s, now_s);
}

void certificates_note_unchecked_name(struct certificates *certificates, int64_t now_s)
{
    atomic_store(&certificates->unchecked_s, now_s);
    atomic_store(&certificates->close_count, 0);
}

bool certificates_count_close(struct certificates *certificates,
                              uint64_t free_count,
                              int64_t now_s)
{
    return now_s >= atomic_load(&certificates->unchecked_s) + CERTIFICATES_RECENT_S &&
           atomic_fetch_add(&certificates->close_count, 1) >= free_count;
}

void certificates_verify(struct certificates *certificates,
                         const SSL *ssl,
                         int64_t now_s,
                         struct certificate_verdict *verdict)
{
    uint64_t generation = atomic_load(&certificates->generation);
    if (verdict->result != X509_V_OK ||
        (verdict->generation == generation && now_s <= verdict->until_s)) {
        return;
    }
    verdict->may_be_renewed =
        verdict->generation == generation || atomic_load(&certificates->has_kept_ca);
    verdict->generation = generation;
    CHECK(pthread_mutex_lock(&certificates->lock) == 0);
    verdict->result =
        tls_context_verify(certificates->context, ssl, now_s, &verdict->until_s);
    CHECK(pthread_mutex_unlock(&certificates->lock) == 0);
}
