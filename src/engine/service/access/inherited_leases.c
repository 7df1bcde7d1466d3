#include "engine/service/access/inherited_leases.h"

#include "engine/kv/etcd.h"
#include "engine/replica/inspect.h"
#include "engine/replica/origin.h"
#include "engine/service/access/callers.h"

static bool note_revision(void *context, const struct kv_item *item)
{
    *(uint64_t *)context = item->modified_revision;
    return false;
}

/* Attaching a key is a write, so a key that is as old as the takeover has a lease of etcd. */
bool inherited_leases_allow(const struct replica *replica, const struct request *request)
{
    const struct kv *kv = replica_state(replica);
    const struct paxos_id origin = replica_settings_of(replica)->core.origin;
    // The origin has only 32 bits of the takeover's revision.
    if (request->command.op.number != OP_LEASE_RENEW ||
        !caller_has_login(&request->caller) || request->caller.credential.bytes > 0 ||
        !origin_is_takeover(origin) || kv_revision(kv) > UINT32_MAX) {
        return false;
    }
    uint64_t written = UINT64_MAX;
    kv_walk_lease(kv, request->command.op.lease, view_of(nullptr, 0), note_revision,
                  &written);
    return written <= origin_revision_near(origin, 0);
}
