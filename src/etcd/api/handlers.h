/*
 * handlers.h - the handlers (call.h) that the table of methods names.
 *
 * Thread: any; they are constant.
 */
#ifndef CONSENS_ETCD_API_HANDLERS_H
#define CONSENS_ETCD_API_HANDLERS_H

#include "etcd/api/call.h"

// methods.c. The rows of one method are adjacent.
extern const struct etcd_method ETCD_METHODS[];
extern const size_t ETCD_METHOD_COUNT;

// kv.c
extern const struct etcd_handler etcd_range_handler;
extern const struct etcd_handler etcd_put_handler;
extern const struct etcd_handler etcd_delete_handler;
extern const struct etcd_handler etcd_compact_handler;
// txn.c
extern const struct etcd_handler etcd_txn_handler;
// lease.c
extern const struct etcd_handler etcd_grant_handler;
extern const struct etcd_handler etcd_revoke_handler;
extern const struct etcd_handler etcd_keep_alive_handler;
extern const struct etcd_handler etcd_time_to_live_handler;
extern const struct etcd_handler etcd_leases_handler;
// cluster.c
extern const struct etcd_handler etcd_members_handler;
extern const struct etcd_handler etcd_member_add_handler;
extern const struct etcd_handler etcd_member_update_handler;
extern const struct etcd_handler etcd_member_change_handler; // action: enum op
extern const struct etcd_handler etcd_status_handler;
extern const struct etcd_handler etcd_alarm_handler;
extern const struct etcd_handler etcd_defragment_handler;
extern const struct etcd_handler etcd_move_leader_handler;
// hash.c
extern const struct etcd_handler etcd_hash_handler; // also HashKV
// health.c
extern const struct etcd_handler etcd_health_handler;
extern const struct etcd_handler etcd_health_list_handler;
extern const struct etcd_handler etcd_health_watch_handler;
// snapshot.c
extern const struct etcd_handler etcd_snapshot_handler;
// auth.c
extern const struct etcd_handler etcd_authenticate_handler;
extern const struct etcd_handler etcd_auth_status_handler;
// accounts.c
extern const struct etcd_handler etcd_user_add_handler;
extern const struct etcd_handler etcd_user_password_handler;
extern const struct etcd_handler etcd_role_grant_handler;
extern const struct etcd_handler etcd_auth_change_handler; // action: enum auth_action
extern const struct etcd_handler etcd_auth_read_handler;   // action: enum auth_query
// watch.c
extern const struct etcd_handler etcd_watch_handler;
// lock.c
extern const struct etcd_handler etcd_lock_handler; // also Campaign
// election.c
extern const struct etcd_handler etcd_unlock_handler;
extern const struct etcd_handler etcd_proclaim_handler;
extern const struct etcd_handler etcd_resign_handler;
extern const struct etcd_handler etcd_leader_handler; // also Observe

#endif
