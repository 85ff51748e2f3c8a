-- The marks that keep the floor of an ordered key from hiding a ticket. See engine/ordering/store/ticket-floor.ts.
-- This is a file apart from 0181-key-floors.sql, because running servers lock limit_key and job_turn in either order. One transaction that
-- locked both would deadlock with them.

-- The position up to which floors may come to rise. It never falls.
create sequence baton.ticket_mark minvalue 0;
select setval('baton.ticket_mark', 0);

-- Its highest row is a value of ticket_mark, once all tickets that were written under lower values have committed. Floors rise up to it.
create table baton.settled_ticket_mark (mark bigint primary key);

-- A ticket is early if its position is below the mark at its insert, as for a redriven job. A default, so that it also binds a server of
-- release 0.4. It is set apart from the column, because a new column with a volatile default would rewrite the table.
alter table baton.job_turn add column mark bigint;
alter table baton.job_turn alter column mark set default pg_sequence_last_value('baton.ticket_mark');

-- The expression on the key keeps the planner from searching job_turn_order instead, which would read all tickets of the key.
create index job_turn_early on baton.job_turn ((key || ''), position, job_id) where (position >= mark) is not true;

-- A ticket can get a lower position later, as when it takes the place of a quarantined event. With its old mark, it could then be below the
-- floor without being early. A negative position is early in any case.
create function baton.job_turn_renew_mark() returns trigger language plpgsql as $$
begin
  new.mark := pg_sequence_last_value('baton.ticket_mark');
  return new;
end $$;

create trigger renew_mark before update of position on baton.job_turn
   for each row when (new.position >= 0 and new.position < old.position) execute function baton.job_turn_renew_mark();
