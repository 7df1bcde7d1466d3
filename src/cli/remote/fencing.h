/*
 * fencing.h - the fencing tokens of the locks that a command runs under.
 *
 * CONSENS_FENCE holds the token of the innermost lock as KEY=TOKEN, with KEY percent-encoded.
 * CONSENS_FENCES holds all tokens, outermost first, separated by spaces. The list applies only if
 * it ends with the token in use, so --fence or a different CONSENS_FENCE overrides it.
 *
 * A request carries one token. The outer tokens become conditions of a transaction.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_FENCING_H
#define CONSENS_CLI_REMOTE_FENCING_H

#include "base/bytes.h"

#include <consens/client.h>

struct fence {
    uint8_t key[CONSENS_LONG_KEY_BYTES_MAX];
    size_t key_bytes;
    uint64_t created; // the key's creation revision
};

/* Parses KEY=TOKEN. */
bool fencing_parse(struct cs_view text, struct fence *out_fence);
/* Appends KEY=TOKEN. */
void fencing_put(struct cs_buffer *out, struct cs_view key, uint64_t created);

/* Returns the list of all tokens, given the token in use (NULL: none). */
struct cs_view fencing_all(const char *innermost);
/* Removes the first token from the list. False: the list is empty or malformed. */
bool fencing_take(struct cs_view *list, struct fence *out_fence);

/* Adds the outer tokens to the conditions of a transaction. Call it for each branch. */
void fencing_add_outer(const char *innermost, consens_request_t *txn);
/* Like consens_send(), but wraps a single write in a transaction if there are outer tokens. */
consens_future_t *fencing_send(const char *innermost,
                               consens_client_t *client,
                               const consens_request_t *request);
/* Waits for the response, and converts that of a wrapping transaction into that of the write. */
void fencing_wait(const char *innermost,
                  consens_future_t *future,
                  const consens_request_t *request);

#endif
