/*
 * branches.h - a transaction (protocol/api/txn.h) as bytes in the log. branches.c has the format.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_BRANCHES_H
#define CONSENS_PROTOCOL_WIRE_BRANCHES_H

#include "base/status.h"
#include "protocol/api/txn.h"

/* Appends a valid transaction. */
void branches_pack(struct cs_buffer *out, const struct branches *branches);

/*
 * Returns false and an error message if the bytes are not a valid transaction. Views point into
 * the bytes; `storage` must outlive *out_branches.
 */
bool branches_unpack(struct cs_view bytes,
                     struct branches_storage *storage,
                     struct branches *out_branches,
                     const char **out_reason);

#endif
