-- A Bloom filter over the text of the finished jobs or runs with ids from `low` to below `high`. Derived data: rows may be deleted.
create table baton.search_segment (
  kind     text        not null,
  low      uuid        not null,
  high     uuid        not null,
  -- It has the ends of all events below this position.
  horizon  bigint      not null,
  built_at timestamptz not null default baton.clock(),
  filter   bytea       not null,
  primary key (kind, low)
);
-- Uncompressed, so that a search can read single bytes.
alter table baton.search_segment alter column filter set storage external, alter column filter set statistics 0;

-- One row: segments that events up to this position have outdated are deleted.
create table baton.search_cursor (
  is_only  boolean primary key default true check (is_only),
  sequence bigint  not null
);
insert into baton.search_cursor (sequence) values (0);
