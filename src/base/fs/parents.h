/*
 * parents.h - creates the missing directories above a path, as etcd does for its data-dir.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FS_PARENTS_H
#define CONSENS_BASE_FS_PARENTS_H

/* They are durable on return. Returns 0 or an errno. */
int parents_make(const char *path);

#endif
