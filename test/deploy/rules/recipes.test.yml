# Unit tests for `promtool test rules`. Samples are one minute apart.

rule_files: [../../../deploy/prometheus/recipes.rules.yml]
evaluation_interval: 1m

tests:
  - name: HexkeepResourcesUnowned fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_ownership_resources{job="recipes", instance="x", name="a", state="blocked"}'
        values: '0x5 1x40'
      - series: 'hexkeep_ownership_resources{job="recipes", instance="x", name="a", state="owned"}'
        values: '9x46'
    alert_rule_test:
      - { alertname: HexkeepResourcesUnowned, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepResourcesUnowned
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: critical, job: recipes, name: a }
            exp_annotations:
              summary: Resources of the ownership group a have no owner.
              runbook: docs/guide/runbooks.md#hexkeepresourcesunowned

  - name: HexkeepOwnersUnbalanced fires after 30 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_ownership_imbalance_ratio{job="recipes", instance="x", name="a"}'
        values: '1.5x5 2x40'
    alert_rule_test:
      - { alertname: HexkeepOwnersUnbalanced, eval_time: 35m, exp_alerts: [] }
      - alertname: HexkeepOwnersUnbalanced
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: A worker of the ownership group a has over 1.5 times its share of the load.
              runbook: docs/guide/runbooks.md#hexkeepownersunbalanced

  - name: HexkeepCellsUnhealthy fires after 5 minutes, also if a cell changes between the two states
    interval: 1m
    input_series:
      - series: 'hexkeep_service_unhealthy_cells{job="recipes", instance="x", name="a", state="stalled"}'
        values: '0x5 1x2 0x20'
      - series: 'hexkeep_service_unhealthy_cells{job="recipes", instance="x", name="a", state="failing"}'
        values: '0x8 1x20'
    alert_rule_test:
      - { alertname: HexkeepCellsUnhealthy, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepCellsUnhealthy
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: Calls wait too long or fail in cells of the service a.
              runbook: docs/guide/runbooks.md#hexkeepcellsunhealthy

  - name: HexkeepCellDeadLetters fires after 5 minutes, until the dead letters are gone
    interval: 1m
    input_series:
      - series: 'hexkeep_service_dead_letters{job="recipes", instance="x", name="a"}'
        values: '0x5 2x60 0x5'
    alert_rule_test:
      - { alertname: HexkeepCellDeadLetters, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepCellDeadLetters
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: Sends or timers of the service a have no attempts left. Run kvctl service dead.
              runbook: docs/guide/runbooks.md#hexkeepcelldeadletters
      - { alertname: HexkeepCellDeadLetters, eval_time: 68m, exp_alerts: [] }

  - name: HexkeepQueueStalled fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_queue_age_seconds{job="recipes", instance="x", name="a"}'
        values: '300x5 400x40'
    alert_rule_test:
      - { alertname: HexkeepQueueStalled, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepQueueStalled
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: A job or saga of a has waited for a worker for over five minutes.
              runbook: docs/guide/runbooks.md#hexkeepqueuestalled

  - name: HexkeepDeadLetters fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_queue_jobs{job="recipes", instance="x", name="a", state="dead"}'
        values: '0x5 1x40'
      - series: 'hexkeep_queue_jobs{job="recipes", instance="x", name="a", state="ready"}'
        values: '9x46'
    alert_rule_test:
      - { alertname: HexkeepDeadLetters, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepDeadLetters
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: The queue a has dead letters.
              runbook: docs/guide/runbooks.md#hexkeepdeadletters

  - name: HexkeepOutboxLagging fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_outbox_lag_seconds{job="recipes", instance="x", name="a"}'
        values: '60x5 90x40'
    alert_rule_test:
      - { alertname: HexkeepOutboxLagging, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepOutboxLagging
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: The oldest message of the outbox a is over a minute old.
              runbook: docs/guide/runbooks.md#hexkeepoutboxlagging

  - name: HexkeepSagasStuck fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'hexkeep_sagas{job="recipes", instance="x", name="a", state="stuck"}'
        values: '0x5 1x40'
      - series: 'hexkeep_sagas{job="recipes", instance="x", name="a", state="finished"}'
        values: '9x46'
    alert_rule_test:
      - { alertname: HexkeepSagasStuck, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepSagasStuck
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes, name: a }
            exp_annotations:
              summary: Sagas of a could not be compensated.
              runbook: docs/guide/runbooks.md#hexkeepsagasstuck

  - name: HexkeepRecipeExporterDown fires after 5 minutes
    interval: 1m
    input_series:
      - series: 'up{job="recipes", instance="x"}'
        values: '1x5 0x40'
    alert_rule_test:
      - { alertname: HexkeepRecipeExporterDown, eval_time: 10m, exp_alerts: [] }
      - alertname: HexkeepRecipeExporterDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, job: recipes }
            exp_annotations:
              summary: The recipe metrics of recipes cannot be scraped.
              runbook: docs/guide/runbooks.md#hexkeeprecipeexporterdown
