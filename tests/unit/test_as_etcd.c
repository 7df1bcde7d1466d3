#include "config/etcd/apply.h"

#include "base/check.h"
#include "base/log.h"
#include "config/etcd/members.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

enum { WORDS_MAX = 32, MANUAL_BYTES = 64 * 1024 };

#define TLS  "--listen-client-urls https://127.0.0.1:1 --cert-file c --key-file k "
#define YAML "--config-file etcd.yml"

static struct as_etcd_raw_settings given;
static struct settings settings;
static struct error error;
static struct scratch_run run;
static char manual[MANUAL_BYTES];
static const struct as_etcd *const etcd = &settings.as_etcd;

// Words in capitals are variables, and the others flags. '~' stands for a space within a word.
static int load_words(int argc, char **argv)
{
    (void)argc;
    char *lists[2][WORDS_MAX] = {};
    size_t counts[2] = {};
    char *rest = nullptr;
    static char line[4096];
    (void)snprintf(line, sizeof line, "%s", argv[0]);
    for (char *word = strtok_r(line, " ", &rest); word != nullptr;
         word = strtok_r(nullptr, " ", &rest)) {
        bool is_variable =
            word[0] >= 'A' && word[0] <= 'Z' && strchr(word, '=') != nullptr;
        lists[is_variable][counts[is_variable]++] = word;
        for (char *at = word; (at = strchr(at, '~')) != nullptr;) {
            *at = ' ';
        }
    }
    memset(&settings, 0, sizeof settings);
    error.text[0] = '\0';
    if (!as_etcd_gather(lists[0], lists[1], &given, &error)) {
        return 2;
    }
    const struct settings_source source = {.as_etcd = &given,
                                           .variables = lists[1],
                                           .port = "1",
                                           .cluster = "x"};
    as_etcd_report_sources(&given);
    int code = settings_load(&source, &settings, error.text, sizeof error.text);
    if (code == 0) {
        as_etcd_report(&given, &settings);
    }
    return code;
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == nullptr) {
        fail_msg("\"%s\" is not in \"%s\"", part, text);
    }
}

static void load(const char *line)
{
    scratch_run(load_words, (const char *const[]){line, nullptr}, &run);
    assert_string_equal(error.text, "");
}

static void assert_refused(const char *line, const char *part)
{
    scratch_run(load_words, (const char *const[]){line, nullptr}, &run);
    assert_has(error.text, part);
    assert_int_equal(run.code, 2);
}

static void assert_logged(const char *line, const char *part)
{
    load(line);
    assert_has(run.err, part);
}

static void load_yaml(const char *text)
{
    scratch_write("etcd.yml", text);
    load(YAML);
}

static void assert_yaml_refused(const char *text, const char *part)
{
    scratch_write("etcd.yml", text);
    assert_refused(YAML, part);
}

/* ---- the table ---- */

static void the_manual_lists_each_setting_under_its_treatment(void **state)
{
    (void)state;
    static const char *const TITLES[] = {
        [AS_ETCD_HONORED] = "### Honored\n",
        [AS_ETCD_PROTECTS] = "### Honored\n",
        [AS_ETCD_IGNORED] = "### Ignored\n",
        [AS_ETCD_PEER_TLS] = "### Replaced by the secret\n",
        [AS_ETCD_WARNED] = "### Ignored with a warning\n",
        [AS_ETCD_REFUSED] = "### Refused\n"};
    bool is_listed[AS_ETCD_ROWS_MAX] = {};
    const char *title = nullptr;
    const char *end = strstr(manual, "\n## Metrics");
    for (const char *line = strstr(manual, "\n## Flags\n");
         line != nullptr && line != end; line = strchr(line, '\n')) {
        line += line[0] == '\n' ? 1 : 0;
        title = line[0] != '#' ? title : strncmp(line, "### ", 4) == 0 ? line : nullptr;
        const char *at = line + (line[0] == '|' ? 2 : 0);
        char name[NAMES_BYTES_MAX];
        int bytes = 0;
        for (; title != nullptr && line[0] != '\0' &&
               sscanf(at, "`%63[a-z0-9.-]`%n", name, &bytes) == 1;
             at += bytes + 2) {
            const struct as_etcd_row *row = as_etcd_find_row(name);
            assert_non_null(row);
            assert_memory_equal(title, TITLES[row->treatment],
                                strlen(TITLES[row->treatment]));
            assert_false(is_listed[as_etcd_row_index(row)]);
            is_listed[as_etcd_row_index(row)] = true;
            if (strncmp(at + bytes, ", ", 2) != 0) {
                break;
            }
        }
    }
    // The manual says that all other flags are ignored.
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        assert_true(is_listed[i] || as_etcd_row(i)->treatment == AS_ETCD_IGNORED);
    }
}

static void no_setting_without_effect_passes_in_silence(void **state)
{
    (void)state;
    for (size_t i = 0; i < as_etcd_row_count(); i++) {
        const struct as_etcd_row *row = as_etcd_row(i);
        bool is_on_harmless =
            row->harmless != nullptr && strcmp(row->harmless, "true") == 0;
        char line[2 * NAMES_BYTES_MAX];
        (void)snprintf(line, sizeof line, "--%s=%s", row->name,
                       row->type == AS_ETCD_DURATION ? "1s"
                       : is_on_harmless              ? "0"
                                                     : "1");
        if (row->treatment == AS_ETCD_REFUSED) {
            assert_refused(line, row->name);
            assert_has(error.text, row->advice);
        } else if (row->treatment != AS_ETCD_HONORED &&
                   row->treatment != AS_ETCD_PROTECTS) {
            assert_logged(line, row->name);
        }
    }
}

static void values_that_ask_for_nothing_pass(void **state)
{
    (void)state;
    load("ETCD_PROXY=off ETCD_DISCOVERY= --auto-tls=false --force-new-cluster=0 "
         "--discovery-srv= --host-whitelist=* --auth-token simple "
         "--strict-reconfig-check --peer-client-cert-auth=F");
    assert_string_equal(run.err, "");
    assert_logged(TLS "--auto-tls --peer-auto-tls --peer-cert-file p",
                  "auto-tls,peer-auto-tls");
}

static void discovery_is_ignored_only_on_a_used_directory_and_founds_nothing(void **state)
{
    (void)state;
    assert_refused("--discovery-srv a.test --data-dir used", "initial-cluster");
    assert_int_equal(mkdir("used", 0700) | mkdir("used/member", 0700), 0);
    scratch_write("used/member/snap", "");
    assert_logged("--discovery-srv a.test --data-dir used", "discovery-srv");
    assert_false(as_etcd_set_initial_members(&settings, &error));
}

/* ---- flags and variables ---- */

static void without_settings_the_defaults_are_those_of_etcd(void **state)
{
    (void)state;
    load("");
    assert_string_equal(run.err, "");
    assert_string_equal(settings.nodes[0].name, "default");
    assert_string_equal(settings.data_directory, "default.etcd/member/consens");
    assert_int_equal(etcd->listener_count, 1);
    assert_string_equal(etcd->listeners[0].address, "127.0.0.1:2379");
    assert_string_equal(etcd->client_urls, "http://localhost:2379");
    assert_string_equal(etcd->initial_cluster, "default=http://localhost:2380");
    assert_string_equal(settings.nodes[0].peer, "tcp://127.0.0.1:2380");
    assert_string_equal(settings.nodes[0].http, "");
    assert_string_equal(settings.nodes[0].client, "");
    load("--name A.b --initial-advertise-peer-urls http://a:1,http://b:2");
    assert_string_equal(etcd->initial_cluster, "A.b=http://a:1,A.b=http://b:2");
    assert_string_equal(etcd->directory, "A.b.etcd");
}

static void flags_have_the_syntax_of_go(void **state)
{
    (void)state;
    load("-name=a --name b -data-dir x/ --debug -quota-backend-bytes=0x1_0 -v=2 --");
    assert_string_equal(settings.nodes[0].name, "b");
    assert_string_equal(settings.data_directory, "x/member/consens");
    assert_int_equal(settings.log_level, LOG_LEVEL_DEBUG);
    assert_int_equal(etcd->quota_bytes, 16);
    load("--debug=TRUE --debug=f --experimental-watch-progress-notify-interval 1m0.5s "
         "--quota-backend-bytes -1");
    assert_int_equal(settings.log_level, LOG_LEVEL_INFO);
    assert_int_equal(settings.progress_interval_ms, 60500);
    assert_int_equal(etcd->quota_bytes, 0);
    assert_refused("--client-cert-auth false", "--flag=false");
    assert_refused("--client-cert-auth=yes", "expected true or false");
    assert_refused("--client-cert-auht", "did you mean --client-cert-auth?");
    assert_refused("--snapshot-count --client-cert-auth", "expected a number");
    assert_refused("--name", "--name needs a value");
    assert_refused("---name a", "unknown flag");
    assert_refused("-- --name", "is not a flag");
    assert_refused("grpc-proxy start", "etcd's own program");
    assert_refused("--adopt", "use CONSENS_ADOPT=1");
    assert_refused("--initial-cluster-state old", "new or existing");
    assert_refused("ETCD_LOG_LEVEL=loud", "ETCD_LOG_LEVEL (--log-level)");
}

static void durations_are_those_of_go(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t ns;
    } GOOD[] = {{"0", 0},          {"1h1ns", 3600000000001},
                {"-.5us", -500},   {"+2\xc2\xb5s", 2000},
                {"1.ms", 1000000}, {"4.35s", 4350000000},
                {"0.9ns", 0},      {"2562047h47m16.854775807s", INT64_MAX}};
    static const char *const BAD[] = {"",   "5",   "s",      ".s",   "1e3s",
                                      "1w", "1s ", "1.2.3s", "0x1s", "9999999h"};
    int64_t ns = 0;
    for (size_t i = 0; i < sizeof GOOD / sizeof GOOD[0]; i++) {
        assert_true(as_etcd_parse_duration(GOOD[i].text, &ns));
        assert_int_equal(ns, GOOD[i].ns);
    }
    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        assert_false(as_etcd_parse_duration(BAD[i], &ns));
    }
    load("--auth-token jwt,ttl=10m,pub-key=k --auth-token-ttl 5");
    assert_int_equal(etcd->login_ttl_s, 600);
}

static void numbers_of_bytes_and_seconds_may_have_a_unit(void **state)
{
    (void)state;
    load("--quota-backend-bytes 2Gi --auth-token-ttl 1m0.5s --election-timeout 10s "
         "--heartbeat-interval 0.5s --max-request-bytes 1.5MiB");
    assert_int_equal(etcd->quota_bytes, UINT64_C(2) << 30);
    assert_int_equal(etcd->login_ttl_s, 61);
    assert_int_equal(etcd->lease_min_s, 15);
    load("--quota-backend-bytes 0x1B");
    assert_int_equal(etcd->quota_bytes, 27);
    assert_refused("--quota-backend-bytes 500m", "a size such as 2Gi");
    assert_refused("--quota-backend-bytes 8388608T", "a size such as 2Gi");
    assert_refused("--auth-token-ttl 2G", "a duration such as 5s");
    assert_refused("--snapshot-count 10K", "expected a number");
}

static void variables_without_effect_are_named_without_their_values(void **state)
{
    (void)state;
    load("ETCD_NAME= ETCD_SERVICE_PORT=1 ETCD_PORT=tcp://a:1 ETCD_PORT_2379_TCP=x "
         "ETCDCTL_API=3");
    assert_string_equal(run.err, "");
    assert_logged("--name a ETCD_NAME=b",
                  "event=variables_overridden names=\"ETCD_NAME\"");
    assert_string_equal(settings.nodes[0].name, "a");
    assert_logged("ETCD_VERSION=3.5 ETCD_ROOT_PASSWORD=hush",
                  "names=\"ETCD_VERSION,ETCD_ROOT_PASSWORD\"");
    assert_has(run.err, "warn event=password_unused names=\"ETCD_ROOT_PASSWORD\" "
                        "meaning=\"this variable protects nothing");
    assert_null(strstr(run.err, "hush"));
    assert_logged("ETCD_ROOT_PASSWORD_FILE=/run/a", "warn event=password_unused");
    assert_logged(
        "ETCD_CLIENT_CERT_AUHT=1",
        "warn event=settings_misspelt names=\"ETCD_CLIENT_CERT_AUHT (client-cert-auth?)");
    assert_logged("ETCD_trusted_ca_file=x", "warn event=settings_misspelt");
}

static void our_own_settings_add_to_those_of_etcd(void **state)
{
    (void)state;
    load("CONSENS_HTTP=localhost:9 CONSENS_SECRET=s CONSENS_ADOPT=1 "
         "CONSENS_LIMITS_MEMORY=1G --quota-backend-bytes 1000");
    assert_string_equal(settings.nodes[0].http, "127.0.0.1:9");
    assert_string_equal(settings.secret, "");
    assert_string_equal(etcd->peer_secret, "s");
    assert_true(settings.is_adopt);
    assert_int_equal(settings.limit_memory_bytes, 1 << 30);
    assert_logged("CONSENS_LOG_LEVEL=debug --log-level warn", "name=log-level");
    assert_int_equal(settings.log_level, LOG_LEVEL_DEBUG);
    assert_logged("CONSENS_DATA=x --data-dir y", "name=CONSENS_DATA");
    assert_refused("CONSENS_DATA=x", "use data-dir");
    assert_refused("CONSENS_TLS_CLIENT_CA=x", "use trusted-ca-file");
    assert_refused("CONSENS_PEER=tcp://127.0.0.1:1", "use listen-peer-urls");
    assert_logged("--max-txn-ops 1025", "warn event=limit_lower name=max-txn-ops");
    assert_logged("--max-request-bytes 1572865", "warn event=limit_lower");
}

/* ---- URLs ---- */

static void urls_are_taken_as_people_write_them(void **state)
{
    (void)state;
    load("--listen-client-urls "
         "http://[::]:1/,~HTTP://localhost:2,http://127.0.0.1:2,"
         "unix:///run/s,unix://localhost:3,"
         " --listen-metrics-urls http://:4 --advertise-client-urls http://Db.test:1/~,");
    static const char *const ADDRESSES[] = {"[::]:1", "127.0.0.1:2", "/run/s",
                                            "localhost:3", "0.0.0.0:4"};
    assert_int_equal(etcd->listener_count, 5);
    for (uint32_t i = 0; i < 5; i++) {
        assert_string_equal(etcd->listeners[i].address, ADDRESSES[i]);
        assert_int_equal(etcd->listeners[i].is_unix, i == 2 || i == 3);
        assert_int_equal(etcd->listeners[i].is_metrics, i == 4);
    }
    assert_string_equal(etcd->client_urls, "http://Db.test:1/");
    assert_refused("--listen-client-urls localhost:1", "expected http://HOST:PORT");
    assert_refused("--listen-client-urls http://localhost", "no port");
    assert_refused("--listen-client-urls http://a:1~http://b:1", "a comma is missing");
    load(TLS "--listen-client-urls http://localhost:1,https://localhost:1");
    assert_int_equal(etcd->listener_count, 2);
    assert_refused("--listen-peer-urls unix://s", "peers cannot use");
}

static void peers_are_never_told_to_dial_all_addresses(void **state)
{
    (void)state;
    load("--listen-peer-urls http://0.0.0.0:7 --advertise-client-urls http://db.test:1");
    assert_string_equal(etcd->peer_urls, "http://db.test:7");
    load("--initial-advertise-peer-urls http://0.0.0.0:7 --advertise-client-urls "
         "http://db.test:1");
    assert_string_equal(etcd->peer_urls, "http://0.0.0.0:7");
    assert_string_equal(settings.own_written.peer_advertise, "tcp://db.test:7");
    assert_true(as_etcd_set_initial_members(&settings, &error));
}

static void a_check_of_certificates_works_or_is_named(void **state)
{
    (void)state;
    load(TLS "--trusted-ca-file ca --client-cert-auth --cipher-suites A,~B, "
             "--tls-min-version TLS1.3");
    assert_string_equal(run.err, "");
    assert_string_equal(settings.tls_client_ca, "ca");
    assert_string_equal(etcd->tls.cipher_suites, "A,B");
    assert_int_equal(etcd->tls.version_min, 13);
    assert_true(etcd->tls.names_accounts);
    assert_refused(TLS "--client-cert-auth", "--client-cert-auth needs trusted-ca-file");
    assert_refused(TLS "--client-crl-file x", "needs trusted-ca-file");
    assert_refused(TLS "--client-cert-allowed-hostname x", "needs trusted-ca-file");
    assert_refused(TLS "--key-file=", "needs cert-file and key-file");
    assert_refused(TLS "--tls-min-version TLS1.1", "TLS1.2 or TLS1.3");
    assert_refused(TLS "--tls-min-version TLS1.3 --tls-max-version TLS1.2", "is above");
    assert_logged("--client-cert-auth --trusted-ca-file ca",
                  "warn event=tls_unused names=\"trusted-ca-file,client-cert-auth\"");
    assert_logged(TLS "--trusted-ca-file ca --listen-client-http-urls http://localhost:2",
                  "warn event=tls_bypassed names=\"127.0.0.1:2\"");
    scratch_write("no-ca", "");
    assert_logged(TLS "--trusted-ca-file no-ca", "warn event=client_ca_empty");
}

/* ---- members ---- */

static void assert_list_refused(const char *list, const char *part)
{
    assert_false(as_etcd_set_members(&settings, list, &error));
    assert_has(error.text, part);
}

static void members_are_sorted_and_dialed_at_their_first_url(void **state)
{
    (void)state;
    load("--name b --initial-cluster outdated");
    assert_true(as_etcd_set_members(
        &settings, "c=http://c:1, b=http://b:1,\nA.x=http://a:1,c=http://d:1,", &error));
    assert_int_equal(settings.node_count, 3);
    assert_int_equal(settings.node_index, 1);
    assert_string_equal(settings.nodes[2].peer_advertise, "tcp://c:1");
    assert_string_equal(settings.nodes[1].peer, "tcp://127.0.0.1:2380");
    assert_string_equal(etcd->peer_secret, "");
    assert_list_refused("a=http://a:1", "set name to one of: a");
    assert_list_refused("http://b:1", "expected NAME=URL");
    assert_list_refused("a=http://a:1,b=http://a:1", "the same peer URL");
    assert_list_refused("=http://a:1,b=http://b:1", "cannot be the name");
    assert_list_refused("a=http://a:1,b=http://a:2,c=http://a:3,d=http://a:4,"
                        "e=http://a:5,f=http://a:6,g=http://a:7,h=http://a:8",
                        "h is one too many");
    settings.is_join = true;
    assert_true(as_etcd_set_members(&settings, "=http://a:1,b=http://b:1", &error));
    load("--name b --initial-cluster b=http://10.0.0.1:1 --initial-advertise-peer-urls "
         "http://10.0.0.2:1");
    assert_false(as_etcd_set_initial_members(&settings, &error));
    assert_has(error.text, "differs from this node's initial-advertise-peer-urls");
}

#define PEER_AUTO_TLS                                                                    \
    "--peer-auto-tls --listen-peer-urls https://localhost:1 --data-dir ."

static void any_secret_or_peer_certificate_overrides_peer_auto_tls(void **state)
{
    (void)state;
    load(PEER_AUTO_TLS);
    assert_true(etcd->is_peer_anonymous &&
                as_etcd_set_initial_members(&settings, &error));
    assert_string_equal(etcd->peer_secret, "");
    load("--peer-auto-tls");
    assert_false(etcd->is_peer_anonymous);
    load(PEER_AUTO_TLS " --peer-cert-file c");
    assert_false(etcd->is_peer_anonymous);
    load("CONSENS_SECRET=missing " PEER_AUTO_TLS);
    assert_false(etcd->is_peer_anonymous);
    assert_int_equal(symlink("missing", "consens.secret"), 0);
    load(PEER_AUTO_TLS);
    assert_false(etcd->is_peer_anonymous ||
                 as_etcd_check_secret(&settings, false, &error));
    assert_int_equal(unlink("consens.secret"), 0);
}

static void any_https_peer_url_makes_the_secret_necessary(void **state)
{
    (void)state;
    static const char *const LINES[] = {
        "--listen-peer-urls https://localhost:2380 --initial-advertise-peer-urls "
        "http://localhost:2380",
        "--initial-advertise-peer-urls https://localhost:2380"};
    for (size_t i = 0; i < sizeof LINES / sizeof LINES[0]; i++) {
        char line[256];
        (void)snprintf(line, sizeof line, "%s --peer-key-file it's/k", LINES[i]);
        load(line);
        assert_true(as_etcd_set_initial_members(&settings, &error));
        assert_string_equal(etcd->peer_secret, "it's/consens.secret");
        assert_false(as_etcd_check_secret(&settings, false, &error));
        assert_has(error.text, "/it'\\''s/consens.secret'");
    }
    assert_true(as_etcd_check_secret(&settings, true, &error));
    assert_true(etcd->is_peer_closed);
    load("");
    assert_list_refused("default=http://a:1,b=https://b:1", "would send plain text");
    load("CONSENS_SECRET=s");
    assert_true(
        as_etcd_set_members(&settings, "default=http://a:1,b=https://b:1", &error));
    assert_logged("--peer-client-cert-auth", "warn event=peer_certificates_unused");
}

/* ---- the file ---- */

#define RETENTION "--auto-compaction-retention="

static void the_flags_of_compaction_only_raise_the_retention(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        uint64_t minutes;
        uint64_t revisions;
        bool warns;
    } CASES[] = {
        {RETENTION "24h", 1440, 0, false},
        {RETENTION "25.5h30m --auto-compaction-mode periodic", 1560, 0, false},
        {"ETCD_AUTO_COMPACTION_RETENTION=030", 1800, 0, false},
        {RETENTION "99999999999999999999", 5256000, 0, false},
        {RETENTION "2s", 1440, 0, false},
        {RETENTION "0", 1440, 0, false},
        {RETENTION "1 CONSENS_LIMITS_RETENTION=1d", 1440, 0, false},
        {RETENTION "2 CONSENS_LIMITS_RETENTION=1h", 120, 0, false},
        {RETENTION "48 CONSENS_LIMITS_RETENTION=1d", 2880, 0, false},
        {RETENTION "48 CONSENS_LIMITS_HISTORY=8M", 0, 0, false},
        {RETENTION "1000 ETCD_AUTO_COMPACTION_MODE=revision", 1440, 1000, false},
        {RETENTION "1s --auto-compaction-mode revision", 1440, 1000000000, false},
        {RETENTION "1 --auto-compaction-mode daily", 1440, 0, true},
        {RETENTION "7d", 10080, 0, false},
        {RETENTION "1w", 1440, 0, true},
        {RETENTION "-1h", 1440, 0, true},
        {RETENTION "-1 --auto-compaction-mode revision", 1440, 0, true},
        {YAML, 4800, 0, false},
    };
    scratch_write("etcd.yml",
                  "auto-compaction-mode: periodic\nauto-compaction-retention: 80\n");
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        load(CASES[i].line);
        assert_int_equal(settings.history_retention_ms, CASES[i].minutes * 60000);
        assert_int_equal(settings.retention_revisions, CASES[i].revisions);
        assert_int_equal(strstr(run.err, "auto-compaction") != nullptr, CASES[i].warns);
    }
}

static void a_file_replaces_flags_and_variables_and_says_so(void **state)
{
    (void)state;
    scratch_write("etcd.yml", "name: a\n");
    assert_logged(
        "ETCD_CONFIG_FILE=etcd.yml --client-cert-auth --name b ETCD_DATA_DIR=x",
        "warn event=settings_replaced names=\"--name,--client-cert-auth,ETCD_DATA_DIR\"");
    assert_string_equal(etcd->directory, "a.etcd");
    assert_refused("--config-file none", "No such file");
    assert_refused("--config-file .", "cannot be read");
    load_yaml("# nothing\n");
    assert_has(run.err, "warn event=settings_empty");
}

static void a_file_may_have_any_form_of_yaml(void **state)
{
    (void)state;
    static const char *const FORMS[] = {
        "name: 'n'\ndata-dir:\nwal-dir: ~\nproxy: off\ndiscovery: "
        "\"\"\nquota-backend-bytes: \"8000000000\"\n"
        "listen-client-urls: https://localhost:1\ncipher-suites: [\n  A,\n  "
        "B\n]\nwatch-progress-notify-interval: 5000000000\n"
        "client-transport-security:\n  cert-file: c\n  key-file: k\n  "
        "trusted-ca-file: ca\n  client-cert-auth: true\n  auto-tls: false\n"
        "peer-transport-security:\n  key-file: p/k\n  allowed-cn:\n  "
        "allowed-hostname: []\n",
        "\xef\xbb\xbf---\r\nName: x\r\nname: n\r\nquota-backend-bytes: "
        "8e+09\r\nlisten-client-urls:\r\n- https://localhost:1\r\n"
        "cipher-suites: A,B\r\nexperimental-watch-progress-notify-interval: 5s\r\n"
        "peer-transport-security: &tls\r\n  cert-file: c\r\n  key-file: p/k\r\n  "
        "trusted-ca-file: ca\r\n"
        "client-transport-security:\r\n  key-file: k\r\n  <<: [{client-cert-auth: "
        "yes}, *tls]\r\n---\r\n",
        "{\"name\":\"n\",\"quota-backend-bytes\":8000000000,"
        "\"listen-client-urls\":\"https://localhost:1\",\n"
        "\t\"cipher-suites\":[\"A\",\"B\"],"
        "\"watch-progress-notify-interval\":\"5s\",\"wal-dir\":null,"
        "\"client-transport-security\":{\"cert-file\":\"c\","
        "\"key-file\":\"k\",\"trusted-ca-file\":\"ca\",\"client-cert-auth\":true},"
        "\"peer-transport-security\":{\"key-file\":\"p/k\"}}"};
    for (size_t i = 0; i < sizeof FORMS / sizeof FORMS[0]; i++) {
        load_yaml(FORMS[i]);
        assert_string_equal(etcd->directory, "n.etcd");
        assert_string_equal(etcd->wal_directory, "");
        assert_int_equal(etcd->quota_bytes, 8000000000);
        assert_int_equal(settings.progress_interval_ms, 5000);
        assert_string_equal(etcd->tls.cipher_suites, "A,B");
        assert_string_equal(settings.tls_key, "k");
        assert_string_equal(settings.tls_client_ca, "ca");
        assert_true(etcd->tls.names_accounts);
        assert_string_equal(etcd->default_secret, "p/consens.secret");
        assert_null(strstr(run.err, "misspelt"));
    }
}

static void keys_that_protect_nothing_are_named_or_refused(void **state)
{
    (void)state;
    load_yaml("colour: red\nclient-cert-auth: true\nclient-transport-securty: {a: "
              "1}\npeer-transport-security: {ca-file: x}\n");
    assert_has(run.err, "warn event=settings_unknown names=\"colour");
    assert_has(run.err,
               "names=\"client-cert-auth (outside its section?),client-transport-securty "
               "(client-transport-security?),peer-transport-security/ca-file\"");
    assert_yaml_refused("client-transport-security: {allowed-cn: [a]}",
                        "allowed-cn is not supported");
    assert_yaml_refused("peer-transport-security: {allowed-cn: a}",
                        "allowed-cn is not supported");
    assert_yaml_refused("discovery-config: {token: t}",
                        "discovery-token is not supported");
    assert_yaml_refused("name: a\n---\nauto-tls: true\n",
                        "etcd.yml:3: settings after a second ---");
}

static void a_bad_file_is_refused_with_its_line(void **state)
{
    (void)state;
    assert_yaml_refused("name: a\n\tdata-dir: b\n", "etcd.yml:2: this is not YAML");
    assert_yaml_refused("name: a\n# \xe9\n", "etcd.yml:2: this is not YAML");
    assert_yaml_refused("name: *none\n", "this is not YAML");
    assert_yaml_refused("ETCD_NAME=a\n", "\"key: value\"");
    assert_yaml_refused("\nsnapshot-count: many\n",
                        "etcd.yml:2: snapshot-count: \"many\" is invalid");
    assert_yaml_refused("name: {a: b}\n", "name: expected a value");
    assert_yaml_refused("name: \"a\\0b\"\n", "name: expected a value");
    assert_yaml_refused("client-transport-security: true\n",
                        "client-transport-security: expected");
    assert_yaml_refused("&a {<<: [*a, *a]}", "too many merges");
    assert_yaml_refused("a: [[[[[[[[[[[[[[[[[", "nested too deeply");
    static char large[AS_ETCD_FILE_BYTES + 2];
    memset(large, '#', sizeof large - 1);
    assert_yaml_refused(large, "has more than");
}

/* ---- messages ---- */

static int log_with_glossary(int argc, char **argv)
{
    (void)argc;
    log_set_glossary("as_etcd", AS_ETCD_GLOSSARY);
    log_line(LOG_LEVEL_WARN, "%s", argv[0]);
    log_set_glossary(nullptr, nullptr);
    return 0;
}

static void a_message_with_our_flags_says_what_to_use(void **state)
{
    (void)state;
    scratch_run(log_with_glossary,
                (const char *const[]){"--data-dir, --adopt or --node.", nullptr}, &run);
    assert_has(
        run.err,
        "--node. as_etcd=\"for --adopt, use CONSENS_ADOPT=1; for --node, use --name\"\n");
}

int main(void)
{
    FILE *file = fopen("config/docs/as-etcd.md", "r");
    CHECK(file != nullptr);
    CHECK(fread(manual, 1, sizeof manual - 1, file) > 0);
    CHECK(fclose(file) == 0);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_lists_each_setting_under_its_treatment),
        cmocka_unit_test(no_setting_without_effect_passes_in_silence),
        cmocka_unit_test(values_that_ask_for_nothing_pass),
        cmocka_unit_test(
            discovery_is_ignored_only_on_a_used_directory_and_founds_nothing),
        cmocka_unit_test(without_settings_the_defaults_are_those_of_etcd),
        cmocka_unit_test(flags_have_the_syntax_of_go),
        cmocka_unit_test(durations_are_those_of_go),
        cmocka_unit_test(numbers_of_bytes_and_seconds_may_have_a_unit),
        cmocka_unit_test(variables_without_effect_are_named_without_their_values),
        cmocka_unit_test(our_own_settings_add_to_those_of_etcd),
        cmocka_unit_test(urls_are_taken_as_people_write_them),
        cmocka_unit_test(peers_are_never_told_to_dial_all_addresses),
        cmocka_unit_test(a_check_of_certificates_works_or_is_named),
        cmocka_unit_test(members_are_sorted_and_dialed_at_their_first_url),
        cmocka_unit_test(any_https_peer_url_makes_the_secret_necessary),
        cmocka_unit_test(any_secret_or_peer_certificate_overrides_peer_auto_tls),
        cmocka_unit_test(the_flags_of_compaction_only_raise_the_retention),
        cmocka_unit_test(a_file_replaces_flags_and_variables_and_says_so),
        cmocka_unit_test(a_file_may_have_any_form_of_yaml),
        cmocka_unit_test(keys_that_protect_nothing_are_named_or_refused),
        cmocka_unit_test(a_bad_file_is_refused_with_its_line),
        cmocka_unit_test(a_message_with_our_flags_says_what_to_use),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
