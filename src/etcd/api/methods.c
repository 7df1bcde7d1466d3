/*
 * methods.c - the table of all methods of etcd's v3 API, whether they are offered or not.
 */
#include "etcd/api/handlers.h"
#include "protocol/api/accounts.h"

#define KV          "/etcdserverpb.KV/"
#define LEASE       "/etcdserverpb.Lease/"
#define CLUSTER     "/etcdserverpb.Cluster/"
#define MAINTENANCE "/etcdserverpb.Maintenance/"
#define AUTH        "/etcdserverpb.Auth/"
#define HEALTH      "/grpc.health.v1.Health/"
#define LOCK        "/v3lockpb.Lock/"
#define ELECTION    "/v3electionpb.Election/"

#define METHOD(grpc, json, type, name)                                                   \
    .grpc_path = (grpc), .json_path = (json), .request = &pb__##type##__descriptor,      \
    .handler = &etcd_##name##_handler
#define REFUSED(grpc, json, text)                                                        \
    .grpc_path = (grpc), .json_path = (json), .request = &pb__empty__descriptor,         \
    .advice = (text)

static const char JOINING[] =
    "a new node adds itself. Start it with `consens server --join=URL`, where URL is the "
    "HTTP address of any member";
static const char MOVING[] =
    "a node tells the others its addresses. Restart it with the new ones";

// A method with two JSON paths has two rows. The frequent methods come first.
// clang-format off
const struct etcd_method ETCD_METHODS[] = {
    {METHOD(KV "Put", "/kv/put", put_request, put), .borrows_put = true},
    {METHOD(KV "Range", "/kv/range", range_request, range)},
    {METHOD(KV "Txn", "/kv/txn", txn_request, txn)},
    {METHOD(KV "DeleteRange", "/kv/deleterange", delete_request, delete)},
    {METHOD(KV "Compact", "/kv/compaction", compact_request, compact)},
    {METHOD(KV "RangeStream", nullptr, range_request, range), .gives_stream = true},
    {METHOD(LEASE "LeaseGrant", "/lease/grant", grant_request, grant)},
    {METHOD(LEASE "LeaseKeepAlive", "/lease/keepalive", lease, keep_alive),
     .takes_stream = true, .gives_stream = true},
    {METHOD(LEASE "LeaseRevoke", "/lease/revoke", lease, revoke)},
    {METHOD(LEASE "LeaseRevoke", "/kv/lease/revoke", lease, revoke)},
    {METHOD(LEASE "LeaseTimeToLive", "/lease/timetolive", time_to_live_request,
            time_to_live)},
    {METHOD(LEASE "LeaseTimeToLive", "/kv/lease/timetolive", time_to_live_request,
            time_to_live)},
    {METHOD(LEASE "LeaseLeases", "/lease/leases", empty, leases)},
    {METHOD(LEASE "LeaseLeases", "/kv/lease/leases", empty, leases)},
    {METHOD(CLUSTER "MemberList", "/cluster/member/list", member_list_request, members),
     .is_public = true},
    {METHOD(CLUSTER "MemberAdd", "/cluster/member/add", member_add_request, member_add),
     .needs_root = true, .advice = JOINING},
    {METHOD(CLUSTER "MemberUpdate", "/cluster/member/update", member_update_request,
            member_update), .needs_root = true, .advice = MOVING},
    {METHOD(CLUSTER "MemberRemove", "/cluster/member/remove", member_request,
            member_change), .action = OP_MEMBER_REMOVE, .needs_root = true},
    {METHOD(CLUSTER "MemberPromote", "/cluster/member/promote", member_request,
            member_change), .action = OP_MEMBER_PROMOTE, .needs_root = true},
    {METHOD(MAINTENANCE "Status", "/maintenance/status", empty, status),
     .is_public = true},
    {METHOD(MAINTENANCE "Alarm", "/maintenance/alarm", alarm_request, alarm)},
    {METHOD(MAINTENANCE "Defragment", "/maintenance/defragment", empty, defragment),
     .needs_root = true},
    {METHOD(MAINTENANCE "MoveLeader", "/maintenance/transfer-leadership",
            move_leader_request, move_leader), .needs_root = true},
    {METHOD(MAINTENANCE "Hash", "/maintenance/hash", empty, hash)},
    {METHOD(MAINTENANCE "HashKV", "/maintenance/hashkv", hash_kv_request, hash)},
    {METHOD(HEALTH "Check", nullptr, health_request, health), .is_public = true},
    {METHOD(HEALTH "List", nullptr, empty, health_list), .is_public = true},
    {METHOD(HEALTH "Watch", nullptr, health_request, health_watch), .is_public = true,
     .gives_stream = true},
    {METHOD(AUTH "Authenticate", "/auth/authenticate", authenticate_request,
            authenticate), .is_public = true},
    {METHOD(AUTH "AuthStatus", "/auth/status", empty, auth_status), .is_public = true},
    {METHOD(AUTH "AuthEnable", "/auth/enable", empty, auth_change),
     .action = AUTH_ENABLE},
    {METHOD(AUTH "AuthDisable", "/auth/disable", empty, auth_change),
     .action = AUTH_DISABLE},
    {METHOD(AUTH "UserAdd", "/auth/user/add", user_add_request, user_add)},
    {METHOD(AUTH "UserGet", "/auth/user/get", name_request, auth_read),
     .action = AUTH_GET_USER},
    {METHOD(AUTH "UserList", "/auth/user/list", empty, auth_read),
     .action = AUTH_LIST_USERS},
    {METHOD(AUTH "UserDelete", "/auth/user/delete", name_request, auth_change),
     .action = AUTH_USER_DELETE},
    {METHOD(AUTH "UserChangePassword", "/auth/user/changepw",
            password_request, user_password)},
    {METHOD(AUTH "UserGrantRole", "/auth/user/grant", grant_role_request, auth_change),
     .action = AUTH_USER_GRANT},
    {METHOD(AUTH "UserRevokeRole", "/auth/user/revoke",
            revoke_role_request, auth_change), .action = AUTH_USER_REVOKE},
    {METHOD(AUTH "RoleAdd", "/auth/role/add", name_request, auth_change),
     .action = AUTH_ROLE_ADD},
    {METHOD(AUTH "RoleGet", "/auth/role/get", role_request, auth_read),
     .action = AUTH_GET_ROLE},
    {METHOD(AUTH "RoleList", "/auth/role/list", empty, auth_read),
     .action = AUTH_LIST_ROLES},
    {METHOD(AUTH "RoleDelete", "/auth/role/delete", role_request, auth_change),
     .action = AUTH_ROLE_DELETE},
    {METHOD(AUTH "RoleGrantPermission", "/auth/role/grant",
            grant_permission_request, role_grant)},
    {METHOD(AUTH "RoleRevokePermission", "/auth/role/revoke",
            revoke_permission_request, auth_change), .action = AUTH_ROLE_REVOKE},

    {METHOD("/etcdserverpb.Watch/Watch", "/watch", watch_request, watch),
     .takes_stream = true, .gives_stream = true, .is_lasting = true},
    {METHOD(LOCK "Lock", "/lock/lock", lock_request, lock), .is_lasting = true},
    {METHOD(LOCK "Unlock", "/lock/unlock", unlock_request, unlock)},
    {METHOD(ELECTION "Campaign", "/election/campaign", campaign_request, lock),
     .is_lasting = true},
    {METHOD(ELECTION "Proclaim", "/election/proclaim", proclaim_request, proclaim)},
    {METHOD(ELECTION "Leader", "/election/leader", leader_request, leader)},
    {METHOD(ELECTION "Observe", "/election/observe", leader_request, leader),
     .gives_stream = true, .is_lasting = true},
    {METHOD(ELECTION "Resign", "/election/resign", resign_request, resign)},
    {METHOD(MAINTENANCE "Snapshot", "/maintenance/snapshot", empty, snapshot),
     .gives_stream = true, .is_lasting = true},

    {REFUSED(MAINTENANCE "Downgrade", "/maintenance/downgrade",
             "it concerns releases of etcd; `consens export` saves the keys")},
};
// clang-format on

const size_t ETCD_METHOD_COUNT = sizeof ETCD_METHODS / sizeof ETCD_METHODS[0];

const struct etcd_method *etcd_method_of_grpc(struct cs_view path)
{
    for (size_t i = 0; i < ETCD_METHOD_COUNT; i++) {
        if (view_is_text(path, ETCD_METHODS[i].grpc_path)) {
            return &ETCD_METHODS[i];
        }
    }
    return nullptr;
}

const struct etcd_method *etcd_method_of_json(struct cs_view path)
{
    const uint8_t *slash =
        path.bytes > 1 ? memchr(path.data + 1, '/', path.bytes - 1) : nullptr;
    if (slash == nullptr) {
        return nullptr;
    }
    struct cs_view version = view_of(path.data, (size_t)(slash - path.data));
    struct cs_view rest = view_of(slash, path.bytes - version.bytes);
    if (!view_is_text(version, "/v3") && !view_is_text(version, "/v3beta") &&
        !view_is_text(version, "/v3alpha")) {
        return nullptr;
    }
    for (size_t i = 0; i < ETCD_METHOD_COUNT; i++) {
        if (ETCD_METHODS[i].json_path != nullptr &&
            view_is_text(rest, ETCD_METHODS[i].json_path)) {
            return &ETCD_METHODS[i];
        }
    }
    return nullptr;
}
