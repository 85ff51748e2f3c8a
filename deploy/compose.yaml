# Baton with PostgreSQL, Prometheus and Grafana on one machine: see README.md. Only this machine reaches the ports.
name: baton

x-baton: &baton
  image: baton
  pull_policy: never
  restart: unless-stopped
  # A server stops within this time. A worker's jobs that need longer start again on another worker.
  stop_grace_period: 75s

services:
  postgres:
    # The image refuses to start on the data of another major version: see README.md.
    image: postgres:${POSTGRES_VERSION:-19}
    restart: unless-stopped
    environment:
      POSTGRES_USER: baton
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-baton}
    volumes: ["postgres:/var/lib/postgresql"]
    healthcheck:
      # The temporary server that creates the database answers only on the unix socket.
      test: ["CMD", "pg_isready", "--host=127.0.0.1", "--username=baton"]
      interval: 2s
      retries: 30

  server:
    <<: *baton
    # Only one service builds an image: concurrent builds of one tag fail.
    build: { context: .., dockerfile: deploy/Dockerfile }
    command: ["server"]
    depends_on: { postgres: { condition: service_healthy } }
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:9000:9000"]
    environment:
      DATABASE_URL: postgres://baton:${POSTGRES_PASSWORD:-baton}@postgres/baton?sslmode=disable
      # Secrets and notification channels need it: see README.md.
      BATON_SECRETS_KEY:
      BATON_HOST: 0.0.0.0
      # Every program in this network can run jobs. docs/access.md says how to ask for keys.
      BATON_ALLOW_UNAUTHENTICATED: "true"
      BATON_ALLOWED_HOSTS: server
      BATON_METRICS_HOST: 0.0.0.0
      BATON_METRICS_PORT: "9090"

  worker:
    <<: *baton
    command: ["worker"]
    depends_on: [server]
    environment:
      BATON_ADDRESS: server:9000
      BATON_METRICS_HOST: 0.0.0.0
      BATON_WORKER_METRICS_PORT: "9091"

  # docker compose --profile demo up
  demo:
    <<: *baton
    profiles: [demo]
    depends_on: [worker]
    entrypoint: ["tini", "-g", "--", "sh", "-c"]
    command:
      - |
        while true; do
          baton submit echo '"hello"'
          baton submit test_sleep '{"durationMs":3000}'
          sleep 1
        done
    environment:
      BATON_ADDRESS: server:9000

  prometheus:
    image: prom/prometheus:v3.17.1
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:13.3.1
    restart: unless-stopped
    depends_on: [prometheus]
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/baton.json
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro

volumes:
  postgres:
  prometheus:
