/* arena.c - a bump allocator: a message has many small pieces, which all end together. */
#include "etcd/proto/arena.h"

#include "base/block_cache.h"
#include "base/check.h"

enum {
    BLOCK_BYTES_MIN = 960, // holds a typical request; blocks of this size are cached
    BLOCK_BYTES_MAX = 64 * 1024,
    // A large arena gets blocks that malloc() maps while memory is tight (node/resources.c). Small
    // ones would stay in the heap of their thread when they are freed, uncounted.
    LARGE_ARENA_BYTES = 2 * 1024 * 1024,
    LARGE_BLOCK_BYTES = 1024 * 1024,
};

struct arena_block {
    struct arena_block *next;
    size_t bytes;
    size_t used_bytes;
    alignas(max_align_t) uint8_t data[];
};

/*
 * Blocks grow with the arena, so a small message wastes little, and a large one allocates rarely.
 */
static struct arena_block *add_block(struct arena *arena, size_t needed_bytes)
{
    size_t usual = arena->bytes < BLOCK_BYTES_MIN   ? BLOCK_BYTES_MIN
                   : arena->bytes < BLOCK_BYTES_MAX ? arena->bytes
                                                    : BLOCK_BYTES_MAX;
    usual = arena->bytes < LARGE_ARENA_BYTES ? usual : LARGE_BLOCK_BYTES;
    // A large piece gets a block of its own, and the current block stays in use.
    bool is_large = needed_bytes > usual / 4;
    size_t bytes = is_large ? needed_bytes : usual;
    struct arena_block *block = block_cache_alloc(sizeof *block + bytes);
    struct arena_block **place =
        is_large && arena->blocks != nullptr ? &arena->blocks->next : &arena->blocks;
    *block = (struct arena_block){.next = *place, .bytes = bytes};
    *place = block;
    arena->bytes += bytes;
    return block;
}

void *arena_reserve(struct arena *arena, size_t bytes)
{
    CHECK(bytes < SIZE_MAX / 2);
    size_t rounded = (bytes + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
    struct arena_block *block = arena->blocks;
    if (block == nullptr || block->bytes - block->used_bytes < rounded) {
        block = add_block(arena, rounded);
    }
    void *piece = block->data + block->used_bytes;
    block->used_bytes += rounded;
    return piece;
}

void *arena_alloc(struct arena *arena, size_t bytes)
{
    return memset(arena_reserve(arena, bytes), 0, bytes);
}

/* Adds a zero byte, so that the copy also serves as a C string. */
uint8_t *arena_copy(struct arena *arena, struct cs_view bytes)
{
    uint8_t *copy = arena_reserve(arena, bytes.bytes + 1);
    store_view(copy, bytes);
    copy[bytes.bytes] = 0;
    return copy;
}

void arena_fini(struct arena *arena)
{
    while (arena->blocks != nullptr) {
        struct arena_block *block = arena->blocks;
        arena->blocks = block->next;
        block_cache_free(block);
    }
    arena->bytes = 0;
}
