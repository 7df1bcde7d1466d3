/*
 * as_etcd: etcd's file, flags and variables. They are refused with a reason, or yield settings
 * within their bounds, in which no https:// URL of a peer goes without a secret, and no check of
 * client certificates without a CA.
 *
 *   input  a text that begins with '-': lines, of which those in capitals are variables and the
 *          others arguments; any other text: the file
 */
#include "fuzz/input.h"

#include "base/log.h"
#include "config/etcd/apply.h"
#include "config/etcd/members.h"

#include <netdb.h>

enum { WORDS_MAX = 32, TEXT_BYTES = 16384 };

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): those of libc are reserved
int getaddrinfo(const char *restrict name,
                const char *restrict service,
                const struct addrinfo *restrict hints,
                struct addrinfo **restrict out_found)
{
    (void)name;
    (void)service;
    (void)hints;
    (void)out_found;
    return EAI_NONAME;
}

static bool read_words(struct cs_view input,
                       struct as_etcd_raw_settings *given,
                       struct error *out_error)
{
    static char text[TEXT_BYTES];
    char *lists[2][WORDS_MAX + 1] = {};
    size_t counts[2] = {};
    char *rest = nullptr;
    (void)snprintf(text, sizeof text, "%.*s", (int)input.bytes, (const char *)input.data);
    if (strstr(text, "config-file") != nullptr ||
        strstr(text, "CONFIG_FILE") != nullptr) {
        return error_set(out_error, "no real file is read");
    }
    for (char *word = strtok_r(text, "\n", &rest); word != nullptr;
         word = strtok_r(nullptr, "\n", &rest)) {
        bool is_variable = word[0] >= 'A' && word[0] <= 'Z';
        if (counts[is_variable] < WORDS_MAX) {
            lists[is_variable][counts[is_variable]++] = word;
        }
    }
    return as_etcd_gather(lists[0], lists[1], given, out_error);
}

static void check_settings(const struct settings *settings)
{
    const struct as_etcd *etcd = &settings->as_etcd;
    CHECK(settings->node_index < settings->node_count);
    CHECK(settings->node_count <= SETTINGS_NODES_MAX);
    CHECK(etcd->listener_count >= 1 && etcd->listener_count <= AS_ETCD_LISTENERS_MAX);
    CHECK(settings->secret[0] == '\0');
    for (uint32_t i = 0; i < etcd->listener_count; i++) {
        CHECK(!etcd->listeners[i].is_tls || settings->tls_key[0] != '\0');
    }
    CHECK(!etcd->tls.names_accounts || settings->tls_client_ca[0] != '\0');
    bool has_https = strstr(etcd->peer_urls, "https://") != nullptr ||
                     strstr(etcd->initial_cluster, "https://") != nullptr;
    CHECK(!has_https || etcd->peer_secret[0] != '\0' || etcd->is_peer_anonymous);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static struct as_etcd_raw_settings given;
    static struct settings settings;
    const struct settings_source source = {.as_etcd = &given};
    struct error error = {};
    log_set_level(LOG_LEVEL_ERROR);
    memset(&given, 0, sizeof given);
    bool is_read = bytes > 0 && data[0] == '-'
                       ? read_words(view_of(data, bytes), &given, &error)
                       : as_etcd_read_yaml(view_of(data, bytes), &given, &error);
    if (is_read &&
        settings_load(&source, &settings, error.text, sizeof error.text) == 0 &&
        as_etcd_set_initial_members(&settings, &error)) {
        as_etcd_report_sources(&given);
        as_etcd_report(&given, &settings);
        check_settings(&settings);
    } else {
        CHECK(error.text[0] != '\0');
    }
    return 0;
}
