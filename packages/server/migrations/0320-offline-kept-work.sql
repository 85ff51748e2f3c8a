-- The last day on which a job or run was unfinished or needed a person. Its retention counts from then. Offline, because an older server
-- would drop that work with its partition.
create table baton.kept (
  id        uuid    not null,
  -- It was needed only as an entry of the list of risks, which a retention that the user has set overrides.
  is_listed boolean not null,
  needed_on date    not null,
  primary key (id, is_listed)
);

-- All jobs of its bulk have ended.
alter table baton.job_expiry add column is_bulk_over boolean not null default false;

-- A job that needs a person follows only its `deadRetentionMs`.
create or replace function baton.job_expiry_note() returns trigger language plpgsql as $$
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
$$;

-- The jobs and runs whose retention is not over, although their rows may be older than `first_day`.
create function baton.kept_ids(first_day date, keeps_listed boolean) returns table (id uuid) language sql stable as $$
  select id from baton.kept where needed_on >= first_day and (keeps_listed or not is_listed)
$$;

-- Drops a daily partition, and moves the rows of kept work to the default partition, unchanged. The whole table is locked meanwhile. So a
-- partition stays while it has more such rows than can be copied in about a second: 32 MiB, with 500 bytes a row for its index entries.
create function baton.partition_retire(parent text, child text, owner text, first_day date, keeps_listed boolean) returns void
  language plpgsql
  set lock_timeout = '2s' as $$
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
end $$;

-- A new partition makes PostgreSQL scan the default one, which has the kept work. Servers therefore do one table in each transaction.
-- Otherwise the table of events would stay locked during the scans of the others, and every submit would wait.
drop function baton.partition_ensure(integer);
create function baton.partition_ensure(days_ahead integer, only_parent text default null) returns void
  language plpgsql
  -- DDL that waits for a long query would block all other statements on its table, so it gives up and is tried again later.
  set lock_timeout = '2s' as $$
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
end $$;
