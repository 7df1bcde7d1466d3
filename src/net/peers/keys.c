#include "net/peers/keys.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>

void peer_keys_init(struct peer_keys *keys, struct keyring *keyring, const char *own_name)
{
    *keys = (struct peer_keys){.keyring = keyring, .own_name = own_name};
    CHECK(peer_keys_refresh(keys));
}

static bool has_name(const struct peer_keys *keys, uint32_t member)
{
    return keys->names[member][0] != '\0';
}

static void derive_member(struct peer_keys *keys, uint32_t member)
{
    for (uint32_t line = 0; has_name(keys, member) && line < keys->secrets.count;
         line++) {
        const struct curve_pair pair =
            secret_node_pair(&keys->secrets.lines[line], keys->names[member]);
        memcpy(keys->public_keys[line][member], pair.public_key, CURVE_KEY_BYTES);
    }
}

void peer_keys_set_name(struct peer_keys *keys, uint32_t member, const char *name)
{
    CHECK(member < PEERS_MEMBERS_MAX);
    (void)snprintf(keys->names[member], sizeof keys->names[member], "%s", name);
    derive_member(keys, member);
}

bool peer_keys_refresh(struct peer_keys *keys)
{
    if (!keyring_refresh(keys->keyring, &keys->generation, &keys->secrets)) {
        return false;
    }
    for (uint32_t line = 0; line < keys->secrets.count; line++) {
        keys->own[line] = secret_node_pair(&keys->secrets.lines[line], keys->own_name);
        keys->common[line] = secret_common_pair(&keys->secrets.lines[line]);
    }
    for (uint32_t member = 0; member < PEERS_MEMBERS_MAX; member++) {
        derive_member(keys, member);
    }
    return true;
}

bool peer_keys_admit(const struct peer_keys *keys, const uint8_t key[CURVE_KEY_BYTES])
{
    return memcmp(keys->common[0].public_key, key, CURVE_KEY_BYTES) == 0;
}
