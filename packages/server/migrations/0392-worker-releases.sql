-- Which version a worker has run since when. An attempt finds its version here, by its worker and the time of its lease, so no job's row
-- has to store it. The worker's own row is not enough: a worker can restart under the same id with other code, and a dead job can outlast it.
create table baton.worker_release (
  worker_id bigint      not null,
  since     timestamptz not null,
  source    text,
  -- The worker's version, or else its code version.
  version   text,
  primary key (worker_id, since)
);

-- The labels are `RELEASE_LABELS` in engine/jobs/domain/worker-selector.ts.
create function baton.worker_note_release() returns trigger language plpgsql as $$
begin
  insert into baton.worker_release (worker_id, since, source, version)
  values (new.id, case when tg_op = 'INSERT' then '-infinity' else baton.clock() end,
          new.labels ->> 'baton.source', nullif(new.labels ->> 'baton.version', ''))
      on conflict (worker_id, since) do update set source = excluded.source, version = excluded.version;
  return null;
end $$;

create trigger note_release after insert on baton.worker for each row
  when (new.labels ->> 'baton.version' <> '')
  execute function baton.worker_note_release();
create trigger note_release_changed after update of labels on baton.worker for each row
  when (old.labels -> 'baton.version' is distinct from new.labels -> 'baton.version'
        or old.labels -> 'baton.source' is distinct from new.labels -> 'baton.source')
  execute function baton.worker_note_release();

insert into baton.worker_release (worker_id, since, source, version)
select id, '-infinity', labels ->> 'baton.source', labels ->> 'baton.version' from baton.worker where labels ->> 'baton.version' <> '';
