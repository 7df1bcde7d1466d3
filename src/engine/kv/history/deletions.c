#include "engine/kv/history/deletions.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/tree.h"
#include "engine/kv/records/record.h"
#include "engine/kv/store/authors.h"

#include <stdlib.h>

enum { RECORD_WORDS = 3 }; // revision, reason, forgotten

struct deletion {
    RB_ENTRY(deletion) links;
    TAILQ_ENTRY(deletion) by_revision;
    uint64_t revision;
    struct author *author;
    uint32_t reason;
    uint32_t key_bytes;
    uint8_t key[];
};

// Without the author, so that all releases keep the same tombstones.
enum { HEAD_BYTES = sizeof(struct deletion) - sizeof(struct author *) };

static struct cs_view key_of(const struct deletion *deletion)
{
    return view_of(deletion->key, deletion->key_bytes);
}

KEY_TREE_DEFINE(deletion_tree, deletion, key_of);

void deletions_init(struct deletions *deletions)
{
    *deletions = (struct deletions){};
    RB_INIT(&deletions->tree);
    TAILQ_INIT(&deletions->queue);
}

static void remove_one(struct deletions *deletions, struct deletion *deletion)
{
    (void)RB_REMOVE(deletion_tree, &deletions->tree, deletion);
    TAILQ_REMOVE(&deletions->queue, deletion, by_revision);
    deletions->bytes -= HEAD_BYTES + deletion->key_bytes;
    author_release(deletion->author);
    free(deletion);
}

void deletions_fini(struct deletions *deletions)
{
    while (!TAILQ_EMPTY(&deletions->queue)) {
        remove_one(deletions, TAILQ_FIRST(&deletions->queue));
    }
}

void deletions_add(struct deletions *deletions,
                   const struct kv_item *deleted,
                   uint64_t revision,
                   enum change_reason reason)
{
    const struct cs_view key = deleted->key;
    struct deletion *deletion = alloc_bytes(sizeof *deletion + key.bytes);
    *deletion = (struct deletion){.revision = revision,
                                  .author = author_hold(deleted->author),
                                  .reason = reason,
                                  .key_bytes = (uint32_t)key.bytes};
    memcpy(deletion->key, key.data, key.bytes);
    const struct deletion *duplicate =
        RB_INSERT(deletion_tree, &deletions->tree, deletion);
    CHECK(duplicate == nullptr); // deletions_drop()
    TAILQ_INSERT_TAIL(&deletions->queue, deletion, by_revision);
    deletions->bytes += HEAD_BYTES + key.bytes;
    while (deletions->bytes > LIMIT_DELETIONS_BYTES) {
        deletions_forget(deletions, TAILQ_FIRST(&deletions->queue)->revision);
    }
}

void deletions_forget(struct deletions *deletions, uint64_t revision)
{
    struct deletion *deletion = TAILQ_FIRST(&deletions->queue);
    while (deletion != nullptr && deletion->revision <= revision) {
        struct deletion *next = TAILQ_NEXT(deletion, by_revision);
        remove_one(deletions, deletion);
        deletion = next;
    }
    deletions->forgotten = revision;
}

uint64_t deletions_drop(struct deletions *deletions,
                        struct cs_view key,
                        enum change_reason *out_reason)
{
    struct deletion *deletion = deletion_tree_find(&deletions->tree, key);
    if (deletion == nullptr) {
        return 0;
    }
    uint64_t revision = deletion->revision;
    *out_reason = (enum change_reason)deletion->reason;
    remove_one(deletions, deletion);
    return revision;
}

bool deletions_next(const struct deletions *deletions,
                    struct cs_view from,
                    struct kv_deletion *out_deletion)
{
    const struct deletion *first = deletion_tree_find_from(&deletions->tree, from);
    if (first != nullptr) {
        *out_deletion = (struct kv_deletion){.key = key_of(first),
                                             .revision = first->revision,
                                             .reason = (enum change_reason)first->reason,
                                             .author = first->author};
    }
    return first != nullptr;
}

/* ---- as records ---------------------------------------------------------------------- */

void deletions_save(const struct deletions *deletions,
                    struct author_numbers *numbers,
                    struct cs_buffer *out)
{
    const struct deletion *deletion = nullptr;
    TAILQ_FOREACH(deletion, &deletions->queue, by_revision)
    {
        const uint64_t author =
            numbers != nullptr ? author_save(deletion->author, numbers) : 0;
        const uint64_t words[RECORD_WORDS] = {
            deletion->revision, deletion->reason | author << 32, deletions->forgotten};
        kv_record_put_mixed(out, KV_RECORD_DELETION, words, RECORD_WORDS,
                            key_of(deletion));
    }
}

bool deletions_load(struct deletions *deletions,
                    struct cs_view fields,
                    const struct author_list *authors)
{
    uint64_t words[RECORD_WORDS];
    struct author *author = nullptr;
    struct cs_view key = {};
    if (!kv_record_take_mixed(fields, words, RECORD_WORDS, &key) || key.bytes < 1 ||
        key.bytes > LIMIT_KEY_BYTES || (uint32_t)words[1] >= CHANGE_REASONS ||
        !author_list_find(authors, words[1] >> 32, &author) || words[2] > words[0] ||
        deletion_tree_find(&deletions->tree, key) != nullptr) {
        return false;
    }
    deletions_add(deletions, &(struct kv_item){.key = key, .author = author}, words[0],
                  (enum change_reason)(uint32_t)words[1]);
    deletions->forgotten =
        words[2] > deletions->forgotten ? words[2] : deletions->forgotten;
    return true;
}
