-- An operator can give one version of an application a share of the new work. See engine/queues/domain/version-routing.ts.
--
-- Offline, because an older server would give any job to any version. It would also ignore `version` in the filter of a bulk change, and
-- change the jobs of all versions.

alter table baton.manifest_choice
  -- Set from the first share on. A choice without it decides only whose declarations are in force.
  add column routes_work boolean not null default false,
  add column share_version text,
  add column share_percent double precision,
  -- When the latest share began. Comparisons count the jobs since then.
  add column shared_at timestamptz,
  -- The versions whose shares were aborted. They keep their runs, and get no other work.
  add column aborted_versions text[] not null default '{}',
  add constraint shares_are_whole check ((share_version is null) = (share_percent is null) and (share_version is null or routes_work));
