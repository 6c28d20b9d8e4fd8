# The Prometheus of docker-compose.yml. For another cluster, replace the targets and add your Alertmanager.

global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files:
  - alerts.rules.yml
  - recipes.rules.yml
  - slo.rules.yml

scrape_configs:
  - job_name: hexkeep
    static_configs:
      - targets: ['node1:2379', 'node2:2379', 'node3:2379']
  - job_name: recipes
    static_configs:
      - targets: ['recipes:2383']
