#include "service/members/readmission.h"

#include "paxos/member.h"
#include "wal/fields.h"

static const char *reason_of(const struct replica *replica)
{
    if (!replica_view(replica)->is_switched) {
        return "No member responds. Start the members, or check their addresses and the "
               "secret";
    }
    switch (paxos_standing_of(replica_core(replica)).obstacle) {
    case PAXOS_OBSTACLE_NO_LEADER:
        return "The cluster has no leader. It goes on once a majority of the voters run";
    case PAXOS_OBSTACLE_FULL:
        return "The cluster has the maximum number of members. Remove one";
    case PAXOS_OBSTACLE_NAME:
        return "A running member has its name. Stop one of the two";
    case PAXOS_OBSTACLE_UNREACHED:
        return "The leader has not reached it yet. If that lasts, check this node's peer "
               "address and the firewall";
    default:
        return "The leader is about to admit it";
    }
}

bool readmission_add(const struct replica *replica, struct error *out)
{
    const struct rejoin *returning = replica_rejoin(replica);
    if (!returning->is_applying) {
        return false;
    }
    struct paxos_id foreign = rejoin_foreign(returning, replica_now_ms(replica));
    error_add(out,
              "%s was removed from its cluster, and keeps its old data until it is "
              "admitted again (server/rejoin). ",
              replica_own_name(replica));
    if (id_is_none(foreign)) {
        error_add(out, "%s", reason_of(replica));
        return true;
    }
    error_add(out, "Another cluster responds at the members' addresses: its id is ");
    error_add(out, "%s, not %s", field_format_id(foreign).text,
              field_format_id(returning->former).text);
    error_add(out, ". Save this node's data with consens recover FILE. To join that "
                   "cluster without it, start with --join on an empty directory");
    return true;
}
