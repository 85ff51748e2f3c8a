-- Offline: an older server would end an erasure as failed, and would accept a deleted app event a second time.

-- The tags by which an erasure finds work that other work has started. Only erasures read them, so they change no limit and no routing.
-- A row names the tag, not the parent, because retention can delete the parent first. See docs/adr/0038-erasure-follows-links.md.
create table baton.work_link (
  id           uuid    not null,
  namespace_id integer not null,
  depth        integer not null default 0,
  -- The work may also serve other tags. An erasure reports it, and it passes the link on to nothing.
  is_shared    boolean not null,
  tag          text    not null,
  primary key (id, tag)
);
create index work_link_tag on baton.work_link (namespace_id, tag);

-- Links work to the tags of the job, run or app event that has started it. `batch:ID` stands for all jobs in the batch of that job.
create function baton.work_link_add(in_namespace integer, work_id uuid, started_by text, is_work_shared boolean) returns void
language plpgsql as $$
declare
  started_id constant uuid := right(started_by, 36)::uuid;
begin
  -- With the tags of all its jobs, a batch that starts a job for each item would write the square of its size. An erasure resolves this link.
  if started_by like 'batch:%' then
    insert into baton.work_link (id, namespace_id, is_shared, tag) values (work_id, in_namespace, true, started_by) on conflict do nothing;
    return;
  end if;
  insert into baton.work_link (id, namespace_id, depth, is_shared, tag)
  with jobs as materialized (
    select run_id, tags
      from (select lane_id, run_id, tags from baton.job where id = started_id
             union all
            select lane_id, run_id, tags from baton.job_finished where id = started_id) as job
     where (select namespace_id from baton.lane where lane.id = lane_id) = in_namespace
  ), parents as materialized (
    select started_id as id union select run_id from jobs where run_id is not null
  ), found as (
    select unnest(tags) as tag, 0 as depth from jobs
     union all
    select given.*
      from parents
     cross join lateral (
             select unnest(tags), 0 from baton.run where id = parents.id and namespace_id = in_namespace
              union all
             select unnest(tags), 0 from baton.run_finished where id = parents.id and namespace_id = in_namespace
              union all
             select json_array_elements_text(tags), 0 from baton.app_event where uuid = parents.id and namespace_id = in_namespace
              union all
             select tag, depth + 1 from baton.work_link where id = parents.id and namespace_id = in_namespace and not is_shared
             offset 0) as given
  )
  select work_id, in_namespace, max(depth), is_work_shared, tag
    from found
   where tag not like 'batonq:%' and tag not like 'failure-of:%'
   group by tag
   -- An endless chain of jobs can bring a new tag with each job. The tags nearest to its entrance stay.
   order by max(depth) desc, tag
   limit 256
      on conflict do nothing;
end $$;

create function baton.job_note_link() returns trigger language plpgsql as $$
begin
  perform baton.work_link_add((select namespace_id from baton.lane where id = new.lane_id), new.id, new.options ->> 'startedBy',
                              new.unique_key is not null or new.options ? 'isDebounced');
  return null;
end $$;
-- Only debouncing sets the input of a job that exists.
create trigger note_link after insert or update of input on baton.job
  for each row when (new.options ? 'startedBy') execute function baton.job_note_link();

-- When runs and app events with a retention of their own are deleted.
create table baton.work_expiry (
  id           uuid        primary key,
  delete_at    timestamptz not null,
  namespace_id integer     not null,
  kind         text        not null
);
create index work_expiry_due on baton.work_expiry (delete_at);

-- Hashes of the names and ids of deleted app events, so that a repeated emit does not start their work again.
create table baton.app_event_deleted (
  hash       bytea       primary key,
  emitted_at timestamptz not null
);
create index app_event_deleted_age on baton.app_event_deleted (emitted_at);

alter table baton.app_event add column started_by text;

alter table baton.bulk_change
  add column is_dry_run boolean not null default false,
  add column cancels_unfinished boolean not null default false,
  add column is_second_pass boolean not null default false,
  add column skip_kinds text[] not null default '{}',
  drop constraint bulk_change_kind_check,
  add constraint bulk_change_kind_check check (kind in ('cancel', 'redrive', 'change', 'delete', 'erase'));

create index run_tags on baton.run using gin (tags) where tags is not null;
create index run_finished_tags on baton.run_finished using gin (tags) where tags is not null;
create index app_event_tags on baton.app_event using gin ((tags::jsonb)) where tags is not null;
create index idempotency_of_work on baton.idempotency (job_id);
create index debounce_of_holder on baton.debounce (holder_id);
create index run_outgoing_of_run on baton.run_outgoing (run_id);
create index webhook_delivery_work on baton.webhook_delivery (coalesce(job_id, run_id));
