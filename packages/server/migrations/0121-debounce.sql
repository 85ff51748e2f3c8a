-- What later calls with a debounce key replace. The row's lock makes them take turns. See store/jobs/debounce.ts.
create table baton.debounce (
  holder_id    uuid        not null,
  -- Not before the holder is due.
  expires_at   timestamptz not null,
  namespace_id integer     not null,
  key          text        not null,
  primary key (namespace_id, key)
);

create index debounce_expiring on baton.debounce (expires_at);
