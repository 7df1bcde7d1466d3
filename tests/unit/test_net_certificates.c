// Issuing, loading and reloading certificates. The test passes the time.
#include "net/http/certificates.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "net/crypto/keyring.h"
#include "net/http/pem.h"
#include "unit/support/scratch.h"
#include "unit/support/tls_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static struct settings settings;
static struct certificates *certificates;
static struct cert_expiry_report expiries[CERT_EXPIRY_SUBJECTS];
static int64_t now_s;

static int set_up(void **state)
{
    (void)state;
    tls_rig_settings(&settings);
    tls_rig_issue("ca", "CA", nullptr, 1000);
    tls_rig_issue("old", "old", "ca", 100);
    tls_rig_issue("new", "new", "ca", 200);
    memset(expiries, 0, sizeof expiries);
    now_s = clock_wall_s();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    certificates_close(&certificates);
    keyring_close(&settings.keyring);
    return 0;
}

static void name_files(const char *certificate, const char *key, const char *client_ca)
{
    (void)snprintf(settings.tls_certificate, SETTINGS_PATH_BYTES, "%s", certificate);
    (void)snprintf(settings.tls_key, SETTINGS_PATH_BYTES, "%s", key);
    (void)snprintf(settings.tls_client_ca, SETTINGS_PATH_BYTES, "%s", client_ca);
}

static void open_with(const char *certificate, const char *key, const char *client_ca)
{
    struct error error = {};
    name_files(certificate, key, client_ca);
    certificates = certificates_open(&settings, now_s, &error);
    assert_string_equal(error.text, "");
    assert_non_null(certificates);
}

static void pass(int64_t seconds)
{
    now_s += seconds;
    certificates_refresh(certificates, now_s, expiries);
}

static void settle(void)
{
    pass(1);
    pass(1);
}

// `is_right` compares the certificate of a new connection with NAME.pem.
static bool serves(bool (*is_right)(X509 *served, X509 *named), const char *name)
{
    SSL *ssl = certificates_new_ssl(certificates, &(uint64_t){});
    X509 *named = tls_rig_read(name);
    bool result = is_right(SSL_get_certificate(ssl), named);
    X509_free(named);
    certificates_free_ssl(certificates, ssl);
    return result;
}

// NOLINTNEXTLINE(readability-non-const-parameter): the type is that of is_signed_by()
static bool is_same(X509 *served, X509 *named)
{
    return X509_cmp(served, named) == 0;
}

static bool is_signed_by(X509 *served, X509 *named)
{
    return X509_verify(served, X509_get0_pubkey(named)) == 1;
}

static void expect_issued_at(int64_t issued_s)
{
    assert_int_equal(expiries[CERT_EXPIRY_CERTIFICATE].until_s,
                     issued_s + (int64_t)30 * DAY_S);
    assert_int_equal(expiries[CERT_EXPIRY_CERTIFICATE].state, CERT_EXPIRY_GOOD);
}

static void the_certificate_is_renewed_daily_and_after_a_clock_jump(void **state)
{
    (void)state;
    int64_t start_s = now_s;
    open_with("", "", "");
    pass(DAY_S - 1);
    expect_issued_at(start_s);
    pass(1);
    expect_issued_at(now_s);
    pass((int64_t)-400 * DAY_S);
    expect_issued_at(now_s);
    pass((int64_t)800 * DAY_S);
    expect_issued_at(now_s);
}

static void the_certificate_follows_the_first_secret(void **state)
{
    (void)state;
    open_with("", "", "");
    assert_true(serves(is_signed_by, "cluster"));
    tls_rig_write_secret('2');
    assert_false(serves(is_signed_by, "cluster"));
    keyring_poll(settings.keyring);
    keyring_poll(settings.keyring);
    pass(0);
    assert_true(serves(is_signed_by, "cluster"));
}

static void changed_files_are_taken_once_they_have_settled(void **state)
{
    (void)state;
    tls_rig_join("both", "old.key", "old.pem");
    open_with("both", "both", "");
    tls_rig_join("both", "new.pem", "new.key");
    pass(1);
    pass(0);
    assert_true(serves(is_same, "old"));
    pass(1);
    assert_true(serves(is_same, "new"));
}

static void a_swapped_symbolic_link_is_followed(void **state)
{
    (void)state;
    tls_rig_join("first", "old.pem", "old.key");
    tls_rig_join("second", "new.pem", "new.key");
    assert_int_equal(symlink("first", "link"), 0);
    open_with("link", "link", "");
    assert_int_equal(symlink("second", "link.new"), 0);
    assert_int_equal(rename("link.new", "link"), 0);
    settle();
    assert_true(serves(is_same, "new"));
}

static void an_unusable_pair_is_a_warning_and_the_previous_one_stays(void **state)
{
    (void)state;
    tls_rig_join("own.pem", "old.pem", nullptr);
    tls_rig_join("own.key", "old.key", nullptr);
    tls_rig_join("clients", "ca.pem", nullptr);
    open_with("own.pem", "own.key", "clients");
    tls_rig_join("own.pem", "new.pem", nullptr);
    scratch_write("clients", "");
    settle();
    assert_true(serves(is_same, "old") && expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
    assert_int_equal(expiries[CERT_EXPIRY_CLIENT_CA].until_s,
                     0); // it does not wait for the pair
    tls_rig_join("own.key", "new.key", nullptr);
    tls_rig_join("own.pem", "new.pem", "ca.pem");
    struct stat status;
    assert_int_equal(stat("own.pem", &status), 0);
    assert_int_equal(truncate("own.pem", status.st_size - 100), 0);
    settle();
    assert_true(serves(is_same, "old") && expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
    tls_rig_join("own.pem", "new.pem", "ca.pem");
    settle();
    assert_true(serves(is_same, "new") && !expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
}

static void rewrite_start(const char *name, long from_now_s)
{
    X509 *certificate = tls_rig_read(name);
    FILE *file = fopen("own.pem", "w");
    EVP_PKEY *signer = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(certificate), from_now_s));
    assert_true(X509_sign(certificate, signer, EVP_sha256()) > 0);
    CHECK(file != nullptr);
    assert_int_equal(PEM_write_X509(file, certificate), 1);
    assert_int_equal(fclose(file), 0);
    EVP_PKEY_free(signer);
    X509_free(certificate);
}

static void a_valid_certificate_is_replaced_only_by_a_valid_one(void **state)
{
    (void)state;
    tls_rig_issue("own", "own", "ca", 100);
    tls_rig_join("first.pem", "own.pem", nullptr);
    open_with("own.pem", "own.key", "");
    tls_rig_issue("own", "own", "ca", -1);
    settle();
    assert_true(serves(is_same, "first") && expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
    tls_rig_join("own.key", "new.key", nullptr);
    rewrite_start("new", DAY_S);
    settle();
    assert_true(serves(is_same, "first") && expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
    pass((int64_t)2 * DAY_S);
    assert_true(serves(is_same, "own") && !expiries[CERT_EXPIRY_CERTIFICATE].is_stale);
}

static void the_first_expiry_of_each_file_is_reported(void **state)
{
    (void)state;
    tls_rig_issue("brief", "brief CA", nullptr, 50);
    tls_rig_join("clients", "ca.pem", "brief.pem");
    open_with("old.pem", "old.key", "clients");
    pass(0);
    assert_int_equal((expiries[CERT_EXPIRY_CERTIFICATE].until_s - now_s + 600) / DAY_S,
                     100);
    assert_int_equal(expiries[CERT_EXPIRY_CLIENT_CA].state, CERT_EXPIRY_GOOD);
    pass((int64_t)45 * DAY_S);
    assert_int_equal(expiries[CERT_EXPIRY_CERTIFICATE].state, CERT_EXPIRY_GOOD);
    assert_int_equal(expiries[CERT_EXPIRY_CLIENT_CA].state, CERT_EXPIRY_ENDS_SOON);
    pass((int64_t)45 * DAY_S);
    assert_int_equal(expiries[CERT_EXPIRY_CERTIFICATE].state, CERT_EXPIRY_ENDS_SOON);
    assert_int_equal(expiries[CERT_EXPIRY_CLIENT_CA].state, CERT_EXPIRY_PAST);
}

/* As Windows PowerShell's > saves it. */
static void copy_as_utf16(const char *from, const char *to)
{
    FILE *narrow = fopen(from, "r");
    FILE *wide = fopen(to, "w");
    CHECK(narrow != nullptr && wide != nullptr);
    assert_true(fputs("\xff\xfe", wide) >= 0);
    for (int byte = 0; (byte = fgetc(narrow)) != EOF;) {
        assert_int_equal(fprintf(wide, "%c%c", byte, 0), 2);
    }
    assert_int_equal(fclose(narrow) | fclose(wide), 0);
}

static void write_odd_files(void)
{
    BIO *file = BIO_new_file("old.key", "r");
    EVP_PKEY *key = PEM_read_bio_PrivateKey(file, nullptr, nullptr, nullptr);
    X509 *certificate = tls_rig_read("old");
    BIO_free(file);
    file = BIO_new_file("encrypted", "w");
    assert_true(PEM_write_bio_PrivateKey(file, key, EVP_aes_128_cbc(),
                                         (const uint8_t *)"word", 4, nullptr, nullptr));
    BIO_free(file);
    file = BIO_new_file("der", "w");
    assert_true(i2d_X509_bio(file, certificate));
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
    tls_rig_join("reversed", "ca.pem", "old.pem");
    copy_as_utf16("old.pem", "wide.pem");
    copy_as_utf16("old.key", "wide.key");
    scratch_write("empty", "");
    scratch_write("large", "");
    assert_int_equal(truncate("large", PEM_FILE_BYTES_MAX + 1), 0);
    assert_int_equal(mkfifo("pipe", 0600), 0);
}

static void an_unusable_file_is_explained_at_the_start(void **state)
{
    (void)state;
    static const char *const CASES[][4] = {
        {"none", "old.key", "",
         "cannot read none (server/tls/certificate): No such file"},
        {"old.pem", ".", "", "cannot read . (server/tls/key): Is a directory"},
        {"pipe", "old.key", "", "it is not a regular file"},
        {"large", "old.key", "", "File too large"},
        {"empty", "old.key", "", "empty (server/tls/certificate) is empty"},
        {"old.pem", "encrypted", "", "is encrypted: remove the passphrase"},
        {"der", "old.key", "", "der (server/tls/certificate) is DER"},
        {"old.pem", "der", "", "der (server/tls/key) is DER"},
        {"wide.pem", "old.key", "", "wide.pem (server/tls/certificate) is UTF-16; save"},
        {"old.pem", "wide.key", "", "wide.key (server/tls/key) is UTF-16"},
        {"", "", "wide.pem", "wide.pem (server/tls/client-ca) is UTF-16"},
        {"reversed", "old.key", "", "is in the wrong order"},
        {"old.pem", "new.key", "", "is not the key of the certificate in old.pem"},
        {"old.key", "old.pem", "", "has no certificate in PEM format"},
        {"old.pem", "old.pem", "", "has no complete private key"},
        {"", "", "none", "cannot read none (server/tls/client-ca)"},
        {"", "", "ca.key", "ca.key (server/tls/client-ca) has no certificate"},
    };
    write_odd_files();
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct error error = {};
        name_files(CASES[i][0], CASES[i][1], CASES[i][2]);
        assert_null(certificates_open(&settings, now_s, &error));
        if (strstr(error.text, CASES[i][3]) == nullptr) {
            fail_msg("expected \"%s\" in \"%s\"", CASES[i][3], error.text);
        }
    }
}

// Returns the server's end of a connection in memory.
static SSL *accept_client(const char *name)
{
    SSL *client = tls_rig_client("cluster", name);
    SSL *server = certificates_new_ssl(certificates, &(uint64_t){});
    BIO *ends[2];
    assert_true(BIO_new_bio_pair(&ends[0], 0, &ends[1], 0));
    SSL_set_bio(client, ends[0], ends[0]);
    SSL_set_bio(server, ends[1], ends[1]);
    for (int round = 0; round < 3; round++) {
        (void)SSL_connect(client);
        (void)SSL_accept(server);
    }
    assert_true(SSL_is_init_finished(server));
    SSL_free(client);
    return server;
}

static void a_client_is_distrusted_when_it_or_its_ca_expires(void **state)
{
    (void)state;
    tls_rig_issue("lasting", "lasting", "ca", 2000);
    open_with("", "", "ca.pem");
    static const struct {
        const char *name;
        int64_t days;
    } CASES[] = {{"old", 100}, {"lasting", 1000}};
    for (size_t i = 0; i < 2; i++) {
        SSL *server = accept_client(CASES[i].name);
        struct certificate_verdict verdict = {};
        certificates_verify(certificates, server, now_s + (CASES[i].days - 1) * DAY_S,
                            &verdict);
        assert_int_equal(verdict.result, X509_V_OK);
        certificates_verify(certificates, server, now_s + (CASES[i].days + 1) * DAY_S,
                            &verdict);
        assert_int_equal(verdict.result, X509_V_ERR_CERT_HAS_EXPIRED);
        certificates_free_ssl(certificates, server);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static bool is_misnamed_after(int64_t seconds)
{
    pass(seconds);
    return expiries[CERT_EXPIRY_CERTIFICATE].is_misnamed;
}

static bool warns_when_rejected(void)
{
    certificates_close(&certificates);
    open_with("old.pem", "old.key", "");
    assert_false(is_misnamed_after(1));
    certificates_note_wrong_name(certificates, now_s);
    return is_misnamed_after(1);
}

static void a_rejected_name_is_reported_only_if_no_client_url_is_covered(void **state)
{
    (void)state;
    static const struct {
        const char *urls;
        bool warns;
    } CASES[] = {
        {"https://localhost:2379", false},
        {"https://127.0.0.2:2379,https://localhost:2379", false},
        {"http://kv.test:2379,unixs://socket:1", false},
        {"https://127.0.0.2:2379", true},
        {"https://[fd00::2]:2379", true},
        {"https://kv.test:2379,https://localhost:2379", true},
    };
    settings.as_etcd.is_on = true;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        (void)snprintf(settings.as_etcd.client_urls, AS_ETCD_TEXT_BYTES, "%s",
                       CASES[i].urls);
        assert_int_equal(warns_when_rejected(), CASES[i].warns);
    }
    assert_true(is_misnamed_after(CERTIFICATES_RECENT_S - 2));
    assert_false(is_misnamed_after(1));

    settings.as_etcd.is_on = false;
    settings.own_written = (struct settings_node){.http = "127.0.0.2:3000"};
    assert_true(warns_when_rejected());
    (void)snprintf(settings.own_written.http_advertise, SETTINGS_TEXT_BYTES, "localhost");
    assert_false(warns_when_rejected());
}

static void closes_are_rejections_only_if_no_such_client_succeeds(void **state)
{
    (void)state;
    open_with("old.pem", "old.key", "");
    certificates_note_unchecked_name(certificates, now_s);
    for (int i = 0; i < 2 * CERTIFICATES_CLOSES_FREE; i++) {
        assert_false(
            certificates_count_close(certificates, CERTIFICATES_CLOSES_FREE, now_s));
    }
    now_s += CERTIFICATES_RECENT_S;
    for (int i = 0; i < CERTIFICATES_CLOSES_FREE; i++) {
        assert_false(
            certificates_count_close(certificates, CERTIFICATES_CLOSES_FREE, now_s));
    }
    assert_true(certificates_count_close(certificates, CERTIFICATES_CLOSES_FREE, now_s));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_certificate_is_renewed_daily_and_after_a_clock_jump),
        TEST(the_certificate_follows_the_first_secret),
        TEST(changed_files_are_taken_once_they_have_settled),
        TEST(a_swapped_symbolic_link_is_followed),
        TEST(an_unusable_pair_is_a_warning_and_the_previous_one_stays),
        TEST(a_valid_certificate_is_replaced_only_by_a_valid_one),
        TEST(the_first_expiry_of_each_file_is_reported),
        TEST(an_unusable_file_is_explained_at_the_start),
        TEST(a_client_is_distrusted_when_it_or_its_ca_expires),
        TEST(closes_are_rejections_only_if_no_such_client_succeeds),
        TEST(a_rejected_name_is_reported_only_if_no_client_url_is_covered),
    };
    log_set_level(LOG_LEVEL_ERROR);
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
