-- Without `materialized`, the planner may read a date from the name of any relation of the database. That fails for a name such as
-- that of Django's index auth_user_groups_group_id_97559544, and no partition is dropped.
create or replace function baton.partition_drop(parent text, days_kept integer) returns setof text
  language plpgsql
  set lock_timeout = '2s' as $$
declare
  child text;
begin
  -- Two servers that drop the same day would be in each other's way.
  perform pg_advisory_xact_lock(hashtext('baton.partition_drop'));
  for child in
    with own as materialized (
      select relation.relname
        from pg_inherits
        join pg_class relation on relation.oid = pg_inherits.inhrelid
       where pg_inherits.inhparent = format('baton.%I', parent)::regclass
         and relation.relname ~ '_[0-9]{8}$'
    )
    select relname
      from own
     where to_date(right(relname, 8), 'YYYYMMDD') + 1 + days_kept <= (baton.clock() at time zone 'UTC')::date
     order by relname
  loop
    if parent = 'event' then
      execute format(
        'update baton.event_floor set sequence = greatest(sequence, (select coalesce(max(sequence), 0) from baton.%I))',
        child);
    end if;
    execute format('drop table baton.%I', child);
    return next child;
  end loop;
end $$;
