/*
 * keys.h - the CURVE keys of all nodes, for each line of the secret file.
 *
 * Both ends of a connection use keys of the same line, which is the listening node's first. A node
 * listens with the key of its name, and dials with the common key of all nodes.
 *
 * Thread: any; each thread needs its own struct peer_keys.
 */
#ifndef CONSENS_NET_PEERS_KEYS_H
#define CONSENS_NET_PEERS_KEYS_H

#include "base/curve.h"
#include "net/crypto/keyring.h"

enum { PEERS_MEMBERS_MAX = 7, PEERS_NAME_BYTES = 64 };

struct peer_keys {
    struct keyring *keyring;
    const char *own_name;
    char names[PEERS_MEMBERS_MAX][PEERS_NAME_BYTES]; // of the peers; "": none
    uint64_t generation;
    struct secrets secrets;
    struct curve_pair own[SECRETS_MAX];
    struct curve_pair common[SECRETS_MAX];
    uint8_t public_keys[SECRETS_MAX][PEERS_MEMBERS_MAX][CURVE_KEY_BYTES];
};

/* The keyring and the name must outlive the keys. */
void peer_keys_init(struct peer_keys *keys,
                    struct keyring *keyring,
                    const char *own_name);

/* Derives the keys of the peer with this index. With "" it has none. */
void peer_keys_set_name(struct peer_keys *keys, uint32_t member, const char *name);

/* Returns true if the secrets have changed. Otherwise it costs one atomic load. */
bool peer_keys_refresh(struct peer_keys *keys);

/* True if the key may connect to this node: it is the common one of the first line. */
bool peer_keys_admit(const struct peer_keys *keys, const uint8_t key[CURVE_KEY_BYTES]);

#endif
