-- What each server last reported about its background loops. Apart from baton.server, where any change counts as a renewal.
create table baton.loop_report (
  server_id bigint primary key references baton.server on delete cascade,
  at timestamptz not null default baton.clock(),
  loops json not null
);

-- Bounds a batch of ticks by bytes without reading the inputs.
alter table baton.schedule add column target_bytes integer generated always as (octet_length(target::text)) stored;
