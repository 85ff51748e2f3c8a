alter table baton.namespace add column stored_bytes_max bigint check (stored_bytes_max > 0);

alter table baton.stored_value
  -- Up to the end of its last part. Older servers leave it 0.
  add column bytes integer not null default 0,
  -- No job has made it, so it takes no more parts once it has an owner.
  add column is_input boolean not null default false;

-- The size of a part in the bucket is not known, and counts as full.
update baton.stored_value
   set bytes = (select coalesce(sum(coalesce(octet_length(data), 1048576)), 0) from baton.value_part where value_id = id);

create index stored_value_namespace on baton.stored_value (namespace_id);
