-- The commands in the history of runs. Rows are deleted after their runs.
create table baton.run_command (
  run_id uuid        not null,
  number bigint      generated always as identity,
  at     timestamptz not null default baton.clock(),
  kind   text        not null,
  -- Null: its parent run.
  by     text,
  -- The number of the step in the run's program.
  step   integer,
  reason text,
  -- JSON text. Empty: an input was given, but is too large to be kept here.
  input  text,
  primary key (run_id, number)
);

-- Error groups that are marked as known.
create table baton.known_error (
  namespace_id integer     not null references baton.namespace (id),
  fingerprint  text        not null,
  at           timestamptz not null default baton.clock(),
  by           text        not null,
  note         text,
  primary key (namespace_id, fingerprint)
);

-- Sampled: the most jobs that waited, and the longest wait. Counted: attempts with a duration, their sum and the longest.
alter table baton.job_minute
  add column backlog_max     bigint not null default 0,
  add column wait_ms_max     bigint not null default 0,
  add column attempt_count   bigint not null default 0,
  add column duration_ms_sum bigint not null default 0,
  add column duration_ms_max bigint not null default 0;

alter table baton.task_minute
  add column backlog_max     bigint not null default 0,
  add column wait_ms_max     bigint not null default 0,
  add column attempt_count   bigint not null default 0,
  add column duration_ms_sum bigint not null default 0,
  add column duration_ms_max bigint not null default 0;
