-- An idempotency key lasts until `keep_ms` after the end of its work. So `expires_at` only says when to look at that work next. Offline,
-- because an older server would free the key at that time.
alter table baton.idempotency
  -- Null in the keys of earlier releases.
  add column claimed_at timestamptz,
  add column keep_ms    bigint not null default 86400000,
  -- Of a follow-up key: the job whose handler has made the call.
  add column parent_id  uuid;

-- When a job or run has ended, as far as its keys are concerned: the present while it is unfinished or can be repaired, and null if it is
-- gone. `since` lets PostgreSQL skip the partitions of earlier days. It is a function, so that a claim of a free key plans none of this.
create function baton.work_ended_at(work_id uuid, since timestamptz) returns timestamptz language plpgsql stable strict as $$
declare
  until timestamptz := baton.clock() + interval '1 day';
begin
  -- One statement, because the work can move between these tables at any time.
  return coalesce(
    (select baton.clock() from baton.job where id = work_id),
    (select case when state = 'dead' then baton.clock()
                 -- A retry of its run starts a cancelled step again, under the same key.
                 when state = 'cancelled' and run_id is not null then greatest(finished_at, baton.work_ended_at(run_id, finished_at - interval '1 day'))
                 else finished_at end
       from baton.job_finished where id = work_id and finished_at between since and until limit 1),
    (select baton.clock() from baton.run where id = work_id),
    (select case when outcome = 'failed' then baton.clock() else finished_at end
       from baton.run_finished where id = work_id and finished_at between since and until limit 1),
    (select deleted_at from baton.job_deleted where id = work_id));
end
$$;
