# A production layout on one machine: three NATS servers, three agents, the HTTP API, Prometheus and
# Grafana. docs/guides/deploy.md says what to put into compose/ before the first start:
#   docker compose -f infra/compose.yaml --env-file infra/compose/compose.env up --build
# The agents of a new fleet wait until the service `init` has run.
name: conclave

x-nats: &nats
  image: nats:2.15.4-alpine
  restart: unless-stopped
  # Clients are moved to the other servers first.
  stop_signal: SIGUSR2
  stop_grace_period: 60s

x-nats-environment:
  &nats-environment # Each read of an old large value loads a whole block, which the server otherwise keeps for long.
  GOMEMLIMIT: 768MiB
  NATS_LISTEN: 0.0.0.0:4222
  # Serves only health and metrics; the port is not published.
  NATS_MONITOR_LISTEN: 0.0.0.0:8222
  NATS_STORE_DIR: /data
  NATS_STORE_MAX: 20GB
  NATS_USER: &nats-user ${NATS_USER:?set it in compose.env}
  NATS_PASSWORD: &nats-password ${NATS_PASSWORD:?set it in compose.env}
  NATS_SYSTEM_PASSWORD: ${NATS_SYSTEM_PASSWORD:?set it in compose.env}
  NATS_ROUTE_LISTEN: 0.0.0.0:6222
  NATS_ROUTE_PASSWORD: ${NATS_ROUTE_PASSWORD:?set it in compose.env}
  NATS_ROUTES: '["nats://route:${NATS_ROUTE_PASSWORD}@nats-a:6222", "nats://route:${NATS_ROUTE_PASSWORD}@nats-b:6222", "nats://route:${NATS_ROUTE_PASSWORD}@nats-c:6222"]'

x-nats-health: &nats-health
  test: ['CMD', 'wget', '--quiet', '--output-document=-', 'http://127.0.0.1:8222/healthz']
  interval: 5s
  retries: 12

x-conclave: &conclave
  image: conclave
  # The image is not published: never pull this name. agent-1 builds it for all.
  pull_policy: never
  restart: unless-stopped
  # Longer than leaveGraceMs (10 s).
  stop_grace_period: 30s
  environment:
    NATS_URL: nats://nats-a:4222,nats://nats-b:4222,nats://nats-c:4222
    NATS_USER: *nats-user
    NATS_PASSWORD: *nats-password
    CONCLAVE_FLEET: default
    # Matches infra/nats; agents cannot query this server setting.
    CONCLAVE_FSYNC: always
    CONCLAVE_LOG: info
    # A larger young generation means fewer garbage collections.
    NODE_OPTIONS: --max-semi-space-size=64
  depends_on:
    nats-a: { condition: service_healthy }
    nats-b: { condition: service_healthy }
    nats-c: { condition: service_healthy }
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

x-agent: &agent
  <<: *conclave
  volumes:
    - ./compose/handlers.mjs:/handlers/handlers.mjs:ro
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:8201/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"
    interval: 10s
    timeout: 5s

services:
  nats-a:
    <<: *nats
    command: ['nats-server', '-c', '/etc/nats/three-nodes/a.conf']
    environment: *nats-environment
    healthcheck: *nats-health
    volumes: ['./nats:/etc/nats:ro', 'nats-a:/data']
  nats-b:
    <<: *nats
    command: ['nats-server', '-c', '/etc/nats/three-nodes/b.conf']
    environment: *nats-environment
    healthcheck: *nats-health
    volumes: ['./nats:/etc/nats:ro', 'nats-b:/data']
  nats-c:
    <<: *nats
    command: ['nats-server', '-c', '/etc/nats/three-nodes/c.conf']
    environment: *nats-environment
    healthcheck: *nats-health
    volumes: ['./nats:/etc/nats:ro', 'nats-c:/data']

  agent-1:
    <<: *agent
    # Only here: several builds of one tag collide.
    pull_policy: build
    build:
      context: ..
      dockerfile: infra/Dockerfile
    command: 'agent --id agent-1 --module /handlers/handlers.mjs --slots 4 --priority 3 --no-create-ledger --health 8201'
  agent-2:
    <<: *agent
    command: 'agent --id agent-2 --module /handlers/handlers.mjs --slots 4 --priority 2 --no-create-ledger --health 8201'
  agent-3:
    <<: *agent
    command: 'agent --id agent-3 --module /handlers/handlers.mjs --slots 4 --priority 1 --no-create-ledger --health 8201'

  # Creates the fleet's streams. `up` leaves it out, so that a lost ledger is never replaced by an empty one. Run it once, by hand:
  #   docker compose -f infra/compose.yaml --env-file infra/compose/compose.env run --rm init
  init:
    <<: *conclave
    profiles: [init]
    restart: 'no'
    command: init

  # An optional nightly backup into dated folders of the volume `backups`: add --profile backup before `up`. Nothing removes old backups.
  # Compose has no timer, so the container waits until 03:00 UTC, makes one backup, and is restarted.
  backup:
    <<: *conclave
    profiles: [backup]
    entrypoint: [/usr/bin/tini, --, sh, -c]
    command:
      - >-
        sleep $$((86400 - ($$(date +%s) - 3 * 3600) % 86400)) &&
        exec conclave backup "/backups/$$(date -u +%Y-%m-%dT%H%M%SZ)"
    volumes: ['backups:/backups']

  http:
    <<: *conclave
    # For task tokens, add a secret signing-keys, and: --signing-keys /run/secrets/signing-keys --cors https://shop.example.org
    command: 'serve --host 0.0.0.0 --port 8200 --tokens /run/secrets/http-tokens'
    ports: ['127.0.0.1:8200:8200']
    secrets: [http-tokens]
    depends_on:
      agent-1: { condition: service_healthy }
    healthcheck:
      test:
        - CMD
        - node
        - --eval
        - "fetch('http://127.0.0.1:8200/readyz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"
      interval: 10s
      timeout: 5s

  prometheus:
    image: prom/prometheus:v3.17.0
    restart: unless-stopped
    secrets: [prometheus-token]
    volumes:
      - ./compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?set it in compose.env}
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - ./compose/grafana-datasource.yml:/etc/grafana/provisioning/datasources/conclave.yml:ro
      - ./compose/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/conclave.yml:ro
      - ./grafana/conclave.json:/var/lib/grafana/dashboards/conclave.json:ro
      - grafana:/var/lib/grafana

volumes:
  backups:
  nats-a:
  nats-b:
  nats-c:
  prometheus:
  grafana:

secrets:
  http-tokens:
    file: ./compose/http-tokens.json
  prometheus-token:
    file: ./compose/prometheus-token
