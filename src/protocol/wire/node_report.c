/* Nodes send each other these reports, so that each can show the health of the whole cluster. */
#include "protocol/wire/node_report.h"

#include "protocol/wire/fields.h"

#define OWNER struct node_report

static const struct field NUMBERS[] = {
    U64(boot),
    U64_UP_TO(wall_ms, NODE_REPORT_MS_MAX),
    U64_UP_TO(lead_ms, NODE_REPORT_MS_MAX),
    U64(backup_id),
    U64_UP_TO(backup_age_ms, NODE_REPORT_MS_MAX),
    U32(links),
    U32(reporters),
    FLAG(is_fit),
    FLAG(is_private),
};

static const struct fields NUMBER_FIELDS = FIELDS_OF(NUMBERS);

void node_report_pack(struct cs_buffer *out, const struct node_report *report)
{
    fields_put(out, NUMBER_FIELDS, report);
    writer_put_bytes(out, view_of_text(report->release));
    writer_put_bytes(out, view_of_text(report->obstacle));
    writer_put_bytes(out, view_of_text(report->warnings));
}

/* The text reaches terminals and logs, so it must not hold control characters. */
static void take_text(struct reader *reader, char *out, size_t capacity_bytes)
{
    const struct cs_view text = reader_take_bytes(reader, capacity_bytes - 1);
    for (size_t i = 0; i < text.bytes; i++) {
        reader->has_failed |= text.data[i] < ' ' || text.data[i] > '~';
        out[i] = (char)text.data[i];
    }
}

/* Trailing bytes are accepted, so that later releases can append fields. */
bool node_report_unpack(struct cs_view bytes, struct node_report *out)
{
    struct reader reader = reader_over(bytes, true);
    memset(out, 0, sizeof *out);
    fields_take(&reader, NUMBER_FIELDS, out);
    take_text(&reader, out->release, sizeof out->release);
    take_text(&reader, out->obstacle, sizeof out->obstacle);
    take_text(&reader, out->warnings, sizeof out->warnings);
    return !reader.has_failed;
}
