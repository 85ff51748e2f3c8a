-- Jobs that run at most once.

alter table baton.server add column has_at_most_once boolean not null default false;

-- The tasks that a worker declares not idempotent. Another worker can replace their definitions while it runs.
alter table baton.worker add column at_most_once_tasks text[];
