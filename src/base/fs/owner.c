#include "base/fs/owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { USER_BYTES = 64, ENTRY_BYTES = 4096, DIRECTORY_MODE = 0700 };

void owner_pass_on(int directory, int handle)
{
    struct stat status;
    if (geteuid() == 0 && fstat(directory, &status) == 0 && status.st_uid != 0 &&
        (status.st_mode & (S_IWGRP | S_IWOTH)) == 0) {
        // If this fails, owner_find_foreign() reports it to the other user.
        int result = fchown(handle, status.st_uid, status.st_gid);
        (void)result;
    }
}

void owner_make_directory(const char *parent, const char *path)
{
    if (mkdir(path, DIRECTORY_MODE) != 0) {
        return;
    }
    int directory = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int handle = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (directory >= 0 && handle >= 0) {
        owner_pass_on(directory, handle);
    }
    if (directory >= 0) {
        (void)close(directory);
    }
    if (handle >= 0) {
        (void)close(handle);
    }
}

static void name_user(uid_t user, char out_name[USER_BYTES])
{
    char texts[ENTRY_BYTES];
    struct passwd entry;
    struct passwd *found = nullptr;
    if (getpwuid_r(user, &entry, texts, sizeof texts, &found) == 0 && found != nullptr) {
        (void)snprintf(out_name, USER_BYTES, "%s", found->pw_name);
    } else {
        (void)snprintf(out_name, USER_BYTES, "%lu", (unsigned long)user);
    }
}

/* `kind`: S_IFDIR or S_IFREG. */
static bool is_foreign(int directory, const char *name, mode_t kind, uid_t *out_owner)
{
    struct stat status;
    if (fstatat(directory, name, &status, 0) != 0 || (status.st_mode & S_IFMT) != kind) {
        return false;
    }
    *out_owner = status.st_uid;
    return status.st_uid != geteuid() &&
           faccessat(directory, name, R_OK | W_OK, AT_EACCESS) != 0 && errno == EACCES;
}

static bool is_of_node(const char *name)
{
    static const char *const PREFIXES[] = {"log-", "ready-", "snapshot-"};
    bool is_known = strcmp(name, "superblock") == 0;
    for (size_t i = 0; i < sizeof PREFIXES / sizeof PREFIXES[0]; i++) {
        size_t bytes = strlen(PREFIXES[i]);
        is_known = is_known || (strncmp(name, PREFIXES[i], bytes) == 0 &&
                                name[bytes + strspn(name + bytes, "0123456789")] == '\0');
    }
    return is_known;
}

static bool has_foreign_file(const char *path, uid_t *out_owner)
{
    DIR *names = opendir(path);
    if (names == nullptr) {
        return false;
    }
    bool is_found = false;
    const struct dirent *entry = nullptr;
    // cppcheck-suppress readdirCalled
    // No other thread reads this stream. NOLINTNEXTLINE(concurrency-mt-unsafe)
    while (!is_found && (entry = readdir(names)) != nullptr) {
        is_found = is_of_node(entry->d_name) &&
                   is_foreign(dirfd(names), entry->d_name, S_IFREG, out_owner);
    }
    (void)closedir(names);
    return is_found;
}

bool owner_find_foreign(const char *path, char out_advice[OWNER_ADVICE_BYTES])
{
    uid_t owner = 0;
    char theirs[USER_BYTES];
    char ours[USER_BYTES];
    bool is_whole = is_foreign(AT_FDCWD, path, S_IFDIR, &owner);
    if (!is_whole && !has_foreign_file(path, &owner)) {
        return false;
    }
    name_user(owner, theirs);
    name_user(geteuid(), ours);
    (void)snprintf(
        out_advice, OWNER_ADVICE_BYTES,
        "cannot be written by user %s: %s to user %s. Nothing was changed. Run "
        "this as that user, with sudo; or, if the directory is for this node alone "
        "and %s is its user, run as root: chown -R %s %.1024s",
        ours, is_whole ? "it belongs" : "files in it belong", theirs, ours, ours, path);
    return true;
}
