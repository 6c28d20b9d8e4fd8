# Alerts on the causes of outages and slow requests. The name of the scrape job must contain "hexkeep". Clusters are
# distinguished by their job, or by a target label named "cluster". See docs/guide/monitoring.md.

groups:
  - name: hexkeep-quorum
    rules:
      - alert: HexkeepClusterDown
        expr: max by (job, cluster) (up{job=~".*hexkeep.*"}) == 0 or absent(up{job=~".*hexkeep.*"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus cannot scrape any member of a Hexkeep cluster.
          runbook: docs/guide/runbooks.md#hexkeepclusterdown
      - alert: HexkeepNoLeader
        expr: etcd_server_has_leader{job=~".*hexkeep.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Member {{ $labels.instance }} knows no leader for the system group or a partition.
          runbook: docs/guide/runbooks.md#hexkeepnoleader
      # A cluster of one member has no peers and is left out.
      - alert: HexkeepQuorumAtRisk
        expr: |
          min by (job, cluster) (hexkeep_member_failures_tolerated and on (job, cluster, instance) hexkeep_peer_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.job }} cannot tolerate another member failure.
          runbook: docs/guide/runbooks.md#hexkeepquorumatrisk
      - alert: HexkeepMemberDown
        expr: up{job=~".*hexkeep.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: Member {{ $labels.instance }} does not respond to scrapes.
          runbook: docs/guide/runbooks.md#hexkeepmemberdown
      - alert: HexkeepPeerUnreachable
        expr: rate(etcd_network_peer_sent_failures_total{job=~".*hexkeep.*"}[2m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Member {{ $labels.instance }} cannot reach member {{ $labels.To }}.
          runbook: docs/guide/runbooks.md#hexkeeppeerunreachable
      - alert: HexkeepFrequentElections
        expr: max by (job, cluster) (increase(etcd_server_leader_changes_seen_total{job=~".*hexkeep.*"}[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The leader of {{ $labels.job }} changed more than five times in 15 minutes.
          runbook: docs/guide/runbooks.md#hexkeepfrequentelections

  - name: hexkeep-performance
    rules:
      # The duration histograms do not count a write that never completes.
      - alert: HexkeepDiskStalled
        expr: avg_over_time(hexkeep_disk_stalled[1m]) > 0.25
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes to the disk of {{ $labels.instance }} do not complete.
          runbook: docs/guide/runbooks.md#hexkeepdiskstalled
      - alert: HexkeepSlowDisk
        expr: |
          histogram_quantile(0.9, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*hexkeep.*"}[5m])) > 0.128
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: More than a tenth of the log syncs of {{ $labels.instance }} take over 128 ms.
          runbook: docs/guide/runbooks.md#hexkeepslowdisk
      - alert: HexkeepSlowPeerLink
        expr: |
          histogram_quantile(0.5, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*hexkeep.*"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The median round trip from {{ $labels.instance }} to member {{ $labels.To }} takes over 100 ms.
          runbook: docs/guide/runbooks.md#hexkeepslowpeerlink
      - alert: HexkeepEventLoopBlocked
        expr: histogram_quantile(0.9, rate(hexkeep_tick_delay_seconds_bucket[5m])) > 0.128
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The event loop of {{ $labels.instance }} is often blocked for over 128 ms.
          runbook: docs/guide/runbooks.md#hexkeepeventloopblocked
      - alert: HexkeepLargeResponses
        expr: rate(hexkeep_large_response_bytes_total{grpc_service="etcdserverpb.KV"}[5m]) > 5 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Member {{ $labels.instance }} sends over 5 MiB per second in large {{ $labels.grpc_method }} responses.
          runbook: docs/guide/runbooks.md#hexkeeplargeresponses
      - alert: HexkeepRequestsRejected
        expr: |
          sum by (job, cluster) (rate(grpc_server_handled_total{job=~".*hexkeep.*", grpc_service="etcdserverpb.KV", grpc_code="ResourceExhausted"}[5m]))
          / sum by (job, cluster) (rate(grpc_server_handled_total{job=~".*hexkeep.*", grpc_service="etcdserverpb.KV"}[5m]))
          > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.job }} rejects over 5% of its key-value requests for lack of resources.
          runbook: docs/guide/runbooks.md#hexkeeprequestsrejected
      - alert: HexkeepWatcherStalled
        expr: max_over_time(hexkeep_watch_lag_seconds[1m]) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A watcher on {{ $labels.instance }} does not keep up with its events.
          runbook: docs/guide/runbooks.md#hexkeepwatcherstalled

  - name: hexkeep-space
    rules:
      - alert: HexkeepNoSpace
        expr: max by (job, cluster) (hexkeep_alarm_active{alarm="NOSPACE"}) == 1
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.job }} has the NOSPACE alarm and refuses writes.
          runbook: docs/guide/runbooks.md#hexkeepnospace
      - alert: HexkeepReplicasLackSpace
        expr: max by (job, cluster) (hexkeep_replicas_waiting_bytes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.job }} has no space for {{ $value | humanize1024 }}B of missing replicas.
          runbook: docs/guide/runbooks.md#hexkeepreplicaslackspace
      - alert: HexkeepQuotaAlmostFull
        expr: |
          etcd_mvcc_db_total_size_in_bytes{job=~".*hexkeep.*"}
          / (etcd_server_quota_backend_bytes{job=~".*hexkeep.*"} > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Member {{ $labels.instance }} uses over 80% of its space quota.
          runbook: docs/guide/runbooks.md#hexkeepquotaalmostfull
      # Below half of the quota, growth between two compactions is normal. History that is bounded by size does not count.
      - alert: HexkeepQuotaFillingUp
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~".*hexkeep.*"}[1h], 4 * 3600)
          > (etcd_server_quota_backend_bytes{job=~".*hexkeep.*"} > 0)
          and etcd_mvcc_db_total_size_in_bytes{job=~".*hexkeep.*"}
          > etcd_server_quota_backend_bytes / 2
          unless etcd_mvcc_db_total_size_in_bytes - hexkeep_compactable_history_bytes
          <= etcd_server_quota_backend_bytes / 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Member {{ $labels.instance }} will reach its space quota within four hours.
          runbook: docs/guide/runbooks.md#hexkeepquotafillingup
      - alert: HexkeepDiskAlmostFull
        expr: |
          hexkeep_disk_available_bytes / hexkeep_disk_size_bytes < 0.1 and hexkeep_disk_available_bytes < 5 * 1024 ^ 3
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The {{ $labels.directory }} disk of {{ $labels.instance }} is almost full.
          runbook: docs/guide/runbooks.md#hexkeepdiskalmostfull
      - alert: HexkeepDiskFull
        expr: hexkeep_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: A disk of {{ $labels.instance }} is out of space or inodes.
          runbook: docs/guide/runbooks.md#hexkeepdiskfull

  - name: hexkeep-data
    rules:
      - alert: HexkeepCorruption
        expr: |
          max by (job, cluster) (hexkeep_alarm_active{alarm="CORRUPT"}) == 1
          or sum by (job, cluster) (increase(hexkeep_hash_checks_total{result="mismatch"}[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: Replicas in {{ $labels.job }} hold different data.
          runbook: docs/guide/runbooks.md#hexkeepcorruption
      - alert: HexkeepStateRepaired
        expr: time() - (hexkeep_state_repair_timestamp_seconds > 0) < 3600
        labels: { severity: warning }
        annotations:
          summary: The state of {{ $labels.instance }} was damaged, and has been repaired from its peers.
          runbook: docs/guide/runbooks.md#hexkeepstaterepaired
      # The backup metrics exist only if a backup target is configured.
      - alert: HexkeepBackupStopped
        expr: sum by (job, cluster) (hexkeep_backup_active) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No process writes the continuous backup of {{ $labels.job }}.
          runbook: docs/guide/runbooks.md#hexkeepbackupstopped
      - alert: HexkeepBackupLagging
        expr: max by (job, cluster) (hexkeep_backup_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The continuous backup of {{ $labels.job }} is over a minute behind.
          runbook: docs/guide/runbooks.md#hexkeepbackuplagging
      # A backlog that shrinks, as after a shorter retention, needs no action.
      - alert: HexkeepBackupBacklog
        expr: >-
          (max by (job, cluster) (hexkeep_backup_backlog_objects) > 0)
            unless (max by (job, cluster) (hexkeep_backup_backlog_objects)
              < max by (job, cluster) (hexkeep_backup_backlog_objects offset 30m))
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The backup target of {{ $labels.job }} is too slow for merging and removing old objects.
          runbook: docs/guide/runbooks.md#hexkeepbackupbacklog
      - alert: HexkeepBackupGap
        expr: sum by (job, cluster) (increase(hexkeep_backup_gaps_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: History of {{ $labels.job }} was compacted before the backup had copied it.
          runbook: docs/guide/runbooks.md#hexkeepbackupgap
      # Members find a rollback when they start, so the counter may be 1 at its first scrape.
      - alert: HexkeepBackupDiverged
        expr: >-
          sum by (job, cluster) (increase(hexkeep_backup_divergences_total[1h]) > 0
            or (hexkeep_backup_divergences_total unless hexkeep_backup_divergences_total offset 1h)) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has gone back to an earlier state, and its backup has started a new history."
          runbook: docs/guide/runbooks.md#hexkeepbackupdiverged
      # Twice the default of --backup-full-interval.
      - alert: HexkeepBackupSnapshotOld
        expr: time() - max by (job, cluster) (hexkeep_backup_last_success_timestamp_seconds{task="full"}) > 43200
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The backup of {{ $labels.job }} has no full snapshot from the last 12 hours.
          runbook: docs/guide/runbooks.md#hexkeepbackupsnapshotold
      - alert: HexkeepStandbyLagging
        expr: max by (job, cluster) (hexkeep_standby_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Standby cluster {{ $labels.job }} is over a minute behind its source.
          runbook: docs/guide/runbooks.md#hexkeepstandbylagging
      - alert: HexkeepStandbyUnusable
        expr: max by (job, cluster) (hexkeep_standby_unusable) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Standby cluster {{ $labels.job }} could not take over from its source.
          runbook: docs/guide/runbooks.md#hexkeepstandbyunusable
      - alert: HexkeepTwoPrimaries
        expr: max by (job, cluster) (hexkeep_failover_conflict) == 1
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.job }} and its counterpart both accept writes.
          runbook: docs/guide/runbooks.md#hexkeeptwoprimaries

  - name: hexkeep-certificates
    rules:
      - alert: HexkeepCertificateExpiresSoon
        expr: hexkeep_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 14 days.
          runbook: docs/guide/runbooks.md#hexkeepcertificateexpiressoon
      - alert: HexkeepCertificateExpiresNow
        expr: hexkeep_certificate_expiry_timestamp_seconds - time() < 86400
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within a day, or has expired.
          runbook: docs/guide/runbooks.md#hexkeepcertificateexpiresnow
