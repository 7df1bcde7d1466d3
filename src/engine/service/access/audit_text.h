/*
 * audit_text.h - the fields of the audit log's lines. They have names and keys, never values or
 * credentials. An entry that is too long for one line continues in further ones, which repeat its
 * head and have `line=N`.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_TEXT_H
#define CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_TEXT_H

#include "engine/kv/kv.h"

enum { AUDIT_KEY_BYTES = 256 }; // the rest of a key is cut

/* Appends " name=number". */
void audit_add_number(struct cs_buffer *out, const char *name, uint64_t number);
/* Appends the key in double quotes, escaped, and cut after AUDIT_KEY_BYTES. */
void audit_quote(struct cs_buffer *out, struct cs_view key);

/* Appends the user, the certificate's name if there is no user, and the address. */
void audit_add_caller(struct cs_buffer *out,
                      struct cs_view user,
                      struct cs_view certificate,
                      struct cs_view address);
/* Appends the operation and what it acts on. */
void audit_add_operation(struct cs_buffer *out, const struct operation *operation);
/* Appends the result. A revision is named only if this write created it. */
void audit_add_outcome(struct cs_buffer *out, const struct response *response);

/* The rest take `out` as the head of an entry, and separate its lines by newlines. */

/* Appends the writes of a transaction. `response` is NULL if it has not run. */
void audit_add_steps(struct cs_buffer *out,
                     const struct operation *steps,
                     uint32_t count,
                     const struct response *response);
/* Appends what an applied operation has done beyond audit_add_operation(). */
void audit_add_effect(struct cs_buffer *out,
                      const struct kv *kv,
                      const struct operation *operation,
                      const struct response *response);
/* Appends the operations that have deleted keys, and the owned keys, as far as one line allows. */
void audit_add_deletions(struct cs_buffer *out, const struct response *response);

#endif
