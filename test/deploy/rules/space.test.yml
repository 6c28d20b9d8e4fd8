# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/alerts.rules.yml]
evaluation_interval: 1m

tests:
  - name: the alarm is raised
    interval: 1m
    input_series:
      - series: 'hexkeep_alarm_active{job="hexkeep", instance="a", alarm="NOSPACE"}'
        values: '0x5 1x5'
    alert_rule_test:
      - { alertname: HexkeepNoSpace, eval_time: 5m, exp_alerts: [] }
      - alertname: HexkeepNoSpace
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Cluster hexkeep has the NOSPACE alarm and refuses writes.
              runbook: docs/guide/runbooks.md#hexkeepnospace
      - { alertname: HexkeepCorruption, eval_time: 6m, exp_alerts: [] }

  - name: a repair waits for space, also across a change of the leader
    interval: 1m
    input_series:
      - series: 'hexkeep_replicas_waiting_bytes{job="hexkeep", instance="a"}'
        values: '0 1073741824x2 0x8'
      - series: 'hexkeep_replicas_waiting_bytes{job="hexkeep", instance="b"}'
        values: '0x3 1073741824x4 0x3'
    alert_rule_test:
      - { alertname: HexkeepReplicasLackSpace, eval_time: 5m, exp_alerts: [] }
      - alertname: HexkeepReplicasLackSpace
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: Cluster hexkeep has no space for 1GiB of missing replicas.
              runbook: docs/guide/runbooks.md#hexkeepreplicaslackspace
      - { alertname: HexkeepReplicasLackSpace, eval_time: 10m, exp_alerts: [] }

  - name: the store grows steadily
    interval: 1m
    input_series:
      - series: 'etcd_server_quota_backend_bytes{job="hexkeep", instance="a"}'
        values: '1000x200'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="hexkeep", instance="a"}'
        values: '0+5x190'
    alert_rule_test:
      - { alertname: HexkeepQuotaFillingUp, eval_time: 90m, exp_alerts: [] }
      - alertname: HexkeepQuotaFillingUp
        eval_time: 115m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: Member a will reach its space quota within four hours.
              runbook: docs/guide/runbooks.md#hexkeepquotafillingup
      - { alertname: HexkeepQuotaAlmostFull, eval_time: 160m, exp_alerts: [] }
      - alertname: HexkeepQuotaAlmostFull
        eval_time: 170m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: Member a uses over 80% of its space quota.
              runbook: docs/guide/runbooks.md#hexkeepquotaalmostfull

  - name: history that is bounded by size grows on one member, and current keys on another
    interval: 1m
    input_series:
      - series: 'etcd_server_quota_backend_bytes{job="hexkeep", instance="a"}'
        values: '1000x200'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="hexkeep", instance="a"}'
        values: '0+5x150'
      - series: 'hexkeep_compactable_history_bytes{job="hexkeep", instance="a"}'
        values: '0+4x150'
      - series: 'etcd_server_quota_backend_bytes{job="hexkeep", instance="b"}'
        values: '1000x200'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="hexkeep", instance="b"}'
        values: '0+5x150'
      - series: 'hexkeep_compactable_history_bytes{job="hexkeep", instance="b"}'
        values: '10x150'
    alert_rule_test:
      - alertname: HexkeepQuotaFillingUp
        eval_time: 140m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: b }
            exp_annotations:
              summary: Member b will reach its space quota within four hours.
              runbook: docs/guide/runbooks.md#hexkeepquotafillingup

  - name: the store is large but stable
    interval: 1m
    input_series:
      - series: 'etcd_server_quota_backend_bytes{job="hexkeep", instance="a"}'
        values: '1000x200'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="hexkeep", instance="a"}'
        values: '700x100'
    alert_rule_test:
      - { alertname: HexkeepQuotaFillingUp, eval_time: 90m, exp_alerts: [] }

  - name: the quota is disabled
    interval: 1m
    input_series:
      - series: 'etcd_server_quota_backend_bytes{job="hexkeep", instance="a"}'
        values: '0x30'
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="hexkeep", instance="a"}'
        values: '0+5x30'
    alert_rule_test:
      - { alertname: HexkeepQuotaAlmostFull, eval_time: 30m, exp_alerts: [] }
      - { alertname: HexkeepQuotaFillingUp, eval_time: 30m, exp_alerts: [] }

  - name: a large disk fills
    interval: 1m
    input_series:
      - series: 'hexkeep_disk_size_bytes{job="hexkeep", instance="a", directory="data"}'
        values: '1000000000000x30'
      - series: 'hexkeep_disk_available_bytes{job="hexkeep", instance="a", directory="data"}'
        values: '50000000000x10 1000000000x10'
    alert_rule_test:
      - { alertname: HexkeepDiskAlmostFull, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepDiskAlmostFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, instance: a, directory: data }
            exp_annotations:
              summary: The data disk of a is almost full.
              runbook: docs/guide/runbooks.md#hexkeepdiskalmostfull

  - name: a disk is full for five minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_disk_full{job="hexkeep", instance="a"}'
        values: '0x4 1x4 0x5'
    alert_rule_test:
      - { alertname: HexkeepDiskFull, eval_time: 4m, exp_alerts: [] }
      - alertname: HexkeepDiskFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, instance: a }
            exp_annotations:
              summary: A disk of a is out of space or inodes.
              runbook: docs/guide/runbooks.md#hexkeepdiskfull
      - { alertname: HexkeepDiskFull, eval_time: 12m, exp_alerts: [] }
