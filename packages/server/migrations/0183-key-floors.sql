-- While a snapshot is held, each job leaves dead rows and index entries under its limit key. These columns and settings let the next job of
-- that key skip them. See engine/limits/store/key-row.ts, and docs/adr/0010-dead-rows-and-long-snapshots.md.
-- This file has a free number below 0200, because a new hundred would end rolling upgrades from schema 0075.

alter table baton.limit_key
  -- No ticket of the key has a lower position, except early tickets.
  add column ticket_floor bigint,
  -- Until parked_floor_until, no job that is parked for the key's permits has a lower queue position.
  add column parked_floor bigint,
  add column parked_floor_until timestamptz,
  -- Each move of a row to another page checks the key's uniqueness against all pages with its dead versions. More room means fewer of both.
  set (fillfactor = 25);

-- PostgreSQL returns the rows of one merged index entry with the oldest first, even in a backward scan.
alter index baton.limit_key_pkey set (deduplicate_items = off);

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
