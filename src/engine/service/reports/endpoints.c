#include "engine/service/reports/endpoints.h"

#include "engine/kv/etcd.h"
#include "engine/paxos/member.h"
#include "engine/replica/origin.h"
#include "engine/service/members/member_set.h"
#include "engine/service/reports/health.h"
#include "protocol/wire/announcement.h"
#include "protocol/wire/endpoints.h"

/* A node that lacks the log would only refuse requests, so it does not claim to be a member. */
uint64_t endpoints_cluster_of(const struct replica *replica)
{
    const struct paxos_config *config = paxos_config_of(replica_core(replica));
    bool can_serve = config->is_joining == 0 && replica_has_state(replica) &&
                     !replica_is_receiving(replica);
    return can_serve ? config->cluster_id.high : 0;
}

void endpoints_write_report(const struct replica *replica,
                            uint64_t process_tag,
                            struct cs_buffer *out)
{
    struct endpoints_report report = {
        .cluster = endpoints_cluster_of(replica),
        .process_tag = process_tag,
        .is_restored = origin_is_restored_cluster(
            paxos_config_of(replica_core(replica))->cluster_id),
        .generation = paxos_latest_of(replica_core(replica))->generation,
        .is_ready = health_is_ready(replica),
    };
    uint32_t own = replica_settings_of(replica)->core.member_index;
    uint32_t heard = paxos_answering_of(replica_core(replica), own) | 1u << own;
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        const struct member_info *info = replica_member_info(replica, member);
        struct cs_view announced =
            kv_url_of(replica_state(replica), view_of_text(info->name));
        report.members[report.member_count++] =
            (struct member_ports){.client = view_of_text(info->client),
                                  .secure = view_of_text(info->secure),
                                  .inner = announcement_unpack(announced).inner_client,
                                  .is_silent = !mask_has(heard, member)};
    }
    endpoints_report_pack(out, &report);
}
