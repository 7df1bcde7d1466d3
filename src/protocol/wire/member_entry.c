#include "protocol/wire/member_entry.h"

#include "base/text.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

#include <strings.h>

enum { ENTRY_FIELDS = 7, CHANGE_FIELDS = 3 };

static bool is_plain(struct cs_view text, size_t bytes_max)
{
    return text.bytes <= bytes_max && text_is_graphic(text, "");
}

bool member_entry_is_valid(const struct member_entry *entry)
{
    return entry->id != 0 && entry->stage <= ENTRY_STARTED &&
           (entry->stage == ENTRY_RESERVED) == (entry->name.bytes == 0) &&
           is_plain(entry->name, ENTRY_NAME_BYTES_MAX) &&
           is_plain(entry->peer_urls, ENTRY_URLS_BYTES_MAX) &&
           is_plain(entry->client_urls, ENTRY_URLS_BYTES_MAX);
}

void member_entry_pack(struct cs_buffer *out, const struct member_entry *entry)
{
    writer_put_array(out, ENTRY_FIELDS);
    writer_put_u64(out, entry->id);
    writer_put_u64(out, entry->stage);
    writer_put_u64(out, entry->is_learner);
    writer_put_u64(out, entry->is_updated);
    writer_put_bytes(out, entry->name);
    writer_put_bytes(out, entry->peer_urls);
    writer_put_bytes(out, entry->client_urls);
}

void entry_change_pack(struct cs_buffer *out, const struct entry_change *change)
{
    writer_put_array(out, CHANGE_FIELDS);
    writer_put_u64(out, change->kind);
    writer_put_u64(out, change->learners_max);
    writer_put_array(out, change->count);
    for (uint32_t i = 0; i < change->count; i++) {
        member_entry_pack(out, &change->entries[i]);
    }
}

static void take_entry(struct reader *reader, struct member_entry *out)
{
    (void)reader_take_array(reader, ENTRY_FIELDS, ENTRY_FIELDS);
    out->id = reader_take_u64(reader, UINT64_MAX);
    out->stage = (uint32_t)reader_take_u64(reader, ENTRY_STARTED);
    out->is_learner = reader_take_u64(reader, 1) == 1;
    out->is_updated = reader_take_u64(reader, 1) == 1;
    out->name = reader_take_bytes(reader, ENTRY_NAME_BYTES_MAX);
    out->peer_urls = reader_take_bytes(reader, ENTRY_URLS_BYTES_MAX);
    out->client_urls = reader_take_bytes(reader, ENTRY_URLS_BYTES_MAX);
    reader->has_failed = reader->has_failed || !member_entry_is_valid(out);
}

bool member_entry_unpack(struct cs_view bytes, struct member_entry *out_entry)
{
    struct reader reader = reader_over(bytes, true);
    take_entry(&reader, out_entry);
    return reader_end(&reader);
}

bool entry_change_unpack(struct cs_view bytes, struct entry_change *out_change)
{
    struct reader reader = reader_over(bytes, true);
    *out_change = (struct entry_change){};
    (void)reader_take_array(&reader, CHANGE_FIELDS, CHANGE_FIELDS);
    out_change->kind = (uint32_t)reader_take_u64(&reader, ENTRY_DROP);
    out_change->learners_max = (uint32_t)reader_take_u64(&reader, PAXOS_MEMBERS_MAX);
    out_change->count = reader_take_array(
        &reader, 1, out_change->kind == ENTRY_FOUND ? PAXOS_MEMBERS_MAX : 1);
    for (uint32_t i = 0; i < out_change->count; i++) {
        take_entry(&reader, &out_change->entries[i]);
    }
    return reader_end(&reader);
}

/* ---- lists of URLs ---- */

bool entry_urls_take(struct cs_view *urls, struct cs_view *out_url)
{
    return text_take_part(urls, ',', out_url);
}

struct cs_view entry_url_address(struct cs_view url)
{
    size_t first = 0;
    for (size_t i = 0; i + 1 < url.bytes && first == 0; i++) {
        first = url.data[i] == '/' && url.data[i + 1] == '/' ? i + 2 : 0;
    }
    return first > 0 ? view_of(url.data + first, url.bytes - first) : url;
}

/* Leaves only the port of an address on the loopback. */
static struct cs_view without_loopback(struct cs_view address)
{
    static_assert(sizeof "localhost" == sizeof "127.0.0.1", "one length serves both");
    const size_t bytes = strlen("localhost");
    bool is_loopback = view_begins_with(address, view_of_text("localhost:")) ||
                       view_begins_with(address, view_of_text("127.0.0.1:"));
    return is_loopback ? view_of(address.data + bytes, address.bytes - bytes) : address;
}

static bool is_same_address(struct cs_view left_url, struct cs_view right_url)
{
    struct cs_view left = without_loopback(entry_url_address(left_url));
    struct cs_view right = without_loopback(entry_url_address(right_url));
    return left.bytes == right.bytes && left.bytes > 0 &&
           strncasecmp((const char *)left.data, (const char *)right.data, left.bytes) ==
               0;
}

bool entry_urls_overlap(struct cs_view left, struct cs_view right)
{
    struct cs_view url = {};
    while (entry_urls_take(&left, &url)) {
        struct cs_view rest = right;
        struct cs_view other = {};
        while (entry_urls_take(&rest, &other)) {
            if (is_same_address(url, other)) {
                return true;
            }
        }
    }
    return false;
}
