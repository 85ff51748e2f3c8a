-- No plan depends on it, and with statistics it would make each analyze of the live jobs sample ten times as many rows.
alter table baton.job alter column crash_count set statistics 0;
