-- Positions of events come from transaction ids, which a dump does not carry. An offset keeps them growing after a restore.
-- See docs/adr/0007-order-of-events.md.

-- A function, because the planner inlines it and writes pay nothing. Not immutable: cached plans would keep its old value.
create function baton.event_offset() returns bigint
  language sql stable
  as 'select 0::bigint';

create or replace function baton.event_sequence(kind baton.event_kind) returns bigint
  language sql
  as 'select (pg_current_xact_id()::text::bigint + baton.event_offset()) * 64 + array_position(enum_range(null::baton.event_kind), kind)';

create or replace function baton.event_horizon() returns bigint
  language sql stable
  as 'select (pg_snapshot_xmin(pg_current_snapshot())::text::bigint + baton.event_offset()) * 64';

-- One row, which knows the transaction that wrote it and its table. Standbys, copies of files and pg_upgrade keep both; a restore
-- from a dump does not. It has no key, so that pg_repack, which copies rows, leaves it alone.
create table baton.origin (
  id         uuid not null default gen_random_uuid(),
  written_by xid8 not null default pg_current_xact_id(),
  table_oid  oid  not null
);
alter table baton.origin replica identity full;
insert into baton.origin (table_oid) values ('baton.origin'::regclass);

-- Another one after each restore; null until a server has adopted the restored database.
create function baton.origin_id() returns uuid
  language sql stable
  as 'select id from baton.origin where xmin = written_by::xid and tableoid = table_oid';

-- Prepares a restored database for servers, and changes nothing in any other. Returns baton.origin_id().
create function baton.origin_adopt() returns uuid
  language plpgsql
as $$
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
end $$;
