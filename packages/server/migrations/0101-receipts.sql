-- The answer to a call that submitted jobs or started runs, committed together with them. See store/receipt.ts.
create table baton.receipt (
  request_id    uuid        not null,
  expires_at    timestamptz not null,
  namespace_id  integer     not null,
  -- In the order of the call. Empty: a tombstone, which keeps the call from committing.
  ids           uuid[]      not null,
  -- Beside `ids`. Null: none is a duplicate.
  is_duplicates boolean[],
  primary key (namespace_id, request_id)
);

-- Random ids do not compress.
alter table baton.receipt alter column ids set storage external;
alter table baton.receipt alter column ids set statistics 0;

create index receipt_expiring on baton.receipt (expires_at);

-- Servers of 0.1.0 ignore request ids: beside one of them, a missing receipt proves nothing.
alter table baton.server add column writes_receipts boolean not null default false;
