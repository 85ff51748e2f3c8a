-- Relations from a job or run back to its app events and batches.

create index app_delivery_work on baton.app_delivery ((coalesce(job_id, run_id)), number) where coalesce(job_id, run_id) is not null;

-- The items of each batch that was leased. See engine/store/batches/batch-history.ts.
create table baton.batch_history (
  leased_at timestamptz not null default baton.clock(),
  id        text        not null,
  job_ids   uuid[]      not null,
  -- Of the job at the same index.
  attempts  integer[]   not null,
  primary key (leased_at, id)
);

alter table baton.batch_history alter column job_ids set statistics 0, alter column attempts set statistics 0;
