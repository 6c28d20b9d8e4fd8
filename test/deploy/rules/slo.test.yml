# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/slo.rules.yml]
evaluation_interval: 1m

tests:
  - name: availability, every event is bad for 20 minutes
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x60 60000x19 61000+1000x60'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0x60 1000+1000x19 20000x60'
    alert_rule_test:
      - { alertname: HexkeepAvailabilityFastBurn, eval_time: 60m, exp_alerts: [] }
      - alertname: HexkeepAvailabilityFastBurn
        eval_time: 78m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, slo: availability }
            exp_annotations:
              summary: Requests to hexkeep fail often enough to use up the error budget within five days.
              runbook: docs/guide/runbooks.md#hexkeepavailabilityfastburn
      - { alertname: HexkeepAvailabilityFastBurn, eval_time: 125m, exp_alerts: [] }

  - name: availability, the budget burns at twice the sustainable rate
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+998x90'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+2x90'
    alert_rule_test:
      - { alertname: HexkeepAvailabilitySlowBurn, eval_time: 30m, exp_alerts: [] }
      - alertname: HexkeepAvailabilitySlowBurn
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, slo: availability }
            exp_annotations:
              summary: Requests to hexkeep fail more often than the objective allows.
              runbook: docs/guide/runbooks.md#hexkeepavailabilityslowburn
      - { alertname: HexkeepAvailabilityFastBurn, eval_time: 80m, exp_alerts: [] }

  - name: availability, the budget burns at half the sustainable rate
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+1999x90'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+1x90'
    alert_rule_test:
      - { alertname: HexkeepAvailabilitySlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: availability, one bad event in an idle cluster
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0x90'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0x10 1x80'
    alert_rule_test:
      - { alertname: HexkeepAvailabilityFastBurn, eval_time: 14m, exp_alerts: [] }
      - { alertname: HexkeepAvailabilitySlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: latency, every event is bad for 20 minutes
    interval: 1m
    input_series:
      - series: 'grpc_server_handling_seconds_bucket{job="hexkeep", instance="a", le="0.25", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x60 60000x19 61000+1000x60'
      - series: 'grpc_server_handling_seconds_count{job="hexkeep", instance="a", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x141'
    alert_rule_test:
      - { alertname: HexkeepLatencyFastBurn, eval_time: 60m, exp_alerts: [] }
      - alertname: HexkeepLatencyFastBurn
        eval_time: 78m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, slo: latency }
            exp_annotations:
              summary: Requests to hexkeep are slow often enough to use up the error budget within five days.
              runbook: docs/guide/runbooks.md#hexkeeplatencyfastburn
      - { alertname: HexkeepLatencyFastBurn, eval_time: 125m, exp_alerts: [] }

  - name: latency, the budget burns at twice the sustainable rate
    interval: 1m
    input_series:
      - series: 'grpc_server_handling_seconds_bucket{job="hexkeep", instance="a", le="0.25", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+980x90'
      - series: 'grpc_server_handling_seconds_count{job="hexkeep", instance="a", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x90'
    alert_rule_test:
      - { alertname: HexkeepLatencySlowBurn, eval_time: 30m, exp_alerts: [] }
      - alertname: HexkeepLatencySlowBurn
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, slo: latency }
            exp_annotations:
              summary: Requests to hexkeep are slow more often than the objective allows.
              runbook: docs/guide/runbooks.md#hexkeeplatencyslowburn
      - { alertname: HexkeepLatencyFastBurn, eval_time: 80m, exp_alerts: [] }

  - name: latency, the budget burns at half the sustainable rate
    interval: 1m
    input_series:
      - series: 'grpc_server_handling_seconds_bucket{job="hexkeep", instance="a", le="0.25", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+1990x90'
      - series: 'grpc_server_handling_seconds_count{job="hexkeep", instance="a", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0+2000x90'
    alert_rule_test:
      - { alertname: HexkeepLatencySlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: latency, one bad event in an idle cluster
    interval: 1m
    input_series:
      - series: 'grpc_server_handling_seconds_bucket{job="hexkeep", instance="a", le="0.25", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0x90'
      - series: 'grpc_server_handling_seconds_count{job="hexkeep", instance="a", grpc_method="Put", grpc_service="etcdserverpb.KV"}'
        values: '0x10 1x80'
    alert_rule_test:
      - { alertname: HexkeepLatencyFastBurn, eval_time: 14m, exp_alerts: [] }
      - { alertname: HexkeepLatencySlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: takeover, every event is bad for 20 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_takeover_seconds_bucket{job="hexkeep", instance="a", le="0.5"}'
        values: '0+1000x60 60000x19 61000+1000x60'
      - series: 'hexkeep_takeover_seconds_count{job="hexkeep", instance="a"}'
        values: '0+1000x141'
    alert_rule_test:
      - { alertname: HexkeepTakeoverFastBurn, eval_time: 60m, exp_alerts: [] }
      - alertname: HexkeepTakeoverFastBurn
        eval_time: 78m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, slo: takeover }
            exp_annotations:
              summary: Takeovers in hexkeep are slow often enough to use up the error budget within five days.
              runbook: docs/guide/runbooks.md#hexkeeptakeoverfastburn
      - { alertname: HexkeepTakeoverFastBurn, eval_time: 125m, exp_alerts: [] }

  - name: takeover, the budget burns at twice the sustainable rate
    interval: 1m
    input_series:
      - series: 'hexkeep_takeover_seconds_bucket{job="hexkeep", instance="a", le="0.5"}'
        values: '0+980x90'
      - series: 'hexkeep_takeover_seconds_count{job="hexkeep", instance="a"}'
        values: '0+1000x90'
    alert_rule_test:
      - { alertname: HexkeepTakeoverSlowBurn, eval_time: 30m, exp_alerts: [] }
      - alertname: HexkeepTakeoverSlowBurn
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: warning, job: hexkeep, slo: takeover }
            exp_annotations:
              summary: Takeovers in hexkeep are slow more often than the objective allows.
              runbook: docs/guide/runbooks.md#hexkeeptakeoverslowburn
      - { alertname: HexkeepTakeoverFastBurn, eval_time: 80m, exp_alerts: [] }

  - name: takeover, the budget burns at half the sustainable rate
    interval: 1m
    input_series:
      - series: 'hexkeep_takeover_seconds_bucket{job="hexkeep", instance="a", le="0.5"}'
        values: '0+1990x90'
      - series: 'hexkeep_takeover_seconds_count{job="hexkeep", instance="a"}'
        values: '0+2000x90'
    alert_rule_test:
      - { alertname: HexkeepTakeoverSlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: takeover, one bad event in an idle cluster
    interval: 1m
    input_series:
      - series: 'hexkeep_takeover_seconds_bucket{job="hexkeep", instance="a", le="0.5"}'
        values: '0x90'
      - series: 'hexkeep_takeover_seconds_count{job="hexkeep", instance="a"}'
        values: '0x10 1x80'
    alert_rule_test:
      - { alertname: HexkeepTakeoverFastBurn, eval_time: 14m, exp_alerts: [] }
      - { alertname: HexkeepTakeoverSlowBurn, eval_time: 80m, exp_alerts: [] }

  - name: availability, only the six-hour window is exceeded
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+992x90'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+8x90'
    alert_rule_test:
      - alertname: HexkeepAvailabilityFastBurn
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: critical, job: hexkeep, slo: availability }
            exp_annotations:
              summary: Requests to hexkeep fail often enough to use up the error budget within five days.
              runbook: docs/guide/runbooks.md#hexkeepavailabilityfastburn

  - name: availability, errors of clients do not count
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="InvalidArgument", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x30'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="PermissionDenied", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0+1000x30'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="OK", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0x30'
      - series: 'grpc_server_handled_total{job="hexkeep", instance="a", grpc_code="Unavailable", grpc_type="unary", grpc_service="etcdserverpb.KV"}'
        values: '0x30'
    alert_rule_test:
      - { alertname: HexkeepAvailabilityFastBurn, eval_time: 30m, exp_alerts: [] }
