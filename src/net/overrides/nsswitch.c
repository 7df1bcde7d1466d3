/*
 * nsswitch.c - only the static program links this file, with --wrap=_IO_new_fopen: that
 * is the fopen() which glibc itself calls. It hides the host's nsswitch.conf. With a
 * malformed one, glibc 2.41 would refuse the lookups that standalone.c configures.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

FILE *nsswitch_real_fopen(const char *path,
                          const char *mode) __asm__("__real__IO_new_fopen");
FILE *nsswitch_fopen(const char *path, const char *mode) __asm__("__wrap__IO_new_fopen");

FILE *nsswitch_fopen(const char *path, const char *mode)
{
    if (strcmp(path, "/etc/nsswitch.conf") == 0) {
        errno = ENOENT;
        return nullptr;
    }
    return nsswitch_real_fopen(path, mode);
}
