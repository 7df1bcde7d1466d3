/* diff.c - compares two values by the longest common subsequence of their next pieces. */
#include "cli/rollback/diff.h"

#include "base/escape.h"
#include "base/text.h"
#include "base/utf8.h"

enum {
    PIECE_BYTES = 120,
    WINDOW_PIECES = 1024, // a longer change may list equal lines as removed and added
};

struct piece {           // a line with its newline, or a part of a long one
    struct cs_view text; // empty: the value has ended
    struct cs_view rest;
    uint64_t line;
    bool continues; // the line of the previous piece
};

static bool ends_line(struct cs_view text)
{
    return text.bytes == 0 || text.data[text.bytes - 1] == '\n';
}

static struct piece next_piece(struct piece last)
{
    const struct cs_view rest = last.rest;
    const bool continues = !ends_line(last.text);
    const bool is_long = continues || (rest.bytes > PIECE_BYTES &&
                                       memchr(rest.data, '\n', PIECE_BYTES) == nullptr);
    struct piece next = {view_of(rest.data, 0), rest, last.line + !continues, continues};
    for (bool has_ended = false; !has_ended && next.rest.bytes > 0;) {
        const uint8_t first = next.rest.data[0];
        const size_t bytes = utf8_character_bytes(next.rest);
        next.text.bytes += bytes > 0 ? bytes : 1;
        next.rest = view_of(rest.data + next.text.bytes, rest.bytes - next.text.bytes);
        has_ended =
            first == '\n' || (is_long && first == ',') || next.text.bytes >= PIECE_BYTES;
    }
    return next;
}

static void append_piece(struct cs_buffer *out, const char *sign, struct piece piece)
{
    const size_t bytes = piece.text.bytes - ends_line(piece.text);
    const bool has_space = bytes > 0 && piece.text.data[bytes - 1] == ' ';
    text_format(out, "%s%llu: %s", sign, (unsigned long long)piece.line,
                piece.continues ? "..." : "");
    escape_append(out, view_of(piece.text.data, bytes - has_space));
    text_append(out, has_space ? "\\x20" : "");
    text_append(out, !ends_line(piece.text) && piece.rest.bytes > 0 ? "...\n" : "\n");
}

/* Appends `count` pieces, and returns the one after them. */
static struct piece
append_run(struct cs_buffer *out, const char *sign, struct piece piece, size_t count)
{
    const size_t end = out->bytes + DIFF_RUN_BYTES;
    bool is_cut = false;
    for (size_t i = 0; i < count; i++, piece = next_piece(piece)) {
        is_cut = out->bytes >= end;
        if (!is_cut) {
            append_piece(out, sign, piece);
        }
    }
    text_append(out, is_cut ? "  (and more such lines)\n" : "");
    return piece;
}

static size_t fill_window(struct piece piece, struct cs_view out[WINDOW_PIECES])
{
    size_t count = 0;
    for (; count < WINDOW_PIECES && piece.text.bytes > 0; piece = next_piece(piece)) {
        out[count++] = piece.text;
    }
    return count;
}

/* Appends the change that begins at these pieces, and moves them to the next common one. */
static void append_change(struct cs_buffer *out, struct piece *from, struct piece *to)
{
    struct cs_view left[WINDOW_PIECES];
    struct cs_view right[WINDOW_PIECES];
    const size_t left_count = fill_window(*from, left);
    const size_t right_count = fill_window(*to, right);
    // The longest subsequence of left[i...] and right[k...], and where it begins in both.
    struct common {
        size_t count, left_index, right_index;
    } row[WINDOW_PIECES + 1];
    for (size_t k = 0; k <= right_count; k++) {
        row[k] = (struct common){0, left_count, right_count};
    }
    for (size_t i = left_count; i-- > 0;) {
        for (size_t k = right_count, diagonal = 0; k-- > 0;) {
            const size_t below = row[k].count;
            if (view_compare(left[i], right[k]) == 0) {
                row[k] = (struct common){diagonal + 1, i, k};
            } else if (row[k + 1].count > below) {
                row[k] = row[k + 1];
            }
            diagonal = below;
        }
    }
    *from = append_run(out, "  -", *from, row[0].left_index);
    *to = append_run(out, "  +", *to, row[0].right_index);
}

void diff_append(struct cs_buffer *out, struct cs_view current, struct cs_view wanted)
{
    const size_t end = out->bytes + DIFF_VALUE_BYTES;
    struct piece from = next_piece((struct piece){.rest = current});
    struct piece to = next_piece((struct piece){.rest = wanted});
    struct piece context = {};
    while (from.text.bytes + to.text.bytes > 0) {
        if (view_compare(from.text, to.text) == 0) {
            context = from;
            from = next_piece(from);
            to = next_piece(to);
        } else if (out->bytes < end) {
            (void)append_run(out, "   ", context, context.text.bytes > 0);
            context.text.bytes = 0;
            append_change(out, &from, &to);
        } else {
            text_append(out, "  (and more changes; --json has both values)\n");
            break;
        }
    }
    if (current.bytes > 0 && wanted.bytes > 0 &&
        ends_line(current) != ends_line(wanted)) {
        text_append(out, ends_line(wanted) ? "  (adds a final newline)\n"
                                           : "  (removes the final newline)\n");
    }
}
