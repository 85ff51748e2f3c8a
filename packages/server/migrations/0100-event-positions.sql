-- Migration 0003 renumbered the stored events from 16 to 64 positions per transaction, so positions that watchers had saved
-- point at earlier events.

alter table baton.event_floor
  -- The last event that watchers may know by two positions; 0 when there is none.
  add column renumbered_max bigint not null default 0;

do $$
declare
  renumbered_at timestamptz := (select applied_at from baton.migration where number = 3);
begin
  if (select term from baton.leadership) > 0 or exists (select from baton.event where at >= renumbered_at) then
    -- A server has run since, so watchers may hold the new positions too. Servers translate the old ones.
    update baton.event_floor
       set renumbered_max = (select coalesce(max(sequence), 0) from baton.event where at < renumbered_at);
  elsif exists (select from baton.server) then
    -- No watcher has seen the new positions: restore the old ones. Later events still sort after them.
    -- Not an update, which PostgreSQL refuses on a published table without a key.
    alter table baton.event alter column sequence type bigint using sequence / 64 * 16 + sequence % 64;
    update baton.event_floor set sequence = sequence / 64 * 16 + sequence % 64;
  end if;
end $$;
