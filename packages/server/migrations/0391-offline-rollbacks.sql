-- After a rollback, the newer version keeps the runs that it may have continued. See engine/queues/domain/version-routing.ts.
--
-- Offline, because an older server would give those runs to the older version.

alter table baton.manifest_choice
  -- The rollbacks since the latest promotion, the oldest first: the version that each has left, and the mark of the runs that start after it.
  add column rollbacks jsonb not null default '[]';
