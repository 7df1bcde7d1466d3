#include "peers/keys.h"

#include "base/check.h"

#include <string.h>

void peer_keys_init(struct peer_keys *keys,
                    struct keyring *keyring,
                    const char *const *names,
                    uint32_t seat_count,
                    uint32_t seat)
{
    CHECK(seat < seat_count && seat_count <= PEERS_SEATS_MAX);
    *keys = (struct peer_keys){.keyring = keyring,
                               .names = names,
                               .seat_count = seat_count,
                               .seat = seat};
    CHECK(peer_keys_refresh(keys));
}

bool peer_keys_refresh(struct peer_keys *keys)
{
    struct secrets secrets;
    if (!keyring_refresh(keys->keyring, &keys->generation, &secrets)) {
        return false;
    }
    keys->line_count = secrets.count;
    for (uint32_t line = 0; line < secrets.count; line++) {
        for (uint32_t seat = 0; seat < keys->seat_count; seat++) {
            const struct curve_pair pair =
                secret_node_pair(&secrets.lines[line], keys->names[seat]);
            memcpy(keys->public_keys[line][seat], pair.public_key, CURVE_KEY_BYTES);
            if (seat == keys->seat) {
                keys->own[line] = pair;
            }
        }
    }
    return true;
}

bool peer_keys_find(const struct peer_keys *keys,
                    const uint8_t key[CURVE_KEY_BYTES],
                    uint32_t *out_seat)
{
    for (uint32_t seat = 0; seat < keys->seat_count; seat++) {
        if (seat != keys->seat &&
            memcmp(keys->public_keys[0][seat], key, CURVE_KEY_BYTES) == 0) {
            *out_seat = seat;
            return true;
        }
    }
    return false;
}
