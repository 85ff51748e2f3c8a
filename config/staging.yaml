# requires: config/certs
#
# The staging profile: TLS and access control. CONDUCTOR_PROFILE=staging reads this file as soon as the folder above exists:
#
#   npx baton certs init --directory config/certs
#   CONDUCTOR_PROFILE=staging make run-master
#
# The first start prints an API key. Give it to workers and clients in BATON_API_KEY, with BATON_CA_FILE=config/certs/ca.pem.
# To accept other machines, set BATON_HOST=0.0.0.0, and DATABASE_URL or BATON_DATA_DIRECTORY. All keys: docs/compatibility.md#keys

security:
  tls:
    enabled: true
    cert_file: config/certs/server.pem
    key_file: config/certs/server-key.pem
  rbac:
    enabled: true

scheduler:
  # Compares the workers of all servers. Without this key, jobs start sooner: docs/server-reference.md#scheduling-policy
  scheduling_policy: capacity-aware
