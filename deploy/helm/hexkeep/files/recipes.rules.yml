# Alerts on ownership groups, queues, outboxes and sagas, from the metrics of `kvctl recipe export`. The name of its scrape
# job must contain "recipes", and not "hexkeep". See docs/guide/recipes/operating.md.

groups:
  - name: hexkeep-recipes
    rules:
      - alert: HexkeepResourcesUnowned
        expr: sum by (job, cluster, name) (max without (instance) (hexkeep_ownership_resources{state!="owned"})) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Resources of the ownership group {{ $labels.name }} have no owner.
          runbook: docs/guide/runbooks.md#hexkeepresourcesunowned
      - alert: HexkeepOwnersUnbalanced
        expr: max by (job, cluster, name) (hexkeep_ownership_imbalance_ratio) > 1.5
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: A worker of the ownership group {{ $labels.name }} has over 1.5 times its share of the load.
          runbook: docs/guide/runbooks.md#hexkeepownersunbalanced
      - alert: HexkeepCellsUnhealthy
        expr: max by (job, cluster, name) (hexkeep_service_unhealthy_cells) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Calls wait too long or fail in cells of the service {{ $labels.name }}.
          runbook: docs/guide/runbooks.md#hexkeepcellsunhealthy
      - alert: HexkeepCellDeadLetters
        expr: max by (job, cluster, name) (hexkeep_service_dead_letters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Sends or timers of the service {{ $labels.name }} have no attempts left. Run kvctl service dead.
          runbook: docs/guide/runbooks.md#hexkeepcelldeadletters
      - alert: HexkeepQueueStalled
        expr: max by (job, cluster, name) (hexkeep_queue_age_seconds or hexkeep_saga_age_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A job or saga of {{ $labels.name }} has waited for a worker for over five minutes.
          runbook: docs/guide/runbooks.md#hexkeepqueuestalled
      - alert: HexkeepDeadLetters
        expr: max by (job, cluster, name) (hexkeep_queue_jobs{state="dead"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The queue {{ $labels.name }} has dead letters.
          runbook: docs/guide/runbooks.md#hexkeepdeadletters
      - alert: HexkeepOutboxLagging
        expr: max by (job, cluster, name) (hexkeep_outbox_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The oldest message of the outbox {{ $labels.name }} is over a minute old.
          runbook: docs/guide/runbooks.md#hexkeepoutboxlagging
      - alert: HexkeepSagasStuck
        expr: max by (job, cluster, name) (hexkeep_sagas{state="stuck"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Sagas of {{ $labels.name }} could not be compensated.
          runbook: docs/guide/runbooks.md#hexkeepsagasstuck
      - alert: HexkeepRecipeExporterDown
        expr: max by (job, cluster) (up{job=~".*recipes.*"}) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The recipe metrics of {{ $labels.job }} cannot be scraped.
          runbook: docs/guide/runbooks.md#hexkeeprecipeexporterdown
