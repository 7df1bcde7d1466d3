# Prometheus alert rules for consens. Load this file with `rule_files`, and scrape /-/metrics of every node.
#
# The labels `namespace`, `job` and `cluster` identify a cluster, as far as they exist; a ServiceMonitor sets the first
# two. A target counts as a node if its job's name begins with "consens", or if its job has had a node's metrics within
# a day. A critical alert means that requests fail.
groups:
  - name: consens-availability
    rules:
      - record: instance:consens:up
        expr: up{job=~"consens.*"} or up and on (namespace, job, cluster) last_over_time(consens_ready[1d])

      - alert: ConsensNodeDown
        expr: instance:consens:up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} cannot be scraped.'
          description: >-
            The node is down or unreachable, or it refuses the token of Prometheus. Check its service or its pod,
            and the error on the targets page of Prometheus.

      - alert: ConsensNodeNotReady
        expr: consens_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} cannot serve requests.'
          description: >-
            The node is starting, catching up, cut off from the quorum, or empty and waiting for its cluster.
            Its /-/status gives the reason.

      # A node is ready only under a working leader. Unlike consens_is_leader, that also holds if Prometheus cannot
      # reach the leader, or if the leader has lost its quorum.
      - alert: ConsensNoLeader
        expr: >-
          max by (namespace, job, cluster) (consens_ready) == 0
          or max by (namespace, job, cluster) (instance:consens:up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            has no working leader.
          description: >-
            No node can serve writes or linearizable reads. Start the stopped nodes, and check the network between
            the peer ports. If the nodes wait for "consens bootstrap", check that their volumes are mounted. If a majority
            of the disks is lost, see the manual recovery.md.

      # With service discovery, a pod that is deleted or cannot be scheduled is no target, so no series is 0.
      - alert: ConsensNoNodes
        expr: >-
          group by (namespace, job, cluster) (last_over_time(instance:consens:up[1d]))
          unless on (namespace, job, cluster) instance:consens:up
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            has no nodes to scrape.
          description: >-
            All its targets have gone. Check that its pods exist and can be scheduled. If you have removed or relabeled
            the cluster, silence this alert; it ends after a day.

      # A cluster of one or two voters never tolerates a failure, so it does not alert.
      - alert: ConsensNoFailureTolerated
        expr: >-
          max by (namespace, job, cluster) (consens_failures_tolerated and consens_is_leader == 1) == 0
          and on (namespace, job, cluster) count without (peer) (consens_peer_heard) >= 2
          unless on (namespace, job, cluster) count without (member) (consens_member_info{membership="voter"}) < 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            cannot lose another node.
          description: >-
            One more failure will make the cluster unavailable. Restart no healthy node; repair the members or links
            that "consens status" names.

      - alert: ConsensPeerUnreachable
        expr: count by (namespace, job, cluster, peer) (consens_peer_heard == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} of the nodes of {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            cannot reach {{ $labels.peer }}.
          description: >-
            Check that the member runs, and that its peer port is open to all other nodes.

      - alert: ConsensLinkFailed
        expr: max by (namespace, job, cluster, member, peer) (consens_link_failed) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The link between {{ $labels.member }} and {{ $labels.peer }} of
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }} fails.
          description: >-
            Both members run. Check the addresses, firewalls and MTU between their peer ports, in both directions.

      # A node that hears only one other cannot tell whose clock is wrong, so all nodes must agree.
      - alert: ConsensClockOutOfSync
        expr: min by (namespace, job, cluster, member) (consens_member_clock_skew_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of {{ $labels.member }} of {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            differs from the others by {{ $value | humanizeDuration }}.
          description: >-
            Logins and certificates may be refused. Check the time service (NTP) of that machine.

      # Only the leader's value is current, and only while it is in contact with the peer.
      - alert: ConsensPeerLagging
        expr: >-
          max by (namespace, job, cluster, peer) (
            consens_peer_lag_slots and consens_peer_heard == 1 and ignoring (peer) consens_is_leader == 1
          ) > 5000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.peer }} of {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            lacks {{ $value }} committed slots.
          description: >-
            The member's disk or network link is too slow for the write load. Speed them up, or write less.

      - alert: ConsensWarnings
        expr: consens_warnings > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} reports a problem.'
          description: >-
            Run "consens status" for this node, or read its /-/status. Each warning says what to do.

      # It adds the kind to ConsensWarnings, and also covers a member that Prometheus cannot scrape.
      - alert: ConsensMemberWarns
        expr: max by (namespace, job, cluster, member, kind) (consens_member_warning)
        for: 10m
        labels: {severity: info}
        annotations:
          summary: >-
            {{ $labels.member }} of {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            has a warning of the kind "{{ $labels.kind }}".
          description: >-
            Run "consens status --node {{ $labels.member }}". Each warning says what to do.

  - name: consens-backups
    rules:
      # Nodes forget the last backup if all restart together, but this series keeps it.
      - record: cluster:consens:backup_timestamp_seconds
        expr: time() - min by (namespace, job, cluster) (consens_backup_age_seconds)

      # A cluster that knows no backup alerts once Prometheus has known it for 26 hours.
      - alert: ConsensBackupMissing
        expr: >-
          group by (namespace, job, cluster) (consens_backups_total)
          and on (namespace, job, cluster) (
            consens_backup_age_seconds or last_over_time(consens_backups_total[1d] offset 26h))
          unless max_over_time(cluster:consens:backup_timestamp_seconds[26h]) > time() - 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            has served no backup for 26 hours.
          description: >-
            Check "systemctl status consens-backup.timer consens-backup.service", or the job that takes your backups.

      # Only for an hourly schedule: the last backup was fresh during 20 of the last 48 hours.
      - alert: ConsensBackupLate
        expr: >-
          time() - cluster:consens:backup_timestamp_seconds > 3 * 3600 < 26 * 3600
          and count_over_time((time() - cluster:consens:backup_timestamp_seconds < 3600)[2d:1h]) >= 20
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            has missed its hourly backups for 3 hours.
          description: >-
            Check "systemctl status consens-backup-hourly.timer consens-backup.service", or the job that takes your backups.

  - name: consens-capacity
    rules:
      - alert: ConsensDiskFull
        expr: consens_disk_has_room == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} has no disk space for its log.'
          description: >-
            The node will soon stop serving, because its volume is too small or filled by other files. Enlarge the
            volume or delete those files, but never files of the data directory.

      # With less, a node must overwrite its own files, and the data can grow only by a quarter.
      - alert: ConsensDiskNearlyFull
        expr: consens_disk_free_bytes < consens_state_bytes + 128 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space.'
          description: >-
            Enlarge the volume, or delete other files on it. capacity.md says how large it must be.

      - alert: ConsensQuotaNearlyFull
        expr: max by (namespace, job, cluster) (consens_state_bytes / consens_state_bytes_max) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }}
            uses {{ $value | humanizePercentage }} of its quota.
          description: >-
            At the quota, the cluster rejects new values. Delete keys, or add disk space or memory to the smallest node.

      # It names the user behind ConsensQuotaNearlyFull.
      - alert: ConsensUserFillsStore
        expr: >-
          max by (namespace, job, cluster, user) (
            consens_user_bytes / ignoring (user) group_left consens_state_bytes_max > 0.4
            and ignoring (user) consens_state_bytes / consens_state_bytes_max > 0.8)
        for: 5m
        labels: {severity: info}
        annotations:
          summary: The user {{ $labels.user }} holds {{ $value | humanizePercentage }} of a nearly full store.
          description: >-
            Ask its owners to delete keys. "consens token set NAME --quota SIZE" limits its growth.

      - alert: ConsensUserNearQuota
        expr: max by (namespace, job, cluster, user) (consens_user_bytes / consens_user_quota_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The user {{ $labels.user }} uses {{ $value | humanizePercentage }} of its quota.
          description: >-
            At the quota, its new values are rejected. Delete its keys, or raise the quota with "consens token set".

      - alert: ConsensHistoryCut
        expr: max by (namespace, job, cluster, user) (consens_history_cut) > 0
        for: 1m
        labels: {severity: info}
        annotations:
          summary: >-
            The history is shorter than its retention{{ with $labels.user }}, mostly because of the user {{ . }}{{ end }}.
          description: >-
            Older changes cannot be undone or watched. Write less, or raise server/limits/history.

  - name: consens-requests
    rules:
      - alert: ConsensSlowSyncs
        expr: histogram_quantile(0.99, rate(consens_log_sync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            1% of the log syncs of {{ or $labels.pod $labels.instance }} take over {{ $value | humanizeDuration }}.
          description: >-
            Every write waits for the syncs of a quorum. Give the node its own disk, or a faster one.

      # Only served requests are timed. ConsensManyRefusals covers those that time out.
      - alert: ConsensSlowRequests
        expr: histogram_quantile(0.99, rate(consens_request_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            1% of the {{ $labels.operation }}s on {{ or $labels.pod $labels.instance }} take over {{ $value | humanizeDuration }}.
          description: >-
            Look for a heavy caller with `consens top`. Check the sync times, the processor load, and round_trip_ms in /-/members.

      # Neither the mistakes of clients count, nor probes and monitoring, which succeed even in an outage.
      - alert: ConsensManyRefusals
        expr: >-
          sum without (operation, code) (
            rate(consens_requests_total{
              operation!~"ready|status|members|metrics|activity|callers|whoami|endpoints|cluster|permit",
              code=~"overloaded|no_quorum|no_leader|starting|stopping|old_release|timed_out|outcome_unknown|disk_full|memory_full"}[5m])
            or rate(consens_http_refusals_total{code=~"overloaded|timed_out|outcome_unknown"}[5m])
          ) / sum without (operation, code) (
            rate(consens_requests_total{
              operation!~"ready|status|members|metrics|activity|callers|whoami|endpoints|cluster|permit"}[5m])
            or rate(consens_http_refusals_total[5m])
          ) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} fails {{ $value | humanizePercentage }} of its requests.'
          description: >-
            The label "code" of consens_requests_total and consens_http_refusals_total gives the cause. For
            "overloaded", reduce the number of concurrent requests; for the others, read the node's /-/status.

      - alert: ConsensBrakeSet
        expr: max by (namespace, job, cluster) (consens_brakes) > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: >-
            {{ with $labels.namespace }}{{ . }}/{{ end }}{{ or $labels.cluster $labels.job }} limits a caller's requests.
          description: >-
            "consens top" shows the brake, and "consens brake CALLER off" removes it.

  - name: consens-security
    rules:
      - alert: ConsensAccessRefused
        expr: sum without (reason) (rate(consens_access_refused_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.instance }} denies access to {{ $value | humanize }} requests a second.'
          description: >-
            A client has no valid token, or lacks a right. The label "reason" of consens_access_refused_total and the
            node's log have the details.

      # Shorten the week for certificates that are renewed more often.
      - alert: ConsensCertificateExpiring
        expr: consens_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ or $labels.pod $labels.instance }} has less than a week left.'
          description: >-
            Replace the file of server/tls/certificate before HTTPS clients refuse it. The node needs no restart.

      - alert: ConsensClientCaExpiring
        expr: consens_client_ca_expiry_timestamp_seconds - time() < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A client CA of {{ or $labels.pod $labels.instance }} has less than a week left.'
          description: >-
            Add its successor to the file of server/tls/client-ca, issue new client certificates, and remove the old CA.
