#include "front/grpc/index.h"

struct entry {
    uint32_t id;
    struct stream *stream; // NULL: removed
};

void index_add(struct index *index, uint32_t id, struct stream *stream)
{
    const struct entry entry = {id, stream};
    buffer_append(&index->entries, &entry, sizeof entry);
    index->count++;
}

// The last entry whose id is not greater, or else the first. The index must not be empty.
static struct entry *search(const struct index *index, uint32_t id)
{
    struct entry *first = (void *)index->entries.data;
    for (size_t count = index->entries.bytes / sizeof *first; count > 1;
         count -= count / 2) {
        first += first[count / 2].id <= id ? count / 2 : 0;
    }
    return first;
}

struct stream *index_find(const struct index *index, uint32_t id)
{
    const struct entry *entry = index->count > 0 ? search(index, id) : NULL;
    return entry != NULL && entry->id == id ? entry->stream : NULL;
}

void index_remove(struct index *index, uint32_t id)
{
    const struct entry *entries = (void *)index->entries.data;
    size_t entry_count = index->entries.bytes / sizeof *entries;
    search(index, id)->stream = NULL;
    if (--index->count > entry_count / 4) {
        return;
    }
    struct index smaller = {0};
    for (size_t i = 0; i < entry_count; i++) {
        if (entries[i].stream != NULL) {
            index_add(&smaller, entries[i].id, entries[i].stream);
        }
    }
    buffer_fini(&index->entries);
    *index = smaller;
}
