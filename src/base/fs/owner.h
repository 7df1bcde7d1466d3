/*
 * owner.h - keeps a data directory usable for the service's user when root runs a restore or a node
 * in it.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_FS_OWNER_H
#define CONSENS_BASE_FS_OWNER_H

enum { OWNER_ADVICE_BYTES = 1536 };

/*
 * If root created the file, gives it to the directory's owner, provided only that user may write
 * there.
 */
void owner_pass_on(int directory, int handle);

/* Creates `path` in `parent` and passes it on likewise. Errors surface when it is opened. */
void owner_make_directory(const char *parent, const char *path);

/*
 * True if the directory, or one of the node's files in it, belongs to another user and is
 * inaccessible to this one. Such a file must not count as damage. out_advice continues "the data
 * directory PATH " and names the command that repairs it.
 */
bool owner_find_foreign(const char *path, char out_advice[OWNER_ADVICE_BYTES]);

#endif
