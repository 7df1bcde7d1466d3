# What etcd's users alert on, for metrics.sh, with windows of seconds instead of minutes.
groups:
  - name: test
    rules:
      - alert: Leaderless
        expr: etcd_server_has_leader < 1
      - alert: MinorityUp
        expr: 2 * sum(up{job=~"etcd.*"}) <= count(up{job=~"etcd.*"})
      - alert: PeerUnreachable
        expr: sum by (To) (rate(etcd_network_peer_sent_failures_total[2s])) > 0.01
      - alert: NewLeader
        expr: increase(etcd_server_leader_changes_seen_total[1m]) > 0
      - alert: CallsFail
        expr: >
          sum by (instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{
            grpc_code=~"DataLoss|DeadlineExceeded|FailedPrecondition|Internal|ResourceExhausted|Unavailable|Unknown"}[1m]))
          > 0.01 * sum by (instance, grpc_service, grpc_method) (rate(grpc_server_handled_total[1m]))
      - alert: WritesFail
        expr: increase(etcd_server_proposals_failed_total[1m]) > 0
      - alert: NearQuota
        expr: etcd_mvcc_db_total_size_in_bytes > 0.95 * etcd_server_quota_backend_bytes
      - alert: Fragmented
        expr: 2 * etcd_mvcc_db_total_size_in_use_in_bytes < etcd_mvcc_db_total_size_in_bytes
      # A busy test machine may be slow, so these only show that the quantiles exist.
      - record: p99:call
        expr: histogram_quantile(0.99, sum by (le) (rate(grpc_server_handling_seconds_bucket{grpc_type="unary"}[1m]))) > 0
      - record: p99:peer
        expr: histogram_quantile(0.99, sum by (le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[1m]))) > 0
      - record: p99:sync
        expr: histogram_quantile(0.99, sum by (le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[1m]))) > 0
