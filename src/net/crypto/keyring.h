/*
 * keyring.h - the secrets of a running node, which follow the changes of its secret file.
 *
 * Thread: main opens, polls and closes it. Any thread may copy the secrets and the warning.
 */
#ifndef CONSENS_NET_CRYPTO_KEYRING_H
#define CONSENS_NET_CRYPTO_KEYRING_H

#include "net/crypto/secret.h"

enum { KEYRING_POLL_MS = 250 };

struct keyring;

/*
 * Loads the file, whose name must outlive the keyring. Returns NULL on failure, also if every local
 * user can read or write the file.
 */
struct keyring *keyring_open(const char *file, struct error *out_error);
void keyring_close(struct keyring **keyring);

/*
 * A constant secret that everybody knows, only for the peers of peer-auto-tls. CURVE's session keys
 * are random, so it still encrypts. It must yield no token or certificate. Do not poll or close it.
 */
struct keyring *keyring_public(void);

/*
 * Reads the file again; call it every KEYRING_POLL_MS. A change counts once two polls in a row see
 * it, because the file may be half written. An unusable file is logged, and the secrets stay.
 */
void keyring_poll(struct keyring *keyring);
/* Sets a warning if the file is unusable or open to all local users, and "" otherwise. */
void keyring_explain(struct keyring *keyring, struct error *out_warning);

/*
 * Copies the secrets if they differ from those of *generation, and updates that. Begin with 0.
 * Otherwise it returns false, at the cost of one atomic load.
 */
bool keyring_refresh(struct keyring *keyring,
                     uint64_t *generation,
                     struct secrets *out_secrets);

#endif
