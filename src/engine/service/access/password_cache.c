#include "engine/service/access/password_cache.h"

#include "base/check.h"
#include "base/digest.h"
#include "protocol/api/login.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

static uint16_t counter_of(struct cs_view text, uint64_t seed)
{
    return (uint16_t)(digest_64(text.data, text.bytes, seed) % PASSWORD_ATTEMPT_COUNTERS);
}

struct password_sender password_sender_of(const struct password_cache *cache,
                                          const struct caller *caller,
                                          struct cs_view name)
{
    uint64_t seed = cache->salt[0];
    return (struct password_sender){
        {counter_of(caller->address, seed),
         counter_of(caller->address, seed + 2 + caller->source),
         counter_of(name, seed + 1)}};
}

uint64_t password_cache_count(const struct password_cache *cache,
                              struct password_sender sender)
{
    return (uint64_t)cache->counters[sender.counters[0]] +
           cache->counters[sender.counters[1]] + cache->counters[sender.counters[2]];
}

struct password_attempt password_attempt_of(const struct password_cache *cache,
                                            struct cs_view name,
                                            const char *password,
                                            struct cs_view hash)
{
    const struct cs_view parts[] = {name, view_of_text(password), hash};
    uint8_t input[LIMIT_ACCOUNT_NAME_BYTES + PASSWORD_BYTES_MAX + ACCOUNT_HASH_BYTES_MAX +
                  3 * sizeof(uint32_t)];
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        CHECK(bytes + sizeof(uint32_t) + parts[i].bytes <= sizeof input);
        store_u32(input + bytes, (uint32_t)parts[i].bytes);
        store_view(input + bytes + sizeof(uint32_t), parts[i]);
        bytes += sizeof(uint32_t) + parts[i].bytes;
    }
    struct password_attempt attempt;
    CHECK(HMAC(EVP_sha256(), cache->salt, sizeof cache->salt, input, bytes,
               attempt.digest, nullptr) != nullptr);
    OPENSSL_cleanse(input, bytes);
    return attempt;
}

uint64_t password_cache_next_ms(const struct password_cache *cache)
{
    const uint64_t burst_ms =
        (uint64_t)(PASSWORD_CACHE_BURST - 1) * PASSWORD_ATTEMPT_INTERVAL_MS;
    return cache->spent_until_ms > burst_ms ? cache->spent_until_ms - burst_ms : 0;
}

static size_t place_of(const struct password_attempt *attempt)
{
    return load_u64(attempt->digest) % PASSWORD_CACHE_KEPT;
}

static void
charge(struct password_cache *cache, struct password_sender sender, uint64_t now_ms)
{
    uint64_t halvings = (now_ms - cache->halved_ms) / PASSWORD_ATTEMPT_HALF_LIFE_MS;
    for (size_t i = 0; halvings > 0 && i < PASSWORD_ATTEMPT_COUNTERS; i++) {
        cache->counters[i] = halvings < 32 ? cache->counters[i] >> halvings : 0;
    }
    cache->halved_ms += halvings * PASSWORD_ATTEMPT_HALF_LIFE_MS;
    for (size_t i = 0; i < sizeof sender.counters / sizeof *sender.counters; i++) {
        cache->counters[sender.counters[i]]++;
    }
    cache->spent_until_ms =
        (cache->spent_until_ms > now_ms ? cache->spent_until_ms : now_ms) +
        PASSWORD_ATTEMPT_INTERVAL_MS;
}

enum password_attempt_result password_cache_try(struct password_cache *cache,
                                                const struct password_attempt *attempt,
                                                struct password_sender sender,
                                                uint64_t now_ms)
{
    size_t place = place_of(attempt);
    if (memcmp(&cache->right[place], attempt, sizeof *attempt) == 0) {
        return PASSWORD_ATTEMPT_RIGHT;
    }
    if (memcmp(&cache->others[place], attempt, sizeof *attempt) != 0) {
        charge(cache, sender, now_ms);
        cache->others[place] = *attempt;
        cache->is_wrong[place] = false;
    }
    return cache->is_wrong[place] ? PASSWORD_ATTEMPT_WRONG : PASSWORD_ATTEMPT_OPEN;
}

void password_cache_store(struct password_cache *cache,
                          const struct password_attempt *attempt,
                          bool is_right)
{
    size_t place = place_of(attempt);
    if (is_right) {
        cache->right[place] = *attempt;
    } else {
        cache->others[place] = *attempt;
        cache->is_wrong[place] = true;
    }
}
