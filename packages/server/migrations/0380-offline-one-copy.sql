-- A copy is refused while its original, or another copy, does the work or has done it. Otherwise two operators who repair one dead payment
-- would pay twice. See engine/jobs/store/work-copy.ts.
--
-- Offline, because an older server would retry a run without the lock that a new copy waits for.

-- The original, its copies, and what it has taken over from. Copies from before a rerun of the original are included.
create function baton.work_copy_family(original uuid) returns uuid[] language sql stable as $$
  select array(select original union select baton.work_copy_relatives(original) order by 1)
$$;

-- db/errors.ts turns this into `change_refused`.
create function baton.work_copy_refuse(noun text, original uuid, rival uuid) returns void language plpgsql as $$
begin
  raise exception 'Cannot copy % %: % is unfinished or has done the work, so the work might be done twice. Cancel it if it is unfinished. To do the work once more, leave out the tag "copy-of:%".',
                  noun, original, case when rival = original then 'it' else noun || ' ' || rival end, original
    using errcode = 'BT380', detail = json_build_object('originalId', original, 'rivalId', rival)::text;
end $$;

-- Any caller can use the tag, so only a copy with the same namespace and task counts. An original is older than its copy, or two jobs could
-- hide each other's failures. A debounced copy is as old as its latest input.
create or replace function baton.job_copy_add(copy uuid, copy_lane integer, made_at timestamptz, original uuid) returns void language plpgsql as $$
declare
  lanes integer[] := array(select lane.id from baton.lane join baton.lane as own using (namespace_id, task) where own.id = copy_lane);
  failed uuid[];
  rival uuid;
begin
  if copy = original then return; end if;
  if not exists (select from baton.job where id = original and lane_id = any(lanes) and run_id is null and created_at < made_at
                 union all
                 select from baton.job_finished where id = original and lane_id = any(lanes) and run_id is null and created_at < made_at)
  then return; end if;
  -- Redrives and other copies lock these rows too. The next statement has a new snapshot, so it sees what this one has waited for.
  failed := array(select id from baton.job_finished
                   where id = any(array(select unnest(baton.work_copy_family(original)))) and state <> 'succeeded' and created_at < made_at
                   order by id
                     for no key update);
  -- A job that has died since the lock counts as a rival too, because nothing keeps it from being redriven.
  select member into rival
    from unnest(baton.work_copy_family(original)) as member
   where exists (select from baton.work_copy where original_id = original and copy_id = member and is_done)
      or member <> all(failed) and exists (select from baton.job where id = member union all select from baton.job_finished where id = member)
   limit 1;
  if found then perform baton.work_copy_refuse('job', original, rival); end if;
  insert into baton.work_copy (original_id, copy_id, top_id) select id, copy, id from unnest(failed) as id;
end $$;

-- A redrive inserts a job again, with its last error, and must not make it a new copy. The job of a schedule is no copy either, or a tag in
-- the schedule would stop its ticks.
drop trigger note_copy on baton.job;
create trigger note_copy after insert on baton.job for each row
  when (new.tags is not null and new.run_id is null and new.schedule_id is null and new.error is null and new.tags::text like '%copy-of:%')
  execute function baton.job_note_copy();

-- The run if it is unfinished, or else an unfinished run below it. An operator can retry a child run while its parent stays failed.
create function baton.run_tree_unfinished(top uuid) returns uuid language sql stable as $$
  with recursive ended (id) as (
    select top
    union all
    select child.id from ended cross join lateral (select id from baton.run_finished where parent_id = ended.id offset 0) as child
  )
  select id from baton.run where id = top
  union all
  select live.id from ended cross join lateral (select id from baton.run where parent_id = ended.id offset 0) as live
  limit 1
$$;

-- The key of an advisory lock on a top-level run. A new copy takes it exclusively, and a repair of any run in the tree takes it shared.
create function baton.run_copy_key(top uuid) returns bigint language sql immutable as $$
  select hashtextextended('*copies ' || top::text, 0)
$$;

-- The same for runs. The failed runs below an original are noted too, because their dead jobs are how the failure is listed.
create or replace function baton.run_note_copy() returns trigger language plpgsql as $$
declare
  original uuid := baton.work_copy_original(new.tags);
  made_at timestamptz := case when tg_op = 'UPDATE' then baton.clock() else new.created_at end;
  locked uuid[];
  rival uuid;
begin
  if tg_op = 'UPDATE' then delete from baton.work_copy where copy_id = new.id or original_id = new.id; end if;
  if new.id = original or new.schedule_id is not null then return null; end if;
  if not exists (select from (select namespace_id, workflow, parent_id, created_at from baton.run where id = original
                              union all
                              select namespace_id, workflow, parent_id, created_at from baton.run_finished where id = original) as run
                  where namespace_id = new.namespace_id and workflow = new.workflow and parent_id is null and created_at < made_at)
  then return null; end if;
  locked := baton.work_copy_family(original);
  perform pg_advisory_xact_lock(baton.run_copy_key(id)) from unnest(locked) as id;
  -- A copy that has committed since `locked` was read is a rival in any state, because nothing keeps it from being retried.
  select coalesce(unfinished, member) into rival
    from unnest(baton.work_copy_family(original)) as member
   cross join baton.run_tree_unfinished(member) as unfinished
    left join baton.work_copy as link on link.original_id = original and link.copy_id = member
   where unfinished is not null or member <> all(locked)
      or link.is_void is not true and (link.is_done or exists (select from baton.run_finished where id = member and outcome = 'succeeded'))
   limit 1;
  if found then perform baton.work_copy_refuse('run', original, rival); end if;
  insert into baton.work_copy (original_id, copy_id, top_id)
  with recursive tree (id, top_id) as (
    select id, id from baton.run_finished where id = any(locked) and outcome <> 'succeeded' and created_at < made_at
    union all
    select child.id, top_id
      from tree cross join lateral (select id from baton.run_finished where parent_id = tree.id and outcome = 'failed' offset 0) as child
  )
  select id, new.id, top_id from tree limit 10000;
  return null;
end $$;
