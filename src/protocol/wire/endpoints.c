/*
 * endpoints.c - an endpoints report as bytes. Later releases may append fields to both arrays.
 *
 *   report  96 cluster generation is_ready [member...] process_tag 1   (optional: the last two)
 *   member  93 client secure inner                                     (optional: the last)
 *
 * Only the report of a restored cluster has the final 1.
 */
#include "protocol/wire/endpoints.h"

#include "base/check.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum { REPORT_FIELDS = 4, MEMBER_FIELDS = 2, FIELDS_MAX = 64, TAG_BITS = 48 };

uint64_t endpoints_tag_of(uint64_t number)
{
    // The top bits of the product depend on all of the number's. libconsens links no hash library.
    uint64_t mixed = number * UINT64_C(0x9e3779b97f4a7c15);
    return number == 0 ? 0 : mixed >> (64 - TAG_BITS) | 1;
}

void endpoints_report_pack(struct cs_buffer *out, const struct endpoints_report *report)
{
    CHECK(report->member_count <= PAXOS_MEMBERS_MAX);
    uint32_t optional_count = report->is_restored ? 2 : report->process_tag != 0 ? 1 : 0;
    writer_put_array(out, REPORT_FIELDS + optional_count);
    writer_put_u64(out, report->cluster);
    writer_put_u64(out, report->generation);
    writer_put_u64(out, report->is_ready);
    writer_put_array(out, report->member_count);
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct member_ports *member = &report->members[i];
        bool has_inner = member->inner.bytes > 0;
        writer_put_array(out, MEMBER_FIELDS + (member->is_silent ? 2
                                               : has_inner       ? 1
                                                                 : 0));
        writer_put_bytes(out, member->client);
        writer_put_bytes(out, member->secure);
        if (has_inner || member->is_silent) {
            writer_put_bytes(out, has_inner ? member->inner : member->client);
        }
        if (member->is_silent) {
            writer_put_u64(out, 1);
        }
    }
    if (optional_count > 0) {
        writer_put_u64(out, report->process_tag);
    }
    if (report->is_restored) {
        writer_put_u64(out, 1);
    }
}

static void skip_fields(struct reader *reader, uint32_t count, uint32_t known_count)
{
    for (uint32_t i = known_count; i < count; i++) {
        reader_skip(reader);
    }
}

bool endpoints_report_unpack(struct cs_view bytes, struct endpoints_report *out_report)
{
    struct reader reader = reader_over(bytes, false);
    *out_report = (struct endpoints_report){};
    uint32_t fields = reader_take_array(&reader, REPORT_FIELDS, FIELDS_MAX);
    out_report->cluster = reader_take_u64(&reader, UINT64_MAX);
    out_report->generation = reader_take_u64(&reader, UINT64_MAX);
    out_report->is_ready = reader_take_u64(&reader, 1) == 1;
    out_report->member_count = reader_take_array(&reader, 0, PAXOS_MEMBERS_MAX);
    for (uint32_t i = 0; i < out_report->member_count; i++) {
        uint32_t member_fields = reader_take_array(&reader, MEMBER_FIELDS, FIELDS_MAX);
        out_report->members[i].client = reader_take_bytes(&reader, SIZE_MAX);
        out_report->members[i].secure = reader_take_bytes(&reader, SIZE_MAX);
        struct reader optional = reader; // a field of another type counts as absent
        if (member_fields > MEMBER_FIELDS) {
            out_report->members[i].inner = reader_take_bytes(&optional, SIZE_MAX);
        }
        out_report->members[i].is_silent =
            member_fields > MEMBER_FIELDS + 1 && reader_take_u64(&optional, 1) == 1;
        skip_fields(&reader, member_fields, MEMBER_FIELDS);
    }
    struct reader last = reader; // likewise
    if (fields > REPORT_FIELDS) {
        out_report->process_tag = reader_take_u64(&last, UINT64_MAX);
    }
    out_report->is_restored =
        fields > REPORT_FIELDS + 1 && reader_take_u64(&last, 1) == 1;
    skip_fields(&reader, fields, REPORT_FIELDS);
    return reader_end(&reader);
}
