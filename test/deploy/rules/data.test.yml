# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/alerts.rules.yml]
evaluation_interval: 1m

tests:
  - name: the CORRUPT alarm is raised
    interval: 1m
    input_series:
      - series: 'hexkeep_alarm_active{job="hexkeep", instance="a", alarm="CORRUPT"}'
        values: '0x5 1x5'
    alert_rule_test:
      - { alertname: HexkeepCorruption, eval_time: 5m, exp_alerts: [] }
      - alertname: HexkeepCorruption
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Replicas in hexkeep hold different data.
              runbook: docs/guide/runbooks.md#hexkeepcorruption

  - name: hashes differ without an alarm
    interval: 1m
    input_series:
      - series: 'hexkeep_hash_checks_total{job="hexkeep", instance="a", result="mismatch"}'
        values: '0x5 1x5'
    alert_rule_test:
      - { alertname: HexkeepCorruption, eval_time: 5m, exp_alerts: [] }
      - alertname: HexkeepCorruption
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Replicas in hexkeep hold different data.
              runbook: docs/guide/runbooks.md#hexkeepcorruption

  - name: a member repairs its state
    interval: 1m
    input_series:
      - series: 'hexkeep_state_repair_timestamp_seconds{job="hexkeep", instance="a"}'
        values: '0x5 330x70'
    alert_rule_test:
      - { alertname: HexkeepStateRepaired, eval_time: 5m, exp_alerts: [] }
      - alertname: HexkeepStateRepaired
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: The state of a was damaged, and has been repaired from its peers.
              runbook: docs/guide/runbooks.md#hexkeepstaterepaired
      - { alertname: HexkeepStateRepaired, eval_time: 70m, exp_alerts: [] }

  - name: another member takes over the backup, then stops
    interval: 1m
    input_series:
      - series: 'hexkeep_backup_active{job="hexkeep", instance="a"}'
        values: '1x3 0x30'
      - series: 'hexkeep_backup_active{job="hexkeep", instance="b"}'
        values: '0x4 1x10 0x20'
    alert_rule_test:
      - { alertname: HexkeepBackupStopped, eval_time: 12m, exp_alerts: [] }
      - alertname: HexkeepBackupStopped
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: No process writes the continuous backup of hexkeep.
              runbook: docs/guide/runbooks.md#hexkeepbackupstopped

  - name: the backup target becomes unreachable
    interval: 1m
    input_series:
      - series: 'hexkeep_backup_lag_seconds{job="hexkeep", instance="a"}'
        values: '1x10 61+60x20'
      - series: 'hexkeep_backup_gaps_total{job="hexkeep", instance="a"}'
        values: '0x20 1x10'
    alert_rule_test:
      - { alertname: HexkeepBackupLagging, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepBackupLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: The continuous backup of hexkeep is over a minute behind.
              runbook: docs/guide/runbooks.md#hexkeepbackuplagging
      - { alertname: HexkeepBackupGap, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepBackupGap
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: History of hexkeep was compacted before the backup had copied it.
              runbook: docs/guide/runbooks.md#hexkeepbackupgap

  - name: one backlog of old objects grows, and another shrinks
    interval: 1m
    input_series:
      - series: 'hexkeep_backup_backlog_objects{job="growing", instance="a"}'
        values: '0x10 50+50x90 0x10'
      - series: 'hexkeep_backup_backlog_objects{job="growing", instance="b"}'
        values: '0x110'
      - series: 'hexkeep_backup_backlog_objects{job="shrinking", instance="c"}'
        values: '0x10 9000-50x100'
    alert_rule_test:
      - { alertname: HexkeepBackupBacklog, eval_time: 65m, exp_alerts: [] }
      - alertname: HexkeepBackupBacklog
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: warning, job: growing }
            exp_annotations:
              summary: The backup target of growing is too slow for merging and removing old objects.
              runbook: docs/guide/runbooks.md#hexkeepbackupbacklog
      - { alertname: HexkeepBackupBacklog, eval_time: 105m, exp_alerts: [] }

  - name: the volumes are rolled back, and a writer notices it before or after its first scrape
    interval: 1m
    input_series:
      - series: 'hexkeep_backup_divergences_total{job="running", instance="a"}'
        values: '0x70 1x160'
      - series: 'hexkeep_backup_divergences_total{job="restarted", instance="b"}'
        values: '_x150 1x80'
    alert_rule_test:
      - { alertname: HexkeepBackupDiverged, eval_time: 30m, exp_alerts: [] }
      - alertname: HexkeepBackupDiverged
        eval_time: 75m
        exp_alerts:
          - exp_labels: { severity: critical, job: running }
            exp_annotations:
              summary: running has gone back to an earlier state, and its backup has started a new history.
              runbook: docs/guide/runbooks.md#hexkeepbackupdiverged
      - alertname: HexkeepBackupDiverged
        eval_time: 155m
        exp_alerts:
          - exp_labels: { severity: critical, job: restarted }
            exp_annotations:
              summary: restarted has gone back to an earlier state, and its backup has started a new history.
              runbook: docs/guide/runbooks.md#hexkeepbackupdiverged
      - { alertname: HexkeepBackupDiverged, eval_time: 220m, exp_alerts: [] }

  - name: the newest full snapshot is 20 minutes short of 12 hours old
    interval: 1m
    input_series:
      - series: 'hexkeep_backup_last_success_timestamp_seconds{job="hexkeep", instance="a", task="full"}'
        values: '-42000x60'
      - series: 'hexkeep_backup_last_success_timestamp_seconds{job="hexkeep", instance="a", task="log"}'
        values: '0x60'
    alert_rule_test:
      - { alertname: HexkeepBackupSnapshotOld, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepBackupSnapshotOld
        eval_time: 55m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: The backup of hexkeep has no full snapshot from the last 12 hours.
              runbook: docs/guide/runbooks.md#hexkeepbackupsnapshotold

  - name: a standby loses its source
    interval: 1m
    input_series:
      - series: 'hexkeep_standby_lag_seconds{job="hexkeep", instance="a"}'
        values: '1x10 61+60x20'
    alert_rule_test:
      - { alertname: HexkeepStandbyLagging, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepStandbyLagging
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: Standby cluster hexkeep is over a minute behind its source.
              runbook: docs/guide/runbooks.md#hexkeepstandbylagging

  - name: a standby runs out of space
    interval: 1m
    input_series:
      - series: 'hexkeep_standby_unusable{job="hexkeep", instance="a"}'
        values: '0x10 1x10'
    alert_rule_test:
      - { alertname: HexkeepStandbyUnusable, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepStandbyUnusable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Standby cluster hexkeep could not take over from its source.
              runbook: docs/guide/runbooks.md#hexkeepstandbyunusable

  - name: both clusters of a pair serve
    interval: 1m
    input_series:
      - series: 'hexkeep_failover_conflict{job="hexkeep", instance="a"}'
        values: '0x10 1x10'
    alert_rule_test:
      - { alertname: HexkeepTwoPrimaries, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepTwoPrimaries
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Cluster hexkeep and its counterpart both accept writes.
              runbook: docs/guide/runbooks.md#hexkeeptwoprimaries

  - name: a certificate has 14 days and 20 minutes left, and is then renewed
    interval: 1m
    input_series:
      - series: 'hexkeep_certificate_expiry_timestamp_seconds{job="hexkeep", instance="a", certificate="peer"}'
        values: '1210800x40 9000000x10'
    alert_rule_test:
      - { alertname: HexkeepCertificateExpiresSoon, eval_time: 20m, exp_alerts: [] }
      - alertname: HexkeepCertificateExpiresSoon
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a, certificate: peer }
            exp_annotations:
              summary: The peer certificate of a expires within 14 days.
              runbook: docs/guide/runbooks.md#hexkeepcertificateexpiressoon
      - { alertname: HexkeepCertificateExpiresNow, eval_time: 35m, exp_alerts: [] }
      - { alertname: HexkeepCertificateExpiresSoon, eval_time: 45m, exp_alerts: [] }

  - name: a certificate has an hour left
    interval: 1m
    input_series:
      - series: 'hexkeep_certificate_expiry_timestamp_seconds{job="hexkeep", instance="a", certificate="peer"}'
        values: '3600x20'
    alert_rule_test:
      - alertname: HexkeepCertificateExpiresNow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, instance: a, certificate: peer }
            exp_annotations:
              summary: The peer certificate of a expires within a day, or has expired.
              runbook: docs/guide/runbooks.md#hexkeepcertificateexpiresnow
