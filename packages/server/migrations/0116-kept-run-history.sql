-- When a change happened, if `at` was moved to a later partition because its run is still running.
alter table baton.run_step add column happened_at timestamptz;
