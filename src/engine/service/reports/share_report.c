#include "engine/service/reports/share_report.h"

#include "base/limits.h"
#include "base/plural.h"
#include "engine/kv/state.h"
#include "engine/replica/store_shares.h"
#include "protocol/wire/exposition.h"

#include <stdio.h>

enum {
    LISTED_MAX = 32,
    NEAR_QUOTA_PART =
        5, // a team with less than this part of its quota left is listed first
    MEBIBYTE = 1048576,
};

struct listed {
    struct kv_team team;
    uint64_t quota_bytes; // 0: none
};

struct ranking {
    uint32_t count;
    struct listed rows[LISTED_MAX + 1]; // the largest first
};

static bool is_near_quota(const struct listed *row)
{
    return row->quota_bytes > 0 &&
           row->team.bytes > row->quota_bytes - row->quota_bytes / NEAR_QUOTA_PART;
}

/* Drops the smallest team. One near its quota stays, unless it displaces the larger half. */
static void drop_one(struct ranking *ranking)
{
    uint32_t at = LISTED_MAX;
    while (at >= LISTED_MAX / 2 && is_near_quota(&ranking->rows[at])) {
        at--;
    }
    at = at >= LISTED_MAX / 2 ? at : LISTED_MAX;
    memmove(&ranking->rows[at], &ranking->rows[at + 1],
            (LISTED_MAX - at) * sizeof *ranking->rows);
    ranking->count--;
}

static struct ranking list_teams(const struct kv *kv)
{
    struct ranking ranking = {};
    for (struct kv_team team = {}; kv_team_after(kv, team.name, &team);) {
        const struct user *user = kv_user_by_name(kv, team.name);
        uint32_t at = ranking.count++;
        for (; at > 0 && ranking.rows[at - 1].team.bytes < team.bytes; at--) {
            ranking.rows[at] = ranking.rows[at - 1];
        }
        ranking.rows[at] = (struct listed){team, user != nullptr ? user->quota_bytes : 0};
        if (ranking.count > LISTED_MAX) {
            drop_one(&ranking);
        }
    }
    return ranking;
}

void share_report_write_status(const struct replica *replica, struct json *json)
{
    const struct ranking ranking = list_teams(replica_state(replica));
    const uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    if (ranking.count == 0) {
        return;
    }
    if (replica_shares(replica)->is_shared && bytes_max != UINT64_MAX) {
        json_put_u64(json, "reserve_bytes",
                     bytes_max - store_shares_reserve_start(bytes_max));
    }
    json_open_array(json, "shares");
    for (const struct listed *row = ranking.rows; row < ranking.rows + ranking.count;
         row++) {
        json_open_object(json, nullptr);
        json_put_string(json, "user", row->team.name);
        json_put_u64(json, "keys", row->team.key_count);
        json_put_u64(json, "bytes", row->team.bytes);
        json_put_u64_or_null(json, "quota_bytes", row->quota_bytes > 0, row->quota_bytes);
        json_close_object(json);
    }
    json_close_array(json);
}

static void add_sample(struct metric *metric, const struct listed *row, uint64_t value)
{
    char name[LIMIT_ACCOUNT_NAME_BYTES + 1];
    (void)snprintf(name, sizeof name, "%.*s", (int)row->team.name.bytes,
                   (const char *)row->team.name.data);
    metric_add(metric, (struct metric_label[]){{"user", name}, {}}, value);
}

void share_report_write_metrics(const struct kv *kv, struct cs_buffer *out)
{
    const struct ranking ranking = list_teams(kv);
    struct metric bytes = metric_of(
        out, "gauge", "consens_user_bytes",
        "The part of consens_state_bytes that a user and its children wrote last.");
    struct metric quota = metric_of(out, "gauge", "consens_user_quota_bytes",
                                    "Quota for consens_user_bytes, if the user has one.");
    for (uint32_t i = 0; i < ranking.count; i++) {
        add_sample(&bytes, &ranking.rows[i], ranking.rows[i].team.bytes);
    }
    for (uint32_t i = 0; i < ranking.count; i++) {
        if (ranking.rows[i].quota_bytes > 0) {
            add_sample(&quota, &ranking.rows[i], ranking.rows[i].quota_bytes);
        }
    }
}

void share_report_add_fillers(const struct replica *replica, struct error *out)
{
    const struct kv *kv = replica_state(replica);
    const struct kv_team largest = list_teams(kv).rows[0].team;
    const struct kv_team grower = store_shares_find_grower(replica_shares(replica), kv);
    if (kv->items.leases.count > 0) {
        error_add(out, ". The data includes %s of etcd's API, which take %.1f MiB",
                  plural_of(kv->items.leases.count, "lease").text,
                  (double)(kv->items.leases.count * LEASE_BYTES) / (double)MEBIBYTE);
    }
    if (largest.bytes == 0) {
        return;
    }
    error_add(out, ". The user %.*s holds the most, %.1f MiB", (int)largest.name.bytes,
              (const char *)largest.name.data, (double)largest.bytes / (double)MEBIBYTE);
    if (grower.bytes > 0 && view_compare(grower.name, largest.name) != 0) {
        error_add(out, ", but %.*s has lately added the most, %.1f MiB",
                  (int)grower.name.bytes, (const char *)grower.name.data,
                  (double)grower.bytes / (double)MEBIBYTE);
    }
}
