/*
 * path.h - the path of a file in a directory.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FS_PATH_H
#define CONSENS_BASE_FS_PATH_H

#include <limits.h>
#include <stdio.h>

struct path {
    char text[PATH_MAX];
};

/* A path that is too long is empty, so it names no other file. */
static inline struct path path_of(const char *directory, const char *name)
{
    struct path path;
    if (snprintf(path.text, sizeof path.text, "%s/%s", directory, name) >= PATH_MAX) {
        path.text[0] = '\0';
    }
    return path;
}

#endif
