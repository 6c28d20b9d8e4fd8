# Makes the Grafana of docker-compose.yml load hexkeep.json.
apiVersion: 1
providers:
  - name: hexkeep
    type: file
    options:
      path: /etc/grafana/dashboards
