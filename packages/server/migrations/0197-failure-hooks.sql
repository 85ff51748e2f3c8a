-- Dead jobs whose failure hooks have no jobs yet. A row copies what the hook needs, because its job can be redriven or deleted meanwhile.
create table baton.failure_hook (
  id                 bigint generated always as identity primary key,
  created_at         timestamptz not null default baton.clock(),
  job_id             uuid        not null,
  lane_id            integer     not null,
  attempt            integer     not null,
  priority           smallint    not null,
  run_id             uuid,
  input              text        not null,
  input_content_type text,
  tags               text[],
  trace_parent       text,
  retention_ms       bigint,
  dead_retention_ms  bigint,
  error              json
);
create index failure_hook_of_job on baton.failure_hook (job_id);

-- A task has a hook if its definition says so, or if one of its workers has the hook. While it has no worker, the latest one counts. The
-- definition is not enough, because other code can replace it, and a server of release 0.4 stores it without the hook.
create function baton.failure_hook_note() returns trigger language plpgsql as $$
begin
  insert into baton.failure_hook (job_id, lane_id, attempt, priority, run_id, input, input_content_type, tags, trace_parent,
                                  retention_ms, dead_retention_ms, error)
  with hooked as materialized (
    select lane.id
      from baton.lane
     where lane.id = any(array(select distinct lane_id from ended where state = 'dead'))
       -- A case, so that a task that never had a hook costs one lookup.
       and case when not exists (select from baton.task
                                  where task.namespace_id = lane.namespace_id and task.name = 'on-failure:' || lane.task)
                then false
                when exists (select from baton.task
                              where task.namespace_id = lane.namespace_id and task.name = lane.task
                                -- A search in the text, because json operators fail for a definition with \u0000 in any string.
                                and strpos(task.definition::text, '"hasFailureHook":true') > 0)
                then true
                else coalesce(
                       (select bool_or('on-failure:' || lane.task = any(tasks))
                          from baton.worker
                         where worker.namespace_id = lane.namespace_id and gone_at is null and lane.task = any(tasks)),
                       (select 'on-failure:' || lane.task = any(tasks)
                          from baton.worker
                         where worker.namespace_id = lane.namespace_id and lane.task = any(tasks)
                         order by connected_at desc
                         limit 1))
           end
  )
  select id, lane_id, attempt, priority, run_id, input, input_content_type, tags, options ->> 'traceParent',
         (options ->> 'retentionMs')::bigint, (options ->> 'deadRetentionMs')::bigint, error
    from ended
   where state = 'dead' and lane_id in (select id from hooked)
   order by id;
  return null;
end $$;

-- A trigger, so that it also covers the jobs that a server of release 0.4 ends. It is for statements, and not for rows: a row trigger would
-- fire again when the retention moves a dead job to a newer partition. Successes are inserted into job_ended, and do not fire it.
create trigger note_failure_hooks after insert on baton.job_finished
  referencing new table as ended
  for each statement execute function baton.failure_hook_note();

-- The job of a hook is no member of a cap, so no new job replaces it. A new job does not do the hook's work, which would be lost. A trigger,
-- because a server of release 0.4 adds members too, and takes the job of a hook for an ordinary job.
create function baton.failure_hook_skip_member() returns trigger language plpgsql as $$
begin
  return case when not exists (select from baton.job where id = new.job_id and options ? 'failure') then new end;
end $$;

create trigger skip_failure_hooks before insert on baton.limit_member
   for each row execute function baton.failure_hook_skip_member();

-- The job of a hook has no ticket in the order of its queue or namespace. A server of release 0.4 gives it one after any change of a limit,
-- and in a redrive. The hook would then wait behind its own dead job, and block the later jobs of that key. This trigger takes the key back.
create function baton.failure_hook_skip_ticket() returns trigger language plpgsql as $$
declare
  hook_lane_id integer := (select lane_id from baton.job where id = new.job_id and options ? 'failure');
begin
  if hook_lane_id is null then
    return new;
  end if;
  -- An ordered limit that names the hook's task does apply, and so does its shared order.
  if exists (select from baton.lane
               join baton.job_limit as own on own.namespace_id = lane.namespace_id and own.definition ->> 'task' = lane.task
               join baton.job_limit as given on given.id = split_part(new.key, ':', 1)::integer
              where lane.id = hook_lane_id and given.name in (own.name, (own.definition ->> 'sharedAs') || ' (shared order)')) then
    return new;
  end if;
  update baton.job set permits = (permits::jsonb - new.key)::json where id = new.job_id and state <> 'running';
  if found then
    delete from baton.job_turn where job_id = new.job_id and key = new.key;
    return null;
  end if;
  -- That server counts the key's permit for a running job, so the job must keep the key in order to give the permit back. Its ticket goes
  -- before all others, whose positions are at least -2^61, so that a retry does not wait behind the dead job.
  if new.position >= -(1::bigint << 61) then
    new.position := new.position - (1::bigint << 62);
  end if;
  return new;
end $$;

create trigger skip_failure_hooks before insert on baton.job_turn
   for each row execute function baton.failure_hook_skip_ticket();
