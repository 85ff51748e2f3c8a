-- Permits that the items of a running batch hold together, of limits that count batches. The last item to end gives them back.
create table baton.batch_permit (
  key        text collate "C" not null references baton.limit_key on delete cascade,
  batch_id   text not null,
  permits    integer not null,
  item_count integer not null,
  primary key (key, batch_id)
);

-- The latest batch that a job was leased in. See engine/store/batches/membership.ts.
alter table baton.job add column batch text;
alter table baton.job alter column batch set statistics 10;
