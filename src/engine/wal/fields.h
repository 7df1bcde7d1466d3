/*
 * fields.h - little-endian fields of the on-disk formats. A packer and its unpacker list the same
 * fields in the same order.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_FIELDS_H
#define CONSENS_ENGINE_WAL_FIELDS_H

#include "base/bytes.h"
#include "base/digest.h"
#include "base/fs/files.h"
#include "engine/paxos/member.h"

#include <stdio.h>

/* ---- put: writes a field at *at and advances *at ----------------------------------- */

static inline void field_put_u32(uint8_t **at, uint32_t value)
{
    store_u32(*at, value);
    *at += 4;
}

static inline void field_put_u64(uint8_t **at, uint64_t value)
{
    store_u64(*at, value);
    *at += 8;
}

static inline void field_put_id(uint8_t **at, struct paxos_id id)
{
    field_put_u64(at, id.high);
    field_put_u64(at, id.low);
}

static inline void field_put_chain(uint8_t **at, struct paxos_digest chain)
{
    field_put_u64(at, chain.high);
    field_put_u64(at, chain.low);
}

static inline void field_put_digest(uint8_t **at, struct cs_digest digest)
{
    field_put_u64(at, digest.high);
    field_put_u64(at, digest.low);
}

static inline void field_put_ballot(uint8_t **at, struct paxos_ballot ballot)
{
    field_put_u32(at, ballot.epoch);
    field_put_u32(at, ballot.round);
    field_put_u32(at, ballot.node);
}

/* ---- take: reads a field at *at and advances *at, without a bounds check ----------- */

static inline uint32_t field_take_u32(const uint8_t **at)
{
    uint32_t value = load_u32(*at);
    *at += 4;
    return value;
}

static inline uint64_t field_take_u64(const uint8_t **at)
{
    uint64_t value = load_u64(*at);
    *at += 8;
    return value;
}

static inline struct paxos_id field_take_id(const uint8_t **at)
{
    struct paxos_id id = {.high = field_take_u64(at)};
    id.low = field_take_u64(at);
    return id;
}

static inline struct paxos_digest field_take_chain(const uint8_t **at)
{
    struct paxos_digest chain = {.high = field_take_u64(at)};
    chain.low = field_take_u64(at);
    return chain;
}

static inline struct cs_digest field_take_digest(const uint8_t **at)
{
    struct cs_digest digest = {.high = field_take_u64(at)};
    digest.low = field_take_u64(at);
    return digest;
}

static inline struct paxos_ballot field_take_ballot(const uint8_t **at)
{
    struct paxos_ballot ballot = {.epoch = field_take_u32(at)};
    ballot.round = field_take_u32(at);
    ballot.node = field_take_u32(at);
    return ballot;
}

/* ---- comparisons ------------------------------------------------------------------- */

static inline bool field_same_digest(struct cs_digest left, struct cs_digest right)
{
    return left.high == right.high && left.low == right.low;
}

/* ---- sealed pages ------------------------------------------------------------------ */

// The superblock and the headers of segments and snapshots begin alike: a magic of 8 bytes, the
// format version, and a digest of the body that is seeded by the version.
enum { SEAL_VERSION_AT = 8, SEAL_DIGEST_AT = 16, SEAL_BODY_AT = 32 };

static inline struct cs_digest seal_digest(const uint8_t *page)
{
    return digest_128(page + SEAL_BODY_AT, FILES_ALIGN_BYTES - SEAL_BODY_AT,
                      load_u32(page + SEAL_VERSION_AT));
}

/* Call it when the body is complete. Returns the digest. */
static inline struct cs_digest
seal_pack(uint8_t *page, const uint8_t *magic, uint32_t version)
{
    memcpy(page, magic, SEAL_VERSION_AT);
    store_u32(page + SEAL_VERSION_AT, version);
    struct cs_digest digest = seal_digest(page);
    uint8_t *at = page + SEAL_DIGEST_AT;
    field_put_digest(&at, digest);
    return digest;
}

/* True for any version, so that the caller can tell a newer format from damage. */
static inline bool seal_is_intact(const uint8_t *page, const uint8_t *magic)
{
    const uint8_t *at = page + SEAL_DIGEST_AT;
    return memcmp(page, magic, SEAL_VERSION_AT) == 0 &&
           field_same_digest(field_take_digest(&at), seal_digest(page));
}

/* ---- text -------------------------------------------------------------------------- */

struct id_text {
    char text[33];
};

/* An id as users see it: 32 hexadecimal digits. */
static inline struct id_text field_format_id(struct paxos_id id)
{
    struct id_text shown;
    (void)snprintf(shown.text, sizeof shown.text, "%016llx%016llx",
                   (unsigned long long)id.high, (unsigned long long)id.low);
    return shown;
}

#endif
