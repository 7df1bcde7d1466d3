/*
 * cluster.c - a cluster report as bytes. Only fronts of the same process read it.
 *
 *   report  99 leader decided applied state_bytes state_bytes_max is_full problems
 *              compaction_mark [member...]
 *   member  99 id name peer url is_learner is_reserved is_unstarted peer_urls client_urls
 */
#include "protocol/wire/cluster.h"

#include "base/check.h"
#include "base/digest.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum { REPORT_FIELDS = 9, MEMBER_FIELDS = 9 };

uint64_t cluster_member_id(struct cs_view name)
{
    return digest_64(name.data, name.bytes, 0) >> 1 | 1;
}

void cluster_report_pack(struct cs_buffer *out, const struct cluster_report *report)
{
    CHECK(report->member_count <= CLUSTER_MEMBERS_MAX);
    writer_put_array(out, REPORT_FIELDS);
    writer_put_bytes(out, report->leader);
    writer_put_u64(out, report->decided);
    writer_put_u64(out, report->applied);
    writer_put_u64(out, report->state_bytes);
    writer_put_u64(out, report->state_bytes_max);
    writer_put_u64(out, report->is_full);
    writer_put_u64(out, report->problems);
    writer_put_u64(out, report->compaction_mark);
    writer_put_array(out, report->member_count);
    for (uint32_t i = 0; i < report->member_count; i++) {
        const struct cluster_member *member = &report->members[i];
        writer_put_array(out, MEMBER_FIELDS);
        writer_put_u64(out, member->id);
        writer_put_bytes(out, member->name);
        writer_put_bytes(out, member->peer);
        writer_put_bytes(out, member->url);
        writer_put_u64(out, member->is_learner);
        writer_put_u64(out, member->is_reserved);
        writer_put_u64(out, member->is_unstarted);
        writer_put_bytes(out, member->peer_urls);
        writer_put_bytes(out, member->client_urls);
    }
}

bool cluster_report_unpack(struct cs_view bytes, struct cluster_report *out_report)
{
    struct reader reader = reader_over(bytes, true);
    *out_report = (struct cluster_report){};
    (void)reader_take_array(&reader, REPORT_FIELDS, REPORT_FIELDS);
    out_report->leader = reader_take_bytes(&reader, SIZE_MAX);
    out_report->decided = reader_take_u64(&reader, UINT64_MAX);
    out_report->applied = reader_take_u64(&reader, UINT64_MAX);
    out_report->state_bytes = reader_take_u64(&reader, UINT64_MAX);
    out_report->state_bytes_max = reader_take_u64(&reader, UINT64_MAX);
    out_report->is_full = reader_take_u64(&reader, 1) == 1;
    out_report->problems = (uint32_t)reader_take_u64(&reader, PROBLEMS_ALL);
    out_report->compaction_mark = reader_take_u64(&reader, UINT64_MAX);
    out_report->member_count = reader_take_array(&reader, 0, CLUSTER_MEMBERS_MAX);
    for (uint32_t i = 0; i < out_report->member_count; i++) {
        struct cluster_member *member = &out_report->members[i];
        (void)reader_take_array(&reader, MEMBER_FIELDS, MEMBER_FIELDS);
        member->id = reader_take_u64(&reader, UINT64_MAX);
        member->name = reader_take_bytes(&reader, SIZE_MAX);
        member->peer = reader_take_bytes(&reader, SIZE_MAX);
        member->url = reader_take_bytes(&reader, SIZE_MAX);
        member->is_learner = reader_take_u64(&reader, 1) == 1;
        member->is_reserved = reader_take_u64(&reader, 1) == 1;
        member->is_unstarted = reader_take_u64(&reader, 1) == 1;
        member->peer_urls = reader_take_bytes(&reader, SIZE_MAX);
        member->client_urls = reader_take_bytes(&reader, SIZE_MAX);
    }
    return reader_end(&reader);
}
