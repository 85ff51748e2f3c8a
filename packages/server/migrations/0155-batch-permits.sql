-- Permits that the items of a running batch hold together, of limits that count batches. The last item to end gives them back.
create table baton.batch_permit (
  key        text collate "C" not null references baton.limit_key on delete cascade,
  batch_id   text not null,
  permits    integer not null,
  item_count integer not null,
  primary key (key, batch_id)
);
