/*
 * waiter_report.c - a part is a series of fields, each of which ends in a zero byte. A field is
 * '#' and a decimal count of writes, or '@' and the caller of one of them. Others are skipped.
 */
#include "engine/service/reports/waiter_report.h"

#include "base/json.h"
#include "base/text.h"

enum { CALLERS_MAX = 20 }; // of one queue, and of the response

static void write_queue(const struct queue *queue,
                        const struct caller_usage *usage,
                        struct cs_buffer *out)
{
    if (queue == nullptr) {
        return;
    }
    text_format(out, "#%u", queue->write_count);
    buffer_append(out, "", 1);
    const struct waiter *write = TAILQ_FIRST(&queue->writes);
    for (uint32_t i = 0; i < CALLERS_MAX && write != nullptr; i++) {
        text_format(out, "@%s",
                    usage_caller_of(usage_row_of(usage, &write->identity)).text);
        buffer_append(out, "", 1);
        write = TAILQ_NEXT(write, in_queue);
    }
}

void waiter_report_write(const struct queues *queues,
                         const struct caller_usage *usage,
                         struct cs_view key,
                         struct cs_buffer *out)
{
    write_queue(queues_find(queues, key, false), usage, out);
    write_queue(queues_find(queues, key, true), usage, out);
}

/* Takes the next field with this tag from `rest`. */
static bool take_field(struct cs_view *rest, uint8_t tag, struct cs_view *out)
{
    struct cs_view field;
    while (text_take_part(rest, '\0', &field)) {
        if (field.bytes > 0 && field.data[0] == tag) {
            *out = view_of(field.data + 1, field.bytes - 1);
            return true;
        }
    }
    return false;
}

void waiter_report_merge(const struct waiter_reports *reports, struct cs_buffer *out)
{
    struct cs_view field;
    uint64_t sum = 0;
    for (struct cs_view rest = reports->parts; take_field(&rest, '#', &field);) {
        uint64_t count = 0;
        sum += text_parse_u64(field, &count) ? count : 0;
    }
    struct json json = json_open_line(out);
    json_put_u64(&json, "count", sum);
    json_put_u64(&json, "unreached", reports->unreached);
    if (reports->names_callers) {
        struct cs_view rest = reports->parts;
        json_open_array(&json, "callers");
        for (uint32_t i = 0; i < CALLERS_MAX && take_field(&rest, '@', &field); i++) {
            json_put_string(&json, nullptr, field);
        }
        json_close_array(&json);
    }
    json_close_line(&json);
}
