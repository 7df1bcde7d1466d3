#include "node/takeover/takeover_setup.h"

#include "base/limits.h"
#include "node/start/nearby_data.h"

#include <string.h>
#include <unistd.h>

enum { PATH_BYTES = AS_ETCD_TEXT_BYTES + 32 };

/* ---- installers ---- */

static bool ends_with(const char *text, const char *end)
{
    size_t bytes = strlen(text);
    return bytes >= strlen(end) && strcmp(text + bytes - strlen(end), end) == 0;
}

/* k0s can be given another directory, in which it also keeps the key for etcd's login tokens. */
static bool is_of_k0s(const char *directory)
{
    char key[PATH_BYTES];
    if (!ends_with(directory, "/etcd")) {
        return false;
    }
    (void)snprintf(key, sizeof key, "%.*spki/etcd/jwt.pub",
                   (int)(strlen(directory) - strlen("etcd")), directory);
    return ends_with(directory, "/k0s/etcd") || access(key, F_OK) == 0;
}

/*
 * Each sign includes the path of data-dir, which the installer fixes. So an operator who has left
 * the installer only has to move the directory. Keys and names would stay for good.
 */
static const char *find_installer(const struct as_etcd *given)
{
    if (ends_with(given->directory, "/server/db/etcd")) {
        return "RKE2";
    }
    if (ends_with(given->directory, "/var/lib/data") &&
        strstr(given->peer_urls, ".etcd-discovery.") != nullptr) {
        return "HyperShift";
    }
    return is_of_k0s(given->directory) ? "k0s" : nullptr;
}

bool takeover_setup_check_installer(const struct as_etcd *given, struct error *out_error)
{
    const char *installer = find_installer(given);
    return installer == nullptr ||
           error_set(out_error,
                     "%s is the data-dir of %s, which looks there for etcd's own files. "
                     "Without them it would remove this member, or take it for a new "
                     "one. If %s no longer manages this member, rename the directory, "
                     "and set data-dir to match. Otherwise keep etcd",
                     given->directory, installer, installer);
}

/* ---- limits ---- */

static bool
check_limit(const char *name, int64_t given, int64_t limit, struct error *out_error)
{
    return given <= limit ||
           error_set(out_error,
                     "%s is %lld, but consens refuses requests above %lld, so clients "
                     "could fail after the migration. If no client needs more, remove "
                     "the setting on all members. Otherwise keep etcd",
                     name, (long long)given, (long long)limit);
}

bool takeover_setup_check_limits(const struct as_etcd *given, struct error *out_error)
{
    return check_limit("max-request-bytes", given->request_bytes_max,
                       LIMIT_ETCD_REQUEST_BYTES, out_error) &&
           check_limit("max-txn-ops", given->txn_operations_max,
                       LIMIT_ETCD_TXN_OPERATIONS, out_error);
}

/* ---- the working directory ---- */

bool takeover_setup_check_relative(const struct as_etcd *given, struct error *out_error)
{
    static const char *const PLACES[] = {"/var/lib/etcd/", "/"}; // etcd's; Kubernetes'
    for (size_t i = 0; given->directory[0] != '/' && i < sizeof PLACES / sizeof *PLACES;
         i++) {
        char other[PATH_BYTES];
        (void)snprintf(other, sizeof other, "%s%s", PLACES[i], given->directory);
        if (nearby_data_is_etcd(other) && !nearby_data_is_same(other, given->directory)) {
            return error_set(out_error,
                             "the data-dir %s is empty in this working directory, but %s "
                             "has data. Give data-dir as an absolute path: that one to "
                             "serve its data, or another to begin empty",
                             given->directory, other);
        }
    }
    return true;
}
