# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/alerts.rules.yml]
evaluation_interval: 1m

tests:
  - name: the disk becomes slow
    interval: 1m
    input_series:
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="hexkeep", instance="a", le="0.128"}'
        values: '0+100x20 2000x20'
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="hexkeep", instance="a", le="0.256"}'
        values: '0+100x40'
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="hexkeep", instance="a", le="+Inf"}'
        values: '0+100x40'
    alert_rule_test:
      - { alertname: HexkeepSlowDisk, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepSlowDisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: More than a tenth of the log syncs of a take over 128 ms.
              runbook: docs/guide/runbooks.md#hexkeepslowdisk

  - name: a link becomes slow
    interval: 1m
    input_series:
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="hexkeep", instance="a", le="0.0512", To="b2"}'
        values: '0+100x20 2000x20'
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="hexkeep", instance="a", le="0.2048", To="b2"}'
        values: '0+100x40'
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="hexkeep", instance="a", le="+Inf", To="b2"}'
        values: '0+100x40'
    alert_rule_test:
      - { alertname: HexkeepSlowPeerLink, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepSlowPeerLink
        eval_time: 32m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a, To: b2 }
            exp_annotations:
              summary: The median round trip from a to member b2 takes over 100 ms.
              runbook: docs/guide/runbooks.md#hexkeepslowpeerlink

  - name: the event loop becomes blocked
    interval: 1m
    input_series:
      - series: 'hexkeep_tick_delay_seconds_bucket{job="hexkeep", instance="a", le="0.128"}'
        values: '0+100x20 2000x20'
      - series: 'hexkeep_tick_delay_seconds_bucket{job="hexkeep", instance="a", le="0.256"}'
        values: '0+100x40'
      - series: 'hexkeep_tick_delay_seconds_bucket{job="hexkeep", instance="a", le="+Inf"}'
        values: '0+100x40'
    alert_rule_test:
      - { alertname: HexkeepEventLoopBlocked, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepEventLoopBlocked
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: The event loop of a is often blocked for over 128 ms.
              runbook: docs/guide/runbooks.md#hexkeepeventloopblocked

  - name: a large range every minute, then one every second
    interval: 1m
    input_series:
      - series: 'hexkeep_large_response_bytes_total{job="hexkeep", instance="a", grpc_method="Range", grpc_service="etcdserverpb.KV"}'
        values: '0+8000000x20 640000000+480000000x20'
    alert_rule_test:
      - { alertname: HexkeepLargeResponses, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepLargeResponses
        eval_time: 32m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a, grpc_method: Range, grpc_service: etcdserverpb.KV }
            exp_annotations:
              summary: Member a sends over 5 MiB per second in large Range responses.
              runbook: docs/guide/runbooks.md#hexkeeplargeresponses

  - name: 1% of requests are rejected, then half
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_service="etcdserverpb.KV"}'
        values: '0+100x40'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="ResourceExhausted", grpc_service="etcdserverpb.KV"}'
        values: '0+1x20 120+100x20'
    alert_rule_test:
      - { alertname: HexkeepRequestsRejected, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepRequestsRejected
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: Cluster hexkeep rejects over 5% of its key-value requests for lack of resources.
              runbook: docs/guide/runbooks.md#hexkeeprequestsrejected

  - name: a watcher catches up, and another does not
    interval: 1m
    input_series:
      - series: 'hexkeep_watch_lag_seconds{job="hexkeep", instance="a"}'
        values: '0 30 0x10 60+60x10'
    alert_rule_test:
      - { alertname: HexkeepWatcherStalled, eval_time: 7m, exp_alerts: [] }
      - alertname: HexkeepWatcherStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: A watcher on a does not keep up with its events.
              runbook: docs/guide/runbooks.md#hexkeepwatcherstalled

  - name: one disk stalls once, and another for good
    interval: 15s
    input_series:
      - series: 'hexkeep_disk_stalled{job="hexkeep", instance="a"}'
        values: '0x8 1x30'
      - series: 'hexkeep_disk_stalled{job="hexkeep", instance="b"}'
        values: '0x12 1 0x25'
    alert_rule_test:
      - { alertname: HexkeepDiskStalled, eval_time: 2m, exp_alerts: [] }
      - alertname: HexkeepDiskStalled
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, instance: a }
            exp_annotations:
              summary: Writes to the disk of a do not complete.
              runbook: docs/guide/runbooks.md#hexkeepdiskstalled
