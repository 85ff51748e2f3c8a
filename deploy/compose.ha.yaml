# Three servers and three workers on three PostgreSQL, of which Patroni promotes another one when the primary is gone: see
# ../docs/cluster.md. Only this machine reaches the ports.
name: baton-ha

x-baton: &baton
  image: baton
  pull_policy: never
  restart: unless-stopped
  # A server stops within this time. A worker's jobs that need longer start again on another worker.
  stop_grace_period: 75s

x-server: &server
  <<: *baton
  command: ["server"]
  depends_on:
    postgres-1: { condition: service_healthy }
    postgres-2: { condition: service_healthy }
    postgres-3: { condition: service_healthy }

x-server-environment: &server-environment
  DATABASE_URL: postgres://postgres:${POSTGRES_PASSWORD:-baton}@postgres-1,postgres-2,postgres-3/baton?sslmode=disable
  # Secrets and notification channels need it: see README.md.
  BATON_SECRETS_KEY:
  BATON_HOST: 0.0.0.0
  # Every program in this network can run jobs. docs/access.md says how to ask for keys.
  BATON_ALLOW_UNAUTHENTICATED: "true"
  BATON_METRICS_HOST: 0.0.0.0
  BATON_METRICS_PORT: "9090"

x-database: &database
  image: baton-patroni
  pull_policy: never
  stop_grace_period: 60s
  restart: unless-stopped

x-postgres: &postgres
  <<: *database
  depends_on: [etcd-1, etcd-2, etcd-3]
  healthcheck:
    # Also true for a standby.
    test: ["CMD", "pg_isready", "--host=127.0.0.1"]
    interval: 2s
    start_period: 60s
    retries: 30

x-postgres-environment: &postgres-environment
  PATRONI_ETCD3_HOSTS: "'etcd-1:2379','etcd-2:2379','etcd-3:2379'"
  PATRONI_SUPERUSER_USERNAME: postgres
  PATRONI_SUPERUSER_PASSWORD: ${POSTGRES_PASSWORD:-baton}
  PATRONI_REPLICATION_USERNAME: replicator
  PATRONI_REPLICATION_PASSWORD: ${POSTGRES_PASSWORD:-baton}

x-etcd-environment: &etcd-environment
  ETCD_DATA_DIR: /data/etcd
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380

services:
  etcd-1:
    <<: *database
    # Only one service builds an image: concurrent builds of one tag fail.
    build: { context: .., dockerfile: deploy/patroni/Dockerfile }
    command: ["etcd"]
    volumes: ["etcd-1:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-1:2380

  etcd-2:
    <<: *database
    command: ["etcd"]
    volumes: ["etcd-2:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-2:2380

  etcd-3:
    <<: *database
    command: ["etcd"]
    volumes: ["etcd-3:/data"]
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd-3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-3:2380

  postgres-1:
    <<: *postgres
    volumes: ["postgres-1:/data"]
    environment:
      <<: *postgres-environment
      PATRONI_NAME: postgres-1
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: postgres-1:5432
      PATRONI_RESTAPI_CONNECT_ADDRESS: postgres-1:8008

  postgres-2:
    <<: *postgres
    volumes: ["postgres-2:/data"]
    environment:
      <<: *postgres-environment
      PATRONI_NAME: postgres-2
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: postgres-2:5432
      PATRONI_RESTAPI_CONNECT_ADDRESS: postgres-2:8008

  postgres-3:
    <<: *postgres
    volumes: ["postgres-3:/data"]
    environment:
      <<: *postgres-environment
      PATRONI_NAME: postgres-3
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: postgres-3:5432
      PATRONI_RESTAPI_CONNECT_ADDRESS: postgres-3:8008

  server-1:
    <<: *server
    build: { context: .., dockerfile: deploy/Dockerfile }
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:9000:9000", "127.0.0.1:9090:9090"]
    environment: { <<: *server-environment, BATON_SERVER_NAME: server-1 }

  server-2:
    <<: *server
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:9002:9000", "127.0.0.1:9092:9090"]
    environment: { <<: *server-environment, BATON_SERVER_NAME: server-2 }

  server-3:
    <<: *server
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:9004:9000", "127.0.0.1:9094:9090"]
    environment: { <<: *server-environment, BATON_SERVER_NAME: server-3 }

  worker:
    <<: *baton
    command: ["worker"]
    depends_on: [server-1, server-2, server-3]
    deploy: { replicas: 3 }
    environment:
      BATON_ADDRESS: server-1:9000,server-2:9000,server-3:9000
      BATON_METRICS_HOST: 0.0.0.0
      BATON_WORKER_METRICS_PORT: "9091"

volumes:
  etcd-1:
  etcd-2:
  etcd-3:
  postgres-1:
  postgres-2:
  postgres-3:
