#include "front/rest/tags.h"

#include "base/text.h"

#define NEVER_A_REVISION UINT64_MAX

struct tag { // RFC 9110, section 8.8.3
    bool is_weak;
    struct cs_view text; // without quotes
};

// Quotes are optional in a query. False: not a tag, or another one follows without a comma.
static bool take_tag(struct cs_view *list, bool is_query, struct tag *out_tag)
{
    out_tag->is_weak = text_starts_any_case(*list, "W/\"");
    size_t skipped = out_tag->is_weak ? strlen("W/") : 0;
    struct cs_view rest = view_of(list->data + skipped, list->bytes - skipped);
    if (rest.data[0] != '"') {
        (void)text_take_part(list, ',', &out_tag->text);
        out_tag->text = text_trim(out_tag->text);
        uint64_t ignored = 0;
        return is_query && text_parse_u64(out_tag->text, &ignored);
    }
    rest = view_of(rest.data + 1, rest.bytes - 1);
    const uint8_t *end = rest.bytes == 0 ? nullptr : memchr(rest.data, '"', rest.bytes);
    if (end == nullptr) {
        return false;
    }
    out_tag->text = view_of(rest.data, (size_t)(end - rest.data));
    struct cs_view gap = {};
    *list = view_of(end + 1, rest.bytes - out_tag->text.bytes - 1);
    return !text_take_part(list, ',', &gap) || text_trim(gap).bytes == 0;
}

// Skips white space and empty elements. False: nothing is left.
static bool skip_separators(struct cs_view *list)
{
    struct cs_view gap = {};
    while (list->bytes > 0) {
        struct cs_view rest = *list;
        (void)text_take_part(&rest, ',', &gap);
        if (text_trim(gap).bytes > 0) {
            break;
        }
        *list = rest;
    }
    *list = text_trim(*list);
    return list->bytes > 0;
}

// A proxy that compresses a value makes its tag weak: the bytes differ, but not the revision. So a
// weak tag may save a read, but never allow a write. False: too many revisions.
static bool keep_tag(const struct tag *tag, bool is_strong, struct tags *tags)
{
    uint64_t revision = 0;
    if ((is_strong && tag->is_weak) || !text_parse_u64(tag->text, &revision)) {
        return true;
    }
    if (tags->count == TAGS_MAX) {
        return false;
    }
    tags->revisions[tags->count++] = revision;
    return true;
}

bool tags_read(struct cs_view list, bool is_query, bool is_strong, struct tags *out_tags)
{
    out_tags->are_given = list.data != nullptr;
    if (list.data == nullptr) {
        return true;
    }
    if (view_is_text(list, "*")) {
        out_tags->is_any = true;
        return true;
    }
    struct tag tag = {};
    bool is_valid = skip_separators(&list); // a list has at least one tag
    while (is_valid && list.bytes > 0) {
        is_valid = take_tag(&list, is_query, &tag) && keep_tag(&tag, is_strong, out_tags);
        (void)skip_separators(&list);
    }
    return is_valid;
}

bool tags_match(const struct tags *tags, uint64_t item_revision)
{
    bool matches = tags->is_any && item_revision != 0;
    for (uint32_t i = 0; i < tags->count; i++) {
        matches = matches || tags->revisions[i] == item_revision;
    }
    return matches;
}

uint64_t tags_highest(const struct tags *tags)
{
    uint64_t highest = tags->count > 0 ? tags->revisions[0] : NEVER_A_REVISION;
    for (uint32_t i = 1; i < tags->count; i++) {
        highest = tags->revisions[i] > highest ? tags->revisions[i] : highest;
    }
    return highest;
}
