#include "base/fs/parents.h"

#include "base/fs/files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int parents_make(const char *path)
{
    char parent[PATH_MAX];
    int error = 0;
    for (const char *at = strchr(path, '/'); at != nullptr && error == 0;
         at = strchr(at + 1, '/')) {
        (void)snprintf(parent, sizeof parent, "%.*s", (int)(at - path), path);
        if (at > path && access(parent, F_OK) != 0) {
            error = mkdir(parent, S_IRWXU) == 0 || errno == EEXIST
                        ? files_sync_parent(parent)
                        : errno;
        }
    }
    return error;
}
