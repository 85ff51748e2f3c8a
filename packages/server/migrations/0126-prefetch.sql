-- The start_by that the latest lease has cleared. A prefetched job that returns to its queue gets it back.
alter table baton.job add column leased_start_by timestamptz;
alter table baton.job alter column leased_start_by set statistics 0;
