-- When a delayed or retried job was last due. Its batch waits from then on.
alter table baton.job add column due_at timestamptz;
alter table baton.job alter column due_at set statistics 0;

-- Of a dead job: the run that its failure has reached, with the step, and the run whose jobs may pass it. See workflows/transactions/dead-turns.ts.
alter table baton.job_turn add column holder_id uuid, add column holder_step integer, add column passed_by uuid;
create index job_turn_holder on baton.job_turn (holder_id) where holder_id is not null;

-- The job of a run or its descendants that is next in a key which a dead job blocks. A function, because few keys need it, and each
-- statement about keys would pay for setting up its plan.
create function baton.turn_passer(blocked_key text, passing_run_id uuid) returns uuid
  language plpgsql stable strict as $$
begin
  return (
    with recursive tree as (
      select passing_run_id as id
       union all
      select child.id
        from tree
       -- A cancel reaches a child through a timer. Its job must not slip through before.
       cross join lateral (select run.id from baton.run
                            where run.parent_id = tree.id
                              and not exists (select from baton.timer where timer.run_id = run.id and what = 'cancel' offset 0)
                           offset 0) as child
    )
    select job_id
      from (select turn.job_id, turn.position
              from tree
             cross join lateral (select id from baton.job where job.run_id = tree.id offset 0) as job
             cross join lateral (select job_id, position, key from baton.job_turn where job_id = job.id offset 0) as turn
             where turn.key = blocked_key
             union all
            -- One that has passed and died blocks in turn, until its run has seen that.
            select job_id, position from baton.job_turn
             where key = blocked_key and is_dead and passed_by is null and position < 0) as line
     order by position, job_id
     limit 1);
end $$;

-- An older server would give new jobs no turn in an order that limits share.
create function baton.server_require_shared_order() returns trigger
  language plpgsql as $$
declare
  shared text := (select min(name) from baton.job_limit where definition->>'sharedAs' is not null);
begin
  if shared is not null then
    raise exception 'This server is too old for the shared order of the limit "%". Upgrade it, or delete the limit.', shared;
  end if;
  return new;
end $$;
create trigger require_shared_order before insert on baton.server
  for each row when (not new.has_at_most_once) execute function baton.server_require_shared_order();
