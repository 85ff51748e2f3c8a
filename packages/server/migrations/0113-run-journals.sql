-- The journals of interpreted runs: a row for each task of a Conductor execution.
create table baton.run_entry (
  run_id uuid not null,
  number integer not null,
  -- JSON texts. The head has no payloads.
  head   text not null,
  input  text not null,
  output text not null,
  -- Log lines that belong to no attempt of a job, as JSON texts.
  notes  text[] not null default '{}',
  primary key (run_id, number)
) with (fillfactor = 70);
