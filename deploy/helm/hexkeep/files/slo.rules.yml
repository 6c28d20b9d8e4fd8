# Service level objectives over 30 days, and alerts on the rate at which their error budgets burn.
# The long window of an alert shows that the loss is significant, and the short one that it continues. The last condition
# keeps a single bad event in an idle cluster from raising an alert. See docs/guide/monitoring.md.

groups:
  - name: hexkeep-slo
    rules:
      # 99.9% of key-value and lease requests end without a server error.
      - record: hexkeep:slo_error_budget:ratio
        expr: vector(0.001)
        labels: { slo: availability }
      - record: hexkeep:slo_events:increase5m
        expr: |
          sum by (job, cluster) (increase(
            grpc_server_handled_total{job=~".*hexkeep.*", grpc_type="unary", grpc_service=~"etcdserverpb.(KV|Lease)"}[5m]
          ))
        labels: { slo: availability }
      - record: hexkeep:slo_bad_events:increase5m
        expr: |
          sum by (job, cluster) (increase(grpc_server_handled_total{
            job=~".*hexkeep.*", grpc_type="unary", grpc_service=~"etcdserverpb.(KV|Lease)",
            grpc_code=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded"
          }[5m]))
        labels: { slo: availability }
      # 99% of reads and writes take at most 250 ms.
      - record: hexkeep:slo_error_budget:ratio
        expr: vector(0.01)
        labels: { slo: latency }
      - record: hexkeep:slo_events:increase5m
        expr: |
          sum by (job, cluster) (increase(
            grpc_server_handling_seconds_count{job=~".*hexkeep.*", grpc_service="etcdserverpb.KV", grpc_method=~"Range|Put|DeleteRange|Txn"}[5m]
          ))
        labels: { slo: latency }
      - record: hexkeep:slo_bad_events:increase5m
        expr: |
          sum by (job, cluster) (increase(
            grpc_server_handling_seconds_count{job=~".*hexkeep.*", grpc_service="etcdserverpb.KV", grpc_method=~"Range|Put|DeleteRange|Txn"}[5m]
          )) - sum by (job, cluster) (increase(
            grpc_server_handling_seconds_bucket{job=~".*hexkeep.*", grpc_service="etcdserverpb.KV", grpc_method=~"Range|Put|DeleteRange|Txn", le="0.25"}[5m]
          ))
        labels: { slo: latency }
      # 99% of expired leases release their locks within 500 ms of their deadline.
      - record: hexkeep:slo_error_budget:ratio
        expr: vector(0.01)
        labels: { slo: takeover }
      - record: hexkeep:slo_events:increase5m
        expr: sum by (job, cluster) (increase(hexkeep_takeover_seconds_count[5m]))
        labels: { slo: takeover }
      - record: hexkeep:slo_bad_events:increase5m
        expr: |
          sum by (job, cluster) (increase(hexkeep_takeover_seconds_count[5m]))
          - sum by (job, cluster) (increase(hexkeep_takeover_seconds_bucket{le="0.5"}[5m]))
        labels: { slo: takeover }
      # At a burn rate of 1, the error budget lasts exactly the 30 days of the objective.
      - record: hexkeep:slo_burn_rate:5m
        expr: |
          hexkeep:slo_bad_events:increase5m / (hexkeep:slo_events:increase5m > 0)
          / on (slo) group_left hexkeep:slo_error_budget:ratio
      - record: hexkeep:slo_burn_rate:30m
        expr: |
          sum_over_time(hexkeep:slo_bad_events:increase5m[30m]) / (sum_over_time(hexkeep:slo_events:increase5m[30m]) > 0)
          / on (slo) group_left hexkeep:slo_error_budget:ratio
      - record: hexkeep:slo_burn_rate:1h
        expr: |
          sum_over_time(hexkeep:slo_bad_events:increase5m[1h]) / (sum_over_time(hexkeep:slo_events:increase5m[1h]) > 0)
          / on (slo) group_left hexkeep:slo_error_budget:ratio
      - record: hexkeep:slo_burn_rate:6h
        expr: |
          sum_over_time(hexkeep:slo_bad_events:increase5m[6h]) / (sum_over_time(hexkeep:slo_events:increase5m[6h]) > 0)
          / on (slo) group_left hexkeep:slo_error_budget:ratio
      - record: hexkeep:slo_burn_rate:3d
        expr: |
          sum_over_time(hexkeep:slo_bad_events:increase5m[3d]) / (sum_over_time(hexkeep:slo_events:increase5m[3d]) > 0)
          / on (slo) group_left hexkeep:slo_error_budget:ratio
      - alert: HexkeepAvailabilityFastBurn
        expr: |
          (
            (hexkeep:slo_burn_rate:1h{slo="availability"} > 14.4 and hexkeep:slo_burn_rate:5m{slo="availability"} > 14.4)
            or (hexkeep:slo_burn_rate:6h{slo="availability"} > 6 and hexkeep:slo_burn_rate:30m{slo="availability"} > 6)
          ) and max_over_time(hexkeep:slo_bad_events:increase5m[30m]) >= 5
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Requests to {{ $labels.job }} fail often enough to use up the error budget within five days.
          runbook: docs/guide/runbooks.md#hexkeepavailabilityfastburn
      - alert: HexkeepAvailabilitySlowBurn
        expr: |
          hexkeep:slo_burn_rate:3d{slo="availability"} > 1 and hexkeep:slo_burn_rate:6h{slo="availability"} > 1
          and max_over_time(hexkeep:slo_bad_events:increase5m[6h]) >= 2
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Requests to {{ $labels.job }} fail more often than the objective allows.
          runbook: docs/guide/runbooks.md#hexkeepavailabilityslowburn
      - alert: HexkeepLatencyFastBurn
        expr: |
          (
            (hexkeep:slo_burn_rate:1h{slo="latency"} > 14.4 and hexkeep:slo_burn_rate:5m{slo="latency"} > 14.4)
            or (hexkeep:slo_burn_rate:6h{slo="latency"} > 6 and hexkeep:slo_burn_rate:30m{slo="latency"} > 6)
          ) and max_over_time(hexkeep:slo_bad_events:increase5m[30m]) >= 5
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Requests to {{ $labels.job }} are slow often enough to use up the error budget within five days.
          runbook: docs/guide/runbooks.md#hexkeeplatencyfastburn
      - alert: HexkeepLatencySlowBurn
        expr: |
          hexkeep:slo_burn_rate:3d{slo="latency"} > 1 and hexkeep:slo_burn_rate:6h{slo="latency"} > 1
          and max_over_time(hexkeep:slo_bad_events:increase5m[6h]) >= 2
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Requests to {{ $labels.job }} are slow more often than the objective allows.
          runbook: docs/guide/runbooks.md#hexkeeplatencyslowburn
      - alert: HexkeepTakeoverFastBurn
        expr: |
          (
            (hexkeep:slo_burn_rate:1h{slo="takeover"} > 14.4 and hexkeep:slo_burn_rate:5m{slo="takeover"} > 14.4)
            or (hexkeep:slo_burn_rate:6h{slo="takeover"} > 6 and hexkeep:slo_burn_rate:30m{slo="takeover"} > 6)
          ) and max_over_time(hexkeep:slo_bad_events:increase5m[30m]) >= 5
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Takeovers in {{ $labels.job }} are slow often enough to use up the error budget within five days.
          runbook: docs/guide/runbooks.md#hexkeeptakeoverfastburn
      - alert: HexkeepTakeoverSlowBurn
        expr: |
          hexkeep:slo_burn_rate:3d{slo="takeover"} > 1 and hexkeep:slo_burn_rate:6h{slo="takeover"} > 1
          and max_over_time(hexkeep:slo_bad_events:increase5m[6h]) >= 2
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Takeovers in {{ $labels.job }} are slow more often than the objective allows.
          runbook: docs/guide/runbooks.md#hexkeeptakeoverslowburn
