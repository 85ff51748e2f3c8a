-- When a job of each task last succeeded. The list of risks counts the attempts that have failed since then. `task_minute` cannot tell that: it
-- has no index by task, and does not show whether the successes of a minute came before or after its failures.
create table baton.task_latest_success (
  namespace_id integer not null,
  task         text not null,
  at           timestamptz not null,
  primary key (namespace_id, task)
) with (fillfactor = 70);

insert into baton.task_latest_success (namespace_id, task, at)
select namespace_id, task, least(max(minute) + interval '1 minute', baton.clock())
  from baton.task_minute
 where succeeded_count > 0 and task <> ''
 group by namespace_id, task;
