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

-- As `work_ended_at`, for the `parent_id` of a follow-up key. A retry of a failed or cancelled run starts its cancelled steps again, so
-- such a step has not ended while that run is stored. `work_id` can be the run itself, because the step's job expires earlier.
create function baton.parent_ended_at(work_id uuid, since timestamptz) returns timestamptz language plpgsql stable strict as $$
begin
  return coalesce(
    (select baton.clock() from baton.run_finished
      where id = coalesce((select run_id from baton.job_finished where id = work_id and state = 'cancelled' and finished_at >= since limit 1), work_id)
        and outcome <> 'succeeded' and finished_at >= since
      limit 1),
    baton.work_ended_at(work_id, since));
end
$$;
