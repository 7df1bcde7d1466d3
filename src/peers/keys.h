/*
 * keys.h - the CURVE keys of all nodes, for each line of the secret file.
 *
 * Both ends of a connection use keys of the same line, which is the listening node's first.
 *
 * Thread: any; each thread needs its own struct peer_keys.
 */
#ifndef CONSENS_PEERS_KEYS_H
#define CONSENS_PEERS_KEYS_H

#include "base/curve.h"
#include "crypto/keyring.h"

enum { PEERS_SEATS_MAX = 7 };

struct peer_keys {
    struct keyring *keyring;
    const char *const *names; // by seat
    uint32_t seat_count;
    uint32_t seat; // of this node
    uint64_t generation;
    uint32_t line_count;
    struct curve_pair own[SECRETS_MAX];
    uint8_t public_keys[SECRETS_MAX][PEERS_SEATS_MAX][CURVE_KEY_BYTES];
};

/* The keyring and the names must outlive the keys. */
void peer_keys_init(struct peer_keys *keys,
                    struct keyring *keyring,
                    const char *const *names,
                    uint32_t seat_count,
                    uint32_t seat);

/* Returns true if the secrets have changed. Otherwise it costs one atomic load. */
bool peer_keys_refresh(struct peer_keys *keys);

/* True if the key may connect to this node: it is another node's, of the first line. */
bool peer_keys_find(const struct peer_keys *keys,
                    const uint8_t key[CURVE_KEY_BYTES],
                    uint32_t *out_seat);

#endif
