#include "base/digest.h"

#include "base/bytes.h"
#include "base/check.h"

// Makes the header define the functions instead of only declaring them.
#define XXH_INLINE_ALL
#include <xxhash.h>

// The inlined code uses only the instructions that every processor has, which on x86 is SSE2.
// libxxhash's dispatcher chooses AVX2 or AVX-512 at run time, and hashes long inputs three times as
// fast, to the same digests. It is an option of the library's build, which some distributions leave
// off. Its header does not work together with XXH_INLINE_ALL.
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
XXH64_hash_t
XXH3_64bits_withSeed_dispatch(const void *data, size_t bytes, XXH64_hash_t seed);
XXH128_hash_t
XXH3_128bits_withSeed_dispatch(const void *data, size_t bytes, XXH64_hash_t seed);
#define LONG_64  XXH3_64bits_withSeed_dispatch
#define LONG_128 XXH3_128bits_withSeed_dispatch
#else
#define LONG_64  XXH3_64bits_withSeed
#define LONG_128 XXH3_128bits_withSeed
#endif

enum { LONG_BYTES = 1024, USUAL_WORDS = 9 };

static struct cs_digest digest_of(XXH128_hash_t hash)
{
    return (struct cs_digest){.high = hash.high64, .low = hash.low64};
}

/* A put hashes five short inputs. With a constant seed, the compiler folds XXH3's secret. */
__attribute__((flatten, noinline)) static struct cs_digest
digest_unseeded(const void *data, size_t bytes)
{
    return digest_of(XXH3_128bits(data, bytes));
}

struct cs_digest digest_128(const void *data, size_t bytes, uint64_t seed)
{
    return seed == 0 && bytes <= LONG_BYTES ? digest_unseeded(data, bytes)
                                            : digest_of(LONG_128(data, bytes, seed));
}

uint64_t digest_64(const void *data, size_t bytes, uint64_t seed)
{
    return bytes <= LONG_BYTES ? XXH3_64bits_withSeed(data, bytes, seed)
                               : LONG_64(data, bytes, seed);
}

/* Those of a plain item. With a constant length, XXH3 has no branches. */
__attribute__((flatten, noinline, unused)) static struct cs_digest
digest_usual_words(const uint64_t *words)
{
    return digest_of(XXH3_128bits(words, USUAL_WORDS * sizeof *words));
}

struct cs_digest digest_words(const uint64_t *words, size_t count)
{
    CHECK(count <= DIGEST_WORDS_MAX);
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
    return count == USUAL_WORDS ? digest_usual_words(words)
                                : digest_unseeded(words, count * sizeof(uint64_t));
#else
    uint8_t bytes[DIGEST_WORDS_MAX * sizeof(uint64_t)];
    for (size_t i = 0; i < count; i++) {
        store_u64(bytes + i * sizeof(uint64_t), words[i]);
    }
    return digest_unseeded(bytes, count * sizeof(uint64_t));
#endif
}

void digest_add(struct cs_digest *sum, struct cs_digest digest)
{
    sum->low += digest.low;
    sum->high += digest.high + (sum->low < digest.low);
}

void digest_subtract(struct cs_digest *sum, struct cs_digest digest)
{
    sum->high -= digest.high + (sum->low < digest.low);
    sum->low -= digest.low;
}
