-- A replay of missed ticks starts one tick at a time, unless the schedule allows overlaps. A server of release 0.4 ignores the column, and
-- starts the remaining ticks of the range side by side, each once.
alter table baton.schedule_backfill add column is_serial boolean not null default false;
