# requires: config/certs
#
# The production profile: several servers on one PostgreSQL, mutual TLS and access control. CONDUCTOR_PROFILE=production reads this
# file as soon as the folder above exists. Put the three files below into it; production refuses those of `baton certs init`.
# Then run this on each machine:
#
#   export DATABASE_URL=postgres://baton@db/baton BATON_HOST=0.0.0.0 BATON_ADMIN_KEY=...
#   CONDUCTOR_PROFILE=production make run-master
#
# To survive the loss of the database's machine, see docs/postgresql.md#failover. All keys: docs/compatibility.md#keys

# Servers form a cluster by sharing this database. Without the variable, the server does not start.
database_url: ${DATABASE_URL}

cluster:
  # `baton doctor` warns while this server is the only one.
  bootstrap: false

security:
  tls:
    enabled: true
    cert_file: config/certs/server.pem
    key_file: config/certs/server-key.pem
    # Signs the certificates of clients and workers.
    ca_file: config/certs/ca.pem
  rbac:
    enabled: true
  jwt:
    # With a secret, the server accepts tokens as well as API keys.
    secret_key: ${CONDUCTOR_JWT_SECRET:-}

scheduler:
  # Compares the workers of all servers. Without this key, jobs start sooner: docs/server-reference.md#scheduling-policy
  scheduling_policy: capacity-aware
