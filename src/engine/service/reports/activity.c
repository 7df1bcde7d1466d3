#include "engine/service/reports/activity.h"

#include "engine/replica/inspect.h"
#include "engine/service/members/member_set.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/process_metrics.h"
#include "protocol/wire/traffic.h"

void activity_fini(struct activity *activity)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        buffer_fini(&activity->kept[member].json);
    }
}

/* ---- this node's sample ---- */

static void write_requests(const struct traffic *traffic, struct json *json)
{
    const struct traffic_sum sum =
        traffic != nullptr ? traffic_sum_of(traffic) : (struct traffic_sum){};
    json_put_u64(json, "reads", sum.reads);
    json_put_u64(json, "writes", sum.writes);
    json_put_u64(json, "transactions", sum.transactions);
    json_put_u64(json, "refused", sum.refused);
    json_put_u64(json, "unknown", sum.unknown);
    timings_write_counts(&sum.timings, "latencies", json);
}

static void write_sizes(const struct replica *replica, struct json *json)
{
    const struct replica_storage storage = replica_storage_of(replica);
    bool is_measured = storage.capacity_bytes != 0;
    uint64_t resident_bytes = process_memory_now().resident_bytes;
    json_put_u64_or_null(json, "resident_bytes", resident_bytes != 0, resident_bytes);
    json_put_u64(json, "data_bytes", kv_bytes(replica_state(replica)));
    json_put_u64_or_null(json, "disk_used_bytes", is_measured, storage.used_bytes);
    json_put_u64_or_null(json, "disk_free_bytes", is_measured, storage.free_bytes);
    json_put_u64_or_null(json, "log_bytes", is_measured, storage.log_file_bytes);
    json_put_u64(json, "snapshot_bytes", storage.snapshot_bytes);
}

static void keep(struct activity *activity, uint32_t member, struct cs_view sample)
{
    struct kept_sample *kept = &activity->kept[member];
    kept->json.bytes = 0;
    buffer_append(&kept->json, sample.data, sample.bytes);
    kept->arrival_ms = replica_now_ms(activity->replica);
}

bool activity_is_due(const struct activity *activity)
{
    return replica_now_ms(activity->replica) >= activity->due_ms;
}

void activity_share(struct activity *activity,
                    const struct overview *overview,
                    struct cs_view warnings,
                    uint64_t note_id)
{
    struct replica *replica = activity->replica;
    const struct paxos_settings *core = &replica_settings_of(replica)->core;
    struct cs_buffer sample = {};
    struct json json = json_over(&sample);
    json_open_object(&json, nullptr);
    json_put_u64(&json, "boot", core->boot);
    json_put_u64(&json, "clock_ms", replica_now_ms(replica));
    write_requests(activity->settings->traffic, &json);
    timings_write_counts(&replica_stats_of(replica)->syncs, "syncs", &json);
    timings_write_bounds("bounds_us", &json);
    write_sizes(replica, &json);
    (void)overview_write_warnings(overview, warnings, activity->settings->glossary,
                                  &json);
    json_close_object(&json);

    struct peer_note note = {.id = note_id,
                             .is_answer = true,
                             .body = view_of_buffer(&sample)};
    MEMBER_SET_FOREACH(member, replica_view(replica)->heard_mask)
    {
        note.member_index = member;
        (void)replica_send_note(replica, &note);
    }
    keep(activity, core->member_index, note.body);
    activity->due_ms = replica_now_ms(replica) + ACTIVITY_EVERY_MS;
    buffer_fini(&sample);
}

/* ---- the samples of all ---- */

/* A sample enters the response as it is, so a malformed one would spoil the others. */
void activity_receive(struct activity *activity, const struct peer_note *note)
{
    if (note->body.bytes <= ACTIVITY_BYTES_MAX && in_json_is_object(note->body)) {
        keep(activity, note->member_index, note->body);
    }
}

void activity_write(const struct activity *activity,
                    const struct overview *overview,
                    struct cs_buffer *out)
{
    const struct replica *replica = activity->replica;
    struct json json = json_open_line(out);
    json_open_array(&json, "members");
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        const struct kept_sample *kept = &activity->kept[member];
        uint64_t age_ms = replica_now_ms(replica) - kept->arrival_ms;
        json_open_object(&json, nullptr);
        json_put_text(&json, "name", replica_name(replica, member));
        if (mask_has(overview->known, member) && kept->json.bytes > 0 &&
            age_ms < ACTIVITY_STALE_MS) {
            json_put_u64(&json, "age_ms", age_ms);
            json_put_raw(&json, "sample", view_of_buffer(&kept->json));
        }
        json_close_object(&json);
    }
    json_close_array(&json);
    json_close_line(&json);
}
