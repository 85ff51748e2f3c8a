-- The code version that a live run is pinned to. Its state decides; this copy is for filters and counts.
alter table baton.run add column pinned_version text;
create index run_pinned on baton.run (namespace_id, workflow, pinned_version) where pinned_version is not null;

-- Older servers would give the jobs of a pinned run to any worker.
alter table baton.server add column has_pins boolean not null default false;
