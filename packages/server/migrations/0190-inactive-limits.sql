-- What a limit knew when it left the code, so that it can continue if it returns. It is a table of its own, because servers of earlier
-- releases enforce and list every row of job_limit.
create table baton.inactive_limit_state (
  namespace_id integer not null references baton.namespace (id),
  limit_name text not null,
  task text not null,
  -- rate: how far a key has used its rate. closed: until when a handler has closed a key. pause: an operator's pause of a key.
  -- turn: the place of a job in the order of a key.
  kind text not null,
  -- The value of the key, without the id of the limit.
  value text collate "C" not null,
  -- Only of a turn: its job, and the run that can end it by handling the failure of that job.
  job_id uuid,
  holder_id uuid,
  -- The columns of the row that it came from.
  state json not null,
  left_at timestamptz not null default baton.clock()
);
alter table baton.inactive_limit_state replica identity full;
create index inactive_limit_state_of_limit on baton.inactive_limit_state (namespace_id, limit_name);
create index inactive_limit_state_of_job on baton.inactive_limit_state (job_id) where job_id is not null;
create index inactive_limit_state_of_holder on baton.inactive_limit_state (holder_id) where holder_id is not null;
