-- The runs, live or finished, whose states have unresolved steps. A column in place of this table would need an index over all
-- finished runs, and servers of the release before would lose it when they move a run.
create table baton.run_unresolved (
  run_id     uuid    primary key,
  step_count integer not null
);

alter type baton.event_kind add value 'run_unresolved';

-- Of an undo or a dismissal that revives a run: when it had ended.
alter table baton.run_command add column ended_at timestamptz;
