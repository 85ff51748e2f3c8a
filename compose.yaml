# Lets `docker compose up -d` work at the root of a clone. See deploy/README.md.
name: baton
include: [deploy/compose.yaml]
