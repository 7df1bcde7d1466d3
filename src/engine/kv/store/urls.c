#include "engine/kv/store/urls.h"

#include "base/limits.h"
#include "engine/kv/records/record.h"

enum { RECORD_WORDS = 2 }; // kind, bytes of the name

/* Returns `count` if the node has no entry. */
static uint32_t index_of(const struct urls *urls, struct cs_view node)
{
    uint32_t index = 0;
    while (index < urls->count &&
           view_compare(view_of_buffer(&urls->entries[index].node), node) != 0) {
        index++;
    }
    return index;
}

static void remove_at(struct urls *urls, uint32_t index)
{
    struct node_url *entry = &urls->entries[index];
    buffer_fini(&entry->node);
    buffer_fini(&entry->url);
    urls->count--;
    memmove(entry, entry + 1, (urls->count - index) * sizeof *entry);
}

void urls_fini(struct urls *urls)
{
    while (urls->count > 0) {
        remove_at(urls, 0);
    }
}

struct cs_view urls_find(const struct urls *urls, struct cs_view node)
{
    uint32_t index = index_of(urls, node);
    return index < urls->count ? view_of_buffer(&urls->entries[index].url)
                               : view_of(nullptr, 0);
}

void urls_set(struct urls *urls, struct cs_view node, struct cs_view url)
{
    uint32_t index = index_of(urls, node);
    if (index < urls->count) {
        remove_at(urls, index);
    }
    if (url.bytes == 0) {
        return;
    }
    if (urls->count == PAXOS_MEMBERS_MAX) {
        remove_at(urls, 0);
    }
    struct node_url *entry = &urls->entries[urls->count++];
    *entry = (struct node_url){};
    buffer_append(&entry->node, node.data, node.bytes);
    buffer_append(&entry->url, url.data, url.bytes);
}

uint64_t urls_digest(const struct urls *urls)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; i < urls->count; i++) {
        const struct node_url *entry = &urls->entries[i];
        digest = digest_64(entry->node.data, entry->node.bytes, digest);
        digest = digest_64(entry->url.data, entry->url.bytes, digest);
    }
    return digest;
}

void urls_save(const struct urls *urls, struct cs_buffer *out)
{
    struct cs_buffer text = {};
    for (uint32_t i = 0; i < urls->count; i++) {
        const struct node_url *entry = &urls->entries[i];
        const uint64_t words[RECORD_WORDS] = {KV_LATER_URL, entry->node.bytes};
        text.bytes = 0;
        buffer_append(&text, entry->node.data, entry->node.bytes);
        buffer_append(&text, entry->url.data, entry->url.bytes);
        kv_record_put_mixed(out, KV_RECORD_LATER, words, RECORD_WORDS,
                            view_of_buffer(&text));
    }
    buffer_fini(&text);
}

bool urls_load(struct urls *urls, struct cs_view fields)
{
    uint64_t words[RECORD_WORDS];
    struct cs_view text = {};
    if (!kv_record_take_mixed(fields, words, RECORD_WORDS, &text) || words[1] < 1 ||
        words[1] > LIMIT_KEY_BYTES || words[1] >= text.bytes ||
        text.bytes - words[1] > URL_BYTES_MAX) {
        return false;
    }
    struct cs_view node = view_of(text.data, words[1]);
    if (urls->count == PAXOS_MEMBERS_MAX || index_of(urls, node) < urls->count) {
        return false;
    }
    urls_set(urls, node, view_of(text.data + node.bytes, text.bytes - node.bytes));
    return true;
}
