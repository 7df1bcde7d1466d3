#define _DEFAULT_SOURCE 1 // NOLINT: MAP_ANONYMOUS
#include "engine/kv/memory/fifo.h"

#include "base/alloc.h"
#include "base/check.h"
#include "engine/kv/memory/huge.h"

#include <sys/mman.h>
#include <unistd.h>

enum {
    CHUNK_SHARE = 256, // of the memory so far; about two chunks are unused at any time
    CHUNK_BYTES_MIN = 64 * 1024,
    CHUNK_BYTES_MAX = HUGE_PAGE_BYTES,
    // The limit without huge pages, as the caller's turn then populates the chunk.
    SMALL_CHUNK_BYTES_MAX = 256 * 1024,
    HUGE_FROM_BYTES = 8 * HUGE_PAGE_BYTES,
    GAP_SHARE = 32, // of a chunk; a larger gap is returned to the system
};

static size_t round_to_pages(size_t bytes)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    return (bytes + page_bytes - 1) / page_bytes * page_bytes;
}

/* Keeps the first `bytes` of the chunk. munmap() fails only at the limit of mappings. */
static void cut(struct fifo *fifo, struct fifo_chunk *chunk, size_t bytes)
{
    size_t rest_bytes = chunk->bytes - bytes;
    uint8_t *rest = (uint8_t *)chunk + bytes;
    chunk->bytes = bytes;
    fifo->bytes -= rest_bytes;
    if (rest_bytes > 0 && munmap(rest, rest_bytes) != 0) {
        (void)madvise(rest, rest_bytes, MADV_DONTNEED);
    }
}

void fifo_shrink(struct fifo *fifo)
{
    if (fifo->spare != nullptr) {
        cut(fifo, fifo->spare, 0);
        fifo->spare = nullptr;
    }
}

static void *map(size_t bytes, int flags)
{
    flags |= MAP_PRIVATE | MAP_ANONYMOUS;
    // cppcheck-suppress invalidFunctionArg ; an anonymous mapping has no file
    void *memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (memory == MAP_FAILED) {
        alloc_fail();
    }
    return memory;
}

/* A new chunk fits a whole number of such blocks, as the next ones are often alike. */
static struct fifo_chunk *take_chunk(struct fifo *fifo, size_t block_bytes)
{
    size_t bytes = fifo->bytes / CHUNK_SHARE;
    bytes = bytes < CHUNK_BYTES_MIN ? CHUNK_BYTES_MIN : bytes;
    bool is_huge = fifo->may_be_huge && fifo->bytes >= HUGE_FROM_BYTES &&
                   block_bytes <= HUGE_PAGE_BYTES / GAP_SHARE;
    size_t bytes_max = fifo->may_be_huge ? CHUNK_BYTES_MAX : SMALL_CHUNK_BYTES_MAX;
    bytes = bytes > bytes_max || is_huge ? bytes_max : bytes;
    struct fifo_chunk *chunk = fifo->spare;
    if (chunk != nullptr && chunk->bytes >= sizeof *chunk + block_bytes &&
        chunk->bytes >= bytes / 4) {
        fifo->spare = nullptr;
        return chunk;
    }
    fifo_shrink(fifo);
    bytes = bytes < block_bytes ? block_bytes : bytes - bytes % block_bytes;
    bytes = is_huge ? HUGE_PAGE_BYTES : round_to_pages(sizeof *chunk + bytes);
    // One call is cheaper than a fault for each page. The first chunk may never fill.
    chunk = is_huge ? huge_take_page()
                    : map(bytes, fifo->newest != nullptr ? MAP_POPULATE : 0);
    fifo->bytes += bytes;
    chunk->bytes = bytes;
    return chunk;
}

void fifo_add_chunk(struct fifo *fifo, size_t bytes)
{
    struct fifo_chunk *chunk = take_chunk(fifo, bytes);
    struct fifo_chunk *full = fifo->newest;
    *chunk = (struct fifo_chunk){.bytes = chunk->bytes,
                                 .used_bytes = sizeof *chunk,
                                 .freed_bytes = sizeof *chunk};
    fifo->newest = chunk;
    if (full == nullptr) {
        fifo->oldest = chunk;
        return;
    }
    if (full->bytes - full->used_bytes > full->bytes / GAP_SHARE) {
        cut(fifo, full, round_to_pages(full->used_bytes));
    }
    fifo->gap_bytes += full->bytes - full->used_bytes;
    full->next = chunk;
}

void fifo_remove_chunk(struct fifo *fifo)
{
    struct fifo_chunk *chunk = fifo->oldest;
    CHECK(chunk->freed_bytes == chunk->used_bytes);
    fifo->oldest = chunk->next;
    if (chunk == fifo->newest) {
        fifo->newest = nullptr;
    } else {
        fifo->gap_bytes -= chunk->bytes - chunk->used_bytes;
    }
    fifo_shrink(fifo);
    fifo->spare = chunk;
}

void fifo_fini(struct fifo *fifo)
{
    while (fifo->oldest != nullptr) {
        fifo_pop(fifo, fifo->oldest->used_bytes - fifo->oldest->freed_bytes);
    }
    fifo_shrink(fifo);
}
