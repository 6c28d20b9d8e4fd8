# Three members on one machine. Client endpoints: 127.0.0.1:2379, :22379, :32379. Needs Compose 2.23.1 or later.
#   docker compose up --build --wait
#   ETCDCTL_API=3 etcdctl --endpoints=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379 endpoint status -w table
# With Prometheus at 127.0.0.1:9090 and Grafana at 127.0.0.1:3000:
#   docker compose --profile monitoring up --build --wait
# Web pages that are not on the loopback are refused. To allow one:
#   HEXKEEP_CORS=https://app.example docker compose up --wait

name: hexkeep

x-member: &member
  image: hexkeep:0.6.0
  pull_policy: never
  init: true
  restart: unless-stopped
  stop_grace_period: 15s
  configs: [join-token]
  environment:
    # This is a variable, because an image of 0.5.0 would not start with the flag.
    ETCD_COMPACT_BEFORE_QUOTA: 'true'
    ETCD_CORS: loopback,${HEXKEEP_CORS:-}
  # LevelDB keeps its table files open, so raise the open-file limit.
  ulimits:
    nofile: 65536

services:
  node1:
    <<: *member
    # Only this service builds the image. Builds of one tag by several services can fail each other.
    build: .
    hostname: node1
    command:
      - --name=node1
      - --data-dir=/data
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://node1:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://node1:2380
      - --join=http://node1:2380,http://node2:2380,http://node3:2380
      - --join-token-file=/join-token
      - --bootstrap-expect=3
      - --auto-compaction-retention=1h
    ports: ['127.0.0.1:2379:2379']
    volumes: ['node1:/data']

  node2:
    <<: *member
    hostname: node2
    command:
      - --name=node2
      - --data-dir=/data
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://node2:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://node2:2380
      - --join=http://node1:2380,http://node2:2380,http://node3:2380
      - --join-token-file=/join-token
      - --bootstrap-expect=3
      - --auto-compaction-retention=1h
    ports: ['127.0.0.1:22379:2379']
    volumes: ['node2:/data']

  node3:
    <<: *member
    hostname: node3
    command:
      - --name=node3
      - --data-dir=/data
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://node3:2379
      - --listen-peer-urls=http://0.0.0.0:2380
      - --initial-advertise-peer-urls=http://node3:2380
      - --join=http://node1:2380,http://node2:2380,http://node3:2380
      - --join-token-file=/join-token
      - --bootstrap-expect=3
      - --auto-compaction-retention=1h
    ports: ['127.0.0.1:32379:2379']
    volumes: ['node3:/data']

  # The metrics of ownership groups, queues, outboxes and sagas.
  recipes:
    profiles: [monitoring]
    image: hexkeep:0.6.0
    pull_policy: never
    init: true
    restart: unless-stopped
    depends_on: [node1]
    entrypoint: [kvctl, recipe, export]
    command:
      - --endpoints=node1:2379,node2:2379,node3:2379
      - --listen-metrics-url=http://0.0.0.0:2383
    # The image's check is for kvd.
    healthcheck: { disable: true }

  prometheus:
    profiles: [monitoring]
    image: prom/prometheus:v2.53.0
    restart: unless-stopped
    ports: ['127.0.0.1:9090:9090']
    volumes: ['./deploy/prometheus:/etc/prometheus:ro', 'prometheus:/prometheus']

  grafana:
    profiles: [monitoring]
    image: grafana/grafana:11.1.0
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      # Anyone on this machine may view the dashboard without logging in.
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/hexkeep.json
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - ./deploy/grafana/datasource.yml:/etc/grafana/provisioning/datasources/prometheus.yml:ro
      - ./deploy/grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/hexkeep.yml:ro
      - ./deploy/grafana/hexkeep.json:/etc/grafana/dashboards/hexkeep.json:ro

configs:
  # Mounted at /join-token. The peer ports are not published, so only containers of this project can present it.
  join-token:
    content: ${HEXKEEP_JOIN_TOKEN:-hexkeep-compose-example-token}

volumes:
  node1:
  node2:
  node3:
  prometheus:
