-- A copy of the database must not delete the large values of its original. See docs/adr/0034-a-bucket-has-one-owner.md.

-- Differs in a restored dump and in a database made from a template. A standby or a disk snapshot has that of its original.
create function baton.database_id() returns text
  language plpgsql
as $$
declare
  cluster_id text;
begin
  begin
    select system_identifier::text into cluster_id from pg_control_system();
  exception when insufficient_privilege or undefined_function or feature_not_supported then
    cluster_id := 'withheld';
  end;
  return concat_ws('/', cluster_id, (select oid from pg_database where datname = current_database()), 'baton.origin'::regclass::oid);
end $$;

-- Differs in every kind of copy, but also after a restart of PostgreSQL.
create function baton.instance_id() returns text
  language sql
  as $$select concat_ws('/', baton.database_id(), baton.timeline(), extract(epoch from pg_postmaster_start_time()))$$;

-- One row. The columns that grant something name an instance, so they grant nothing in a copy.
create table baton.bucket_ownership (
  is_only        boolean primary key default true constraint bucket_ownership_is_only check (is_only),
  -- The instance that the bucket named as its owner at the latest check, if that was this database.
  owner          text,
  -- The instance in which an operator has called baton.claim_bucket().
  claimed_by     text,
  -- This database's request to succeed an owner: its random id, that owner, and when the request was written to the bucket.
  request_id     uuid,
  requested_from text,
  requested_at   timestamptz,
  -- The bucket from which this database may not delete, for `baton doctor`.
  refused_store  text,
  refused_at     timestamptz
);
insert into baton.bucket_ownership default values;

-- Declares that no other database needs the objects in BATON_VALUE_STORE. A server makes this database their owner within 10 minutes.
create function baton.claim_bucket() returns void
  language sql
  as 'update baton.bucket_ownership set claimed_by = baton.instance_id(), refused_store = null, refused_at = null where is_only';
