# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/alerts.rules.yml]
evaluation_interval: 1m

tests:
  - name: one member dies, then the other
    interval: 1m
    input_series:
      - series: 'up{job="hexkeep", instance="a"}'
        values: '1x10 0x30'
      - series: 'up{job="hexkeep", instance="b"}'
        values: '1x20 0x20'
      - series: 'up{job="other", instance="c"}'
        values: '0x40'
    alert_rule_test:
      - { alertname: HexkeepMemberDown, eval_time: 12m, exp_alerts: [] }
      - alertname: HexkeepMemberDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a }
            exp_annotations:
              summary: Member a does not respond to scrapes.
              runbook: docs/guide/runbooks.md#hexkeepmemberdown
      - { alertname: HexkeepClusterDown, eval_time: 15m, exp_alerts: [] }
      - alertname: HexkeepClusterDown
        eval_time: 23m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Prometheus cannot scrape any member of a Hexkeep cluster.
              runbook: docs/guide/runbooks.md#hexkeepclusterdown

  - name: the scrape job is missing
    interval: 1m
    input_series:
      - series: 'up{job="other", instance="a"}'
        values: '1x10'
    alert_rule_test:
      - alertname: HexkeepClusterDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Prometheus cannot scrape any member of a Hexkeep cluster.
              runbook: docs/guide/runbooks.md#hexkeepclusterdown

  - name: an election is brief, but a lost quorum lasts
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="hexkeep", instance="a"}'
        values: '1 0 1 1 0x10'
    alert_rule_test:
      - { alertname: HexkeepNoLeader, eval_time: 1m, exp_alerts: [] }
      - alertname: HexkeepNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, instance: a }
            exp_annotations:
              summary: Member a knows no leader for the system group or a partition.
              runbook: docs/guide/runbooks.md#hexkeepnoleader

  - name: a restart is brief, but a failure lasts
    interval: 1m
    input_series:
      - series: 'hexkeep_member_failures_tolerated{job="hexkeep", instance="a"}'
        values: '1 0 0 0 1x5 0x10'
      - series: 'hexkeep_peer_up{job="hexkeep", instance="a", peer="b2"}'
        values: '1x30'
    alert_rule_test:
      - { alertname: HexkeepQuorumAtRisk, eval_time: 3m, exp_alerts: [] }
      - alertname: HexkeepQuorumAtRisk
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep }
            exp_annotations:
              summary: Cluster hexkeep cannot tolerate another member failure.
              runbook: docs/guide/runbooks.md#hexkeepquorumatrisk

  - name: a single member never tolerates a failure
    interval: 1m
    input_series:
      - series: 'hexkeep_member_failures_tolerated{job="hexkeep", instance="a"}'
        values: '0x20'
    alert_rule_test:
      - { alertname: HexkeepQuorumAtRisk, eval_time: 15m, exp_alerts: [] }

  - name: sends to a peer start to fail
    interval: 1m
    input_series:
      - series: 'etcd_network_peer_sent_failures_total{job="hexkeep", instance="a", To="b2"}'
        values: '7x10 67+60x20'
    alert_rule_test:
      - { alertname: HexkeepPeerUnreachable, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepPeerUnreachable
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, instance: a, To: b2 }
            exp_annotations:
              summary: Member a cannot reach member b2.
              runbook: docs/guide/runbooks.md#hexkeeppeerunreachable

  - name: a rolling restart, then an election every minute
    interval: 1m
    input_series:
      - series: 'etcd_server_leader_changes_seen_total{job="hexkeep", instance="a"}'
        values: '1 2 3 4x20 5+1x20'
    alert_rule_test:
      - { alertname: HexkeepFrequentElections, eval_time: 12m, exp_alerts: [] }
      - alertname: HexkeepFrequentElections
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep }
            exp_annotations:
              summary: The leader of hexkeep changed more than five times in 15 minutes.
              runbook: docs/guide/runbooks.md#hexkeepfrequentelections
