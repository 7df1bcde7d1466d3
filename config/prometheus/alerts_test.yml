# Tests of the alert rules: promtool test rules alerts_test.yml
#
# Each test has a node or cluster that must alert beside similar ones that must not, and lists all alerts that fire.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node that stays down alerts, but not a restart or another service
    interval: 1m
    input_series:
      - {series: 'up{job="consens-a", instance="n1"}', values: 0+0x15}
      - {series: 'up{job="consens-a", instance="n2"}', values: 1+0x13 0 0}
      - {series: 'up{job="consens-a", instance="n3"}', values: 1+0x15}
      - {series: 'up{job="web", instance="w1"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensNodeDown", job="consens-a", instance="n1"}', value: 1}

  - name: a node that stays unready alerts, but not one that catches up briefly
    interval: 1m
    input_series:
      - {series: 'consens_ready{job="consens-a", instance="n1"}', values: 0+0x15}
      - {series: 'consens_ready{job="consens-a", instance="n2"}', values: 1+0x12 0 0 0}
      - {series: 'consens_ready{job="consens-a", instance="n3"}', values: 1+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensNodeNotReady", job="consens-a", instance="n1"}', value: 1}

  - name: the leader of another cluster does not hide that one has none
    interval: 1m
    input_series:
      - {series: 'consens_ready{job="consens", instance="n1", cluster="east"}', values: 1+0x12 0 0 0}
      - {series: 'consens_ready{job="consens", instance="n2", cluster="west"}', values: 1+0x15}
      - {series: 'consens_ready{job="consens-b", instance="n1"}', values: 1+0x14 0}
      - {series: 'up{job="consens-c", instance="n1"}', values: 1+0x13 0 0}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensNoLeader", job="consens", cluster="east"}', value: 1}
          - {labels: '{alertname="ConsensNoLeader", job="consens-c"}', value: 1}

  - name: a cluster whose targets have all gone alerts, but not one that shrinks or restarts, nor another service
    interval: 1m
    input_series:
      - {series: 'up{namespace="a", job="consens", pod="kv-0"}', values: 1+0x5 stale}
      - {series: 'up{namespace="a", job="consens", pod="kv-1"}', values: 1+0x5 stale}
      - {series: 'up{namespace="b", job="kv", pod="kv-0"}', values: 1+0x5 stale}
      - {series: 'consens_ready{namespace="b", job="kv", pod="kv-0"}', values: 1+0x5 stale}
      - {series: 'up{namespace="c", job="consens", pod="kv-0"}', values: 1+0x120}
      - {series: 'up{namespace="c", job="consens", pod="kv-1"}', values: 1+0x5 stale}
      - {series: 'up{namespace="d", job="consens", pod="kv-0"}', values: 1+0x119 stale}
      - {series: 'up{namespace="e", job="web", pod="web-0"}', values: 1+0x5 stale}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="ConsensNoNodes", namespace="a", job="consens"}', value: 1}
          - {labels: '{alertname="ConsensNoNodes", namespace="b", job="kv"}', value: 1}

  - name: a release of the same name in another namespace hides nothing, whatever the job is called
    interval: 1m
    input_series:
      - {series: 'up{namespace="a", job="kv", pod="kv-0"}', values: 1+0x5 0+0x9}
      - {series: 'consens_ready{namespace="a", job="kv", pod="kv-0"}', values: 1+0x5 stale}
      - {series: 'up{namespace="b", job="kv", pod="kv-0"}', values: 1+0x15}
      - {series: 'consens_ready{namespace="b", job="kv", pod="kv-0"}', values: 1+0x15}
      - {series: 'consens_ready{namespace="c", job="kv", pod="kv-0"}', values: 1+0x12 0 0 0}
      - {series: 'up{namespace="d", job="kv", pod="kv-0"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensNodeDown", namespace="a", job="kv", pod="kv-0"}', value: 1}
          - {labels: '{alertname="ConsensNoLeader", namespace="a", job="kv"}', value: 1}
          - {labels: '{alertname="ConsensNoLeader", namespace="c", job="kv"}', value: 1}

  - name: the leader's count of tolerated failures alerts, unless the cluster has under three voters
    interval: 1m
    input_series:
      - {series: 'consens_is_leader{job="consens-a", instance="n1"}', values: 1+0x15}
      - {series: 'consens_failures_tolerated{job="consens-a", instance="n1"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n1", peer="n2"}', values: 1+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n1", peer="n3"}', values: 1+0x15}
      - {series: 'consens_is_leader{job="consens-b", instance="n1"}', values: 1+0x15}
      - {series: 'consens_failures_tolerated{job="consens-b", instance="n1"}', values: 1+0x15}
      - {series: 'consens_peer_heard{job="consens-b", instance="n1", peer="n2"}', values: 1+0x15}
      - {series: 'consens_peer_heard{job="consens-b", instance="n1", peer="n3"}', values: 1+0x15}
      - {series: 'consens_is_leader{job="consens-c", instance="n1"}', values: 1+0x15}
      - {series: 'consens_failures_tolerated{job="consens-c", instance="n1"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-c", instance="n1", peer="n2"}', values: 1+0x15}
      - {series: 'consens_is_leader{job="consens-d", instance="n1"}', values: 1+0x15}
      - {series: 'consens_failures_tolerated{job="consens-d", instance="n1"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-d", instance="n1", peer="n2"}', values: 1+0x15}
      - {series: 'consens_peer_heard{job="consens-d", instance="n1", peer="n3"}', values: 1+0x15}
      - {series: 'consens_member_info{job="consens-d", instance="n1", member="n1", membership="voter"}', values: 1+0x15}
      - {series: 'consens_is_leader{job="consens-b", instance="n2"}', values: 0+0x15}
      - {series: 'consens_failures_tolerated{job="consens-b", instance="n2"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensNoFailureTolerated", job="consens-a"}', value: 1}

  - name: a failed link, a wrong clock, a member's warning and a brake alert once, whichever nodes report them
    interval: 1m
    input_series:
      - {series: 'consens_link_failed{job="kv", instance="n1", member="n2", peer="n3"}', values: 1+0x15}
      - {series: 'consens_link_failed{job="kv", instance="n2", member="n2", peer="n3"}', values: 1+0x15}
      - {series: 'consens_link_failed{job="kv", instance="n1", member="n1", peer="n3"}', values: 0+0x15}
      - {series: 'consens_member_clock_skew_seconds{job="kv", instance="n1", member="n1"}', values: 60+0x15}
      - {series: 'consens_member_clock_skew_seconds{job="kv", instance="n1", member="n2"}', values: 0+0x15}
      - {series: 'consens_member_clock_skew_seconds{job="kv", instance="n2", member="n1"}', values: 60+0x15}
      - {series: 'consens_member_clock_skew_seconds{job="kv", instance="n2", member="n2"}', values: 60+0x15}
      - {series: 'consens_member_warning{job="kv", instance="n1", member="n3", kind="secret"}', values: 1+0x15}
      - {series: 'consens_brakes{job="kv", instance="n1"}', values: 1+0x15}
      - {series: 'consens_brakes{job="other", instance="n1"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensLinkFailed", job="kv", member="n2", peer="n3"}', value: 1}
          - {labels: '{alertname="ConsensClockOutOfSync", job="kv", member="n1"}', value: 1}
          - {labels: '{alertname="ConsensMemberWarns", job="kv", member="n3", kind="secret"}', value: 1}
          - {labels: '{alertname="ConsensBrakeSet", job="kv"}', value: 1}

  - name: 26 hours without a backup alert, but neither a restart nor a new cluster does
    interval: 5m
    input_series:
      - {series: 'consens_backups_total{job="never", instance="n1"}', values: 0+0x330}
      - {series: 'consens_backups_total{job="stopped", instance="n1"}', values: 1+0x330}
      - {series: 'consens_backup_age_seconds{job="stopped", instance="n1"}', values: 0+300x330}
      - {series: 'consens_backups_total{job="restarted", instance="n1"}', values: 0+0x99 1+0x9 0+0x220}
      - {series: 'consens_backup_age_seconds{job="restarted", instance="n1"}', values: _x100 0+300x9}
      - {series: 'consens_backups_total{job="new", instance="n1"}', values: _x200 0+0x130}
      - {series: 'consens_backup_age_seconds{job="was-hourly", instance="n1"}', values: 1800+0x275 0+300x50}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 25h50m
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 26h10m
        exp_samples:
          - {labels: '{alertname="ConsensBackupMissing", job="never"}', value: 1}
          - {labels: '{alertname="ConsensBackupMissing", job="stopped"}', value: 1}
          - {labels: '{alertname="ConsensBackupLate", job="was-hourly"}', value: 1}

  - name: an unreachable peer alerts once, and not its namesake in another cluster
    interval: 1m
    input_series:
      - {series: 'consens_peer_heard{job="consens-a", instance="n1", peer="n3"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n2", peer="n3"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-b", instance="n1", peer="n3"}', values: 1+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensPeerUnreachable", job="consens-a", peer="n3"}', value: 1}
    alert_rule_test:
      - alertname: ConsensPeerUnreachable
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: consens-a, peer: n3}
            exp_annotations:
              summary: 2 of the nodes of consens-a cannot reach n3.
              description: >-
                Check that the member runs, and that its peer port is open to all other nodes.

  - name: a lagging peer alerts by the leader's value only
    interval: 1m
    input_series:
      - {series: 'consens_is_leader{job="consens-a", instance="n1"}', values: 1+0x15}
      - {series: 'consens_is_leader{job="consens-a", instance="n2"}', values: 0+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n1", peer="n2"}', values: 1+0x15}
      - {series: 'consens_peer_lag_slots{job="consens-a", instance="n1", peer="n2"}', values: 9000+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n1", peer="n3"}', values: 1+0x15}
      - {series: 'consens_peer_lag_slots{job="consens-a", instance="n1", peer="n3"}', values: 40+0x15}
      - {series: 'consens_peer_heard{job="consens-a", instance="n2", peer="n3"}', values: 1+0x15}
      - {series: 'consens_peer_lag_slots{job="consens-a", instance="n2", peer="n3"}', values: 9000+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensPeerLagging", job="consens-a", peer="n2"}', value: 1}

  - name: a warning alerts
    interval: 1m
    input_series:
      - {series: 'consens_warnings{job="consens-a", instance="n1"}', values: 2+0x15}
      - {series: 'consens_warnings{job="consens-a", instance="n2"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensWarnings", job="consens-a", instance="n1"}', value: 1}

  - name: a full disk alerts
    interval: 1m
    input_series:
      - {series: 'consens_disk_has_room{job="consens-a", instance="n1"}', values: 0+0x15}
      - {series: 'consens_disk_has_room{job="consens-a", instance="n2"}', values: 1+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensDiskFull", job="consens-a", instance="n1"}', value: 1}

  - name: the same free space is too little for more data
    interval: 1m
    input_series:
      - {series: 'consens_disk_free_bytes{job="consens-a", instance="n1"}', values: 1000000000+0x15}
      - {series: 'consens_state_bytes{job="consens-a", instance="n1"}', values: 900000000+0x15}
      - {series: 'consens_disk_free_bytes{job="consens-b", instance="n1"}', values: 1000000000+0x15}
      - {series: 'consens_state_bytes{job="consens-b", instance="n1"}', values: 800000000+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensDiskNearlyFull", job="consens-a", instance="n1"}', value: 1}

  - name: data near the quota alerts, and data without a quota does not
    interval: 1m
    input_series:
      - {series: 'consens_state_bytes{job="consens", instance="n1", cluster="east"}', values: 90+0x15}
      - {series: 'consens_state_bytes_max{job="consens", instance="n1", cluster="east"}', values: 100+0x15}
      - {series: 'consens_state_bytes{job="consens", instance="n2", cluster="west"}', values: 70+0x15}
      - {series: 'consens_state_bytes_max{job="consens", instance="n2", cluster="west"}', values: 100+0x15}
      - {series: 'consens_state_bytes{job="consens-b", instance="n1"}', values: 90+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensQuotaNearlyFull", job="consens", cluster="east"}', value: 1}
    alert_rule_test:
      - alertname: ConsensQuotaNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: consens, cluster: east}
            exp_annotations:
              summary: east uses 90% of its quota.
              description: >-
                At the quota, the cluster rejects new values. Delete keys, or add disk space or memory to the
                smallest node.

  - name: alerts name the user that fills the store, its quota or the history
    interval: 1m
    input_series:
      - {series: 'consens_state_bytes{job="consens", instance="n1"}', values: 90+0x15}
      - {series: 'consens_state_bytes_max{job="consens", instance="n1"}', values: 100+0x15}
      - {series: 'consens_user_bytes{job="consens", instance="n1", user="logs"}', values: 80+0x15}
      - {series: 'consens_user_bytes{job="consens", instance="n1", user="pay"}', values: 9+0x15}
      - {series: 'consens_user_quota_bytes{job="consens", instance="n1", user="pay"}', values: 10+0x15}
      - {series: 'consens_history_cut{job="consens", instance="n1", user="busy"}', values: 1+0x15}
      - {series: 'consens_state_bytes{job="consens-b", instance="n1"}', values: 70+0x15}
      - {series: 'consens_state_bytes_max{job="consens-b", instance="n1"}', values: 100+0x15}
      - {series: 'consens_user_bytes{job="consens-b", instance="n1", user="logs"}', values: 70+0x15}
      - {series: 'consens_user_quota_bytes{job="consens-b", instance="n1", user="logs"}', values: 90+0x15}
      - {series: 'consens_history_cut{job="consens-b", instance="n1"}', values: 0+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensQuotaNearlyFull", job="consens"}', value: 1}
          - {labels: '{alertname="ConsensUserFillsStore", job="consens", user="logs"}', value: 1}
          - {labels: '{alertname="ConsensUserNearQuota", job="consens", user="pay"}', value: 1}
          - {labels: '{alertname="ConsensHistoryCut", job="consens", user="busy"}', value: 1}

  - name: many slow syncs alert, and a few do not
    interval: 1m
    input_series:
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n1", le="0.25"}'
        values: 0+950x15
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n1", le="0.5"}'
        values: 0+1000x15
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n1", le="+Inf"}'
        values: 0+1000x15
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n2", le="0.25"}'
        values: 0+995x15
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n2", le="0.5"}'
        values: 0+1000x15
      - series: 'consens_log_sync_duration_seconds_bucket{job="consens-a", instance="n2", le="+Inf"}'
        values: 0+1000x15
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensSlowSyncs", job="consens-a", instance="n1"}', value: 1}

  - name: many slow requests alert, and a few do not
    interval: 1m
    input_series:
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="put", le="1"}'
        values: 0+950x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="put", le="2.5"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="put", le="+Inf"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="txn", le="1"}'
        values: 0+950x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="txn", le="2.5"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="txn", le="+Inf"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="list", le="1"}'
        values: 0+950x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="list", le="2.5"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="list", le="+Inf"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="get", le="1"}'
        values: 0+995x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="get", le="2.5"}'
        values: 0+1000x15
      - series: 'consens_request_duration_seconds_bucket{job="consens-a", instance="n1", operation="get", le="+Inf"}'
        values: 0+1000x15
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensSlowRequests", job="consens-a", instance="n1", operation="put"}', value: 1}
          - {labels: '{alertname="ConsensSlowRequests", job="consens-a", instance="n1", operation="txn"}', value: 1}
          - {labels: '{alertname="ConsensSlowRequests", job="consens-a", instance="n1", operation="list"}', value: 1}

  - name: failures of the store or of HTTP alert, but not probes and mistakes of clients
    interval: 1m
    input_series:
      - series: 'consens_requests_total{job="consens-a", instance="n1", operation="put", code="updated"}'
        values: 0+100x15
      - series: 'consens_requests_total{job="consens-a", instance="n2", operation="put", code="updated"}'
        values: 0+100x15
      - series: 'consens_requests_total{job="consens-a", instance="n3", operation="put", code="updated"}'
        values: 0+100x15
      - series: 'consens_requests_total{job="consens-a", instance="n1", operation="put", code="memory_full"}'
        values: 0+10x15
      - {series: 'consens_http_refusals_total{job="consens-a", instance="n2", code="overloaded"}', values: 0+10x15}
      - series: 'consens_requests_total{job="consens-a", instance="n3", operation="put", code="overloaded"}'
        values: 0+1x15
      - series: 'consens_requests_total{job="consens-a", instance="n3", operation="get", code="not_found"}'
        values: 0+50x15
      - series: 'consens_requests_total{job="consens-a", instance="n3", operation="ready", code="no_leader"}'
        values: 0+50x15
      - {series: 'consens_http_refusals_total{job="consens-a", instance="n3", code="malformed"}', values: 0+50x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensManyRefusals", job="consens-a", instance="n1"}', value: 1}
          - {labels: '{alertname="ConsensManyRefusals", job="consens-a", instance="n2"}', value: 1}

  - name: the polls of an open web page hide no failures
    interval: 1m
    input_series:
      - series: 'consens_requests_total{job="consens-a", instance="n1", operation="put", code="no_quorum"}'
        values: 0+2x15
      - series: 'consens_requests_total{job="consens-a", instance="n1", operation="status", code="ok"}'
        values: 0+60x15
      - series: 'consens_requests_total{job="consens-a", instance="n1", operation="activity", code="ok"}'
        values: 0+60x15
      - series: 'consens_requests_total{job="consens-a", instance="n2", operation="get", code="starting"}'
        values: 0+2x15
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensManyRefusals", job="consens-a", instance="n1"}', value: 1}
          - {labels: '{alertname="ConsensManyRefusals", job="consens-a", instance="n2"}', value: 1}

  - name: denials of all reasons add up
    interval: 1m
    input_series:
      - {series: 'consens_access_refused_total{job="consens-a", instance="n1", reason="unknown"}', values: 0+40x15}
      - {series: 'consens_access_refused_total{job="consens-a", instance="n1", reason="forbidden"}', values: 0+40x15}
      - {series: 'consens_access_refused_total{job="consens-a", instance="n2", reason="unknown"}', values: 0+40x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensAccessRefused", job="consens-a", instance="n1"}', value: 1}

  - name: six days of validity alert, and eight do not
    interval: 1m
    input_series:
      - {series: 'consens_certificate_expiry_timestamp_seconds{job="consens-a", instance="n1"}', values: 518400+0x15}
      - {series: 'consens_certificate_expiry_timestamp_seconds{job="consens-a", instance="n2"}', values: 691200+0x15}
      - {series: 'consens_client_ca_expiry_timestamp_seconds{job="consens-a", instance="n1"}', values: 691200+0x15}
      - {series: 'consens_client_ca_expiry_timestamp_seconds{job="consens-a", instance="n2"}', values: 518400+0x15}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConsensCertificateExpiring", job="consens-a", instance="n1"}', value: 1}
          - {labels: '{alertname="ConsensClientCaExpiring", job="consens-a", instance="n2"}', value: 1}
