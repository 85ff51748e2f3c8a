-- Items that a background loop could not process. The loop goes on without them.
create table baton.set_aside (
  loop text not null,
  -- What users know the item by, such as "run 0194...".
  item text not null,
  -- Null: it belongs to no namespace.
  namespace_id integer,
  reason text not null,
  -- The item itself, where no other table has it.
  content text,
  count integer not null default 1,
  first_at timestamptz not null default baton.clock(),
  last_at timestamptz not null default baton.clock(),
  -- Null: the loop does not try it again.
  retry_at timestamptz,
  primary key (loop, item)
);

create index set_aside_by_time on baton.set_aside (loop, last_at);
