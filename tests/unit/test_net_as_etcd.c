// The ports and the TLS policy of a node that starts as etcd.
#include "base/clock.h"
#include "base/log.h"
#include "config/transport.h"
#include "net/http/listen.h"
#include "net/http/ports.h"
#include "net/http/tls.h"
#include "net/http/tls_flags.h"
#include "unit/support/scratch.h"
#include "unit/support/tls_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define SET(field, text) (void)snprintf(field, sizeof(field), "%s", text)

enum { STEPS_MAX = 32 }; // OpenSSL 3.5 needs two for each record of a handshake
enum { RIG_SERIAL = 0, OTHER_SERIAL = 7 };

static struct settings settings;
static struct certificates *certificates;
static struct tls *tls; // the server's side of the last connection
static SSL *client;
static int sockets[2];

static int set_up(void **state)
{
    (void)state;
    tls_rig_issue("ca", "CA", nullptr, 100);
    tls_rig_issue("node", "node", "ca", 100);
    tls_rig_issue("user", "user", "ca", 100);
    settings = (struct settings){
        .node_count = 1,
        .tls_certificate = "node.pem",
        .tls_key = "node.key",
        .tls_client_ca = "ca.pem",
        .as_etcd = {.is_on = true,
                    .listener_count = 1,
                    .listeners = {{.address = "127.0.0.1:0", .is_tls = true}}}};
    return 0;
}

static void disconnect(void)
{
    if (tls != nullptr) {
        tls_destroy(tls);
        tls = nullptr;
        tls_rig_drop(client);
        (void)close(sockets[0]);
    }
}

static int tear_down(void **state)
{
    (void)state;
    disconnect();
    certificates_close(&certificates);
    return 0;
}

static void reopen(void)
{
    struct error error = {};
    (void)tear_down(nullptr);
    certificates = certificates_open(&settings, clock_wall_s(), &error);
    assert_string_equal(error.text, "");
}

// `name` is that of the client's certificate, or NULL. `version` is the client's highest.
static bool admits(const char *name, int version)
{
    disconnect();
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets), 0);
    tls = tls_new(certificates, sockets[0]);
    client = tls_rig_client("ca", name);
    assert_int_equal(SSL_set_max_proto_version(client, version), 1);
    assert_int_equal(SSL_set_fd(client, sockets[1]), 1);
    enum tls_step step = TLS_WANTS_INPUT;
    for (int i = 0; i < STEPS_MAX && step == TLS_WANTS_INPUT; i++) {
        (void)SSL_do_handshake(client);
        step = tls_shake_hands(tls);
    }
    assert_true(step == TLS_ESTABLISHED || step == TLS_FAILED);
    return step == TLS_ESTABLISHED;
}

static void a_trusted_ca_makes_a_certificate_mandatory(void **state)
{
    (void)state;
    tls_rig_issue("otherca", "other", nullptr, 100);
    tls_rig_issue("stranger", "user", "otherca", 100);
    reopen();
    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        assert_true(admits("user", version));
        assert_false(admits(nullptr, version));
        assert_false(admits("stranger", version));
    }
    settings.tls_client_ca[0] = '\0';
    reopen();
    assert_true(admits(nullptr, TLS1_3_VERSION));
}

static void a_cn_is_a_credential_only_with_client_cert_auth(void **state)
{
    (void)state;
    uint8_t name[TLS_NAME_BYTES];
    reopen();
    assert_true(admits("user", TLS1_3_VERSION));
    assert_null(tls_copy_client_name(tls, name).data);
    settings.as_etcd.tls.names_accounts = true;
    assert_true(view_is_text(tls_copy_client_name(tls, name), "user"));
}

static void write_crl(long serial)
{
    X509_CRL *crl = X509_CRL_new();
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    ASN1_TIME *time = ASN1_TIME_set(nullptr, 0);
    EVP_PKEY *key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
    BIO *file = BIO_new_file("crl", "w");
    assert_true(ASN1_INTEGER_set(number, serial) == 1 &&
                X509_REVOKED_set_serialNumber(entry, number) == 1 &&
                X509_REVOKED_set_revocationDate(entry, time) == 1 &&
                X509_CRL_add0_revoked(crl, entry) == 1 &&
                X509_CRL_set1_lastUpdate(crl, time) == 1 &&
                X509_CRL_sign(crl, key, EVP_sha256()) > 0 &&
                PEM_write_bio_X509_CRL(file, crl) == 1);
    BIO_free(file);
    EVP_PKEY_free(key);
    ASN1_TIME_free(time);
    ASN1_INTEGER_free(number);
    X509_CRL_free(crl);
}

// Returns whether the files are in effect.
static bool settle(void)
{
    struct cert_expiry_report expiries[CERT_EXPIRY_SUBJECTS] = {};
    certificates_refresh(certificates, clock_wall_s(), expiries);
    certificates_refresh(certificates, clock_wall_s(), expiries);
    return !expiries[CERT_EXPIRY_CLIENT_CA].is_stale;
}

static void a_client_that_is_named_like_its_ca_passes_all_other_checks(void **state)
{
    (void)state;
    struct refusal refusal = {};
    tls_rig_issue("twin", "CA", "ca", 100);
    tls_rig_issue("expired", "CA", "ca", -1);
    tls_rig_issue("otherca", "CA", nullptr, 100);
    tls_rig_issue("stranger", "CA", "otherca", 100);
    SET(settings.as_etcd.tls.crl, "crl");
    write_crl(OTHER_SERIAL);
    reopen();
    assert_false(admits("expired", TLS1_3_VERSION));
    assert_false(admits("otherca", TLS1_3_VERSION));
    assert_false(admits("stranger", TLS1_3_VERSION));
    assert_true(admits("twin", TLS1_3_VERSION));
    assert_true(tls_check_client(tls, &refusal));
    write_crl(RIG_SERIAL);
    assert_true(settle());
    assert_false(tls_check_client(tls, &refusal));
    assert_false(admits("twin", TLS1_2_VERSION));
}

static void a_changed_crl_reaches_new_and_open_connections(void **state)
{
    (void)state;
    struct refusal refusal = {};
    SET(settings.as_etcd.tls.crl, "crl");
    write_crl(OTHER_SERIAL);
    reopen();
    assert_true(admits("user", TLS1_3_VERSION));
    assert_true(tls_check_client(tls, &refusal));
    write_crl(RIG_SERIAL);
    assert_true(settle());
    assert_false(tls_check_client(tls, &refusal));
    assert_false(admits("user", TLS1_2_VERSION));
    // Neither a damaged list nor a renewal of the node's certificate lifts the revocation.
    scratch_write_bytes("crl", "-----BEGIN X509 CRL-----\n", 25);
    tls_rig_issue("node", "renewed", "ca", 100);
    assert_false(settle());
    assert_false(admits("user", TLS1_3_VERSION));
}

static void a_certificate_needs_one_of_the_allowed_hosts(void **state)
{
    (void)state;
    SET(settings.as_etcd.tls.allowed_hosts, "user,127.0.0.1,."); // the CN does not count
    reopen();
    assert_false(admits("user", TLS1_3_VERSION));
    SET(settings.as_etcd.tls.allowed_hosts, "other,localhost");
    reopen();
    assert_true(admits("user", TLS1_3_VERSION));
}

static void the_suites_and_versions_of_the_flags_apply(void **state)
{
    (void)state;
    struct as_etcd_tls *flags = &settings.as_etcd.tls;
    SET(flags->cipher_suites, "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305");
    reopen();
    assert_true(admits("user", TLS1_2_VERSION));
    assert_string_equal(SSL_get_cipher_name(client), "ECDHE-ECDSA-CHACHA20-POLY1305");
    assert_true(admits("user", TLS1_3_VERSION));
    SET(flags->cipher_suites, "TLS_AES_128_GCM_SHA256");
    reopen();
    assert_false(admits("user", TLS1_2_VERSION));
    assert_true(admits("user", TLS1_3_VERSION));
    assert_string_equal(SSL_get_cipher_name(client), "TLS_AES_128_GCM_SHA256");
    *flags = (struct as_etcd_tls){.version_min = 13};
    reopen();
    assert_false(admits("user", TLS1_2_VERSION));
    *flags = (struct as_etcd_tls){.version_max = 12};
    reopen();
    assert_true(admits("user", TLS1_3_VERSION));
    assert_int_equal(SSL_version(client), TLS1_2_VERSION);
}

static void a_suite_that_cannot_be_offered_is_named(void **state)
{
    (void)state;
    static const char *const UNFIT[] = {"ALL",
                                        "TLS_AES_1",
                                        "ECDHE-RSA-AES128-GCM-SHA256",
                                        "TLS_RSA_WITH_NULL_SHA",
                                        "TLS_RSA_WITH_RC4_128_SHA",
                                        "TLS_DH_anon_WITH_AES_128_GCM_SHA256"};
    struct as_etcd_tls flags = {.cipher_suites = "TLS_RSA_WITH_AES_128_GCM_SHA256,"
                                                 "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"};
    struct error error = {};
    assert_true(tls_flags_check(&flags, &error));
    for (size_t i = 0; i < sizeof UNFIT / sizeof *UNFIT; i++) {
        (void)snprintf(flags.cipher_suites, sizeof flags.cipher_suites,
                       "TLS_AES_128_GCM_SHA256,%s", UNFIT[i]);
        assert_false(tls_flags_check(&flags, &error));
        assert_non_null(strstr(error.text, UNFIT[i]));
    }
    flags = (struct as_etcd_tls){.cipher_suites = "TLS_AES_128_GCM_SHA256",
                                 .version_max = 12};
    assert_false(tls_flags_check(&flags, &error));
}

// Of the HTTP port.
static bool requires_tls(void)
{
    struct ports ports;
    struct error error;
    assert_true(ports_open(&settings, &ports, &error));
    ports_close(&ports);
    assert_false(ports.items[0].role.is_etcd);
    assert_int_equal(ports.items[0].role.allows_tls, ports.items[0].role.requires_tls);
    return ports.items[0].role.requires_tls;
}

static void the_native_ports_follow_the_strictest_client_listener(void **state)
{
    (void)state;
    struct as_etcd *as_etcd = &settings.as_etcd;
    SET(settings.nodes[0].http, "127.0.0.1:0");
    as_etcd->listeners[as_etcd->listener_count++] =
        (struct as_etcd_listener){.address = "127.0.0.2:0"};
    assert_true(requires_tls());
    as_etcd->listeners[0].is_metrics = true;
    assert_false(requires_tls());
    as_etcd->listeners[0].is_metrics = false;
    settings.tls_client_ca[0] = '\0';
    assert_true(requires_tls());
}

static void only_a_socket_file_without_a_listener_is_replaced(void **state)
{
    (void)state;
    struct error error;
    int first = listen_open_unix("socket", "--flag", &error);
    assert_true(first >= 0);
    assert_int_equal(listen_open_unix("socket", "--flag", &error), -1);
    assert_int_equal(close(first), 0); // as after a crash
    int second = listen_open_unix("socket", "--flag", &error);
    assert_true(second >= 0);
    listen_close(second);
    assert_int_equal(access("socket", F_OK), -1);
    assert_int_equal(listen_open_unix("ca.pem", "--flag", &error), -1);
    assert_int_equal(access("ca.pem", F_OK), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_trusted_ca_makes_a_certificate_mandatory),
        TEST(a_cn_is_a_credential_only_with_client_cert_auth),
        TEST(a_client_that_is_named_like_its_ca_passes_all_other_checks),
        TEST(a_changed_crl_reaches_new_and_open_connections),
        TEST(a_certificate_needs_one_of_the_allowed_hosts),
        TEST(the_suites_and_versions_of_the_flags_apply),
        TEST(a_suite_that_cannot_be_offered_is_named),
        TEST(the_native_ports_follow_the_strictest_client_listener),
        TEST(only_a_socket_file_without_a_listener_is_replaced),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
