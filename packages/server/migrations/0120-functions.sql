-- The histories of durable functions: append-only, a row for each change of a step.
create table baton.function_record (
  run_id      uuid not null,
  -- Of this record and all before it, so that the last row tells the size of the history.
  total_bytes bigint not null,
  at          timestamptz not null default baton.clock(),
  -- The run's revision that added it.
  revision    integer not null,
  -- Position in the history, from 1.
  number      integer not null,
  -- JSON texts.
  head        text not null,
  output      text,
  primary key (run_id, revision, number)
);
