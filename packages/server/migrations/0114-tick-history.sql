-- What was so when a tick was decided. Null in the entries of older servers.
alter table baton.tick
  add column server_name text,
  -- Of a schedule that names the version of its workflow.
  add column workflow_version integer,
  add column next_at timestamptz;
