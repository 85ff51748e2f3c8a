-- The recent waits of callers for unfinished jobs, which postpone the expiry of other jobs. Offline, because an older server would delete
-- those jobs, and needs the column that is dropped here.
create table baton.job_wait (
  namespace_id integer     not null,
  -- The awaited job, or the first job of an awaited bulk.
  job_id       uuid        not null,
  -- Of the oldest awaited job.
  submitted_at timestamptz not null,
  began_at     timestamptz not null,
  seen_at      timestamptz not null,
  primary key (namespace_id, job_id)
);

alter table baton.job_expiry
  drop column is_bulk_over,
  -- The first `delete_at`, once a wait has postponed it.
  add column expired_at timestamptz;
