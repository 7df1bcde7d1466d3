/*
 * etcd_package.c - a node that has replaced Debian's etcd may still use that package's directory or
 * user. Purging the seemingly unused package would delete them, so the node warns at its start.
 */
#include "cli/server/etcd_package.h"

#include "base/log.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char HOME[] = "/var/lib/etcd";

void etcd_package_warn(const char *directory)
{
    struct stat home;
    size_t bytes = strlen(HOME);
    bool is_inside = strncmp(directory, HOME, bytes) == 0 &&
                     (directory[bytes] == '/' || directory[bytes] == '\0');
    bool is_user = geteuid() != 0 && stat(HOME, &home) == 0 && home.st_uid == geteuid();
    // This script does the deleting. It stays after the package is removed, until the purge.
    if ((is_inside || is_user) &&
        access("/var/lib/dpkg/info/etcd-server.postrm", F_OK) == 0) {
        log_line(LOG_LEVEL_WARN,
                 "event=etcd_package meaning=\"purging the package etcd-server stops "
                 "etcd.service, and deletes its user, its settings and all data in "
                 "/var/lib/etcd. Upgrading consens does not restart that service. See "
                 "'Finish a Debian machine' in move-from-etcd.md\"");
    }
}
