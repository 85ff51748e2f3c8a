# The development profile: one server on loopback, with an embedded PostgreSQL, and without TLS or access control.
# `make run-master` reads this file, and so does any server or worker with CONDUCTOR_PROFILE=development.
# The comments show defaults. All keys: docs/compatibility.md#keys

cluster:
  bootstrap: true
  # http_port: 8080

# grpc:
#   master_port: 9000

# metrics:
#   port: 9090

# Without a policy, each server prefers the least loaded of its own workers. With one, servers compare all workers.
# scheduler:
#   scheduling_policy: least-loaded

# worker:
#   max_concurrent_jobs: 10

# log:
#   level: info
