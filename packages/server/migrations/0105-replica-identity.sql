-- PostgreSQL refuses updates and deletes in a published table that has no replica identity. Tables without a primary key use the
-- whole row, which costs inserts nothing. New partitions take it from their parent, see baton.partition_ensure.

do $$
declare
  keyless regclass;
begin
  perform pg_advisory_xact_lock(hashtext('baton.partition_ensure'));
  perform pg_advisory_xact_lock(hashtext('baton.partition_drop'));
  for keyless in
    select oid
      from pg_class
     where relnamespace = 'baton'::regnamespace
       and relkind in ('r', 'p')
       and relreplident = 'd'
       and not exists (select from pg_index where indrelid = pg_class.oid and indisprimary)
     -- Parents first, as statements lock them.
     order by relispartition, relkind, oid
  loop
    execute format('alter table %s replica identity full', keyless);
  end loop;
end $$;
