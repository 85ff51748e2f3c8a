-- When a server last renewed the lease of a worker outside its stream. Any server can do that, so the worker keeps its jobs while
-- its own server is frozen or while it reconnects.
alter table baton.worker add column renewed_at timestamptz;

-- Servers of earlier releases ignore such renewals, and reclaim the worker's jobs on their own schedule.
alter table baton.server add column honours_renewals boolean not null default false;
