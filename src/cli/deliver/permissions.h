/*
 * permissions.h - a directory's owner, group, mode and extended attributes, which
 * include its ACLs and security labels. `sync` passes them from each version to the next.
 *
 * The functions take open directories, and an int result is 0 or an errno.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_PERMISSIONS_H
#define CONSENS_CLI_DELIVER_PERMISSIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The digest changes with any of the permissions. */
int permissions_digest(int directory, uint64_t *out_digest);
/* EPERM: this user cannot keep the readers of `from`. A user who cannot give `to` away remains its
 * owner, and admits the owner of `from` by an ACL if the file system has them. */
int permissions_copy(int from, int to, mode_t file_mode);
/* True if the directory has the owner and group of its parent, and an ACL only if that has one. */
bool permissions_are_inherited(int directory, int parent);
/* Lets everybody enter the directory, whatever ACL it has inherited. */
void permissions_admit_all(int directory);

#endif
