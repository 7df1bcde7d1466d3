#include "engine/service/announcer.h"

#include "engine/kv/etcd.h"
#include "engine/kv/store/urls.h"
#include "engine/service/members/unavailability.h"
#include "protocol/wire/announcement.h"

static struct cs_view find_stored(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    return kv_url_of(replica_state(replica), view_of_text(replica_own_name(replica)));
}

bool announcer_has_url(const struct announcer *announcer)
{
    return view_compare(announcement_unpack(find_stored(announcer)).etcd,
                        view_of_text(announcer->settings->etcd_url)) == 0;
}

static struct cs_view pack(const struct announcer *announcer, uint8_t out[URL_BYTES_MAX])
{
    const struct service_settings *settings = announcer->settings;
    const struct announcement own = {.etcd = view_of_text(settings->etcd_url),
                                     .inner_etcd = view_of_text(settings->inner_etcd_url),
                                     .inner_client =
                                         view_of_text(settings->inner_client)};
    return view_of(out, announcement_pack(&own, out, URL_BYTES_MAX));
}

/* A learner may be a second process under a member's name, so it leaves the entry alone. */
static bool wants_to_announce(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    uint8_t value[URL_BYTES_MAX];
    return view_compare(find_stored(announcer), pack(announcer, value)) != 0 &&
           unavailability_find(replica, OBSTACLE_STOPPING | OBSTACLE_LEARNER |
                                            OBSTACLE_NO_STATE | OBSTACLE_RECEIVING |
                                            OBSTACLE_NO_LEADER) == 0;
}

/* The outcome is ignored: the state shows whether another attempt is needed. */
static void announce(struct announcer *announcer)
{
    uint8_t value[URL_BYTES_MAX];
    const struct request request = {
        .command.op = {.number = OP_ANNOUNCE,
                       .key = view_of_text(replica_own_name(announcer->replica)),
                       .value = pack(announcer, value)},
        .timeout_ms = ANNOUNCER_RETRY_MS,
    };
    announcer->retry_ms = replica_now_ms(announcer->replica) + ANNOUNCER_RETRY_MS;
    (void)write_path_add(announcer->writes, REQUESTER_NODE, &request);
}

void announcer_flush(struct announcer *announcer)
{
    if (replica_now_ms(announcer->replica) >= announcer->retry_ms &&
        wants_to_announce(announcer)) {
        announce(announcer);
    }
}

uint64_t announcer_next_ms(const struct announcer *announcer)
{
    uint64_t now_ms = replica_now_ms(announcer->replica);
    uint64_t next_ms = wants_to_announce(announcer) ? announcer->retry_ms : UINT64_MAX;
    return next_ms > now_ms ? next_ms : now_ms;
}
