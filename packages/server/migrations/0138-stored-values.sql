-- Large values, which payloads refer to.
create table baton.stored_value (
  id uuid primary key,
  namespace_id integer not null,
  -- Of its latest part.
  written_at timestamptz not null default baton.clock(),
  -- The bucket may have an object for each index below this, also where an upload broke off.
  object_count integer not null,
  -- It takes no owner any more, and goes when its objects are deleted.
  is_abandoned boolean not null default false
);

create table baton.value_part (
  value_id uuid not null references baton.stored_value on delete cascade,
  index integer not null,
  -- Null: it is in the bucket.
  data bytea,
  primary key (value_id, index)
);

-- Compression would take longer than the write.
alter table baton.value_part alter column data set storage external;

-- A job or run that refers to a value, or is about to.
create table baton.value_owner (
  value_id uuid not null references baton.stored_value on delete cascade,
  owner_id uuid not null,
  since timestamptz not null default baton.clock(),
  primary key (value_id, owner_id)
);
