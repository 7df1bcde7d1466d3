/*
 * realm.h - keeps nodes with different values of cluster/realm apart (G8). The setting is never
 * stored, so a clone of a data directory does not inherit it.
 *
 * A node with a realm appends a label to each frame: the realm's XXH3-64, then REALM_MARK, both
 * little endian. A frame ends with its checksum otherwise. A founder that was started as etcd does
 * the same with its initial-cluster-token and TOKEN_MARK (Z15).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_REALM_H
#define CONSENS_NODE_RUN_REALM_H

#include "base/bytes.h"
#include "base/error.h"

enum { REALM_LABEL_BYTES = 16, REALM_WARNING_MS = 60 * 1000 };

struct realm {
    const char *name; // "": this node has none, and accepts any frame
    uint64_t digest;
    uint64_t token; // its digest; 0: this node is no such founder, and accepts any token
    uint64_t token_warn_ms;
    uint64_t warn_until_ms; // a frame of another realm was dropped
    struct cs_buffer frame; // scratch
};

/* `name` must outlive the realm. */
void realm_init(struct realm *realm, const char *name);
void realm_fini(struct realm *realm);
/* NULL: none, because this node founds no cluster any more. */
void realm_set_token(struct realm *realm, const char *token);

/*
 * Both add the label. Below LEVEL_BASE they add only a token's: a founder must not look like a
 * member of the realm's running cluster (G9).
 */
void realm_label(const struct realm *realm, uint32_t level, struct cs_buffer *frame);
/* The result is valid until the next call. */
struct cs_view
realm_label_copy(struct realm *realm, uint32_t level, struct cs_view frame);

/* Removes a token's label. False: the sender founds another cluster, which is logged. */
bool realm_admit_token(struct realm *realm, struct cs_view *frame, uint64_t now_ms);
/* Removes the label, if there is one. False: the sender has another realm, which is logged. */
bool realm_admit(struct realm *realm, struct cs_view *frame, uint64_t now_ms);
/* The reply to such a frame: a label alone. It is valid until the next call. */
struct cs_view realm_refusal(struct realm *realm);
bool realm_is_refusal(struct cs_view frame);
/* Appends a warning if such a frame has arrived lately. */
void realm_explain(const struct realm *realm, uint64_t now_ms, struct error *out);

#endif
