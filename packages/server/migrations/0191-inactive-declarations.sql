-- The tasks and limits that have left the code, for the list of deployments. A row counts only while no task or limit has its name.
create table baton.inactive_declaration (
  namespace_id integer not null references baton.namespace (id),
  -- task or limit.
  kind text not null,
  name text not null,
  task text not null,
  left_at timestamptz not null default baton.clock(),
  primary key (namespace_id, kind, name)
);
