-- Each share marks the lanes of its jobs, so that it gets no job of an earlier share. See engine/queues/domain/version-routing.ts.
--
-- Offline, because an older server would give the jobs with these marks to the current version.

alter table baton.manifest_choice
  -- The mark of the latest share.
  add column share_mark text not null default 'jobs 0';
