-- A job or run with the tag `copy-of:<id>` takes over the work of its original, which must then not be repeated. See
-- engine/jobs/store/work-copy.ts. The tag alone is not enough, because a copy that has succeeded is deleted long before a dead original.
--
-- Offline, because an older server would redrive such an original. It would also ignore `isRetrying` in the filter of a bulk change.
create table baton.work_copy (
  original_id uuid    not null,
  copy_id     uuid    not null,
  -- The original itself, or for a child run the copied run above it.
  top_id      uuid    not null,
  -- The copy has succeeded, or was cancelled after it may have had its effect.
  is_done     boolean not null default false,
  -- The original was rerun or restarted since. The row stays, so that the copy is not retried while the original does the work.
  is_void     boolean not null default false,
  primary key (original_id, copy_id)
);
create index work_copy_copy on baton.work_copy (copy_id);

create function baton.work_copy_original(tags text[]) returns uuid language sql immutable as $$
  select substr(tag, 9)::uuid from unnest(tags) as tag where tag ~ '^copy-of:[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' limit 1
$$;

-- Suppose that a first copy has failed too, and a second one is made of it or of the original. The second copy takes over from both.
create function baton.work_copy_relatives(original uuid) returns setof uuid language sql stable as $$
  (select top_id from baton.work_copy where copy_id = original and not is_void order by top_id desc limit 100)
  union
  (select copy_id from baton.work_copy where original_id = original order by copy_id desc limit 100)
$$;

-- Any caller can use the tag, so only a copy with the same namespace and task counts. An original is older than its copy, or two jobs could
-- hide each other's failures. A debounced copy is as old as its latest input.
create function baton.job_copy_add(copy uuid, copy_lane integer, made_at timestamptz, original uuid) returns void language plpgsql as $$
declare
  lanes integer[] := array(select lane.id from baton.lane join baton.lane as own using (namespace_id, task) where own.id = copy_lane);
begin
  -- A redrive inserts the copy again.
  if copy = original or exists (select from baton.work_copy where copy_id = copy) then return; end if;
  if not exists (select from baton.job where id = original and lane_id = any(lanes) and run_id is null and created_at < made_at
                 union all
                 select from baton.job_dead where id = original and lane_id = any(lanes) and run_id is null and created_at < made_at)
  then return; end if;
  -- A redrive locks a dead job before it looks for copies, so it cannot overlook one that is about to commit.
  insert into baton.work_copy (original_id, copy_id, top_id)
  select id, copy, id
    from (select id from baton.job_dead
           where id = any(original || array(select baton.work_copy_relatives(original))) and created_at < made_at
           order by id
             for key share) as dead
   union
  select original, copy, original;
end $$;

create function baton.job_note_copy() returns trigger language plpgsql as $$
begin
  -- Debouncing has given the job other work, so its earlier links end in both directions.
  if tg_op = 'UPDATE' then delete from baton.work_copy where copy_id = new.id or original_id = new.id; end if;
  perform baton.job_copy_add(new.id, new.lane_id, case when tg_op = 'UPDATE' then baton.clock() else new.created_at end,
                             baton.work_copy_original(new.tags));
  return null;
end $$;

-- The same for runs. The failed runs below an original are noted too, because their dead jobs are how the failure is listed.
create function baton.run_note_copy() returns trigger language plpgsql as $$
declare
  original uuid := baton.work_copy_original(new.tags);
  made_at timestamptz := case when tg_op = 'UPDATE' then baton.clock() else new.created_at end;
begin
  if tg_op = 'UPDATE' then delete from baton.work_copy where copy_id = new.id or original_id = new.id; end if;
  if new.id = original then return null; end if;
  if not exists (select from (select namespace_id, workflow, parent_id, created_at from baton.run where id = original
                              union all
                              select namespace_id, workflow, parent_id, created_at from baton.run_finished
                               where id = original and outcome <> 'succeeded') as run
                  where namespace_id = new.namespace_id and workflow = new.workflow and parent_id is null and created_at < made_at)
  then return null; end if;
  insert into baton.work_copy (original_id, copy_id, top_id)
  with recursive failed as (
    select id from baton.run_finished
     where id = any(original || array(select baton.work_copy_relatives(original))) and outcome <> 'succeeded' and created_at < made_at
     order by id
       for key share
  ), tree (id, top_id) as (
    (select id, id from failed union select original, original)
    union all
    select child.id, top_id
      from tree cross join lateral (select id from baton.run_finished where parent_id = tree.id and outcome = 'failed' offset 0) as child
  )
  select id, new.id, top_id from tree limit 10000;
  return null;
end $$;

create function baton.work_copy_note_done() returns trigger language plpgsql as $$
begin
  update baton.work_copy set is_done = true where copy_id = new.id;
  return null;
end $$;

create trigger note_copy after insert on baton.job for each row
  when (new.tags is not null and new.run_id is null and new.tags::text like '%copy-of:%')
  execute function baton.job_note_copy();
create trigger note_copy_replaced after update of tags on baton.job for each row
  when (new.run_id is null and (old.tags::text like '%copy-of:%' or new.tags::text like '%copy-of:%')
        and baton.work_copy_original(old.tags) is distinct from baton.work_copy_original(new.tags))
  execute function baton.job_note_copy();
create trigger note_copy_done after insert on baton.job_finished for each row
  when (new.tags is not null and new.tags::text like '%copy-of:%'
        and (new.state = 'succeeded' or new.state = 'cancelled' and new.error::text like '%"isInDoubt":true%'))
  execute function baton.work_copy_note_done();
-- A retry inserts a run again, with a later revision. It must not take over then, because its original may have been rerun since.
create trigger note_copy after insert on baton.run for each row
  when (new.tags is not null and new.parent_id is null and new.revision = 1 and new.tags::text like '%copy-of:%')
  execute function baton.run_note_copy();
create trigger note_copy_replaced after update of tags on baton.run for each row
  when (new.parent_id is null and (old.tags::text like '%copy-of:%' or new.tags::text like '%copy-of:%')
        and baton.work_copy_original(old.tags) is distinct from baton.work_copy_original(new.tags))
  execute function baton.run_note_copy();
create trigger note_copy_done after insert on baton.run_finished for each row
  when (new.tags is not null and new.tags::text like '%copy-of:%' and new.outcome = 'succeeded')
  execute function baton.work_copy_note_done();

-- The dashboard has always given the tag to copies of jobs.
do $$
declare
  copy record;
begin
  for copy in
    select id, lane_id, created_at, tags, false as is_done from baton.job where run_id is null and tags::text like '%copy-of:%'
    union all
    select id, lane_id, created_at, tags, state = 'succeeded' or state = 'cancelled' and error::text like '%"isInDoubt":true%'
      from baton.job_finished where run_id is null and tags::text like '%copy-of:%'
    order by created_at
  loop
    perform baton.job_copy_add(copy.id, copy.lane_id, copy.created_at, baton.work_copy_original(copy.tags));
    update baton.work_copy set is_done = true where copy_id = copy.id and copy.is_done;
  end loop;
end $$;
