-- The schema after all migrations, for reading and for reviews. Written by npm run schema:dump: do not edit.
-- Left out: partitions of single days, which are made at run time, and rows.

create schema baton;
-- Functions come before the tables that they use.
set check_function_bodies = off;

create type baton.delivery_outcome as enum ('delivered', 'retry', 'failed');

create type baton.event_kind as enum ('waiting', 'scheduled', 'queued', 'running', 'succeeded', 'dead', 'cancelled', 'run_started', 'run_succeeded', 'run_failed', 'run_cancelled', 'run_paused', 'run_resumed', 'tick_fired', 'tick_skipped', 'tick_buffered', 'worker_connected', 'worker_detached', 'worker_lost', 'worker_left', 'queue_paused', 'queue_resumed', 'hold_set', 'hold_lifted', 'run_unresolved');

create type baton.job_state as enum ('waiting', 'scheduled', 'queued', 'running', 'succeeded', 'dead', 'cancelled');

create type baton.outcome as enum ('succeeded', 'retry', 'failed', 'snoozed', 'cancelled', 'timed_out', 'lost');

create type baton.run_state as enum ('running', 'succeeded', 'failed', 'cancelled');

create type baton.tick_cause as enum ('rule', 'run_now', 'backfill');

create type baton.tick_outcome as enum ('fired', 'skipped', 'buffered');

CREATE OR REPLACE FUNCTION baton.audit_refuse_change()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  raise exception 'baton.audit can only be appended to; its old partitions are dropped after BATON_AUDIT_DAYS';
end $function$;

CREATE OR REPLACE FUNCTION baton.claim_bucket()
 RETURNS void
 LANGUAGE sql
AS $function$update baton.bucket_ownership set claimed_by = baton.instance_id(), refused_store = null, refused_at = null where is_only$function$;

CREATE OR REPLACE FUNCTION baton.clock()
 RETURNS timestamp with time zone
 LANGUAGE sql
 STABLE PARALLEL SAFE
AS $function$select now()$function$;

CREATE OR REPLACE FUNCTION baton.database_id()
 RETURNS text
 LANGUAGE plpgsql
AS $function$
declare
  cluster_id text;
begin
  begin
    select system_identifier::text into cluster_id from pg_control_system();
  exception when insufficient_privilege or undefined_function or feature_not_supported then
    cluster_id := 'withheld';
  end;
  return concat_ws('/', cluster_id, (select oid from pg_database where datname = current_database()), 'baton.origin'::regclass::oid);
end $function$;

CREATE OR REPLACE FUNCTION baton.delivery_pass_turn()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
declare
  held bigint;
begin
  if new.state = 'quarantined' then
    new.job_id := old.job_id;
    return new;
  end if;
  with gone as (delete from baton.job_turn where job_id = old.job_id returning position)
  select min(position) into held from gone;
  if new.state = 'delivered' and held is not null then
    update baton.job_turn set position = held where job_id = new.job_id;
  end if;
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.event_horizon()
 RETURNS bigint
 LANGUAGE sql
 STABLE
AS $function$select (pg_snapshot_xmin(pg_current_snapshot())::text::bigint + baton.event_offset()) * 64$function$;

CREATE OR REPLACE FUNCTION baton.event_offset()
 RETURNS bigint
 LANGUAGE sql
 STABLE
AS $function$select 0::bigint$function$;

CREATE OR REPLACE FUNCTION baton.event_sequence(kind baton.event_kind)
 RETURNS bigint
 LANGUAGE sql
AS $function$select (pg_current_xact_id()::text::bigint + baton.event_offset()) * 64 + array_position(enum_range(null::baton.event_kind), kind)$function$;

CREATE OR REPLACE FUNCTION baton.failure_hook_keep_value()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  -- Older servers keep sweeping during an upgrade, also before migration 0197 has created the table.
  if to_regclass('baton.failure_hook') is null then
    return new;
  end if;
  return case when not exists (select from baton.value_owner
                                where value_id = new.id and exists (select from baton.failure_hook where job_id = owner_id offset 0))
              then new end;
end $function$;

CREATE OR REPLACE FUNCTION baton.failure_hook_note()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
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
end $function$;

CREATE OR REPLACE FUNCTION baton.instance_id()
 RETURNS text
 LANGUAGE sql
AS $function$select concat_ws('/', baton.database_id(), baton.timeline(), extract(epoch from pg_postmaster_start_time()))$function$;

CREATE OR REPLACE FUNCTION baton.job_copy_add(copy uuid, copy_lane integer, made_at timestamp with time zone, original uuid)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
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
end $function$;

CREATE OR REPLACE FUNCTION baton.job_expiry_note()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
declare
  needs_person boolean := new.state = 'dead' or new.state = 'cancelled' and new.error::text like '%"isInDoubt":true%';
  retention_ms bigint := new.options->>(case when needs_person then 'deadRetentionMs' else 'retentionMs' end);
begin
  -- A redriven job still has the row of its death, which must not decide about its new end.
  delete from baton.job_expiry where job_id = new.id;
  if retention_ms is not null then
    insert into baton.job_expiry values (new.id, new.finished_at + retention_ms * interval '1 ms', new.lane_id);
  end if;
  return null;
end
$function$;

CREATE OR REPLACE FUNCTION baton.job_note_copy()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  -- Debouncing has given the job other work, so its earlier links end in both directions.
  if tg_op = 'UPDATE' then delete from baton.work_copy where copy_id = new.id or original_id = new.id; end if;
  perform baton.job_copy_add(new.id, new.lane_id, case when tg_op = 'UPDATE' then baton.clock() else new.created_at end,
                             baton.work_copy_original(new.tags));
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.job_note_link()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  perform baton.work_link_add((select namespace_id from baton.lane where id = new.lane_id), new.id, new.options ->> 'startedBy',
                              new.unique_key is not null or new.options ? 'isDebounced');
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.job_scope_key()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  new.unique_task := (select task from baton.lane where id = new.lane_id);
  new.is_unique_in_namespace := new.options->>'uniqueScope' is distinct from 'task';
  return new;
end
$function$;

CREATE OR REPLACE FUNCTION baton.job_turn_renew_mark()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  new.mark := pg_sequence_last_value('baton.ticket_mark');
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.kept_ids(first_day date, keeps_listed boolean)
 RETURNS TABLE(id uuid)
 LANGUAGE sql
 STABLE
AS $function$
  select id from baton.kept where needed_on >= first_day and (keeps_listed or not is_listed)
$function$;

CREATE OR REPLACE FUNCTION baton.lane_id_set()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  select coalesce(max(id), new.namespace_id << 17) + 1
    into new.id
    from baton.lane
   where id between new.namespace_id << 17 and (new.namespace_id << 17) + 131071;
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.limit_change_release()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  -- Lanes and pauses are written under this lock.
  perform from baton.namespace where id = new.namespace_id for no key update;
  update baton.lane
     set is_held = false
   where namespace_id = new.namespace_id and task = any(new.held_tasks) and is_held
     and not exists (select from baton.pause
                      where pause.namespace_id = lane.namespace_id
                        and (pause.kind, pause.name) in (('namespace', pause.name), ('queue', lane.queue), ('task', lane.task)));
  new.held_tasks := '{}';
  return new;
end
$function$;

CREATE OR REPLACE FUNCTION baton.mark_restored()
 RETURNS void
 LANGUAGE sql
AS $function$update baton.origin set table_oid = 0$function$;

CREATE OR REPLACE FUNCTION baton.namespace_require_home()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  if exists (select from baton.membership
              where name is not null and not exists (select from baton.home where namespace = new.name and installation = membership.name)) then
    raise exception 'This installation is not the home of the namespace "%".', new.name;
  end if;
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.origin_adopt()
 RETURNS uuid
 LANGUAGE plpgsql
 SECURITY DEFINER
 SET search_path TO 'pg_catalog', 'pg_temp'
AS $function$
declare
  stored     bigint;
  is_ahead   boolean;
  new_offset bigint;
begin
  perform pg_advisory_xact_lock(hashtext('baton.origin_adopt'));
  -- A dump from before this migration shows only in its positions.
  select latest, latest >= pg_snapshot_xmax(pg_current_snapshot())::text::bigint + baton.event_offset()
    into stored, is_ahead
    from greatest((select max(sequence) / 64 from baton.event),
                  (select max(sequence) / 64 from baton.event_reader),
                  (select sequence / 64 from baton.event_floor)) as latest;
  if baton.origin_id() is not null and not is_ahead then
    return baton.origin_id();
  end if;

  -- No event with the old offset may commit after the horizon has jumped.
  lock table baton.event in exclusive mode;
  -- Watchers hold positions from after the dump, too. No database gets ahead of a clock that counts 100,000 transactions a
  -- second, and positions by this clock stay below 2^53 until 2069.
  new_offset := greatest(stored + 1, (extract(epoch from now() - timestamptz '2025-01-01 00:00+00') * 100000)::bigint)
                - pg_snapshot_xmin(pg_current_snapshot())::text::bigint;
  execute format('create or replace function baton.event_offset() returns bigint language sql stable as %L',
                 format('select (%s)::bigint', greatest(new_offset, baton.event_offset())));

  -- A server that was not stopped for the restore must not find its ids in use by others, in the second until it exits.
  perform setval(name, nextval(name) + 1000000)
     from unnest(array[pg_get_serial_sequence('baton.server', 'id'), pg_get_serial_sequence('baton.worker', 'id')]) as name;

  delete from baton.origin;
  insert into baton.origin (table_oid) values ('baton.origin'::regclass);
  return baton.origin_id();
end $function$;

CREATE OR REPLACE FUNCTION baton.origin_id()
 RETURNS uuid
 LANGUAGE sql
 STABLE
AS $function$select id from baton.origin where xmin = written_by::xid and tableoid = table_oid$function$;

CREATE OR REPLACE FUNCTION baton.outbox_allows(table_name text, privilege text)
 RETURNS boolean
 LANGUAGE plpgsql
 STABLE
AS $function$
declare
  own oid;
begin
  if has_schema_privilege(to_regnamespace('baton_outbox')::oid, 'usage') is not true then return false; end if;
  own := to_regclass('baton_outbox.' || table_name);
  return (has_table_privilege(own, privilege) and not row_security_active(own)) is true;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_delete_entry()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
declare
  taken record;
begin
  if new.ids = '{}' then return new; end if;
  -- Once for all receipts of a transaction: the check costs more than the delete.
  if not coalesce(nullif(current_setting('baton.outbox_is_usable', true), ''),
                  set_config('baton.outbox_is_usable', baton.outbox_is_usable()::text, true))::boolean then
    return new;
  end if;
  for taken in
    delete from baton_outbox.entry
     where request_id = new.request_id and namespace = (select name from baton.namespace where id = new.namespace_id)
    returning id, kind
  loop
    -- Nobody will release it. RECEIPT_KEPT_MS outlasts the attempts that are under way.
    new.expires_at := baton.clock() + interval '15 minutes';
    if taken.kind <> 'signal' and taken.id <> new.ids[1] and baton.outbox_id_time(taken.id) is not null then
      insert into baton.outbox_alias values (taken.id, new.ids[1], new.namespace_id) on conflict do nothing;
    end if;
  end loop;
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_free_id(request uuid, namespace_name text)
 RETURNS uuid
 LANGUAGE plpgsql
 STABLE
AS $function$
begin
  if not baton.outbox_is_usable() then return null; end if;
  return (select baton.outbox_id_if_free(id) from baton_outbox.entry where request_id = request and namespace = namespace_name limit 1);
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_id_if_free(wanted uuid)
 RETURNS uuid
 LANGUAGE plpgsql
 STABLE
AS $function$
declare
  made_at timestamptz := baton.outbox_id_time(wanted);
  since timestamptz := made_at - interval '1 hour';
begin
  if made_at between now() - interval '23 hours' and now() + interval '1 minute'
     and not exists (select from baton.job where id = wanted)
     and not exists (select from baton.run where id = wanted)
     and not exists (select from baton.job_finished where id = wanted and finished_at >= since)
     and not exists (select from baton.run_finished where id = wanted and finished_at >= since) then
    return wanted;
  end if;
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_id_time(id uuid)
 RETURNS timestamp with time zone
 LANGUAGE sql
 IMMUTABLE
AS $function$
  select case when substr(id::text, 15, 4) = '8000'
              then to_timestamp(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000::float8) end
$function$;

CREATE OR REPLACE FUNCTION baton.outbox_is_usable()
 RETURNS boolean
 LANGUAGE plpgsql
 STABLE
AS $function$
begin
  if not baton.outbox_allows('entry', 'select') then return false; end if;
  return to_regclass('baton_outbox.entry_request') is not null
     and baton.outbox_allows('entry', 'update') and baton.outbox_allows('entry', 'delete');
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_last(own_is_on boolean, default_is_on boolean, in_namespace text)
 RETURNS bigint
 LANGUAGE plpgsql
 STABLE
AS $function$
begin
  if not coalesce(own_is_on, (select is_on from baton.outbox_setting), default_is_on) or not baton.outbox_is_usable() then return null; end if;
  return greatest((select max(position) from baton_outbox.entry where namespace = in_namespace and isfinite(due_at)),
                  (select max(position) from baton_outbox.entry where namespace = in_namespace and due_at is null
                      and kind <> 'signal' and error_code is distinct from 'given_up'));
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_locate(wanted uuid, in_namespace integer, tasks text[], OUT state text, OUT detail text)
 RETURNS record
 LANGUAGE plpgsql
AS $function$
declare
  bits bigint := ('x' || substr(wanted::text, 25, 4))::bit(16)::bigint;
  is_usable boolean := baton.outbox_is_usable();
  is_open boolean;
begin
  if is_usable then
    is_open := exists (select from pg_stat_activity where datname = current_database() and backend_xid::text::bigint % 65536 = bits);
    if not is_open and current_setting('max_prepared_transactions') <> '0' then
      is_open := exists (select from pg_prepared_xacts where transaction::text::bigint % 65536 = bits);
    end if;
    select case when due_at is null then 'set_aside' else 'pending' end, error_code into state, detail
      from baton_outbox.entry
     where id = wanted and namespace = (select name from baton.namespace where id = in_namespace)
       and (tasks is null or (kind = 'job' and name = any(tasks)));
    if found then return; end if;
  end if;
  select id into detail from baton.outbox_alias where entry_id = wanted and namespace_id = in_namespace;
  state := case when found then 'alias' when is_open then 'uncommitted' when is_usable then 'gone' else 'unseen' end;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_look(own_is_on boolean, default_is_on boolean, has_entries boolean, is_busy boolean)
 RETURNS TABLE(role text, is_notified boolean, is_muted boolean, namespaces text[], due_in_ms double precision)
 LANGUAGE plpgsql
AS $function$
begin
  select setting.role, false, false into role, is_notified, is_muted
    from baton.outbox_setting as setting where coalesce(own_is_on, is_on, default_is_on);
  if not found or not baton.outbox_is_usable() then return; end if;
  if current_setting('max_prepared_transactions') = '0'
     and baton.outbox_allows('watch', 'select') and baton.outbox_allows('watch', 'update')
     and exists (select from pg_trigger where tgrelid = to_regclass('baton_outbox.entry') and tgname = 'wake' and tgenabled <> 'D') then
    select watch.is_notified is true, watch.is_muted is true into is_notified, is_muted from baton.outbox_watch(has_entries, is_busy) as watch;
  end if;
  -- Skips through the index, however many entries wait.
  with recursive used(name) as (
    select min(namespace) from baton_outbox.entry where due_at is not null
     union all
    select (select min(namespace) from baton_outbox.entry where due_at is not null and namespace > used.name)
      from used where used.name is not null
  ), due as materialized (
    select used.name,
           least((select min(due_at) from baton_outbox.entry where namespace = used.name and (attempts > 0) = false),
                 (select min(due_at) from baton_outbox.entry where namespace = used.name and (attempts > 0) = true)) as at
      from used
  )
  select array(select name from due where at <= now() order by at limit 1000),
         (select (extract(epoch from min(at)) - extract(epoch from now())) * 1000 from due)
    into namespaces, due_in_ms;
  return next;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_risks(most integer)
 RETURNS TABLE(risk text, subject text, at timestamp with time zone)
 LANGUAGE plpgsql
 SET lock_timeout TO '100ms'
AS $function$
begin
  if not baton.outbox_allows('entry', 'select') then return; end if;
  return query
    select line.kind, format('%s (%s, namespace %s)', id, coalesce(error_code, 'not taken'), left(namespace, 200)), created_at
      from (values ('outbox_set_aside', true), ('outbox_waiting', false)) as line(kind, is_aside)
     cross join lateral (
             select id, error_code, namespace, created_at from baton_outbox.entry
              where (due_at is null) = is_aside and (is_aside or created_at < now() - interval '5 minutes')
              limit most) as entry;
exception when lock_not_available then
  return;
end $function$;

CREATE OR REPLACE FUNCTION baton.outbox_watch(has_entries boolean, is_busy boolean, OUT is_notified boolean, OUT is_muted boolean)
 RETURNS record
 LANGUAGE plpgsql
AS $function$
declare
  yesterday constant timestamptz := now() - interval '24 hours';
  stored timestamptz := (select until from baton_outbox.watch);
  wanted timestamptz;
begin
  is_muted := stored between yesterday and yesterday + interval '5 seconds';
  -- Commits that wait for NOTIFY's lock can be too few to look busy. Only another try shows whether they still would.
  if has_entries and stored > now()
     and (select count(*) > 1 from pg_locks where locktype = 'object' and classid = 'pg_database'::regclass and objid = 0 and not granted) then
    wanted := yesterday + interval '2 seconds';
  elsif is_busy then
    wanted := greatest(yesterday + interval '300 ms', case when is_muted then stored end);
  elsif not is_muted and stored < now() + interval '5 minutes' then
    wanted := now() + interval '10 minutes';
  end if;
  if wanted <> stored then
    perform set_config('synchronous_commit', 'off', true);
    update baton_outbox.watch set until = wanted where is_only and until = stored;
    is_muted := wanted < now();
  end if;
  is_notified := stored > now() and not is_muted;
end $function$;

CREATE OR REPLACE FUNCTION baton.parent_ended_at(work_id uuid, since timestamp with time zone)
 RETURNS timestamp with time zone
 LANGUAGE plpgsql
 STABLE STRICT
AS $function$
begin
  return coalesce(
    (select baton.clock() from baton.run_finished
      where id = coalesce((select run_id from baton.job_finished where id = work_id and state = 'cancelled' and finished_at >= since limit 1), work_id)
        and outcome <> 'succeeded' and finished_at >= since
      limit 1),
    baton.work_ended_at(work_id, since));
end
$function$;

CREATE OR REPLACE FUNCTION baton.partition_drop(parent text, days_kept integer)
 RETURNS SETOF text
 LANGUAGE plpgsql
 SET lock_timeout TO '2s'
AS $function$
declare
  child text;
begin
  -- Two servers that drop the same day would be in each other's way.
  perform pg_advisory_xact_lock(hashtext('baton.partition_drop'));
  for child in
    with own as materialized (
      select relation.relname
        from pg_inherits
        join pg_class relation on relation.oid = pg_inherits.inhrelid
       where pg_inherits.inhparent = format('baton.%I', parent)::regclass
         and relation.relname ~ '_[0-9]{8}$'
    )
    select relname
      from own
     where to_date(right(relname, 8), 'YYYYMMDD') + 1 + days_kept <= (baton.clock() at time zone 'UTC')::date
     order by relname
  loop
    if parent = 'event' then
      execute format(
        'update baton.event_floor set sequence = greatest(sequence, (select coalesce(max(sequence), 0) from baton.%I))',
        child);
    end if;
    execute format('drop table baton.%I', child);
    return next child;
  end loop;
end $function$;

CREATE OR REPLACE FUNCTION baton.partition_ensure(days_ahead integer, only_parent text DEFAULT NULL::text)
 RETURNS void
 LANGUAGE plpgsql
 SET lock_timeout TO '2s'
AS $function$
declare
  parent      text;
  child       text;
  day         date;
  column_name text;
begin
  -- Two servers that start together would both find the day missing.
  perform pg_advisory_xact_lock(hashtext('baton.partition_ensure'));
  for parent in
    select relation.relname
      from pg_partitioned_table as partitioned
      join pg_class as relation on relation.oid = partitioned.partrelid
     where relation.relnamespace = 'baton'::regnamespace and partitioned.partstrat = 'r'
       and relation.relname = coalesce(only_parent, relation.relname)
     order by relation.relname
  loop
    for day in select (baton.clock() at time zone 'UTC')::date + n from generate_series(0, days_ahead) as n loop
      child := parent || '_' || to_char(day, 'YYYYMMDD');
      if to_regclass(format('baton.%I', child)) is null then
        begin
          -- Rows are inserted and never changed, so a partition is analyzed and vacuumed each time that it has doubled.
          execute format(
            'create table baton.%I partition of baton.%I for values from (%L) to (%L) '
            'with (autovacuum_analyze_scale_factor = 1, autovacuum_analyze_threshold = 10000, '
            'autovacuum_vacuum_insert_scale_factor = 1, '
            'autovacuum_vacuum_cost_delay = 2, autovacuum_vacuum_cost_limit = 100)',
            child, parent, day::text || ' 00:00:00+00', (day + 1)::text || ' 00:00:00+00');
          -- A partition does not inherit these settings.
          if (select relreplident = 'f' from pg_class where oid = format('baton.%I', parent)::regclass) then
            execute format('alter table baton.%I replica identity full', child);
          end if;
          for column_name in
            select attname from pg_attribute
             where attrelid = format('baton.%I', parent)::regclass and attnum > 0 and attstattarget = 0 and not attisdropped
          loop
            execute format('alter table baton.%I alter column %I set statistics 0', child, column_name);
          end loop;
        exception when check_violation then
          raise warning 'baton.% keeps its rows of % in its default partition', parent, day;
        end;
      end if;
    end loop;
  end loop;
end $function$;

CREATE OR REPLACE FUNCTION baton.partition_retire(parent text, child text, owner text, first_day date, keeps_listed boolean)
 RETURNS void
 LANGUAGE plpgsql
 SET lock_timeout TO '2s'
AS $function$
declare
  ids   uuid[];
  bytes bigint;
begin
  -- Two servers that drop the same day would be in each other's way.
  perform pg_advisory_xact_lock(hashtext('baton.partition_drop'));
  if to_regclass(format('baton.%I', child)) is null then
    return;
  end if;
  -- The block is rolled back to release the partition's lock. Statements lock the table before its partitions, so holding that lock while
  -- waiting for the table could deadlock.
  begin
    execute format(
      'select array_agg(distinct id), sum(size + 500) '
      'from (select %I as id, pg_column_size(old) as size from baton.%I as old where %1$I in (select id from baton.kept_ids($1, $2)) limit 70000) as kept',
      owner, child) into ids, bytes using first_day, keeps_listed;
    raise sqlstate 'BK001';
  exception when sqlstate 'BK001' then
    null;
  end;
  if bytes > 32 * 1024 * 1024 then
    return;
  end if;
  if ids is not null then
    execute format('alter table baton.%I detach partition baton.%I', parent, child);
    execute format('insert into baton.%I overriding system value select * from baton.%I where %I = any($1)', parent, child, owner) using ids;
  end if;
  execute format('drop table baton.%I', child);
end $function$;

CREATE OR REPLACE FUNCTION baton.run_copy_key(top uuid)
 RETURNS bigint
 LANGUAGE sql
 IMMUTABLE
AS $function$
  select hashtextextended('*copies ' || top::text, 0)
$function$;

CREATE OR REPLACE FUNCTION baton.run_note_copy()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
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
end $function$;

CREATE OR REPLACE FUNCTION baton.run_note_pin()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  insert into baton.rule_change (namespace_id, workflow, run_id, after_number)
  select namespace_id, workflow, new.id,
         case when old.pinned_version is null then 0 else (select coalesce(max(number), 0) from baton.app_event) end
    from baton.function_rules
   where namespace_id = new.namespace_id and workflow = new.workflow;
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.run_note_rules()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('*rules ' || workflow, namespace_id)) from added;
  insert into baton.rule_change (namespace_id, workflow, run_id)
  select namespace_id, workflow, id
    from added
    join baton.function_rules using (namespace_id, workflow)
   where workflow_version < version or revision > 1;
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.run_tree_unfinished(top uuid)
 RETURNS uuid
 LANGUAGE sql
 STABLE
AS $function$
  with recursive ended (id) as (
    select top
    union all
    select child.id from ended cross join lateral (select id from baton.run_finished where parent_id = ended.id offset 0) as child
  )
  select id from baton.run where id = top
  union all
  select live.id from ended cross join lateral (select id from baton.run where parent_id = ended.id offset 0) as live
  limit 1
$function$;

CREATE OR REPLACE FUNCTION baton.server_require_schema()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
declare
  unknown text := (select max(name) from baton.migration where name like '____-offline-%' and number > coalesce(new.last_migration, 0));
begin
  if unknown is not null then
    raise exception 'This server is too old for the database, which has migration %. Stop it, and start the newer release.', unknown
      using errcode = 'BT300';
  end if;
  return new;
end $function$;

CREATE OR REPLACE FUNCTION baton.timeline()
 RETURNS text
 LANGUAGE plpgsql
AS $function$
begin
  if current_setting('neon.timeline_id', true) <> '' then
    return current_setting('neon.timeline_id');
  end if;
  return substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8);
exception when others then
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.turn_passer(blocked_key text, passing_run_id uuid)
 RETURNS uuid
 LANGUAGE plpgsql
 STABLE STRICT
AS $function$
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
end $function$;

CREATE OR REPLACE FUNCTION baton.work_copy_family(original uuid)
 RETURNS uuid[]
 LANGUAGE sql
 STABLE
AS $function$
  select array(select original union select baton.work_copy_relatives(original) order by 1)
$function$;

CREATE OR REPLACE FUNCTION baton.work_copy_note_done()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  update baton.work_copy set is_done = true where copy_id = new.id;
  return null;
end $function$;

CREATE OR REPLACE FUNCTION baton.work_copy_original(tags text[])
 RETURNS uuid
 LANGUAGE sql
 IMMUTABLE
AS $function$
  select substr(tag, 9)::uuid from unnest(tags) as tag where tag ~ '^copy-of:[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' limit 1
$function$;

CREATE OR REPLACE FUNCTION baton.work_copy_refuse(noun text, original uuid, rival uuid)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
begin
  raise exception 'Cannot copy % %: % is unfinished or has done the work, so the work might be done twice. Cancel it if it is unfinished. To do the work once more, leave out the tag "copy-of:%".',
                  noun, original, case when rival = original then 'it' else noun || ' ' || rival end, original
    using errcode = 'BT380', detail = json_build_object('originalId', original, 'rivalId', rival)::text;
end $function$;

CREATE OR REPLACE FUNCTION baton.work_copy_relatives(original uuid)
 RETURNS SETOF uuid
 LANGUAGE sql
 STABLE
AS $function$
  (select top_id from baton.work_copy where copy_id = original and not is_void order by top_id desc limit 100)
  union
  (select copy_id from baton.work_copy where original_id = original order by copy_id desc limit 100)
$function$;

CREATE OR REPLACE FUNCTION baton.work_ended_at(work_id uuid, since timestamp with time zone)
 RETURNS timestamp with time zone
 LANGUAGE plpgsql
 STABLE STRICT
AS $function$
declare
  until timestamptz := baton.clock() + interval '1 day';
begin
  -- One statement, because the work can move between these tables at any time.
  return coalesce(
    (select baton.clock() from baton.job where id = work_id),
    (select case when state = 'dead' then baton.clock()
                 -- A retry of its run starts a cancelled step again, under the same key.
                 when state = 'cancelled' and run_id is not null then greatest(finished_at, baton.work_ended_at(run_id, finished_at - interval '1 day'))
                 else finished_at end
       from baton.job_finished where id = work_id and finished_at between since and until limit 1),
    (select baton.clock() from baton.run where id = work_id),
    (select case when outcome = 'failed' then baton.clock() else finished_at end
       from baton.run_finished where id = work_id and finished_at between since and until limit 1),
    (select deleted_at from baton.job_deleted where id = work_id));
end
$function$;

CREATE OR REPLACE FUNCTION baton.work_link_add(in_namespace integer, work_id uuid, started_by text, is_work_shared boolean)
 RETURNS void
 LANGUAGE plpgsql
AS $function$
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
end $function$;

CREATE OR REPLACE FUNCTION baton.worker_note_release()
 RETURNS trigger
 LANGUAGE plpgsql
AS $function$
begin
  insert into baton.worker_release (worker_id, since, source, version)
  values (new.id, case when tg_op = 'INSERT' then '-infinity' else baton.clock() end,
          new.labels ->> 'baton.source', nullif(new.labels ->> 'baton.version', ''))
      on conflict (worker_id, since) do update set source = excluded.source, version = excluded.version;
  return null;
end $function$;

create sequence baton.ticket_mark as bigint increment 1 minvalue 0 maxvalue 9223372036854775807 start 0 cache 1 no cycle;

create table baton.app_delivery (
  number bigint generated always as identity not null,
  event_number bigint not null,
  subscription_id uuid not null,
  job_id uuid,
  run_id uuid,
  state text not null,
  action text not null,
  task text,
  workflow text,
  signal text,
  key text collate "C",
  error_code text,
  error text,
  constraint app_delivery_pkey PRIMARY KEY (number)
);
CREATE INDEX app_delivery_event ON baton.app_delivery USING btree (event_number, state);
CREATE INDEX app_delivery_key ON baton.app_delivery USING btree (subscription_id, key, event_number) WHERE (key IS NOT NULL);
CREATE INDEX app_delivery_open ON baton.app_delivery USING btree (state, event_number) WHERE (state = ANY (ARRAY['pending'::text, 'quarantined'::text]));
CREATE INDEX app_delivery_pending ON baton.app_delivery USING btree (run_id, number) WHERE (state = 'pending'::text);
CREATE INDEX app_delivery_work ON baton.app_delivery USING btree (COALESCE(job_id, run_id), number) WHERE (COALESCE(job_id, run_id) IS NOT NULL);

create table baton.app_event (
  number bigint generated always as identity not null,
  at timestamp with time zone default baton.clock() not null,
  uuid uuid not null,
  namespace_id integer not null,
  subscriber_count integer not null,
  is_dismissed boolean default false not null,
  name text not null,
  id text not null,
  emitted_by text not null,
  trace_parent text,
  payload text not null,
  tags json,
  written_at_ms double precision,
  started_by text,
  constraint app_event_pkey PRIMARY KEY (number),
  constraint app_event_namespace_id_name_id_key UNIQUE (namespace_id, name, id),
  constraint app_event_uuid_key UNIQUE (uuid)
);
CREATE INDEX app_event_expiring ON baton.app_event USING btree (at);
CREATE INDEX app_event_list ON baton.app_event USING btree (namespace_id, number);
CREATE INDEX app_event_named ON baton.app_event USING btree (namespace_id, name, number);
CREATE INDEX app_event_tags ON baton.app_event USING gin (((tags)::jsonb)) WHERE (tags IS NOT NULL);
CREATE INDEX app_event_untaken ON baton.app_event USING btree (namespace_id, number) WHERE (subscriber_count = 0);

create table baton.app_event_deleted (
  hash bytea not null,
  emitted_at timestamp with time zone not null,
  constraint app_event_deleted_pkey PRIMARY KEY (hash)
);
CREATE INDEX app_event_deleted_age ON baton.app_event_deleted USING btree (emitted_at);

create table baton.app_missed (
  subscription_id uuid not null,
  event_number bigint not null,
  constraint app_missed_pkey PRIMARY KEY (subscription_id, event_number)
);
CREATE INDEX app_missed_event ON baton.app_missed USING btree (event_number);

create table baton.app_subscription (
  id uuid not null,
  namespace_id integer not null,
  is_undeclared boolean default false not null,
  event text not null,
  definition json not null,
  source text,
  source_version text not null,
  source_hashes text[] not null,
  bound_version integer,
  applies_when_full boolean default false not null,
  constraint app_subscription_pkey PRIMARY KEY (id)
);
CREATE INDEX app_subscription_event ON baton.app_subscription USING btree (namespace_id, event);

create table baton.app_subscription_gap (
  subscription_id uuid not null,
  began_at timestamp with time zone default baton.clock() not null,
  ended_at timestamp with time zone,
  dismissed_up_to bigint default 0 not null,
  namespace_id integer not null,
  applies_when_full boolean not null,
  may_be_restart boolean not null,
  is_replaying boolean default false not null,
  event text not null,
  target text not null,
  replacement text,
  constraint app_subscription_gap_pkey PRIMARY KEY (subscription_id)
);
CREATE INDEX app_subscription_gap_event ON baton.app_subscription_gap USING btree (namespace_id, event);

create table baton.attempt (
  job_id uuid not null,
  leased_at timestamp with time zone not null,
  started_at timestamp with time zone,
  finished_at timestamp with time zone default baton.clock() not null,
  worker_id bigint not null,
  attempt integer not null,
  outcome baton.outcome not null,
  error json
) partition by range (finished_at);
alter table baton.attempt replica identity full;
CREATE INDEX attempt_job ON baton.attempt USING btree (job_id, attempt);
alter table baton.attempt alter column error set statistics 0;

create table baton.audit (
  chain uuid not null,
  number integer not null,
  at timestamp with time zone not null,
  server text not null,
  previous_hash bytea,
  previous_at timestamp with time zone,
  hash bytea not null,
  records json not null,
  constraint audit_pkey PRIMARY KEY (chain, number, at)
) partition by range (at);
CREATE INDEX audit_at ON baton.audit USING btree (at);

create table baton.batch_history (
  leased_at timestamp with time zone default baton.clock() not null,
  id text not null,
  job_ids uuid[] not null,
  attempts integer[] not null,
  constraint batch_history_pkey PRIMARY KEY (leased_at, id)
);
alter table baton.batch_history alter column job_ids set statistics 0;
alter table baton.batch_history alter column attempts set statistics 0;

create table baton.batch_permit (
  key text collate "C" not null,
  batch_id text not null,
  permits integer not null,
  item_count integer not null,
  constraint batch_permit_pkey PRIMARY KEY (key, batch_id)
);

create table baton.breaker (
  key text collate "C" not null,
  namespace_id integer not null,
  state jsonb not null,
  updated_at timestamp with time zone default baton.clock() not null,
  constraint breaker_pkey PRIMARY KEY (key, namespace_id)
);

create table baton.bucket_ownership (
  is_only boolean default true not null,
  owner text,
  claimed_by text,
  request_id uuid,
  requested_from text,
  requested_at timestamp with time zone,
  refused_store text,
  refused_at timestamp with time zone,
  constraint bucket_ownership_pkey PRIMARY KEY (is_only),
  constraint bucket_ownership_is_only CHECK (is_only)
);

create table baton.bulk_change (
  id uuid not null,
  namespace_id integer not null,
  kind text not null,
  filter jsonb not null,
  reason text,
  by text not null,
  created_at timestamp with time zone default baton.clock() not null,
  state text default 'running'::text not null,
  finished_at timestamp with time zone,
  error text,
  matched_count bigint not null,
  is_partial boolean not null,
  after uuid default '00000000-0000-0000-0000-000000000000'::uuid not null,
  stepped_at timestamp with time zone default baton.clock() not null,
  changed_count bigint default 0 not null,
  skipped_count bigint default 0 not null,
  changed_ids uuid[] default '{}'::uuid[] not null,
  skipped_ids uuid[] default '{}'::uuid[] not null,
  skip_reasons text[] default '{}'::text[] not null,
  change jsonb,
  is_dry_run boolean default false not null,
  cancels_unfinished boolean default false not null,
  is_second_pass boolean default false not null,
  skip_kinds text[] default '{}'::text[] not null,
  constraint bulk_change_pkey PRIMARY KEY (id),
  constraint bulk_change_kind_check CHECK (kind = ANY (ARRAY['cancel'::text, 'redrive'::text, 'change'::text, 'delete'::text, 'erase'::text])),
  constraint bulk_change_state_check CHECK (state = ANY (ARRAY['running'::text, 'done'::text, 'stopped'::text, 'failed'::text])),
  constraint finished_unless_running CHECK ((state = 'running'::text) = (finished_at IS NULL))
);
CREATE INDEX bulk_change_age ON baton.bulk_change USING btree (finished_at) WHERE (finished_at IS NOT NULL);
CREATE INDEX bulk_change_list ON baton.bulk_change USING btree (namespace_id, id DESC);
CREATE INDEX bulk_change_running ON baton.bulk_change USING btree (stepped_at) WHERE (state = 'running'::text);

create table baton.calendar (
  namespace_id integer not null,
  name text not null,
  definition json not null,
  updated_at timestamp with time zone default baton.clock() not null,
  constraint calendar_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.channel (
  namespace_id integer not null,
  name text not null,
  definition json not null,
  updated_at timestamp with time zone default baton.clock() not null,
  constraint channel_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.count_writer (
  id uuid not null,
  server_id bigint not null,
  write_count bigint not null,
  constraint count_writer_pkey PRIMARY KEY (id)
);

create table baton.credential (
  id text not null,
  kind text not null,
  name text not null,
  secret_hash bytea not null,
  roles text[] not null,
  namespaces text[],
  tasks text[],
  created_by text not null,
  created_at timestamp with time zone default baton.clock() not null,
  expires_at timestamp with time zone,
  revoked_at timestamp with time zone,
  last_used_at timestamp with time zone,
  opened_by text,
  issuer text,
  subject text,
  renewal bytea,
  renewable_until timestamp with time zone,
  renewing_until timestamp with time zone,
  created_with text,
  has_origin boolean default false not null,
  constraint credential_pkey PRIMARY KEY (id),
  constraint credential_kind CHECK (kind = ANY (ARRAY['key'::text, 'session'::text])),
  constraint sessions_expire CHECK (kind = 'key'::text OR expires_at IS NOT NULL)
);
CREATE INDEX credential_created_with ON baton.credential USING btree (created_with) WHERE (created_with IS NOT NULL);
CREATE INDEX credential_expiry ON baton.credential USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX credential_opened_by ON baton.credential USING btree (opened_by) WHERE (opened_by IS NOT NULL);
CREATE INDEX credential_revocation ON baton.credential USING btree (revoked_at) WHERE (revoked_at IS NOT NULL);

create table baton.debounce (
  holder_id uuid not null,
  expires_at timestamp with time zone not null,
  namespace_id integer not null,
  key text not null,
  earlier_ids uuid[] default '{}'::uuid[] not null,
  constraint debounce_pkey PRIMARY KEY (namespace_id, key)
);
CREATE INDEX debounce_expiring ON baton.debounce USING btree (expires_at);
CREATE INDEX debounce_of_holder ON baton.debounce USING btree (holder_id);

create table baton.delivery (
  namespace_id integer not null,
  number bigint generated always as identity not null,
  at timestamp with time zone default baton.clock() not null,
  notification_id uuid not null,
  channel text not null,
  rule text,
  title text not null,
  attempt integer not null,
  outcome baton.delivery_outcome not null,
  duration_ms integer not null,
  error text,
  recipient text,
  constraint failures_have_an_error CHECK ((outcome = 'delivered'::baton.delivery_outcome) = (error IS NULL))
) partition by range (at);
alter table baton.delivery replica identity full;
CREATE INDEX delivery_number ON baton.delivery USING btree (namespace_id, number);

create table baton.door_record (
  namespace_id integer not null,
  kind text not null,
  name text not null,
  version integer default 1 not null,
  created_at timestamp with time zone default baton.clock() not null,
  updated_at timestamp with time zone default baton.clock() not null,
  created_by text not null,
  updated_by text not null,
  value json not null,
  constraint door_record_pkey PRIMARY KEY (namespace_id, kind, name, version)
);

create table baton.embedded_peer (
  public_key text not null,
  created_at timestamp with time zone default now() not null,
  backend_pid integer,
  host text,
  port integer,
  key_ids text[],
  constraint embedded_peer_pkey PRIMARY KEY (public_key)
);

create table baton.event (
  sequence bigint not null,
  at timestamp with time zone default baton.clock() not null,
  kind baton.event_kind not null,
  job_ids uuid[],
  lane_ids integer[],
  attempts integer[],
  namespace_id integer,
  subject text,
  data json,
  constraint about_jobs_or_a_subject CHECK ((job_ids IS NULL) = (subject IS NOT NULL))
) partition by range (at);
alter table baton.event alter column job_ids set storage external;
alter table baton.event alter column lane_ids set storage external;
alter table baton.event alter column attempts set storage external;
alter table baton.event replica identity full;
CREATE INDEX event_sequence ON baton.event USING btree (sequence);
alter table baton.event alter column job_ids set statistics 0;
alter table baton.event alter column lane_ids set statistics 0;
alter table baton.event alter column attempts set statistics 0;
alter table baton.event alter column subject set statistics 0;
alter table baton.event alter column data set statistics 0;

create table baton.event_floor (
  sequence bigint not null,
  is_only boolean default true not null,
  renumbered_max bigint default 0 not null,
  constraint event_floor_pkey PRIMARY KEY (is_only),
  constraint event_floor_is_only_check CHECK (is_only)
);

create table baton.event_reader (
  name text not null,
  sequence bigint not null,
  read_at timestamp with time zone default baton.clock() not null,
  holder uuid,
  held_until timestamp with time zone,
  constraint event_reader_pkey PRIMARY KEY (name)
);

create table baton.failure_hook (
  id bigint generated always as identity not null,
  created_at timestamp with time zone default baton.clock() not null,
  job_id uuid not null,
  lane_id integer not null,
  attempt integer not null,
  priority smallint not null,
  run_id uuid,
  input text not null,
  input_content_type text,
  tags text[],
  trace_parent text,
  retention_ms bigint,
  dead_retention_ms bigint,
  error json,
  constraint failure_hook_pkey PRIMARY KEY (id)
);
CREATE INDEX failure_hook_of_job ON baton.failure_hook USING btree (job_id);

create table baton.function_record (
  run_id uuid not null,
  total_bytes bigint not null,
  at timestamp with time zone default baton.clock() not null,
  revision integer not null,
  number integer not null,
  head text not null,
  output text,
  constraint function_record_pkey PRIMARY KEY (run_id, revision, number)
);

create table baton.function_rollout (
  namespace_id integer not null,
  workflow text not null,
  removed_steps text[] not null,
  is_mixed boolean not null,
  declared_steps text[] default '{}'::text[] not null,
  earlier_worker_ids bigint[] default '{}'::bigint[] not null,
  worker_ids bigint[] default '{}'::bigint[] not null,
  constraint function_rollout_pkey PRIMARY KEY (namespace_id, workflow)
);

create table baton.function_rules (
  namespace_id integer not null,
  version integer not null,
  workflow text not null,
  rules json not null,
  templates json not null,
  constraint function_rules_pkey PRIMARY KEY (namespace_id, workflow)
);

create table baton.home (
  namespace text collate "C" not null,
  installation text not null,
  constraint home_pkey PRIMARY KEY (namespace)
);

create table baton.idempotency (
  namespace_id integer not null,
  key text not null,
  fingerprint text not null,
  job_id uuid not null,
  expires_at timestamp with time zone not null,
  unordered_fingerprint text,
  claimed_at timestamp with time zone,
  keep_ms bigint default 86400000 not null,
  parent_id uuid,
  constraint idempotency_pkey PRIMARY KEY (namespace_id, key)
);
CREATE INDEX idempotency_expiring ON baton.idempotency USING btree (expires_at);
CREATE INDEX idempotency_of_work ON baton.idempotency USING btree (job_id);

create table baton.inactive_declaration (
  namespace_id integer not null,
  kind text not null,
  name text not null,
  task text not null,
  left_at timestamp with time zone default baton.clock() not null,
  constraint inactive_declaration_pkey PRIMARY KEY (namespace_id, kind, name)
);

create table baton.inactive_limit_state (
  namespace_id integer not null,
  limit_name text not null,
  task text not null,
  kind text not null,
  value text collate "C" not null,
  job_id uuid,
  holder_id uuid,
  state json not null,
  left_at timestamp with time zone default baton.clock() not null
);
alter table baton.inactive_limit_state replica identity full;
CREATE INDEX inactive_limit_state_of_holder ON baton.inactive_limit_state USING btree (holder_id) WHERE (holder_id IS NOT NULL);
CREATE INDEX inactive_limit_state_of_job ON baton.inactive_limit_state USING btree (job_id) WHERE (job_id IS NOT NULL);
CREATE INDEX inactive_limit_state_of_limit ON baton.inactive_limit_state USING btree (namespace_id, limit_name);

create table baton.incident (
  at timestamp with time zone default baton.clock() not null,
  namespace_id integer not null,
  kind text not null,
  subject text not null,
  constraint incident_pkey PRIMARY KEY (kind, namespace_id, subject)
);
CREATE INDEX incident_by_time ON baton.incident USING btree (kind, at);

create table baton.installation (
  name text not null,
  id uuid,
  public_url text,
  reported_lineage text,
  constraint installation_pkey PRIMARY KEY (name)
);

create table baton.job (
  id uuid not null,
  queue_position bigint generated by default as identity not null,
  created_at timestamp with time zone default baton.clock() not null,
  lane_id integer not null,
  attempt integer default 0 not null,
  max_attempts integer not null,
  failure_count integer default 0 not null,
  lost_count integer default 0 not null,
  state baton.job_state not null,
  priority smallint not null,
  is_in_line boolean not null,
  worker_id bigint,
  leased_at timestamp with time zone,
  input text not null,
  run_at timestamp with time zone,
  start_by timestamp with time zone,
  finish_by timestamp with time zone,
  cancel_requested_at timestamp with time zone,
  input_content_type text,
  unique_key text,
  cancel_reason text,
  tags text[],
  options jsonb,
  progress json,
  error json,
  run_id uuid,
  step integer,
  branch integer,
  schedule_id uuid,
  permits json,
  waits_for text collate "C",
  heard_at timestamp with time zone,
  crash_count smallint default 0 not null,
  leased_start_by timestamp with time zone,
  batch text,
  due_at timestamp with time zone,
  unique_task text,
  is_unique_in_namespace boolean,
  returned_at timestamp with time zone,
  constraint job_pkey PRIMARY KEY (id),
  constraint attempts_count_up CHECK (attempt >= 0 AND failure_count >= 0 AND lost_count >= 0),
  constraint leased_jobs_know_since_when CHECK ((worker_id IS NULL) = (leased_at IS NULL)),
  constraint live_jobs_only CHECK (state = ANY (ARRAY['waiting'::baton.job_state, 'scheduled'::baton.job_state, 'queued'::baton.job_state, 'running'::baton.job_state])),
  constraint one_owner_at_most CHECK (run_id IS NULL OR schedule_id IS NULL),
  constraint only_waiting_jobs_wait_for_a_key CHECK (waits_for IS NULL OR state = 'waiting'::baton.job_state),
  constraint queued_means_in_line CHECK (is_in_line OR state <> 'queued'::baton.job_state),
  constraint running_means_leased CHECK ((state = 'running'::baton.job_state) = (worker_id IS NOT NULL)),
  constraint scheduled_means_run_at CHECK ((state = 'scheduled'::baton.job_state) = (run_at IS NOT NULL))
) with (fillfactor=50, autovacuum_vacuum_scale_factor=0.0, autovacuum_vacuum_threshold=20000000, autovacuum_vacuum_cost_delay=2, autovacuum_vacuum_cost_limit=50, autovacuum_vacuum_insert_threshold=-1, autovacuum_analyze_scale_factor=0.0, autovacuum_analyze_threshold=100000);
CREATE INDEX job_due ON baton.job USING btree (run_at) WHERE (run_at IS NOT NULL);
CREATE INDEX job_expiring ON baton.job USING btree (LEAST(start_by, finish_by)) WHERE ((start_by IS NOT NULL) OR (finish_by IS NOT NULL));
CREATE INDEX job_of_namespace ON baton.job USING btree (((lane_id >> 17)), id) WHERE (lane_id >= 262144000);
CREATE INDEX job_ready ON baton.job USING btree (lane_id, ((- priority)), queue_position) WHERE is_in_line;
CREATE INDEX job_returned ON baton.job USING btree (lane_id, returned_at) WHERE (returned_at IS NOT NULL);
CREATE INDEX job_run ON baton.job USING btree (run_id) WHERE (run_id IS NOT NULL);
CREATE INDEX job_suspect ON baton.job USING btree (lane_id, crash_count) WHERE (crash_count >= 2);
CREATE INDEX job_tags ON baton.job USING gin (tags) WHERE (tags IS NOT NULL);
CREATE UNIQUE INDEX job_unique ON baton.job USING btree (unique_key, unique_task) WHERE (unique_key IS NOT NULL);
CREATE UNIQUE INDEX job_unique_in_namespace ON baton.job USING btree (unique_key) WHERE is_unique_in_namespace;
CREATE INDEX job_waits_for ON baton.job USING btree (waits_for, lane_id, ((- priority)), queue_position) WHERE (waits_for IS NOT NULL);
alter table baton.job alter column id set statistics 10;
alter table baton.job alter column queue_position set statistics 10;
alter table baton.job alter column created_at set statistics 10;
alter table baton.job alter column lane_id set statistics 10;
alter table baton.job alter column attempt set statistics 10;
alter table baton.job alter column max_attempts set statistics 10;
alter table baton.job alter column failure_count set statistics 10;
alter table baton.job alter column lost_count set statistics 10;
alter table baton.job alter column state set statistics 10;
alter table baton.job alter column priority set statistics 10;
alter table baton.job alter column is_in_line set statistics 10;
alter table baton.job alter column worker_id set statistics 10;
alter table baton.job alter column leased_at set statistics 10;
alter table baton.job alter column input set statistics 0;
alter table baton.job alter column run_at set statistics 10;
alter table baton.job alter column start_by set statistics 10;
alter table baton.job alter column finish_by set statistics 10;
alter table baton.job alter column cancel_requested_at set statistics 10;
alter table baton.job alter column input_content_type set statistics 10;
alter table baton.job alter column unique_key set statistics 10;
alter table baton.job alter column cancel_reason set statistics 10;
alter table baton.job alter column tags set statistics 10;
alter table baton.job alter column options set statistics 0;
alter table baton.job alter column progress set statistics 0;
alter table baton.job alter column error set statistics 0;
alter table baton.job alter column run_id set statistics 10;
alter table baton.job alter column step set statistics 10;
alter table baton.job alter column branch set statistics 10;
alter table baton.job alter column schedule_id set statistics 10;
alter table baton.job alter column permits set statistics 0;
alter table baton.job alter column waits_for set statistics 10;
alter table baton.job alter column heard_at set statistics 0;
alter table baton.job alter column crash_count set statistics 0;
alter table baton.job alter column leased_start_by set statistics 0;
alter table baton.job alter column batch set statistics 10;
alter table baton.job alter column due_at set statistics 0;
alter table baton.job alter column unique_task set statistics 0;
alter table baton.job alter column is_unique_in_namespace set statistics 10;
alter table baton.job alter column returned_at set statistics 0;
alter index baton.job_expiring alter column 1 set statistics 10;
alter index baton.job_of_namespace alter column 1 set statistics 10;
alter index baton.job_ready alter column 2 set statistics 10;
alter index baton.job_waits_for alter column 3 set statistics 10;

create table baton.job_checkpoint (
  job_id uuid not null,
  saved_at timestamp with time zone default baton.clock() not null,
  attempt integer not null,
  sequence integer not null,
  effect_key text not null,
  value text not null,
  constraint job_checkpoint_pkey PRIMARY KEY (job_id)
);

create table baton.job_deleted (
  id uuid not null,
  deleted_at timestamp with time zone default baton.clock() not null,
  lane_id integer not null,
  state baton.job_state not null,
  is_swept boolean default false not null,
  constraint job_deleted_pkey PRIMARY KEY (id)
);
CREATE INDEX job_deleted_age ON baton.job_deleted USING btree (is_swept, deleted_at);

create table baton.job_expiry (
  job_id uuid not null,
  delete_at timestamp with time zone not null,
  lane_id integer not null,
  expired_at timestamp with time zone,
  constraint job_expiry_pkey PRIMARY KEY (job_id)
);
CREATE INDEX job_expiry_due ON baton.job_expiry USING btree (delete_at);

create table baton.job_finished (
  id uuid not null,
  created_at timestamp with time zone not null,
  finished_at timestamp with time zone default baton.clock() not null,
  lane_id integer not null,
  attempt integer not null,
  max_attempts integer not null,
  failure_count integer not null,
  lost_count integer not null,
  state baton.job_state not null,
  priority smallint not null,
  worker_id bigint,
  leased_at timestamp with time zone,
  started_at timestamp with time zone,
  outcome baton.outcome,
  input text not null,
  result text,
  finish_by timestamp with time zone,
  cancel_requested_at timestamp with time zone,
  input_content_type text,
  unique_key text,
  cancel_reason text,
  tags text[],
  options jsonb,
  progress json,
  error json,
  run_id uuid,
  step integer,
  branch integer,
  schedule_id uuid,
  permits json,
  constraint finished_jobs_only CHECK (state = ANY (ARRAY['succeeded'::baton.job_state, 'dead'::baton.job_state, 'cancelled'::baton.job_state])),
  constraint only_success_has_result CHECK (result IS NULL OR state = 'succeeded'::baton.job_state)
) partition by list (state);
alter table baton.job_finished replica identity full;
CREATE INDEX job_finished_id ON baton.job_finished USING btree (id);
CREATE INDEX job_finished_of_namespace ON baton.job_finished USING btree (((lane_id >> 17)), id) WHERE (lane_id >= 262144000);
CREATE INDEX job_finished_run ON baton.job_finished USING btree (run_id) WHERE (run_id IS NOT NULL);
CREATE INDEX job_finished_tags ON baton.job_finished USING gin (tags) WHERE (tags IS NOT NULL);

create table baton.job_limit (
  id integer generated always as identity not null,
  namespace_id integer not null,
  name text not null,
  count integer,
  definition json not null,
  of_task text,
  updated_at timestamp with time zone default baton.clock() not null,
  rate json,
  constraint job_limit_pkey PRIMARY KEY (id),
  constraint job_limit_namespace_id_name_key UNIQUE (namespace_id, name),
  constraint limits_let_something_run CHECK (count > 0)
);

create table baton.job_minute (
  namespace_id integer not null,
  minute timestamp with time zone not null,
  queue text not null,
  submitted_count bigint not null,
  succeeded_count bigint not null,
  dead_count bigint not null,
  cancelled_count bigint not null,
  backlog_max bigint default 0 not null,
  wait_ms_max bigint default 0 not null,
  attempt_count bigint default 0 not null,
  duration_ms_sum bigint default 0 not null,
  duration_ms_max bigint default 0 not null,
  constraint job_minute_pkey PRIMARY KEY (namespace_id, minute, queue)
) with (fillfactor=70);
CREATE INDEX job_minute_age ON baton.job_minute USING btree (minute);

create table baton.job_turn (
  job_id uuid not null,
  "position" bigint not null,
  is_dead boolean default false not null,
  key text collate "C" not null,
  holder_id uuid,
  holder_step integer,
  passed_by uuid,
  mark bigint default pg_sequence_last_value('baton.ticket_mark'::regclass),
  is_lent boolean default false not null,
  constraint job_turn_pkey PRIMARY KEY (job_id, key)
) with (autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX job_turn_dead ON baton.job_turn USING btree (key) WHERE is_dead;
CREATE INDEX job_turn_early ON baton.job_turn USING btree (((key || ''::text)), "position", job_id) WHERE (("position" >= mark) IS NOT TRUE);
CREATE INDEX job_turn_holder ON baton.job_turn USING btree (holder_id) WHERE (holder_id IS NOT NULL);
CREATE INDEX job_turn_order ON baton.job_turn USING btree (key, "position", job_id);

create table baton.job_wait (
  namespace_id integer not null,
  job_id uuid not null,
  submitted_at timestamp with time zone not null,
  began_at timestamp with time zone not null,
  seen_at timestamp with time zone not null,
  constraint job_wait_pkey PRIMARY KEY (namespace_id, job_id)
);

create table baton.kafka_installation (
  is_only boolean default true not null,
  has_shared_groups boolean not null,
  id text,
  constraint kafka_installation_pkey PRIMARY KEY (is_only),
  constraint kafka_installation_is_only_check CHECK (is_only)
);

create table baton.kafka_offset (
  topic text not null,
  topic_id text not null,
  partition integer not null,
  next_offset bigint not null,
  constraint kafka_offset_pkey PRIMARY KEY (topic, topic_id, partition)
);

create table baton.kafka_topic (
  name text not null,
  first_id text not null,
  jobs_group text,
  constraint kafka_topic_pkey PRIMARY KEY (name)
);

create table baton.kept (
  id uuid not null,
  is_listed boolean not null,
  needed_on date not null,
  constraint kept_pkey PRIMARY KEY (id, is_listed)
);

create table baton.known_error (
  namespace_id integer not null,
  fingerprint text not null,
  at timestamp with time zone default baton.clock() not null,
  by text not null,
  note text,
  constraint known_error_pkey PRIMARY KEY (namespace_id, fingerprint)
);

create table baton.lane (
  id integer generated always as identity not null,
  namespace_id integer not null,
  queue text not null,
  task text not null,
  is_limited boolean default false not null,
  is_held boolean default false not null,
  wants text default ''::text not null,
  constraint lane_pkey PRIMARY KEY (id),
  constraint lane_is_unique UNIQUE (namespace_id, queue, task, is_limited, wants),
  constraint ids_say_the_namespace CHECK (namespace_id >= 2000 AND (id >> 17) = namespace_id OR namespace_id < 2000 AND id < (2000 << 17))
);
CREATE INDEX lane_held ON baton.lane USING btree (id) WHERE is_held;

create table baton.lane_turn (
  lane_id integer not null,
  rotation integer not null,
  version bigint not null,
  turns jsonb not null,
  constraint lane_turn_pkey PRIMARY KEY (lane_id)
);

create table baton.leadership (
  is_only boolean default true not null,
  server_id bigint,
  term bigint default 0 not null,
  taken_at timestamp with time zone,
  constraint leadership_pkey PRIMARY KEY (is_only),
  constraint leadership_is_only_check CHECK (is_only)
);

create table baton.lease_batch (
  worker_id bigint not null,
  created_at timestamp with time zone default baton.clock() not null,
  generation smallint default 0 not null,
  job_ids uuid[] not null
);
alter table baton.lease_batch alter column job_ids set storage external;
alter table baton.lease_batch replica identity full;
CREATE INDEX lease_batch_worker ON baton.lease_batch USING btree (worker_id);
alter table baton.lease_batch alter column job_ids set statistics 0;

create table baton.lease_setting (
  is_only boolean default true not null,
  server_lease_ms integer default 5000 not null,
  worker_lease_ms integer default 7000 not null,
  constraint lease_setting_pkey PRIMARY KEY (is_only),
  constraint lease_setting_is_only_check CHECK (is_only),
  constraint lease_setting_server_lease_ms_check CHECK (server_lease_ms >= 2000 AND server_lease_ms <= 600000),
  constraint lease_setting_worker_lease_ms_check CHECK (worker_lease_ms >= 2000 AND worker_lease_ms <= 600000)
);

create table baton.limit_change (
  namespace_id integer not null,
  at timestamp with time zone default baton.clock() not null,
  after uuid default '00000000-0000-0000-0000-000000000000'::uuid not null,
  is_again boolean default false not null,
  held_tasks text[] default '{}'::text[] not null,
  constraint limit_change_pkey PRIMARY KEY (namespace_id)
);

create table baton.limit_key (
  key text collate "C" not null,
  limit_id integer not null,
  in_use bigint default 0 not null,
  has_waiting boolean default false not null,
  next_at timestamp with time zone,
  closed_until timestamp with time zone,
  opens_at timestamp with time zone,
  opens_for integer,
  is_held boolean default false not null,
  larger integer,
  overtaken integer default 0 not null,
  ticket_floor bigint,
  parked_floor bigint,
  parked_floor_until timestamp with time zone,
  constraint limit_key_pkey PRIMARY KEY (key)
) with (fillfactor=25);
CREATE INDEX limit_key_of_limit ON baton.limit_key USING btree (limit_id);
CREATE INDEX limit_key_opens ON baton.limit_key USING btree (opens_at) WHERE (opens_at IS NOT NULL);

create table baton.limit_member (
  key text collate "C" not null,
  job_id uuid not null,
  permits integer not null,
  constraint limit_member_pkey PRIMARY KEY (key, job_id)
);

create table baton.lineage (
  is_only boolean default true not null,
  origin_id uuid,
  timeline text,
  epoch bigint default 0 not null,
  constraint lineage_pkey PRIMARY KEY (is_only),
  constraint lineage_is_only CHECK (is_only)
);

create table baton.link_key (
  key text not null,
  is_only boolean default true not null,
  constraint link_key_pkey PRIMARY KEY (is_only),
  constraint link_key_is_only_check CHECK (is_only)
);

create table baton.log_line (
  job_id uuid not null,
  at timestamp with time zone not null,
  stored_at timestamp with time zone default baton.clock() not null,
  number bigint generated always as identity not null,
  attempt integer not null,
  level text not null,
  message text not null,
  fields json,
  constraint levels_are_known CHECK (level = ANY (ARRAY['debug'::text, 'info'::text, 'warn'::text, 'error'::text]))
) partition by range (stored_at);
alter table baton.log_line replica identity full;
CREATE INDEX log_line_job ON baton.log_line USING btree (job_id, number);
alter table baton.log_line alter column message set statistics 0;
alter table baton.log_line alter column fields set statistics 0;

create table baton.loop_report (
  server_id bigint not null,
  at timestamp with time zone default baton.clock() not null,
  loops json not null,
  constraint loop_report_pkey PRIMARY KEY (server_id)
);

create table baton.manifest (
  id bigint generated always as identity not null,
  code_rank bigint,
  content_rank bigint,
  created_at timestamp with time zone default baton.clock() not null,
  seen_at timestamp with time zone default baton.clock() not null,
  arriving_until timestamp with time zone,
  namespace_id integer not null,
  origin text not null,
  code_hash text not null,
  content_hash text not null,
  sender_hash text not null,
  outline json not null,
  definitions text[] not null,
  started_at timestamp with time zone,
  idle_since timestamp with time zone,
  restart_grace_ms integer,
  constraint manifest_pkey PRIMARY KEY (id),
  constraint manifest_namespace_id_content_hash_sender_hash_key UNIQUE (namespace_id, content_hash, sender_hash)
);
CREATE INDEX manifest_arriving ON baton.manifest USING btree (namespace_id) WHERE (arriving_until IS NOT NULL);

create table baton.manifest_choice (
  at timestamp with time zone default baton.clock() not null,
  namespace_id integer not null,
  source text not null,
  version text not null,
  chosen_by text not null,
  routes_work boolean default false not null,
  share_version text,
  share_percent double precision,
  shared_at timestamp with time zone,
  aborted_versions text[] default '{}'::text[] not null,
  rollbacks jsonb default '[]'::jsonb not null,
  share_mark text default 'jobs 0'::text not null,
  constraint manifest_choice_pkey PRIMARY KEY (namespace_id, source),
  constraint shares_are_whole CHECK ((share_version IS NULL) = (share_percent IS NULL) AND (share_version IS NULL OR routes_work))
);

create table baton.manifest_override (
  at timestamp with time zone default baton.clock() not null,
  last_manifest_id bigint not null,
  namespace_id integer not null,
  is_reset boolean default false not null,
  kind text not null,
  name text not null,
  target text not null,
  declared_hash text not null,
  own_hash text,
  changed_by text,
  successor text,
  fields json,
  constraint manifest_override_pkey PRIMARY KEY (namespace_id, kind, name)
);

create table baton.manifest_state (
  server_id bigint,
  revision bigint default 0 not null,
  reconciled_revision bigint default 0 not null,
  namespace_id integer not null,
  stamp text,
  notes json default '[]'::json not null,
  due_at timestamp with time zone,
  constraint manifest_state_pkey PRIMARY KEY (namespace_id)
);

create table baton.manifest_target (
  manifest_id bigint not null,
  namespace_id integer not null,
  part text not null,
  target text not null,
  signature text,
  hashes jsonb not null,
  problems json not null,
  constraint manifest_target_pkey PRIMARY KEY (namespace_id, part, target)
);

create table baton.manifest_worker (
  worker_id bigint not null,
  manifest_id bigint not null,
  constraint manifest_worker_pkey PRIMARY KEY (worker_id, manifest_id)
);

create table baton.membership (
  is_only boolean default true not null,
  id uuid default gen_random_uuid() not null,
  name text,
  first_id uuid,
  constraint membership_pkey PRIMARY KEY (is_only),
  constraint membership_is_only_check CHECK (is_only)
);

create table baton.migration (
  number integer not null,
  name text not null,
  checksum text not null,
  applied_at timestamp with time zone default now() not null,
  constraint migration_pkey PRIMARY KEY (number),
  constraint migration_name_key UNIQUE (name),
  constraint migration_number_check CHECK (number > 0)
);

create table baton.namespace (
  id integer generated always as identity not null,
  name text not null,
  created_at timestamp with time zone default baton.clock() not null,
  queued_max integer,
  submits_per_second integer,
  stored_bytes_max bigint,
  constraint namespace_pkey PRIMARY KEY (id),
  constraint namespace_name_key UNIQUE (name),
  constraint namespace_stored_bytes_max_check CHECK (stored_bytes_max > 0),
  constraint quotas_are_positive CHECK (queued_max > 0 AND submits_per_second > 0)
);

create table baton.notification (
  id uuid not null,
  namespace_id integer not null,
  channel text not null,
  rule text,
  message json not null,
  created_at timestamp with time zone default baton.clock() not null,
  attempt integer default 0 not null,
  due_at timestamp with time zone default baton.clock() not null,
  settled_recipients text[] default '{}'::text[] not null,
  constraint notification_pkey PRIMARY KEY (id)
);
CREATE INDEX notification_due ON baton.notification USING btree (due_at);

create table baton.notification_group (
  namespace_id integer not null,
  rule text not null,
  channel text not null,
  event text not null,
  subject text not null,
  count bigint not null,
  total bigint not null,
  first_at timestamp with time zone not null,
  last_at timestamp with time zone not null,
  job_ids uuid[] not null,
  reason text,
  repeat_ms bigint not null,
  sent_at timestamp with time zone,
  recovered_at timestamp with time zone,
  due_at timestamp with time zone not null,
  constraint notification_group_pkey PRIMARY KEY (namespace_id, rule, channel, event, subject)
);
CREATE INDEX notification_group_due ON baton.notification_group USING btree (due_at);

create table baton.notification_rule (
  namespace_id integer not null,
  name text not null,
  definition json not null,
  created_at timestamp with time zone default baton.clock() not null,
  updated_at timestamp with time zone default baton.clock() not null,
  constraint notification_rule_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.origin (
  id uuid default gen_random_uuid() not null,
  written_by xid8 default pg_current_xact_id() not null,
  table_oid oid not null
);
alter table baton.origin replica identity full;

create table baton.outbox_alias (
  entry_id uuid not null,
  id uuid not null,
  namespace_id integer not null,
  constraint outbox_alias_pkey PRIMARY KEY (entry_id)
);

create table baton.outbox_setting (
  is_only boolean default true not null,
  is_on boolean,
  role text,
  constraint outbox_setting_pkey PRIMARY KEY (is_only),
  constraint outbox_setting_is_only_check CHECK (is_only)
);

create table baton.overdue_attempt (
  job_id uuid not null,
  attempt integer not null,
  constraint overdue_attempt_pkey PRIMARY KEY (job_id)
);

create table baton.pause (
  namespace_id integer not null,
  kind text not null,
  name text not null,
  at timestamp with time zone default baton.clock() not null,
  by text not null,
  reason text,
  until timestamp with time zone,
  then_stops boolean default false not null,
  constraint pause_pkey PRIMARY KEY (namespace_id, kind, name),
  constraint only_workers_stop CHECK (kind = 'worker'::text OR NOT then_stops)
);
CREATE INDEX pause_until ON baton.pause USING btree (until) WHERE (until IS NOT NULL);

create table baton.pending_tick (
  job_id uuid not null,
  schedule_id uuid not null,
  nominal_at timestamp with time zone not null,
  previous_at timestamp with time zone,
  cause baton.tick_cause not null,
  job text not null,
  plugins text[] not null,
  created_at timestamp with time zone default baton.clock() not null,
  held_until timestamp with time zone not null,
  constraint pending_tick_pkey PRIMARY KEY (job_id)
);
CREATE INDEX pending_tick_schedule ON baton.pending_tick USING btree (schedule_id);

create table baton.program (
  id integer generated always as identity not null,
  hash text not null,
  program json not null,
  constraint program_pkey PRIMARY KEY (id),
  constraint program_hash_key UNIQUE (hash)
);

create table baton.queue (
  namespace_id integer not null,
  name text not null,
  created_at timestamp with time zone default baton.clock() not null,
  constraint queue_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.queue_mark (
  at timestamp with time zone not null,
  "position" bigint not null,
  constraint queue_mark_pkey PRIMARY KEY (at)
);

create table baton.read_mark (
  series uuid not null,
  number integer not null,
  written_at timestamp with time zone default clock_timestamp() not null,
  constraint read_mark_pkey PRIMARY KEY (series)
);

create table baton.receipt (
  request_id uuid not null,
  expires_at timestamp with time zone not null,
  namespace_id integer not null,
  ids uuid[] not null,
  is_duplicates boolean[],
  fingerprint bigint,
  constraint receipt_pkey PRIMARY KEY (namespace_id, request_id)
);
alter table baton.receipt alter column ids set storage external;
CREATE INDEX receipt_expiring ON baton.receipt USING btree (expires_at);
alter table baton.receipt alter column ids set statistics 0;

create table baton.refusal (
  namespace_id integer,
  name text not null,
  code text not null,
  message text not null,
  count bigint default 1 not null,
  last_at timestamp with time zone default baton.clock() not null,
  constraint one_row_for_each_reason UNIQUE NULLS NOT DISTINCT (namespace_id, name, code),
  constraint refusal_name_check CHECK (length(name) <= 255)
);
alter table baton.refusal replica identity full;

create table baton.request_record (
  id uuid not null,
  namespace text not null,
  caller text not null,
  rights text not null,
  fingerprint text not null,
  has_receipt boolean not null,
  attempt uuid not null,
  state text not null,
  started_at timestamp with time zone default baton.clock() not null,
  status smallint,
  headers jsonb,
  body text,
  constraint request_record_pkey PRIMARY KEY (id),
  constraint request_record_state_check CHECK (state = ANY (ARRAY['running'::text, 'unknown'::text, 'done'::text]))
);
CREATE INDEX request_record_large ON baton.request_record USING btree (caller) WHERE (octet_length(body) > 4096);
CREATE INDEX request_record_started ON baton.request_record USING btree (started_at);
CREATE INDEX request_record_with_body ON baton.request_record USING btree (started_at) WHERE (body IS NOT NULL);

create table baton.risk_dismissal (
  namespace_id integer not null,
  kind text not null,
  name text not null,
  at timestamp with time zone not null,
  constraint risk_dismissal_pkey PRIMARY KEY (kind, namespace_id, name)
);

create table baton.role (
  name text not null,
  permissions text[] not null,
  description text,
  updated_at timestamp with time zone default baton.clock() not null,
  constraint role_pkey PRIMARY KEY (name)
);

create table baton.rule_change (
  number bigint generated always as identity not null,
  after_number bigint default 0 not null,
  run_id uuid,
  after_id uuid,
  namespace_id integer not null,
  workflow text not null,
  constraint rule_change_pkey PRIMARY KEY (number),
  constraint one_run_or_all CHECK ((run_id IS NULL) <> (after_id IS NULL))
);
CREATE INDEX rule_change_workflow ON baton.rule_change USING btree (namespace_id, workflow, number);

create table baton.run (
  id uuid not null,
  created_at timestamp with time zone default baton.clock() not null,
  namespace_id integer not null,
  program_id integer not null,
  revision integer default 1 not null,
  generation integer default 1 not null,
  is_waiting boolean default false not null,
  workflow text not null,
  workflow_version integer,
  state json not null,
  input text not null,
  parent_id uuid,
  parent_step integer,
  parent_branch integer,
  is_parent_told boolean default false not null,
  schedule_id uuid,
  depth integer default 0 not null,
  paused_at timestamp with time zone,
  paused_by text,
  pause_reason text,
  correlation_id text,
  limit_key text,
  limit_count integer,
  tags text[],
  is_ending boolean default false not null,
  pinned_version text,
  constraint run_pkey PRIMARY KEY (id),
  constraint children_name_their_step CHECK ((parent_id IS NULL) = (parent_step IS NULL)),
  constraint keys_have_a_limit CHECK ((limit_key IS NULL) = (limit_count IS NULL))
) with (fillfactor=50);
CREATE INDEX run_correlation ON baton.run USING btree (namespace_id, "left"(correlation_id, 200)) WHERE ((correlation_id IS NOT NULL) AND (parent_id IS NULL));
CREATE INDEX run_limit ON baton.run USING btree (namespace_id, limit_key, is_waiting, limit_count, id) WHERE (limit_key IS NOT NULL);
CREATE INDEX run_list ON baton.run USING btree (namespace_id, id);
CREATE INDEX run_parent ON baton.run USING btree (parent_id) WHERE (parent_id IS NOT NULL);
CREATE INDEX run_paused ON baton.run USING btree (namespace_id) WHERE (paused_at IS NOT NULL);
CREATE INDEX run_pinned ON baton.run USING btree (namespace_id, workflow, pinned_version) WHERE (pinned_version IS NOT NULL);
CREATE INDEX run_tags ON baton.run USING gin (tags) WHERE (tags IS NOT NULL);
alter table baton.run alter column state set statistics 0;
alter table baton.run alter column input set statistics 0;

create table baton.run_command (
  run_id uuid not null,
  number bigint generated always as identity not null,
  at timestamp with time zone default baton.clock() not null,
  kind text not null,
  by text,
  step integer,
  reason text,
  input text,
  ended_at timestamp with time zone,
  constraint run_command_pkey PRIMARY KEY (run_id, number)
);
CREATE INDEX run_command_repairs ON baton.run_command USING btree (run_id) WHERE (kind = ANY (ARRAY['retried'::text, 'rerun'::text, 'skipped'::text]));

create table baton.run_entry (
  run_id uuid not null,
  number integer not null,
  head text not null,
  input text not null,
  output text not null,
  notes text[] default '{}'::text[] not null,
  constraint run_entry_pkey PRIMARY KEY (run_id, number)
) with (fillfactor=70);

create table baton.run_finished (
  id uuid not null,
  created_at timestamp with time zone not null,
  finished_at timestamp with time zone default baton.clock() not null,
  namespace_id integer not null,
  program_id integer not null,
  revision integer not null,
  generation integer not null,
  outcome baton.run_state not null,
  workflow text not null,
  workflow_version integer,
  state json not null,
  input text not null,
  output text,
  error json,
  parent_id uuid,
  parent_step integer,
  parent_branch integer,
  schedule_id uuid,
  depth integer not null,
  correlation_id text,
  limit_key text,
  limit_count integer,
  tags text[],
  constraint finished_runs_only CHECK (outcome <> 'running'::baton.run_state)
) partition by range (finished_at);
alter table baton.run_finished replica identity full;
CREATE INDEX run_finished_id ON baton.run_finished USING btree (id);
CREATE INDEX run_finished_list ON baton.run_finished USING btree (namespace_id, id);
CREATE INDEX run_finished_parent ON baton.run_finished USING btree (parent_id) WHERE (parent_id IS NOT NULL);
CREATE INDEX run_finished_tags ON baton.run_finished USING gin (tags) WHERE (tags IS NOT NULL);
alter table baton.run_finished alter column state set statistics 0;
alter table baton.run_finished alter column input set statistics 0;
alter table baton.run_finished alter column output set statistics 0;
alter table baton.run_finished alter column error set statistics 0;

create table baton.run_generation (
  run_id uuid not null,
  archived_at timestamp with time zone default baton.clock() not null,
  at timestamp with time zone not null,
  finished_at timestamp with time zone,
  generation integer not null,
  revision integer not null,
  number integer not null,
  head text not null,
  input text,
  output text
) partition by range (archived_at);
alter table baton.run_generation replica identity full;
CREATE INDEX run_generation_run ON baton.run_generation USING btree (run_id, generation, number);
alter table baton.run_generation alter column head set statistics 0;
alter table baton.run_generation alter column input set statistics 0;
alter table baton.run_generation alter column output set statistics 0;

create table baton.run_key (
  key_hash text not null,
  run_id uuid not null,
  constraint run_key_pkey PRIMARY KEY (key_hash)
);

create table baton.run_message (
  run_id uuid not null,
  arrival bigint not null,
  namespace_id integer not null,
  read_in integer,
  is_start boolean not null,
  is_forwarded boolean default false not null,
  id text not null,
  key_hash text,
  name text not null,
  payload text not null,
  start text,
  reply text,
  rule_id uuid,
  rule_key text collate "C",
  constraint run_message_pkey PRIMARY KEY (run_id, arrival)
);
CREATE UNIQUE INDEX run_message_once_per_key ON baton.run_message USING btree (key_hash, id) WHERE (key_hash IS NOT NULL);
CREATE UNIQUE INDEX run_message_once_per_run ON baton.run_message USING btree (run_id, id);
CREATE INDEX run_message_unread ON baton.run_message USING btree (run_id, name, arrival) WHERE (read_in IS NULL);

create table baton.run_outgoing (
  id uuid not null,
  number bigint generated always as identity not null,
  due_at timestamp with time zone default baton.clock() not null,
  run_id uuid not null,
  namespace_id integer not null,
  target_id uuid,
  arrival bigint,
  request text not null,
  created_at timestamp with time zone default baton.clock() not null,
  constraint run_outgoing_pkey PRIMARY KEY (id)
);
CREATE INDEX run_outgoing_due ON baton.run_outgoing USING btree (due_at, number);
CREATE INDEX run_outgoing_of_run ON baton.run_outgoing USING btree (run_id);
CREATE INDEX run_outgoing_target ON baton.run_outgoing USING btree (target_id, arrival) WHERE (target_id IS NOT NULL);

create table baton.run_published (
  run_id uuid not null,
  name text not null,
  value text not null,
  constraint run_published_pkey PRIMARY KEY (run_id, name)
);

create table baton.run_rule (
  id uuid not null,
  namespace_id integer not null,
  is_undeclared boolean default false not null,
  event text not null,
  workflow text not null,
  definition json not null,
  program_ids integer[] not null,
  displaced_at timestamp with time zone,
  displaced_after bigint,
  constraint run_rule_pkey PRIMARY KEY (id)
);
CREATE INDEX run_rule_event ON baton.run_rule USING btree (namespace_id, event);

create table baton.run_step (
  run_id uuid not null,
  at timestamp with time zone default baton.clock() not null,
  revision integer not null,
  changes json not null,
  happened_at timestamp with time zone
) partition by range (at);
alter table baton.run_step replica identity full;
CREATE INDEX run_step_run ON baton.run_step USING btree (run_id, revision);
alter table baton.run_step alter column changes set statistics 0;

create table baton.run_subscription (
  run_id uuid not null,
  rule_id uuid not null,
  after_number bigint not null,
  is_ended boolean default false not null,
  key text collate "C",
  constraint run_subscription_pkey PRIMARY KEY (run_id, rule_id)
);
CREATE INDEX run_subscription_key ON baton.run_subscription USING btree (rule_id, key, is_ended);

create table baton.run_tree (
  root_id uuid not null,
  descendant_count integer not null,
  constraint run_tree_pkey PRIMARY KEY (root_id)
);

create table baton.run_unresolved (
  run_id uuid not null,
  step_count integer not null,
  namespace_id integer,
  since timestamp with time zone default baton.clock(),
  constraint run_unresolved_pkey PRIMARY KEY (run_id)
);

create table baton.run_value (
  run_id uuid not null,
  step integer not null,
  what text not null,
  branch integer not null,
  value text not null,
  constraint run_value_pkey PRIMARY KEY (run_id, step, what, branch)
);

create table baton.schedule (
  id uuid not null,
  namespace_id integer not null,
  revision integer default 1 not null,
  spread_ms integer not null,
  created_at timestamp with time zone default baton.clock() not null,
  updated_at timestamp with time zone default baton.clock() not null,
  name text not null,
  rule json not null,
  policy json not null,
  target json not null,
  description text,
  source text,
  source_version text,
  source_hash text,
  paused_at timestamp with time zone,
  paused_by text,
  pause_reason text,
  paused_until timestamp with time zone,
  target_bytes integer generated always as (octet_length((target)::text)) stored,
  bound_version integer,
  declared_template text,
  inactive_revision integer,
  inactivity json,
  constraint schedule_pkey PRIMARY KEY (id),
  constraint schedule_name UNIQUE (namespace_id, name),
  constraint only_paused_schedules_have_a_pause CHECK (paused_at IS NOT NULL OR paused_by IS NULL AND pause_reason IS NULL AND paused_until IS NULL),
  constraint only_sources_have_a_version CHECK (source IS NOT NULL OR source_version IS NULL AND source_hash IS NULL)
);
CREATE INDEX schedule_notify ON baton.schedule USING btree (namespace_id) WHERE ((policy ->> 'notify'::text) IS NOT NULL);

create table baton.schedule_backfill (
  id uuid not null,
  schedule_id uuid not null,
  from_at timestamp with time zone not null,
  to_at timestamp with time zone not null,
  is_serial boolean default false not null,
  constraint schedule_backfill_pkey PRIMARY KEY (id)
);
CREATE INDEX schedule_backfill_schedule ON baton.schedule_backfill USING btree (schedule_id);

create table baton.schedule_due (
  schedule_id uuid not null,
  revision integer default 1 not null,
  failure_count integer default 0 not null,
  handled_at timestamp with time zone not null,
  due_at timestamp with time zone,
  fired_at timestamp with time zone,
  succeeded_at timestamp with time zone,
  activity json,
  rule_change json,
  constraint schedule_due_pkey PRIMARY KEY (schedule_id)
) with (fillfactor=80);
CREATE INDEX schedule_due_next ON baton.schedule_due USING btree (due_at) WHERE (due_at IS NOT NULL);

create table baton.schedule_gap (
  schedule_id uuid not null,
  from_ms bigint not null,
  to_ms bigint not null,
  tick_count bigint not null,
  listed_at timestamp with time zone default baton.clock() not null,
  replacement text,
  constraint schedule_gap_pkey PRIMARY KEY (schedule_id, from_ms)
);

create table baton.schedule_past_rule (
  schedule_id uuid not null,
  until timestamp with time zone not null,
  rule json not null,
  deleted_calendars json[] default '{}'::json[] not null,
  constraint schedule_past_rule_pkey PRIMARY KEY (schedule_id, until)
);

create table baton.schedule_redrive (
  job_id uuid not null,
  schedule_id uuid not null,
  nominal_ms bigint not null,
  constraint schedule_redrive_pkey PRIMARY KEY (job_id)
);
CREATE INDEX schedule_redrive_order ON baton.schedule_redrive USING btree (schedule_id, job_id);

create table baton.search_cursor (
  is_only boolean default true not null,
  sequence bigint not null,
  constraint search_cursor_pkey PRIMARY KEY (is_only),
  constraint search_cursor_is_only_check CHECK (is_only)
);

create table baton.search_segment (
  kind text not null,
  low uuid not null,
  high uuid not null,
  horizon bigint not null,
  built_at timestamp with time zone default baton.clock() not null,
  filter bytea not null,
  has_step_results boolean default false not null,
  constraint search_segment_pkey PRIMARY KEY (kind, low)
);
alter table baton.search_segment alter column filter set storage external;
alter table baton.search_segment alter column filter set statistics 0;

create table baton.secret (
  namespace_id integer not null,
  name text not null,
  key_id text not null,
  sealed bytea not null,
  updated_at timestamp with time zone default baton.clock() not null,
  updated_by text not null,
  tasks text[] default '{}'::text[] not null,
  constraint secret_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.server (
  id bigint generated always as identity not null,
  name text not null,
  version text not null,
  started_at timestamp with time zone default baton.clock() not null,
  renewed_at timestamp with time zone default baton.clock() not null,
  stopped_at timestamp with time zone,
  grpc_address text,
  http_address text,
  is_draining boolean default false not null,
  clock_ahead_ms bigint default 0 not null,
  renewal_count bigint default 0 not null,
  lease_ms integer default 5000 not null,
  last_migration integer,
  is_closed boolean default false not null,
  constraint server_pkey PRIMARY KEY (id)
);
CREATE INDEX server_alive ON baton.server USING btree (id) WHERE (stopped_at IS NULL);

create table baton.server_setting (
  server text not null,
  stated jsonb not null,
  stated_at timestamp with time zone default baton.clock() not null,
  constraint server_setting_pkey PRIMARY KEY (server)
);

create table baton.set_aside (
  loop text not null,
  item text not null,
  namespace_id integer,
  reason text not null,
  content text,
  count integer default 1 not null,
  first_at timestamp with time zone default baton.clock() not null,
  last_at timestamp with time zone default baton.clock() not null,
  retry_at timestamp with time zone,
  constraint set_aside_pkey PRIMARY KEY (loop, item)
);
CREATE INDEX set_aside_by_time ON baton.set_aside USING btree (loop, last_at);

create table baton.setting (
  name text not null,
  value text,
  is_longer boolean default false not null,
  changed_at timestamp with time zone default baton.clock() not null,
  changed_by text,
  constraint setting_pkey PRIMARY KEY (name)
);

create table baton.settled_ticket_mark (
  mark bigint not null,
  constraint settled_ticket_mark_pkey PRIMARY KEY (mark)
);

create table baton.share_place (
  lane_id integer not null,
  key text collate "C" not null,
  next_position bigint not null,
  constraint share_place_pkey PRIMARY KEY (lane_id, key)
) with (fillfactor=50);

create table baton.shared_lane (
  lane_id integer not null,
  "position" bigint not null,
  constraint shared_lane_pkey PRIMARY KEY (lane_id)
) with (fillfactor=50);

create table baton.signal_wait (
  owner_id uuid not null,
  signal_hash text not null,
  number bigint generated always as identity not null,
  run_id uuid not null,
  step integer not null,
  constraint signal_wait_pkey PRIMARY KEY (owner_id, signal_hash, number)
);

create table baton.step_claim (
  id bigint generated always as identity not null,
  namespace_id integer not null,
  run_id uuid not null,
  step text not null,
  attempt integer not null,
  limits json not null,
  keys text[] not null,
  worker_id bigint,
  line text,
  due_ms double precision,
  job_id uuid,
  job_attempt integer,
  constraint step_claim_pkey PRIMARY KEY (id),
  constraint step_claim_is_one_per_step UNIQUE (run_id, step)
);
CREATE INDEX step_claim_active ON baton.step_claim USING gin (keys) WITH (fastupdate=off) WHERE ((due_ms IS NOT NULL) OR (job_id IS NOT NULL));
CREATE INDEX step_claim_line ON baton.step_claim USING btree (namespace_id, line, id) WHERE (line IS NOT NULL);

create table baton.step_limit_key (
  namespace_id integer not null,
  key text not null,
  next_ms double precision,
  opens_ms double precision,
  constraint step_limit_key_pkey PRIMARY KEY (namespace_id, key)
);

create table baton.stored_value (
  id uuid not null,
  namespace_id integer not null,
  written_at timestamp with time zone default baton.clock() not null,
  object_count integer not null,
  is_abandoned boolean default false not null,
  is_lost boolean default false not null,
  bytes integer default 0 not null,
  is_input boolean default false not null,
  constraint stored_value_pkey PRIMARY KEY (id)
);
CREATE INDEX stored_value_namespace ON baton.stored_value USING btree (namespace_id);

create table baton.stream (
  owner_id uuid not null,
  "position" bigint default 0 not null,
  bytes bigint default 0 not null,
  name text collate "C" not null,
  constraint stream_pkey PRIMARY KEY (owner_id, name)
) with (fillfactor=50);

create table baton.stream_entry (
  owner_id uuid not null,
  "position" bigint not null,
  reset_from bigint,
  name text collate "C" not null,
  source text not null,
  chunks text,
  constraint stream_entry_pkey PRIMARY KEY (owner_id, name, "position"),
  constraint chunks_or_reset CHECK ((chunks IS NULL) <> (reset_from IS NULL))
);

create table baton.stream_writer (
  owner_id uuid not null,
  job_id uuid not null,
  number bigint not null,
  attempt integer not null,
  generation integer not null,
  continuation integer default 1 not null,
  sequence integer default 0 not null,
  source text collate "C" not null,
  first_positions jsonb default '{}'::jsonb not null,
  progress text,
  constraint stream_writer_pkey PRIMARY KEY (owner_id, generation, source)
) with (fillfactor=50);
CREATE UNIQUE INDEX stream_writer_fence ON baton.stream_writer USING btree (job_id, attempt, number);

create table baton.task (
  namespace_id integer not null,
  name text not null,
  definition json not null,
  updated_at timestamp with time zone default baton.clock() not null,
  attempt_options jsonb default '[]'::jsonb not null,
  constraint task_pkey PRIMARY KEY (namespace_id, name)
);
CREATE INDEX task_notify ON baton.task USING btree (namespace_id) WHERE ((definition ->> 'notify'::text) IS NOT NULL);

create table baton.task_latest_success (
  namespace_id integer not null,
  task text not null,
  at timestamp with time zone not null,
  constraint task_latest_success_pkey PRIMARY KEY (namespace_id, task)
) with (fillfactor=70);

create table baton.task_minute (
  namespace_id integer not null,
  minute timestamp with time zone not null,
  task text not null,
  submitted_count bigint not null,
  succeeded_count bigint not null,
  dead_count bigint not null,
  cancelled_count bigint not null,
  backlog_max bigint default 0 not null,
  wait_ms_max bigint default 0 not null,
  attempt_count bigint default 0 not null,
  duration_ms_sum bigint default 0 not null,
  duration_ms_max bigint default 0 not null,
  constraint task_minute_pkey PRIMARY KEY (namespace_id, minute, task)
) with (fillfactor=70);
CREATE INDEX task_minute_age ON baton.task_minute USING btree (minute);

create table baton.task_success (
  namespace_id integer not null,
  task text not null,
  at timestamp with time zone not null,
  constraint task_success_pkey PRIMARY KEY (namespace_id, task)
);

create table baton.tick (
  schedule_id uuid not null,
  number bigint generated always as identity not null,
  at timestamp with time zone default baton.clock() not null,
  nominal_at timestamp with time zone not null,
  last_nominal_at timestamp with time zone not null,
  tick_count bigint not null,
  is_count_exact boolean not null,
  outcome baton.tick_outcome not null,
  cause baton.tick_cause not null,
  job_id uuid,
  reason text,
  server_name text,
  workflow_version integer,
  next_at timestamp with time zone,
  constraint fired_ticks_have_a_job CHECK ((outcome = 'fired'::baton.tick_outcome) = (job_id IS NOT NULL)),
  constraint skipped_ticks_have_a_reason CHECK ((outcome = 'skipped'::baton.tick_outcome) = (reason IS NOT NULL))
) partition by range (at);
alter table baton.tick replica identity full;
CREATE INDEX tick_schedule ON baton.tick USING btree (schedule_id, number);

create table baton.timer (
  id bigint generated always as identity not null,
  due_at timestamp with time zone not null,
  run_id uuid not null,
  step integer not null,
  branch integer,
  what text not null,
  child_id uuid,
  namespace_id integer default 0 not null,
  constraint timer_pkey PRIMARY KEY (id)
);
CREATE INDEX timer_due ON baton.timer USING btree (due_at);
CREATE INDEX timer_namespace ON baton.timer USING btree (namespace_id, due_at);
CREATE INDEX timer_run ON baton.timer USING btree (run_id);

create table baton.token_name (
  name text not null,
  holder text not null,
  used_at timestamp with time zone default baton.clock() not null,
  constraint token_name_pkey PRIMARY KEY (name)
);

create table baton.undelivered (
  id uuid default gen_random_uuid() not null,
  number bigint generated always as identity not null,
  at timestamp with time zone default baton.clock() not null,
  resend_at timestamp with time zone,
  namespace_id integer not null,
  bytes integer not null,
  loop text not null,
  key text not null,
  item text not null,
  reason text not null,
  preview text,
  content text not null,
  constraint undelivered_pkey PRIMARY KEY (id),
  constraint undelivered_once UNIQUE (namespace_id, loop, key)
);
CREATE INDEX undelivered_by_time ON baton.undelivered USING btree (at);
CREATE INDEX undelivered_list ON baton.undelivered USING btree (namespace_id, number);
CREATE INDEX undelivered_resent ON baton.undelivered USING btree (loop, number) WHERE (resend_at IS NOT NULL);

create table baton.value_owner (
  value_id uuid not null,
  owner_id uuid not null,
  since timestamp with time zone default baton.clock() not null,
  constraint value_owner_pkey PRIMARY KEY (value_id, owner_id)
);
CREATE INDEX value_owner_of_owner ON baton.value_owner USING btree (owner_id);

create table baton.value_part (
  value_id uuid not null,
  index integer not null,
  data bytea,
  constraint value_part_pkey PRIMARY KEY (value_id, index)
);
alter table baton.value_part alter column data set storage external;

create table baton.webhook (
  namespace_id integer not null,
  name text not null,
  definition json not null,
  updated_at timestamp with time zone default baton.clock() not null,
  updated_by text not null,
  constraint webhook_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.webhook_delivery (
  number bigint generated by default as identity not null,
  at timestamp with time zone default baton.clock() not null,
  key uuid not null,
  job_id uuid,
  run_id uuid,
  namespace_id integer not null,
  attempt_count integer default 1 not null,
  webhook text not null,
  delivery_id text,
  outcome text not null,
  error_code text,
  error text,
  is_start boolean default false not null,
  constraint webhook_delivery_pkey PRIMARY KEY (namespace_id, key)
);
CREATE INDEX webhook_delivery_expiring ON baton.webhook_delivery USING btree (at);
CREATE INDEX webhook_delivery_list ON baton.webhook_delivery USING btree (namespace_id, webhook, number);
CREATE INDEX webhook_delivery_work ON baton.webhook_delivery USING btree (COALESCE(job_id, run_id));

create table baton.work_copy (
  original_id uuid not null,
  copy_id uuid not null,
  top_id uuid not null,
  is_done boolean default false not null,
  is_void boolean default false not null,
  constraint work_copy_pkey PRIMARY KEY (original_id, copy_id)
);
CREATE INDEX work_copy_copy ON baton.work_copy USING btree (copy_id);

create table baton.work_expiry (
  id uuid not null,
  delete_at timestamp with time zone not null,
  namespace_id integer not null,
  kind text not null,
  constraint work_expiry_pkey PRIMARY KEY (id)
);
CREATE INDEX work_expiry_due ON baton.work_expiry USING btree (delete_at);

create table baton.work_link (
  id uuid not null,
  namespace_id integer not null,
  depth integer default 0 not null,
  is_shared boolean not null,
  tag text not null,
  constraint work_link_pkey PRIMARY KEY (id, tag)
);
CREATE INDEX work_link_tag ON baton.work_link USING btree (namespace_id, tag);

create table baton.worker (
  id bigint generated always as identity not null,
  instance uuid not null,
  server_id bigint not null,
  name text not null,
  host text not null,
  pid integer not null,
  sdk text not null,
  slots integer not null,
  tasks text[] not null,
  queues text[] not null,
  labels jsonb not null,
  lease_ms integer not null,
  is_draining boolean default false not null,
  connection integer default 1 not null,
  connected_at timestamp with time zone default baton.clock() not null,
  detached_at timestamp with time zone,
  gone_at timestamp with time zone,
  namespace_id integer not null,
  is_polling boolean default false not null,
  caller text,
  credential_id text,
  sources jsonb,
  at_most_once_tasks text[],
  ends_at timestamp with time zone,
  lifetime_ms bigint,
  renewed_at timestamp with time zone,
  constraint worker_pkey PRIMARY KEY (id),
  constraint worker_instance_key UNIQUE (namespace_id, instance)
);
CREATE INDEX worker_gone ON baton.worker USING btree (gone_at) WHERE (gone_at IS NOT NULL);
CREATE INDEX worker_present ON baton.worker USING btree (server_id) WHERE (gone_at IS NULL);

create table baton.worker_release (
  worker_id bigint not null,
  since timestamp with time zone not null,
  source text,
  version text,
  constraint worker_release_pkey PRIMARY KEY (worker_id, since)
);

create table baton.workflow (
  namespace_id integer not null,
  name text not null,
  version integer not null,
  program_id integer not null,
  created_at timestamp with time zone default baton.clock() not null,
  definition json not null,
  constraint workflow_pkey PRIMARY KEY (namespace_id, name, version)
);
CREATE INDEX workflow_notify ON baton.workflow USING btree (namespace_id) WHERE ((definition ->> 'notify'::text) IS NOT NULL);

create table baton.workflow_deleted (
  namespace_id integer not null,
  name text not null,
  version integer not null,
  constraint workflow_deleted_pkey PRIMARY KEY (namespace_id, name)
);

create table baton.attempt_default partition of baton.attempt DEFAULT;
alter table baton.attempt_default replica identity full;

create table baton.audit_default partition of baton.audit DEFAULT;

create table baton.delivery_default partition of baton.delivery DEFAULT;
alter table baton.delivery_default replica identity full;

create table baton.event_default partition of baton.event DEFAULT;
alter table baton.event_default replica identity full;
alter table baton.event_default alter column subject set statistics 0;
alter table baton.event_default alter column data set statistics 0;

create table baton.job_dead partition of baton.job_finished FOR VALUES IN ('dead') partition by range (finished_at);
alter table baton.job_dead replica identity full;
CREATE INDEX job_dead_in_doubt ON baton.job_dead USING btree (lane_id) WHERE ((run_id IS NULL) AND ((error)::text ~~ '%"isInDoubt":true%'::text));
CREATE INDEX job_dead_unique ON baton.job_dead USING btree (unique_key, id) WHERE (unique_key IS NOT NULL);
alter table baton.job_dead alter column input set statistics 0;
alter table baton.job_dead alter column options set statistics 0;
alter table baton.job_dead alter column progress set statistics 0;
alter table baton.job_dead alter column error set statistics 0;
alter table baton.job_dead alter column run_id set statistics 0;
alter table baton.job_dead alter column step set statistics 0;
alter table baton.job_dead alter column branch set statistics 0;
alter table baton.job_dead alter column schedule_id set statistics 0;
alter table baton.job_dead alter column permits set statistics 0;

create table baton.job_ended partition of baton.job_finished FOR VALUES IN ('succeeded', 'cancelled') partition by range (finished_at);
alter table baton.job_ended replica identity full;
alter table baton.job_ended alter column input set statistics 0;
alter table baton.job_ended alter column result set statistics 0;
alter table baton.job_ended alter column options set statistics 0;
alter table baton.job_ended alter column progress set statistics 0;
alter table baton.job_ended alter column error set statistics 0;
alter table baton.job_ended alter column run_id set statistics 0;
alter table baton.job_ended alter column step set statistics 0;
alter table baton.job_ended alter column branch set statistics 0;
alter table baton.job_ended alter column schedule_id set statistics 0;
alter table baton.job_ended alter column permits set statistics 0;

create table baton.log_line_default partition of baton.log_line DEFAULT;
alter table baton.log_line_default replica identity full;

create table baton.run_finished_default partition of baton.run_finished DEFAULT;
alter table baton.run_finished_default replica identity full;
alter table baton.run_finished_default alter column state set statistics 0;
alter table baton.run_finished_default alter column input set statistics 0;
alter table baton.run_finished_default alter column output set statistics 0;
alter table baton.run_finished_default alter column error set statistics 0;

create table baton.run_generation_default partition of baton.run_generation DEFAULT;
alter table baton.run_generation_default replica identity full;
alter table baton.run_generation_default alter column head set statistics 0;
alter table baton.run_generation_default alter column input set statistics 0;
alter table baton.run_generation_default alter column output set statistics 0;

create table baton.run_step_default partition of baton.run_step DEFAULT;
alter table baton.run_step_default replica identity full;
alter table baton.run_step_default alter column changes set statistics 0;

create table baton.tick_default partition of baton.tick DEFAULT;
alter table baton.tick_default replica identity full;

create table baton.job_dead_default partition of baton.job_dead DEFAULT;
alter table baton.job_dead_default replica identity full;
alter table baton.job_dead_default alter column run_id set statistics 0;
alter table baton.job_dead_default alter column step set statistics 0;
alter table baton.job_dead_default alter column branch set statistics 0;
alter table baton.job_dead_default alter column schedule_id set statistics 0;
alter table baton.job_dead_default alter column permits set statistics 0;

create table baton.job_ended_default partition of baton.job_ended DEFAULT;
alter table baton.job_ended_default replica identity full;
alter table baton.job_ended_default alter column run_id set statistics 0;
alter table baton.job_ended_default alter column step set statistics 0;
alter table baton.job_ended_default alter column branch set statistics 0;
alter table baton.job_ended_default alter column schedule_id set statistics 0;
alter table baton.job_ended_default alter column permits set statistics 0;

alter table baton.app_subscription add constraint app_subscription_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.batch_permit add constraint batch_permit_key_fkey FOREIGN KEY (key) REFERENCES baton.limit_key(key) ON DELETE CASCADE;
alter table baton.bulk_change add constraint bulk_change_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.calendar add constraint calendar_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.channel add constraint channel_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.credential add constraint credential_created_with_fkey FOREIGN KEY (created_with) REFERENCES baton.credential(id) ON DELETE SET NULL;
alter table baton.credential add constraint credential_opened_by_fkey FOREIGN KEY (opened_by) REFERENCES baton.credential(id) ON DELETE CASCADE;
alter table baton.door_record add constraint door_record_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.inactive_declaration add constraint inactive_declaration_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.inactive_limit_state add constraint inactive_limit_state_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.job_limit add constraint job_limit_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.known_error add constraint known_error_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.lane add constraint lane_namespace_id_queue_fkey FOREIGN KEY (namespace_id, queue) REFERENCES baton.queue(namespace_id, name);
alter table baton.lane_turn add constraint lane_turn_lane_id_fkey FOREIGN KEY (lane_id) REFERENCES baton.lane(id) ON DELETE CASCADE;
alter table baton.limit_change add constraint limit_change_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.limit_key add constraint limit_key_limit_id_fkey FOREIGN KEY (limit_id) REFERENCES baton.job_limit(id) ON DELETE CASCADE;
alter table baton.loop_report add constraint loop_report_server_id_fkey FOREIGN KEY (server_id) REFERENCES baton.server(id) ON DELETE CASCADE;
alter table baton.notification_rule add constraint notification_rule_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.pause add constraint pause_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.pending_tick add constraint pending_tick_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.queue add constraint queue_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.run_rule add constraint run_rule_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.schedule add constraint schedule_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.schedule_backfill add constraint schedule_backfill_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.schedule_due add constraint schedule_due_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.schedule_gap add constraint schedule_gap_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.schedule_past_rule add constraint schedule_past_rule_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.schedule_redrive add constraint schedule_redrive_schedule_id_fkey FOREIGN KEY (schedule_id) REFERENCES baton.schedule(id) ON DELETE CASCADE;
alter table baton.secret add constraint secret_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.share_place add constraint share_place_lane_id_fkey FOREIGN KEY (lane_id) REFERENCES baton.lane(id) ON DELETE CASCADE;
alter table baton.shared_lane add constraint shared_lane_lane_id_fkey FOREIGN KEY (lane_id) REFERENCES baton.lane(id) ON DELETE CASCADE;
alter table baton.task add constraint task_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.value_owner add constraint value_owner_value_id_fkey FOREIGN KEY (value_id) REFERENCES baton.stored_value(id) ON DELETE CASCADE;
alter table baton.value_part add constraint value_part_value_id_fkey FOREIGN KEY (value_id) REFERENCES baton.stored_value(id) ON DELETE CASCADE;
alter table baton.webhook add constraint webhook_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.worker add constraint worker_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.worker add constraint worker_server_id_fkey FOREIGN KEY (server_id) REFERENCES baton.server(id);
alter table baton.workflow add constraint workflow_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);
alter table baton.workflow add constraint workflow_program_id_fkey FOREIGN KEY (program_id) REFERENCES baton.program(id);
alter table baton.workflow_deleted add constraint workflow_deleted_namespace_id_fkey FOREIGN KEY (namespace_id) REFERENCES baton.namespace(id);

CREATE TRIGGER pass_turn BEFORE UPDATE ON baton.app_delivery FOR EACH ROW WHEN (((old.state = 'quarantined'::text) AND (old.job_id IS NOT NULL))) EXECUTE FUNCTION baton.delivery_pass_turn();

CREATE TRIGGER audit_is_append_only BEFORE DELETE OR UPDATE ON baton.audit FOR EACH ROW EXECUTE FUNCTION baton.audit_refuse_change();

CREATE TRIGGER job_scope_key BEFORE INSERT ON baton.job FOR EACH ROW WHEN ((new.unique_key IS NOT NULL)) EXECUTE FUNCTION baton.job_scope_key();

CREATE TRIGGER note_copy AFTER INSERT ON baton.job FOR EACH ROW WHEN (((new.tags IS NOT NULL) AND (new.run_id IS NULL) AND (new.schedule_id IS NULL) AND (new.error IS NULL) AND ((new.tags)::text ~~ '%copy-of:%'::text))) EXECUTE FUNCTION baton.job_note_copy();

CREATE TRIGGER note_copy_replaced AFTER UPDATE OF tags ON baton.job FOR EACH ROW WHEN (((new.run_id IS NULL) AND (((old.tags)::text ~~ '%copy-of:%'::text) OR ((new.tags)::text ~~ '%copy-of:%'::text)) AND (baton.work_copy_original(old.tags) IS DISTINCT FROM baton.work_copy_original(new.tags)))) EXECUTE FUNCTION baton.job_note_copy();

CREATE TRIGGER note_link AFTER INSERT OR UPDATE OF input ON baton.job FOR EACH ROW WHEN ((new.options ? 'startedBy'::text)) EXECUTE FUNCTION baton.job_note_link();

CREATE TRIGGER job_expiry_note AFTER INSERT ON baton.job_finished FOR EACH ROW WHEN (((new.options ?| '{retentionMs,deadRetentionMs}'::text[]) AND (new.run_id IS NULL))) EXECUTE FUNCTION baton.job_expiry_note();

CREATE TRIGGER note_copy_done AFTER INSERT ON baton.job_finished FOR EACH ROW WHEN (((new.tags IS NOT NULL) AND ((new.tags)::text ~~ '%copy-of:%'::text) AND ((new.state = 'succeeded'::baton.job_state) OR ((new.state = 'cancelled'::baton.job_state) AND ((new.error)::text ~~ '%"isInDoubt":true%'::text))))) EXECUTE FUNCTION baton.work_copy_note_done();

CREATE TRIGGER note_failure_hooks AFTER INSERT ON baton.job_finished REFERENCING NEW TABLE AS ended FOR EACH STATEMENT EXECUTE FUNCTION baton.failure_hook_note();

CREATE TRIGGER renew_mark BEFORE UPDATE OF "position" ON baton.job_turn FOR EACH ROW WHEN (((new."position" >= 0) AND (new."position" < old."position"))) EXECUTE FUNCTION baton.job_turn_renew_mark();

CREATE TRIGGER lane_id_set BEFORE INSERT ON baton.lane FOR EACH ROW WHEN ((new.namespace_id >= 2000)) EXECUTE FUNCTION baton.lane_id_set();

CREATE TRIGGER limit_change_release BEFORE UPDATE ON baton.limit_change FOR EACH ROW WHEN ((new.is_again AND (new.held_tasks <> '{}'::text[]))) EXECUTE FUNCTION baton.limit_change_release();

CREATE TRIGGER require_home BEFORE INSERT ON baton.namespace FOR EACH ROW EXECUTE FUNCTION baton.namespace_require_home();

CREATE TRIGGER delete_entry BEFORE INSERT ON baton.receipt FOR EACH ROW WHEN ((new.request_id >= 'ffffffff-0000-0000-0000-000000000000'::uuid)) EXECUTE FUNCTION baton.outbox_delete_entry();

CREATE TRIGGER note_copy AFTER INSERT ON baton.run FOR EACH ROW WHEN (((new.tags IS NOT NULL) AND (new.parent_id IS NULL) AND (new.revision = 1) AND ((new.tags)::text ~~ '%copy-of:%'::text))) EXECUTE FUNCTION baton.run_note_copy();

CREATE TRIGGER note_copy_replaced AFTER UPDATE OF tags ON baton.run FOR EACH ROW WHEN (((new.parent_id IS NULL) AND (((old.tags)::text ~~ '%copy-of:%'::text) OR ((new.tags)::text ~~ '%copy-of:%'::text)) AND (baton.work_copy_original(old.tags) IS DISTINCT FROM baton.work_copy_original(new.tags)))) EXECUTE FUNCTION baton.run_note_copy();

CREATE TRIGGER note_pin AFTER UPDATE OF pinned_version ON baton.run FOR EACH ROW WHEN ((old.pinned_version IS DISTINCT FROM new.pinned_version)) EXECUTE FUNCTION baton.run_note_pin();

CREATE TRIGGER note_rules AFTER INSERT ON baton.run REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION baton.run_note_rules();

CREATE TRIGGER note_copy_done AFTER INSERT ON baton.run_finished FOR EACH ROW WHEN (((new.tags IS NOT NULL) AND ((new.tags)::text ~~ '%copy-of:%'::text) AND (new.outcome = 'succeeded'::baton.run_state))) EXECUTE FUNCTION baton.work_copy_note_done();

CREATE TRIGGER require_schema BEFORE INSERT OR UPDATE OF renewed_at ON baton.server FOR EACH ROW EXECUTE FUNCTION baton.server_require_schema();

CREATE TRIGGER keep_for_failure_hooks BEFORE UPDATE OF is_abandoned ON baton.stored_value FOR EACH ROW WHEN ((new.is_abandoned AND (NOT old.is_abandoned))) EXECUTE FUNCTION baton.failure_hook_keep_value();

CREATE TRIGGER note_release AFTER INSERT ON baton.worker FOR EACH ROW WHEN (((new.labels ->> 'baton.version'::text) <> ''::text)) EXECUTE FUNCTION baton.worker_note_release();

CREATE TRIGGER note_release_changed AFTER UPDATE OF labels ON baton.worker FOR EACH ROW WHEN ((((old.labels -> 'baton.version'::text) IS DISTINCT FROM (new.labels -> 'baton.version'::text)) OR ((old.labels -> 'baton.source'::text) IS DISTINCT FROM (new.labels -> 'baton.source'::text)))) EXECUTE FUNCTION baton.worker_note_release();
