-- Two rules about failure hooks. They are triggers, so that they also bind a server of release 0.4, which knows nothing of hooks.
-- This file has a free number below 0200, because a new hundred would end rolling upgrades from schema 0075. So a new database gets it
-- before 0197-failure-hooks.sql.

-- A pending hook refers to the large input of its dead job, and can outlast that job: a server of release 0.4 starts no hooks, but its
-- retention deletes dead jobs. If the sweep of values then abandoned the input, the hook could never run. A skipped value is missing from
-- the rows that the sweep's update returns, so the sweep does not delete its bytes, and continues with the next value.
create function baton.failure_hook_keep_value() returns trigger language plpgsql as $$
begin
  -- Older servers keep sweeping during an upgrade, also before migration 0197 has created the table.
  if to_regclass('baton.failure_hook') is null then
    return new;
  end if;
  return case when not exists (select from baton.value_owner
                                where value_id = new.id and exists (select from baton.failure_hook where job_id = owner_id offset 0))
              then new end;
end $$;

create trigger keep_for_failure_hooks before update of is_abandoned on baton.stored_value
   for each row when (new.is_abandoned and not old.is_abandoned) execute function baton.failure_hook_keep_value();

-- If a server of release 0.4 changes a limit while a hook runs, the hook's job gets a ticket before all others of its key: see
-- failure_hook_skip_ticket. This trigger takes the ticket and the key back when that attempt ends. Otherwise the key's jobs would wait for all
-- retries of the hook, and would stay blocked if it died. The server has read the job's permits by then, so it still gives them back, and
-- wakes the next job.
create function baton.failure_hook_drop_ticket() returns trigger language plpgsql as $$
begin
  -- An ordered limit that names the hook's task does apply, and so does its shared order. A job that dies may have moved already.
  if exists (select from baton.lane
               join baton.job_limit as own on own.namespace_id = lane.namespace_id and own.definition ->> 'task' = lane.task
               join baton.job_limit as given on given.id = split_part(new.key, ':', 1)::integer
              where lane.id = coalesce((select lane_id from baton.job where id = new.job_id),
                                       (select lane_id from baton.job_dead where id = new.job_id limit 1))
                and given.name in (own.name, (own.definition ->> 'sharedAs') || ' (shared order)')) then
    return null;
  end if;
  update baton.job set permits = (permits::jsonb - new.key)::json where id = new.job_id;
  delete from baton.job_turn where job_id = new.job_id and key = new.key;
  return null;
end $$;

-- The end of an attempt sets is_dead of each ticket that stays, also to false. Only the jobs of hooks have positions below -2^61.
create trigger drop_failure_hooks after update of is_dead on baton.job_turn
   for each row when (new.position < -(1::bigint << 61)) execute function baton.failure_hook_drop_ticket();
