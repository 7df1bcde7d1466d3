/*
 * etcd's --auto-tls serves clients with a self-signed certificate. The files have etcd's paths, so
 * a node that replaces etcd keeps the certificate that its clients know.
 */
#include "node/start/auto_tls.h"

#include "base/clock.h"
#include "base/fs/files.h"
#include "base/fs/owner.h"
#include "base/log.h"
#include "net/crypto/authority.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <unistd.h>

enum { FILE_MODE = 0600, YEAR_DAYS = 365 };

// Writes the certificate, or else the key. The file gets its name once it is complete.
static bool
store(int directory, const char *name, const X509 *certificate, const EVP_PKEY *key)
{
    (void)unlinkat(directory, "new", 0);
    int handle =
        openat(directory, "new", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
    if (handle < 0) {
        return false;
    }
    owner_pass_on(directory, handle);
    BIO *file = BIO_new_fd(handle, BIO_CLOSE);
    int result =
        certificate != nullptr
            ? PEM_write_bio_X509(file, certificate)
            : PEM_write_bio_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    bool is_stored = result == 1 && fsync(handle) == 0 &&
                     renameat(directory, "new", directory, name) == 0 &&
                     fsync(directory) == 0;
    (void)BIO_free(file);
    return is_stored;
}

bool auto_tls_prepare(const struct settings *settings, struct error *out_error)
{
    const struct as_etcd *etcd = &settings->as_etcd;
    if (etcd->tls.self_signed_years == 0 ||
        (access(settings->tls_certificate, F_OK) == 0 &&
         access(settings->tls_key, F_OK) == 0)) {
        return true;
    }
    char parent[2 * AS_ETCD_TEXT_BYTES];
    char path[2 * AS_ETCD_TEXT_BYTES];
    (void)snprintf(parent, sizeof parent, "%s/fixtures", etcd->directory);
    (void)snprintf(path, sizeof path, "%s/fixtures/client", etcd->directory);
    owner_make_directory(etcd->directory, parent);
    owner_make_directory(parent, path);
    EVP_PKEY *key = nullptr;
    X509 *certificate = authority_self_sign(
        settings->nodes[settings->node_index].name, settings->own_hosts, clock_wall_s(),
        (int)etcd->tls.self_signed_years * YEAR_DAYS, &key);
    (void)unlink(settings->tls_certificate); // a crash must not leave it with the new key
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_stored = directory >= 0 && store(directory, "key.pem", nullptr, key) &&
                     store(directory, "cert.pem", certificate, nullptr);
    if (is_stored) {
        log_line(LOG_LEVEL_INFO, "event=tls_self_signed file=%s",
                 settings->tls_certificate);
    } else {
        (void)error_set(
            out_error,
            "auto-tls cannot write to %.1100s: %s; correct that, or set cert-file", path,
            files_strerror(errno).text);
    }
    (void)close(directory);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return is_stored;
}
