-- What each server last reported about its background loops. Apart from baton.server, where any change counts as a renewal.
create table baton.loop_report (
  server_id bigint primary key references baton.server on delete cascade,
  at timestamptz not null default baton.clock(),
  loops json not null
);
