/*
 * list_page.h - one page of a list: the keys of a range at one revision, as packed items.
 *
 * page_read() reads the current state in one step. A scan reads any revision that the history
 * still has, in slices between which the state may change (V2).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_LIST_PAGE_H
#define CONSENS_ENGINE_KV_STORE_LIST_PAGE_H

#include "engine/kv/kv.h"
#include "protocol/api/range.h"

enum { PAGE_SMALL_VALUE_BYTES = 128 };

struct page_query {
    struct key_range range;
    struct listing listing; // a limit of 0 yields no items, but has_more and the count
    uint64_t bytes_max;     // the page ends with the item that reaches this size
    bool has_leases;        // items have their lease ids
    bool has_users;         // and their authors' names
    bool wants_last;        // with a count: page_read() skips to the last `limit` keys
    bool
        omits_values; // an item has only the size of a value above PAGE_SMALL_VALUE_BYTES
};

struct list_page {
    uint32_t item_count;
    bool has_more;
    uint64_t count; // if the listing counts: keys, however a delimiter groups them
    uint64_t visited_count; // keys; the same on all nodes while none is marked (pace.h)
    uint64_t work;          // base/work.h
    uint64_t lease; // of any key on this page, or possibly on a later one; 0: none
};

/* The item as a list or a watch sends it, without its lease id and its author. */
struct response_item response_item_of(const struct kv_item *item, bool has_value);

/* Appends the page's items. False: it would visit more keys than allowed, and is incomplete. */
bool page_read(const struct kv *kv,
               const struct page_query *query,
               uint64_t visited_max,
               struct cs_buffer *items,
               struct list_page *out_page);

enum scan_state {
    SCAN_RUNNING,
    SCAN_DONE,
    SCAN_LOST,   // the history has dropped its revision; impossible for the current one
    SCAN_ERASED, // likewise, a value of its page was erased
};

struct page_scan;

/*
 * The revision is from history_oldest_readable() to the current one. The state, the query's views
 * and `items`, to which the scan appends, must outlive it. Until it is destroyed, the scan adds to
 * the cost of each write, and holds up to one page of old items.
 */
struct page_scan *page_scan_new(const struct kv *kv,
                                const struct page_query *query,
                                uint64_t revision,
                                struct cs_buffer *items);
void page_scan_destroy(struct page_scan **scan);
/* Continues for about this much work. out_page->work is that of this call. */
enum scan_state
page_scan_continue(struct page_scan *scan, uint64_t work, struct list_page *out_page);

/* For state.c: shows all scans an item that is about to change. Returns their work. */
uint64_t page_note_change(const struct kv *kv, const struct kv_item *old);

#endif
